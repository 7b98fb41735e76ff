import HTTP
import JSON
import Model
import QuartetClient
import QuartetEncounters
import QuartetTesting
import Storage

/// `import QuartetClient` is enough for plain keys, and `import QuartetEncounters` for encounters.
@main
struct Present {
  static func main() async throws {
    let node = try await Quartet.ephemeral()
    defer { node.stop() }
    let wales = node.keyspace("wales")
    try await wales.put("greeting", "hello")
    let create = Transaction(
      compares: [.init(key: "greeting", relation: .equal, target: .version(0))],
      success: [.put(key: "greeting", value: "new", wantsPrevious: false)])
    let created = try await wales.transaction(create).value.succeeded
    let greeting = try await wales.get("greeting").value?.value?.bytes ?? []
    let holder = try await EncounterStore(node.client).holder(of: try PatientNumber("9434765919"))
    guard !created, greeting == Array("hello".utf8), holder == nil else { fatalError("another answer than before") }
    guard keepsOwnConformance() else { fatalError("a conformance of the service was overridden") }
    print("present: as it should be, beside \(OwnStorage.name), \(OwnHTTP.name), \(OwnJSON.name), \(OwnModel.name)")
  }
}
