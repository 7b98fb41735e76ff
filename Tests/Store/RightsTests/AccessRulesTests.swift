import QuartetBase
import QuartetModel
import QuartetRights
import QuartetWire
import Testing

@Suite("Who may do what")
struct AccessRulesTests {
  private let rules: AccessRules

  init() throws {
    let token = AccessRules.Token(principal: try #require(Principal("b/token/web")), roles: ["booking"], expires: .zero)
    rules = AccessRules(
      grants: [
        "health/person/on-call": ["administrator"], "a/service/jobs": ["administrator"],
        "b/service/booking": ["booking"],
        "c/service/": ["rota"], "b/": ["gone"], "d/": ["auditor"],
      ],
      roles: [Role("rota", [Right(.deleteRanges, in: "wales", "rota/"), Right(.read, "config/")])],
      tokens: [.zero: token])
  }

  private func caller(_ name: String, via: String? = nil) throws -> Caller {
    Caller(
      try #require(Principal(name)), hasAdministratorsCertificate: name.hasPrefix("health/") && via == nil,
      via: via.flatMap { Principal($0) })
  }

  private func may(_ name: String, _ act: AccessRules.Act, in keyspace: String = "wales", via: String? = nil) throws
    -> Bool
  {
    rules.refusal(of: act, in: keyspace, by: try caller(name, via: via)) == nil
  }

  private func write(_ operations: Operation...) -> AccessRules.Act {
    .write(.transaction(Transaction(success: operations)))
  }
  private func put(_ key: Key) -> Operation { .put(key: key, value: "x", wantsPrevious: false) }
  private func delete(_ range: KeyRange) -> Operation { .delete(range, wantsPrevious: false) }
  private func read(_ range: KeyRange) -> AccessRules.Act { .read(.range(RangeQuery(range: range))) }

  @Test("A right covers its prefix in its keyspace, and nothing beside it")
  func prefixes() throws {
    let name = "c/service/any"
    #expect(try may(name, read(KeyRange(prefix: "rota/"))) && may(name, write(delete(KeyRange(prefix: "rota/1")))))
    for range in [
      KeyRange(prefix: "rota"), KeyRange(start: "rota/", end: nil), KeyRange(start: "rota/", end: "rota0\0"), .all,
    ] {
      #expect(try !may(name, read(range)))
    }
    #expect(try !may(name, write(put("rota/1")), in: "england") && !may(name, write(put("config/1"))))
    #expect(try may(name, read(KeyRange(only: "config/1")), in: "england"))
    #expect(try !may(name, read(KeyRange(only: "config/1")), in: "system"))
    #expect(
      try !may("c/person/any", read(KeyRange(only: "rota/1"))) && !may("cc/service/any", read(KeyRange(only: "rota/1")))
    )
  }

  @Test("Every way to a row is checked, and the refusal has the caller's name and no key")
  func waysToARow() throws {
    let secret: Key = "r/MedicationRequest/9434765919"
    let row = KeyValue(key: secret, value: "x", createRevision: .zero, modRevision: .zero, version: 1)
    func remembered(_ response: OperationResult) -> AccessRules.Act {
      let result = CommandResult.transaction(TransactionResult(succeeded: true, responses: [response]))
      return .see(.applied(revision: Revision(2), succeeded: true, logTime: .zero, result: result.bytes))
    }
    let compare = Compare(key: secret, relation: .equal, target: .version(0))
    let acts: [AccessRules.Act] = [
      read(KeyRange(only: secret)), .read(.rows(["r/Slot/1", secret], revision: .zero)),
      .read(.history(secret, before: .zero, limit: 1)), write(put("r/Slot/1"), put(secret)),
      write(.range(RangeQuery(range: KeyRange(only: secret), countOnly: true))),
      .write(.transaction(Transaction(success: [], failure: [put(secret)]))),
      .write(.transaction(Transaction(compares: [compare], success: [put("r/Slot/1")]))),
      remembered(.put(previous: row)), remembered(.delete(count: 1, previous: [row])),
      remembered(.range(RangeResult(items: [row], more: false, count: 1))),
    ]
    for name in ["b/service/booking"] {
      for act in acts {
        let refusal = try #require(rules.refusal(of: act, in: "wales", by: try caller(name)))
        #expect(refusal.message.hasPrefix(name) && refusal.message.contains("prescribing"))
        #expect(!refusal.message.contains("9434765919"))
      }
      #expect(try may(name, remembered(.put(previous: nil))))
    }
    #expect(try !may("b/service/other", .read(.outcome(.zero))))
    #expect(try !may("b/service/other", .write(.openSession(timeToLive: .seconds(1)))))
  }

