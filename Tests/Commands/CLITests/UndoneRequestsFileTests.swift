import Glibc
import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import QuartetWire
import Testing

@testable import QuartetCLI

@Suite("A control room can act on the list of what was undone")
struct UndoneRequestsFileTests {
  private let shift = Shift()

  private func point() -> [[KeyValue]] { shift.nations.map(\.rows) }

  /// Rolls the keyspaces back to `point` as a restore does. Returns the lines of `undone.csv`, keyed by column name.
  @discardableResult
  private func restore(to point: [[KeyValue]]) async throws -> [[String: String]] {
    let directory = try TemporaryDirectory()
    let list = try UndoneRequestsFile(in: directory.path)
    let tally = UndoneRequestCounter(list: list)

    for (keyspace, (nation, rows)) in zip(shift.nations, zip(Nation.allCases, point)) {
      let query = ChangeQuery(after: rows.map(\.modRevision).max() ?? .zero)
      let later = try await keyspace.changes(query, options: ReadOptions()).page.rows
      var kept = rows.map { (key: $0.key, value: $0.value ?? "") }
      for (_, revision) in Dictionary(grouping: later, by: \.revision).sorted(by: { $0.key < $1.key }) {
        kept += try tally.add("\(nation)", revision)
      }
      keyspace.damage([.delete(.all, wantsPrevious: false)])
      for row in kept { keyspace.damage([.put(key: row.key, value: row.value, wantsPrevious: false)]) }
    }
    try list.finish(restored: { key, keyspace in
      point[Int(Nation(keyspace)!.rawValue) - 1].first { $0.key == key }?.value
    })

    let path = "\(directory.path)/\(UndoneRequestsFile.name)"
    var status = stat()
    #expect(stat(path, &status) == 0 && status.st_mode & 0o777 == 0o600)
    let lines = try LocalFiles.text(of: path).split(separator: "\n").map(Self.cells)
    #expect(lines.allSatisfy { $0.count == lines[0].count } && lines.count == tally.requests + 1)
    return lines.dropFirst().map { Dictionary(uniqueKeysWithValues: zip(lines[0], $0)) }
  }

  private static func cells(_ line: Substring) -> [String] {
    var cells = [""]
    var isQuoted = false
    for character in line {
      switch character {
      case "\"": isQuoted.toggle()
      case "," where !isQuoted: cells.append("")
      default: cells[cells.count - 1].append(character)
      }
    }
    return cells
  }

  private func columns(_ lines: [[String: String]], _ names: String...) -> [[String]] {
    lines.filter { $0["left"] != "" }.map { line in names.map { line[$0] ?? "no such column" } }
  }

  @Test("An erasure that was reverted is not listed as one to repeat")
  func revertedErasure() throws {
    let tally = UndoneRequestCounter(list: nil)
    let agent = Agent(user: "", role: "", organisation: "", software: "")
    let rows = try ["Patient/right", "Patient/wrong"].map { patient in
      let record = RequestRecord(
        request: .random(), operation: RetentionOperation.erase, arguments: .zero,
        result: ["patient": .string(patient)],
        writes: [], agent: agent, correlation: .zero, at: try #require(Instant(milliseconds: 0)), patient: nil,
        encounter: nil)
      return StateRow(
        revision: .zero, ordinal: 0, key: Keys.request(record.request), value: Value(record.bytes),
        createRevision: .zero, version: 1)
    }
    let revert = StateRow(revision: .zero, ordinal: 0, key: rows[1].key, value: nil, createRevision: .zero, version: 0)
    for row in rows + [revert] { _ = try tally.add("england", [row]) }
    #expect(tally.protections.erased.map { "\($0)" } == ["Patient/right"])
  }

