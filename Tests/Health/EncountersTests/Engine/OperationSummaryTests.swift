import QuartetBase
import QuartetEncounters
import QuartetModel
import QuartetTesting
import Testing

@Suite("What an operation did, as a revert tells it")
struct OperationSummaryTests {
  private let ward = Ward()

  /// Runs an operation, and returns the `OperationSummary` built from the rows that it changed.
  private func account(of operation: some EncounterOperation) async throws -> OperationSummary {
    let england = ward.keyspace(.england)
    let before = england.rows
    let revision = try #require(try await ward.store.perform(operation, as: ward.request()).revision)
    let after = england.rows
    let put = after.filter { $0.modRevision == revision }.map { row($0.key, $0.value, version: $0.version) }
    let deleted = before.filter { old in !after.contains { $0.key == old.key } }.map { row($0.key, nil, version: 0) }
    return try #require(OperationSummary(put + deleted, earlier: values(of: before)))
  }

  private func values(of rows: [KeyValue]) -> [Key: Value] {
    rows.reduce(into: [:]) { $0[$1.key] = $1.value }
  }

  private func row(_ key: Key, _ value: Value?, version: UInt64) -> StateRow {
    StateRow(revision: Revision(9), ordinal: 0, key: key, value: value, createRevision: .zero, version: version)
  }

  @Test("A downgrade and a stand-down show the priority and the unit, and never the reason or the place")
  func dispatch() async throws {
    let (encounter, task) = try await ward.openIncident("C1")
    let lowered = try await account(of: DowngradePriority(of: task, to: priority(.england, "C4"), reason: "Mrs Rees"))
    #expect(lowered.name == "downgradePriority")
    #expect(lowered.effects.map(\.text).contains("Task/\(task) (requested C1 RX6 → requested C4 RX6)"))
    #expect(lowered.effects.allSatisfy { $0.remedy == nil })

    try await ward.dispatch(unit("Z1"), to: task)
    let ended = try await account(of: StandDown(task, reason: "Mrs Rees"))
    let texts = ended.effects.map(\.text)
    #expect(texts.contains("Task/\(task) (accepted C4 RX6 → cancelled C4 RX6)") && texts.contains("unit RX6/Z1 freed"))
    #expect(ended.effects.compactMap(\.remedy).map { $0.contains("encounter dispatch \(encounter)") } == [true])
    #expect(!texts.joined().contains("Rees") && !texts.joined().contains("bandstand"))
  }

  @Test("A forged record, a forged old version and words in a key do not hide what the rows do")
  func forged() async throws {
    let (_, task) = try await ward.openIncident("C1")
    var earlier = values(of: ward.keyspace(.england).rows)
    earlier["r/Patient/1"] = #"{"resourceType":"Patient"}"#
    let record = row(Key("rq/\(Identifier.random().hex)"), #"{"operation":"openEncounter","writes":[]}"#, version: 1)
    let ended: Value = #"{"resourceType":"Task","status":"cancelled"}"#
    let damage = [
      row("r/Patient/1", "pay", version: 2),
      row(Key("r/Task/\(task)"), ended, version: 2),
      row(Key("h/Task/\(task)/0000000001"), ended, version: 1),
      row("r/Task/1", #"{"resourceType":"Task","status":"Mrs Rees, 943 476 5919"}"#, version: 1),
      row("r/Task/2", nil, version: 0),
      row("r/Task/3 (a drill); nothing else", nil, version: 0),
      row("q/disp/england/RX6/1", nil, version: 0),
    ]
    let account = try #require(OperationSummary([record] + damage, earlier: earlier))
    let expected = [
      "Patient/1 (no status → unreadable)", "Task/\(task) (requested C1 RX6 → cancelled)", "new Task/1",
      "Task/2 deleted", "row with an invalid key deleted",
    ]
    #expect(account.effects.map(\.text) == expected)
    #expect(account.effects.compactMap(\.remedy).count == 1)
    #expect(account.deletionCount == 3 && OperationSummary(damage, earlier: earlier) == nil)
  }
}
