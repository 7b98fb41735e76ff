import Foundation
import QuartetClient
import QuartetEncounters
import QuartetTestSupport
import QuartetTesting
import Synchronization
import Testing

@Suite("The walk-through and the shorthands of the manual", .hangLimit)
struct WalkThroughTests {
  @Test func pageShowsCompiledFile() throws {
    let sections = try Page("Sources/Health/Encounters/README.md").text.components(separatedBy: "\n## ")
    let section = try #require(sections.first { $0.hasPrefix("One call, start to finish") })
    let blocks = section.components(separatedBy: "```swift\n").dropFirst().map { $0.components(separatedBy: "```")[0] }
    #expect(try Page("Tests/ManualTests/Examples/WalkThroughExample.swift").text == blocks.joined(separator: "\n"))
  }

  @Test("The prescription follows the corrected patient, and a retry from the file issues no second one")
  func runs() async throws {
    let node = try await Quartet.ephemeral()
    defer { node.stop() }
    let file = URL.temporaryDirectory.appending(path: "pending-\(Identifier.random())")
    defer { try? FileManager.default.removeItem(at: file) }
    let other = CallCentre(node.client) { _ in }
    let patient = try await other.register(PatientNumber("9991234004"), allergicTo: "latex")

    let shown = Mutex<[String]>([])
    let items = try await handleCall(nodes: [node.address], file: file) { line in shown.withLock { $0.append(line) } }
    let lines = shown.withLock { $0 }
    #expect(lines.contains { $0.contains("latex") } && !lines.contains { $0.hasPrefix("incomplete") }, "\(lines)")
    #expect(lines.contains("danger at the scene: a dog"))
    try #require(items.count == 1)
    #expect(try await other.store.read(R4.MedicationRequest.self, items[0].id).resource.patient == patient)
    #expect(try await other.prescribe(from: file) == items)
  }

  @Test func rangeByPrefix() async throws {
    let node = try await Quartet.ephemeral()
    defer { node.stop() }
    let first = try await node.keyspace("northern-ireland").put("a/1", "").revision
    let keyspace = node.keyspace(.northernIreland)
    for key in ["a/2", "b/1"] { try await keyspace.put(key, "") }
    #expect(try await keyspace.range(prefix: "a/").value.items.map(\.key) == ["a/1", "a/2"])
    #expect(try await keyspace.range(prefix: "a/", limit: 1).value.more)
    #expect(try await keyspace.asOf(first).range(prefix: "a/").value.count == 1)
    #expect(try await keyspace.stale(maxAge: .seconds(60)).range(prefix: "b/").staleValue.count == 1)
  }

  @Test func storedRequestIDs() throws {
    func decode(_ json: String) throws -> Identifier {
      try JSONDecoder().decode(Identifier.self, from: Data(json.utf8))
    }
    let id = Identifier(high: .max, low: 2)
    #expect(try JSONEncoder().encode(id) == Data("\"\(id)\"".utf8))
    #expect(try decode(#""FFFFFFFF-FFFF-FFFF-0000-000000000002""#) == id)
    #expect(try decode(#"{"high": 18446744073709551615, "low": 2}"#) == id)
    #expect(throws: DecodingError.self) { try decode(#""ffff""#) }
  }

  @Test func dates() throws {
    let instant = try #require(Instant("2026-01-10T09:30:00.123Z"))
    #expect(Instant(Date(timeIntervalSince1970: 1_768_037_400.123)) == instant)
    #expect(Instant(Date(instant)) == instant)
    #expect(Instant(Date.distantPast) == nil && Instant(Date(timeIntervalSince1970: .infinity)) == nil)
  }
}
