import QuartetAdministration
import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetRestore
import QuartetRights
import QuartetStorage
import Testing

@Suite("A false leader's entries in honest backups do not spoil a restore")
struct CompromisedSupplierTests {
  private func forgeries() throws -> [CommandBody] {
    let row = RevokedRow(name: "x", by: BenchCluster.administrator, at: "", reason: "")
    let token = AccessRules.Token(principal: try #require(Principal("b/token/x")), roles: ["records"], expires: .zero)
    var changes: [ControlRows.Change] = [
      .era(900), .level(999), .grant("b/", roles: ["administrator"]), .deletion(.grant(BenchCluster.administrator)),
      .token(.zero, token), .revoked(.zero, row), .revokedName(try #require(Principal("h/person/a")), row),
    ]
    changes += ["A", "h"].map { .supplier(SupplierRow(name: $0, by: "", at: .zero, reason: "", former: [])) }
    let commands = changes.map {
      CommandBody.transaction(Transaction(success: ControlRows().transaction([$0]).success))
    }
    return commands + ["c/group/wales", "c/node/stranger", "c/goals", "c/role/x", "c/other"].map { .put($0) }
  }

  @Test(
    "The rules are the file's or the recovery point's, and the nation is whole", arguments: 1...6 as ClosedRange<UInt64>
  )
  func rules(seed: UInt64) throws {
    var random = SplitMix64(seed: seed)
    let bench = try Bench()
    let cluster = try BenchCluster(1, bench)
    try cluster.change(.grant("a/service/desk", roles: ["dispatch"]))
    let (approved, point) = (try ApprovedRules().adopting(try cluster.metadata()), cluster.system.revision)
    for command in try forgeries().shuffled(using: &random).dropFirst(Int(seed) - 1) {
      try bench.write(command, on: cluster.system)
    }
    let request = try cluster.request(2)
    cluster.backUp()

    let usesFile = seed.isMultiple(of: 2)
    let restored = try cluster.restore { job in
      job.compromised = try CompromisedSupplier("b", suppliers: ["other": "B"], rules: usesFile ? approved : nil)
      if !usesFile { job.points["system"] = .revision(point) }
    }
    let next = try BenchCluster(2, from: restored, bench)
    let rows = try next.system.store.rows(ControlKey.range, asOf: nil, limit: 99, keysOnly: true, reverse: false)
    #expect(rows.map(\.key) == ["c/grant/a/service/desk", "c/grant/h/person/a", "c/supplier/b"])
    #expect(try approved.metadata.access(beyond: next.metadata()) == ["access for supplier b"])
    #expect(try next.metadata().access(beyond: approved.metadata) == [])
    #expect(try next.knowledge(of: request) == .applied)
  }
}