  @Test("Calls come most urgent first, with service, place and unit, also where these are from before the point")
  func ambulances() async throws {
    let waiting = try await shift.ambulance(for: try await shift.call(), "england/RX6", "C3")
    let sent = try await shift.ambulance(for: try await shift.call(), "england/RX7", "C2")
    try await shift.json("encounter", "allocate", sent, "--unit", "B2")
    let calls = [try await shift.call(), try await shift.call()]
    let point = point()

    let done = try await shift.ambulance(for: calls[0], "england/RX6", "C1")
    try await shift.json("encounter", "allocate", done, "--unit", "A1")
    for status in ["on-scene", "clear"] {
      try await shift.json("dispatch", "unit", done, "--unit", "A1", "--status", status)
    }
    try await shift.json(
      "encounter", "dispatch", calls[1], "--service", "england/RX6", "--priority", "C4", "--to", "=1 High Street")
    try await shift.json("dispatch", "reject", sent, "--unit", "B2", "--reason", "broken down")
    try await shift.json("dispatch", "upgrade", waiting, "--priority", "C1", "--reason", "not breathing")

    let lines = try await restore(to: point)
    #expect(
      columns(lines, "left", "priority", "service", "place", "unit", "last status") == [
        ["upgrade", "C1", "RX6", "the pier", "", "requested, C1"],
        ["unit withdrawn", "C2", "RX7", "the pier", "B2", "requested, C2"],
        ["ambulance request", "C4", "RX6", "'=1 High Street", "", "requested, C4"],
        ["ambulance request", "C1", "RX6", "the pier", "", "completed, C1"],
        ["unit", "C1", "RX6", "the pier", "A1", "completed, C1"],
        ["completion", "C1", "RX6", "the pier", "A1", "completed, C1"],
      ])
    #expect(
      lines[0]["change"] == "C3 to C1; not breathing" && lines.suffix(2).contains { $0["operation"] == "claimTask" })
    #expect(lines[0]["restored cluster shows"] == "requested, C3; the pier")
    #expect(lines[2]["restored cluster shows"] == "nothing")
  }

  @Test("A triage is marked, a hand-over names the other service, and a false alarm comes after those who wait")
  func otherChanges() async throws {
    let triaged = try await shift.call()
    let hoax = try await shift.call()
    let border = try await shift.ambulance(for: try await shift.call(), "england/RX6", "C3")
    let point = point()
    try await shift.json("dispatch", "stand-down", try await shift.ambulance(for: hoax), "--reason", "hoax")
    try await shift.json("encounter", "triage", triaged, "--disposition", "Dx011", "--priority", "C2")
    try await shift.json("dispatch", "move", border, "--to-service", "wales/RT4", "--reason", "nearer")

    #expect(
      columns(try await restore(to: point), "left", "service", "last status") == [
        ["triage", "X26", "triaged, C2"],
        ["hand-over", "RX6", "handed over to RT4: requested, C3"],
        ["ambulance request", "RT4", "requested, C3"],
        ["ambulance request", "RX6", "cancelled, C1"],
        ["cancellation", "RX6", "cancelled, C1"],
      ])
  }

  @Test("A cancelled prescription is marked, with its medicine and a patient of another nation")
  func prescription() async throws {
    let record = R4.Patient(
      try PatientNumber("9434765919"), isVerified: false, Demographics(given: "Siân", family: "Quill"))
    let directory = try TemporaryDirectory()
    try LocalFiles.replace(directory.path + "/patient.json", with: record.json.serialized())
    let registered = try await shift.json(
      "patient", "register", "--nation", "wales", "--patient-file", directory.path + "/patient.json")
    let call = try await shift.call(at: "england/X26", "--patient", try #require(registered["patient"]).id())
    let item = try await shift.item(for: call)
    let point = point()
    try await shift.json("prescription", "cancel", item, "--reason", "allergy")

    let line = try #require(try await restore(to: point).first)
    #expect(line["left"]?.contains("cancellation") == true && line["change"] == "active to cancelled; allergy")
    #expect(line["medicine"]?.contains("39720311000001101, two at night") == true && line["place"] == "pharmacy FQ111")
    #expect(line["patient"] == "Siân Quill, number 9434765919")
  }

  @Test("The repeat of an undone command says so, although its task is gone too")
  func repeated() async throws {
    let call = try await shift.call()
    let point = point()
    let words = ["encounter", "allocate", try await shift.ambulance(for: call), "--unit", "A1", "--request-id"]
    try await shift.json(words: words + [String(repeating: "1", count: 32)])
    try await restore(to: point)
    #expect(try await shift.failure(words: words + [String(repeating: "1", count: 32)]).code == "undone")
    #expect(try await shift.failure(words: words + [String(repeating: "2", count: 32)]).code == "not-found")
  }
}
