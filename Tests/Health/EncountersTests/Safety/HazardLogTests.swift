import QuartetSystem
import QuartetTestSupport
import Testing

@Suite("The hazard log")
struct HazardLogTests {
  private func sources(under path: String) throws -> [String] {
    guard LocalFiles.isDirectory(path) else { return path.hasSuffix(".swift") ? [try LocalFiles.text(of: path)] : [] }
    return try LocalFiles.names(in: path).flatMap { try sources(under: "\(path)/\($0)") }
  }

  @Test("Each hazard names tests, and these exist")
  func namedTests() throws {
    let page = try LocalFiles.text(of: ProjectFiles.root + "/Sources/Health/SAFETY.md")
    let hazards = page.split(separator: "\n").filter { $0.hasPrefix("| H") }
    let sources = try sources(under: ProjectFiles.root + "/Tests")
    #expect(hazards.count > 10)
    for hazard in hazards {
      let cell = hazard.split(separator: "|")[2]
      let names = cell.split(separator: "`").map { $0.split(separator: ".") }.filter { $0.count == 2 }
      #expect(!names.isEmpty, "\(hazard.prefix(6))")
      for name in names {
        let isDeclared = sources.contains { $0.contains("struct \(name[0]) ") && $0.contains("func \(name[1])(") }
        #expect(isDeclared, "\(name.joined(separator: "."))")
      }
    }
  }
}
