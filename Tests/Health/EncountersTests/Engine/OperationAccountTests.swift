import QuartetBase
import QuartetEncounters
import QuartetModel
import QuartetTesting
import Testing

@Suite("What an operation did, as a revert tells it")
struct OperationAccountTests {
  private let ward = Ward()

  /// Runs an operation, and returns the account of the rows that it has changed.
  private func account(of operation: some EncounterOperation) async throws -> OperationAccount {
    let england = ward.keyspace(.england)
    let before = england.rows
    let revision = try #require(try await ward.store.perform(operation, as: ward.request()).revision)
    let after = england.rows
    let put = after.filter { $0.modRevision == revision }.map { row($0.key, $0.value, version: $0.version) }
    let deleted = before.filter { old in !after.contains { $0.key == old.key } }.map { row($0.key, nil, version: 0) }
    return try #require(OperationAccount(put + deleted))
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

  @Test("A forged record does not hide what the rows beside it do")
  func forged() throws {
    let record = row(Key("rq/\(Identifier.random().hex)"), #"{"operation":"openEncounter","writes":[]}"#, version: 1)
    let damage = [
      row("r/Patient/1", "pay", version: 2),
      row("r/Task/1", #"{"resourceType":"Task","status":"Mrs Rees, 943 476 5919"}"#, version: 2),
      row("r/Task/2", nil, version: 0),
      row("q/disp/england/RX6/1", nil, version: 0),
    ]
    let account = try #require(OperationAccount([record] + damage))
    #expect(
      account.effects.map(\.text) == ["Patient/1 overwritten (unreadable)", "Task/1 overwritten", "Task/2 deleted"])
    #expect(account.deletionCount == 2 && OperationAccount(damage) == nil)
  }
}
