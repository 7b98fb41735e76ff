import QuartetBase
import QuartetModel
import QuartetRights
import QuartetWire
import Testing

@Suite("The rows that all desks depend on")
struct SharedRowTests {
  private static let desks: [String] = ["call-handling", "dispatch", "booking", "prescribing"]
  private static let seal: Key = "meta/index-keys"
  private static let mark: Key = "quartet/indexed"
  private static let record: Key = "rq/0123456789abcdef0123456789abcdef"

  private func refusal(_ role: String, _ transaction: Transaction, restored: ClosedRange<Revision>? = nil) throws
    -> String?
  {
    let own = Role("own", [Right(.write, "")])
    let rules = AccessRules(grants: ["a/service/x": [role]], roles: [own])
    let caller = Caller(try #require(Principal("a/service/x")))
    return rules.refusal(of: .write(.transaction(transaction)), in: "wales", by: caller, restoreRevisions: restored)?
      .message
  }

  private func put(_ key: Key) -> Operation { .put(key: key, value: "x", wantsPrevious: false) }
  private func delete(_ key: Key) -> Operation { .delete(KeyRange(only: key), wantsPrevious: false) }
  private func absent(_ key: Key) -> Compare { Compare(key: key, relation: .equal, target: .modRevision(.zero)) }

  /// Returns transactions that change the key although it exists.
  private func replacements(of key: Key) -> [Transaction] {
    let holdingCompares = [
      Compare(key: key, relation: .equal, target: .version(1)),
      Compare(key: key, relation: .equal, target: .modRevision(Revision(7))),
      Compare(key: key, relation: .equal, target: .value(.zero)),
      Compare(key: key, relation: .notEqual, target: .version(0)),
      Compare(key: key, relation: .greater, target: .createRevision(.zero)),
      absent("rq/another"),
    ]
    var leased = Transaction(compares: [absent(key)], success: [put(key)])
    leased.leases[key] = LeaseID(1)
    return holdingCompares.map { Transaction(compares: [$0], success: [put(key)]) } + [
      Transaction(success: [put(key)]),
      Transaction(compares: [absent(key)], success: [], failure: [put(key)]),
      Transaction(success: [delete(key)]),
      Transaction(success: [.delete(KeyRange(prefix: key), wantsPrevious: false)]),
      leased,
    ]
  }

  @Test("The right to write creates them, and never replaces or deletes them", arguments: desks + ["own"])
  func writeOnce(role: String) throws {
    for key in [Self.seal, Self.mark, Self.record] {
      for target in [Compare.Target.version(0), .createRevision(.zero), .modRevision(.zero)] {
        let compare = Compare(key: key, relation: .equal, target: target)
        #expect(try refusal(role, Transaction(compares: [compare], success: [put(key)])) == nil)
      }
      for transaction in replacements(of: key) {
        #expect(try refusal(role, transaction) != nil, "\(transaction)")
        #expect(try refusal("administrator", transaction) == nil)
      }
    }
  }

  @Test("Only an administrator replaces a seal or a record, and the refusal says so", arguments: ["records", "serve"])
  func wideRoles(role: String) throws {
    for key in [Self.seal, Self.record] {
      let message = try #require(try refusal(role, Transaction(success: [put(key)])))
      #expect(message.contains("may not overwrite") && message.hasSuffix("is administrator"))
    }
    // An index rebuild writes this key unconditionally, so that must be allowed.
    #expect(try refusal(role, Transaction(success: [put(Self.mark)])) == nil)
  }

  @Test("Desks of earlier releases seal a keyspace under the seal's compare alone", arguments: desks)
  func sealing(role: String) throws {
    let sealing = [put(Self.seal), put(Self.mark)]
    #expect(try refusal(role, Transaction(compares: [absent(Self.seal)], success: sealing)) == nil)
    #expect(try refusal(role, Transaction(compares: [absent(Self.mark)], success: sealing)) != nil)
    #expect(try refusal(role, Transaction(compares: [absent(Self.seal)], success: [put(Self.record)])) != nil)
  }

  @Test("A desk replaces a record that a restore has written, and none from before or after")
  func restored() throws {
    for (revision, isAllowed) in [(99, false), (100, true), (105, true), (106, false)] as [(UInt64, Bool)] {
      let compare = Compare(key: Self.record, relation: .equal, target: .modRevision(Revision(revision)))
      let transaction = Transaction(compares: [compare], success: [put(Self.record)])
      #expect((try refusal("dispatch", transaction, restored: Revision(100)...Revision(105)) == nil) == isAllowed)
    }
  }

  @Test("A desk changes the lists of an encounter and a patient only for its own resources")
  func sharedLists() throws {
    let own = [put("ix/enc/e-1/Appointment/1"), put("quartet/of/e-2/Appointment/1"), delete("quartet/of/e-2/Slot/1")]
    #expect(try refusal("booking", Transaction(success: own)) == nil)
    let others = [
      put("ix/enc/e-1/Task/1"), put("ix/enc/e-1"), put("ix/enc/e-1/Appointment/1/Task/1"),
      put("quartet/of/e-2/Patient/1"), delete("quartet/of/e-2/MedicationRequest/1"),
    ]
    for operation in others {
      #expect(try refusal("booking", Transaction(success: [operation])) != nil, "\(operation)")
      #expect(try refusal("booking", Transaction(success: [], failure: [operation])) != nil, "\(operation)")
      #expect(try refusal("records", Transaction(success: [operation])) == nil, "\(operation)")
    }
  }
}
