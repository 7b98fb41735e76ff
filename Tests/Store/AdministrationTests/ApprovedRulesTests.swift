import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetRights
import QuartetWire
import Testing

@Suite("The rules file")
struct ApprovedRulesTests {
  private let hashes = [Digest(of: [1]), Digest(of: [2])]
  private let names = ["b/service/x", "b/token/x", "b/token/y"].compactMap { Principal($0) }

  private func change(using random: inout SplitMix64) -> ControlRows.Change {
    func pick<Item>(_ items: [Item]) -> Item { items[Int.random(in: items.indices, using: &random)] }
    let role = pick(["booking", "serve.booking", "custom", "auditor"])
    var row = RevokedRow(name: "x", by: "", at: "", reason: "")
    row.accepted = pick([[], [hashes[0]]])
    var supplier = SupplierRow(name: "B", by: "", at: .zero, reason: "", former: pick([[], [hashes[1]]]))
    supplier.state = pick([.isolated, .readmitted])
    supplier.accepted = pick([[], [hashes[0]]])
    let token = AccessRules.Token(
      principal: pick([names[1], names[2]]), roles: [role], expires: WallTime(milliseconds: pick([1, 2])))
    let right = Right(pick([.read, .write]), in: pick([nil, "wales", "system"]), pick(["", "r/", "r/Slot/"]))
    let keys: [ControlKey] = [.revoked(hashes[1]), .revokedName(names[0]), .supplier("b"), .role("custom")]
    return pick([
      .grant(pick(["b/", "b/service/x"]), roles: [role]), .token(pick(hashes), token), .role(Role("custom", [right])),
      .revoked(hashes[1], row), .revokedName(names[0], row), .supplier(supplier), .deletion(pick(keys)),
    ])
  }

  /// Returns every decision that lets somebody in.
  private func admissions(_ rows: ControlRows) -> Set<String> {
    var admitted: Set<String> = []
    for (hash, token) in rows.access.tokens {
      for time in 0..<token.expires.milliseconds { admitted.insert("\(hash) \(token.principal) \(time)") }
    }
    for hash in hashes where !rows.revocations.keys.contains(hash) { admitted.insert("key \(hash)") }
    for name in ["b", "b/service/x"] {
      for hash in hashes where rows.revocations.names[name]?.contains(hash) != false {
        admitted.insert("\(name) \(hash)")
      }
    }
    for (name, keyspace) in names.flatMap({ name in ["wales", "england", "system"].map { (name, $0) } }) {
      for key: Key in ["a", "r/Task/1", "r/Slot/1"] {
        let put = Transaction(success: [.put(key: key, value: "", wantsPrevious: false)])
        let acts: [AccessRules.Act] = [.read(.rows([key], revision: .zero)), .write(.transaction(put))]
        for (place, act) in acts.enumerated() {
          for (way, rules) in [rows.access, rows.accessAtServe].enumerated()
          where rules.refusal(of: act, in: keyspace, by: Caller(name)) == nil {
            admitted.insert("\(name) \(keyspace) \(key.bytes) \(place) \(way)")
          }
        }
      }
    }
    return admitted
  }

  @Test("A change that lets anybody do more is listed for review", arguments: 1...8 as ClosedRange<UInt64>)
  func listsEveryWidening(seed: UInt64) throws {
    var random = SplitMix64(seed: seed)
    var before = try ApprovedRules().applying([])
    for step in 0..<60 {
      let after = try before.applying([change(using: &random)])
      let gained = admissions(after.metadata).subtracting(admissions(before.metadata))
      let lines = after.metadata.access(beyond: before.metadata) + before.metadata.access(beyond: after.metadata)
      #expect(gained.isEmpty || !lines.isEmpty, "step \(step): \(gained)")
      #expect(after.serial == before.serial + (after.rows == before.rows ? 0 : 1))
      #expect(try ApprovedRules().adopting(after.metadata).rows == after.rows)
      before = after
    }
  }

  @Test(arguments: [
    "", "[]", #"{"format":2,"serial":1,"rules":{},"earlier":[]}"#, #"{"format":1,"serial":2,"rules":{},"earlier":[]}"#,
    #"{"format":1,"serial":1,"rules":{"c/era":{"era":2}},"earlier":[]}"#,
    #"{"format":1,"serial":1,"rules":{"c/grant/b/":{}},"earlier":[]}"#,
  ])
  func refuses(text: String) {
    #expect(throws: ApprovedRules.Invalid.self) { try ApprovedRules(parsing: Array(text.utf8)) }
  }
}
