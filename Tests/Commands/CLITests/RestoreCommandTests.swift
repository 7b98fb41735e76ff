import QuartetAdministration
import QuartetBase
import QuartetEncounters
import QuartetModel
import QuartetWire
import Testing

@testable import QuartetCLI
@testable import QuartetOperating

@Suite("Founding on restored states, and the list of undone requests")
struct RestoreCommandTests {
  private static let keyspaces = ["england", "northern-ireland", "scotland", "system", "wales"]

  /// Each number in `restores` says which restore's state files one bootstrapping node has. 0 means none.
  private func restoration(_ restores: UInt8..., partial: Int? = nil, isolated: String? = nil) throws(OperatingError)
    -> Restoration?
  {
    let statuses = zip(MadeUpCluster().view.nodes.compactMap(\.status), restores).enumerated().map { place, pair in
      var status = pair.0
      var facts = NodeStatus.Facts()
      facts.restored = Self.keyspaces.prefix(pair.1 == 0 ? 0 : place == partial ? 4 : 5).map {
        Restoration.Start(keyspace: $0, base: 1 << 32, logTime: .zero, digest: Digest(of: [pair.1]))
      }
      let row = isolated.map { SupplierRow(name: $0, by: "", at: .zero, reason: "", former: []) }
      if let row, case .put(let key, let value, _)? = ControlRows().transaction([.supplier(row)]).success.first {
        facts.rows.rows = [ControlCopy.Row(key: key, value: value.bytes)]
      }
      status.detail = NodeStatus.Detail(warnings: [], groups: [])
      status.facts = facts
      return status
    }
    return try FoundingCheck.restoration(of: statuses)
  }

  @Test("A majority must have all the states of one restore")
  func founders() throws {
    #expect(try restoration(0, 0, 0, 0, 0) == nil && restoration(1, 0, 1, 0, 1)?.holders.count == 3)
    let refusals = [
      #expect(throws: OperatingError.self) { try restoration(1, 0, 0, 0, 1) },
      #expect(throws: OperatingError.self) { try restoration(1, 1, 1, 2, 0) },
      #expect(throws: OperatingError.self) { try restoration(1, 1, 1, 1, 1, partial: 0) },
    ]
    for (refusal, words) in zip(
      refusals, ["a majority is required", "different restored states", "not for all keyspaces"])
    {
      #expect(refusal?.message.contains(words) == true)
    }
  }

  @Test("No cluster is founded with the nodes of a supplier that is isolated in the restored data")
  func isolatedFounders() throws {
    let refusal = #expect(throws: OperatingError.self) { try restoration(1, 1, 1, 1, 1, isolated: "B") }
    #expect(refusal?.message.contains("without scotland-1 and wales-1") == true)
    #expect(try restoration(1, 1, 1, 1, 1, isolated: "D") != nil)
  }

  @Test("No restored cluster is founded while the former one has a leader, but silent nodes do not prevent it")
  func formerCluster() throws {
    func check(_ former: MadeUpCluster) throws(OperatingError) {
      try FoundingCheck.requireStopped(former.view.nodes, listedIn: "cluster.json")
    }
    let refusal = #expect(throws: OperatingError.self) { try check(MadeUpCluster()) }
    #expect(refusal?.code == "clusterExists" && refusal?.message.contains("england-1 (127.0.0.1:7400)") == true)
    try check(MadeUpCluster(leaders: [:]))
    try check(MadeUpCluster(down: Set(MadeUpCluster.names)))
  }

  @Test("Status warns if all writers of backups are one supplier's")
  func loneWriter() {
    func warning(_ writers: String...) -> String? {
      let view = MadeUpCluster().view { status, facts in
        guard writers.contains(status.node) else { return }
        facts.backup = BackupStatus()
        facts.backup?.keyspaces = [BackupStatus.Keyspace(name: "wales")]
      }
      return view.warnings.first { $0.contains("writes backups") }
    }
    #expect(warning("england-1", "england-2")?.hasPrefix("only supplier A writes backups") == true)
    #expect(warning("england-1", "wales-1") == nil && warning() == nil)
  }

  @Test("A restore warns if it keeps a later restriction without the cluster's index keys", arguments: [true, false])
  func restrictionWithoutKeys(hasOtherKeys: Bool) throws {
    let label = #"{"system":"http://terminology.hl7.org/CodeSystem/v3-Confidentiality","code":"R"}"#
    let patient = #"{"resourceType":"Patient","id":"p1","meta":{"security":[\#(label)]}}"#
    let row = StateRow(
      revision: Revision(2), ordinal: 0, key: Key("r/Patient/p1"), value: Value(Array(patient.utf8)),
      createRevision: Revision(1), version: 2)
    let seal = KeyValue(
      key: IndexKeys.sealKey, value: Value([1]), createRevision: .zero, modRevision: .zero, version: 1)
    let protections = LaterProtections(keys: .development)
    protections.add([row], of: nil, in: .england)
    _ = try protections.rows { _, range in hasOtherKeys && range.start == seal.key ? [seal] : [] }
    let isWarned = protections.notes.contains { $0.contains("--index-keys") }
    #expect(isWarned == hasOtherKeys)
  }

  @Test("A time is taken as people type it")
  func times() async throws {
    // The UK's clocks show 00:30 on 1 July 2026.
    let now = WallTime(milliseconds: 1_782_862_200_000)
    #expect(TimeArgument.withDates("Yesterday at 23:50", now: now) == "2026-06-30 23:50")
    #expect(TimeArgument.withDates("00:10 today", now: now) == "00:10 2026-07-01")

    func failure(_ time: String) async throws -> String {
      try await run("restore", "/no/such/repository", "--plan", "--time", time).errors
    }
    for time in ["2h ago", "2 hours AGO", "1 week", "yesterday 14:00", "Sat Jan 10 09:58:01 UTC 2026"] {
      #expect(try await failure(time).contains("cannot be read"), "\(time)")
    }
    #expect(try await failure("3M ago").contains("minutes or months"))
  }

  @Test("A user's text stays one cell of text")
  func cells() {
    #expect(
      ["a b", "=1+1", " @x", "a,\"b\""].map(CSV.cell) == ["a b", "'=1+1", "' @x", "\"a,\"\"b\"\"\""])
    #expect(!CSV.cell("a\nb\u{1B}").unicodeScalars.contains { $0.value < 32 })
  }
}