  @Test("No built-in role but the first compacts, deletes ranges or records, or moves leaders", arguments: Role.builtIn)
  func destruction(_ role: Role) throws {
    let rules = AccessRules(grants: ["a/service/x": [role.name]])
    let records: [Key] = [
      "r/Patient/1", "v/Task/1", "h/Slot/1/1", "hv/MedicationRequest/1/1", "rq/1", "meta/index-keys",
    ]
    let acts =
      [.write(.compact(Revision(2))), write(delete(KeyRange(prefix: "q/"))), .transferLeadership]
      + records.map { write(delete(KeyRange(only: $0))) }
    for act in acts {
      #expect((rules.refusal(of: act, in: "wales", by: try caller("a/service/x")) == nil) == (role == .administrator))
    }
  }

  @Test("A refusal names the least role that covers all that is missing")
  func leastRole() throws {
    let own = ". Use 'quartet role set' to define a narrower role"
    let cases: [(act: AccessRules.Act, advice: String)] = [
      (write(put("r/Task/1")), "call-handling or dispatch"),
      (write(put("r/Task/1"), put("r/Slot/1"), put("u/RX6/A1")), "dispatch"),
      (write(put("r/CarePlan/1")), "call-handling"),
      (read(KeyRange(prefix: "r/")), "auditor" + own),
      (write(put("r/Organization/1")), "records" + own),
      (write(put("rota/1")), "administrator" + own),
    ]
    for (act, advice) in cases {
      let refusal = try #require(rules.refusal(of: act, in: "wales", by: try caller("b/service/booking")))
      #expect(refusal.message.hasSuffix("allows it is \(advice)"), "\(refusal.message)")
    }
  }

  @Test("The status needs some role, a node's certificate or an administrator's")
  func status() throws {
    for name in ["b/service/booking", "b/token/web", "c/service/any", "b/node/wales-1", "health/person/other"] {
      #expect(try may(name, .seeStatus, in: ""), "\(name)")
    }
    #expect(try !may("b/service/other", .seeStatus, in: "") && !may("a/person/x", .seeStatus, in: ""))
  }

  @Test("Without grants, only an administrator's certificate has access")
  func withoutGrants() throws {
    for act in [.seeStatus, .transferLeadership, read(.all), write(put("x")), .write(.compact(Revision(1)))] {
      #expect(AccessRules().refusal(of: act, in: "wales", by: try caller("health/person/any")) == nil)
      for other in [
        try caller("b/service/any"), try caller("b/person/any"), try caller("health/person/any", via: "b/node/n"),
      ] {
        #expect(AccessRules().refusal(of: act, in: "wales", by: other) != nil)
      }
    }
  }

  @Test(
    "A token's clinical roles allow nothing at a node", arguments: ["dispatch", "records", "safety-reader", "flags"])
  func clinicalToken(role: String) throws {
    let holder = try caller("b/token/web")
    let custom = [Role("flags", [Right(.read, "r/Flag/")]), Role("rota", [Right(.read, "rota/")])]
    let token = AccessRules.Token(principal: holder.principal, roles: [role, "rota"], expires: .zero)
    for isAtServer in [false, true] {
      let rules = AccessRules(roles: custom, tokens: [.zero: token], isAtServer: isAtServer)
      #expect((rules.refusal(of: read(KeyRange(prefix: "r/Flag/")), in: "wales", by: holder) == nil) == isAtServer)
      #expect(rules.refusal(of: read(KeyRange(prefix: "rota/")), in: "wales", by: holder) == nil)
    }
  }

  @Test("A stored role keeps its meaning if it is named safety-reader, but replaces no other built-in role")
  func storedRole() throws {
    let stored = ["safety-reader", "booking"].map { Role($0, [Right(.read, "\($0)/")]) }
    let rules = AccessRules(grants: ["b/": ["safety-reader", "booking"]], roles: stored)
    for (prefix, mayRead) in [("safety-reader/", true), ("r/Flag/", false), ("booking/", false), ("r/Slot/", true)] {
      let refusal = rules.refusal(of: read(KeyRange(prefix: Key(prefix))), in: "wales", by: try caller("b/service/any"))
      #expect((refusal == nil) == mayRead, "\(prefix)")
    }
  }

  @Test("Control rows need an administrator's certificate and the role")
  func controlRows() throws {
    let act = write(put("c/grant/b/"))
    #expect(try may("health/person/on-call", act, in: "system"))
    for name in ["health/person/other", "a/service/jobs", "a/node/wales-1", "d/service/audit"] {
      #expect(try !may(name, act, in: "system") && !may(name, .steer("cut")))
    }
  }

  @Test("A node's stolen key cannot write in its own name, nor erase history in an administrator's")
  func nodes() throws {
    let node = "b/node/wales-1"
    #expect(try may(node, read(.all)) && !may(node, write(put("k"))) && !may(node, .write(.compact(Revision(2)))))
    #expect(try !may("health/person/on-call", .write(.compact(Revision(2))), via: node))
    #expect(try !may("health/person/on-call", write(put("k")), in: "system", via: node))
    let claim = try caller("health/person/on-call").actor(claiming: "")
    #expect(try caller(node).acting(for: claim).writer == ProvenWriter(name: "health/person/on-call", via: node))
    #expect(try caller("b/service/booking").acting(for: claim).writer == ProvenWriter(name: "b/service/booking"))
  }
}
