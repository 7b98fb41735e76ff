import Testing

@testable import QuartetEncounters

@Suite("References within the store")
struct LocalReferenceTests {
  @Test("Only TYPE/ID is local, with or without a version")
  func forms() {
    let parts = ["Task", "a.1", "_history", "", "ü"]
    var paths = parts.map { [$0] }
    for length in 1..<5 { paths += paths.filter { $0.count == length }.flatMap { path in parts.map { path + [$0] } } }
    for path in paths {
      let hasForm = path.count == 2 || path.count == 4 && path[2] == "_history"
      let isLocal = hasForm && path[0] == "Task" && parts[..<2].contains(path[1])
      let found = LocalReference(path.joined(separator: "/")).map { [$0.type, $0.id.text] }
      #expect(found == (isLocal ? Array(path[..<2]) : nil), "\(path)")
    }
  }
}
