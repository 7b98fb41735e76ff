import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetRights
import QuartetWire
import Testing

@testable import QuartetReplica

@Suite("Writes of control rows that a leader refuses")
struct ControlWriteTests {
  private let own = "health/person/on-call"

  private func refusal(_ changes: [ControlRows.Change], after before: [ControlRows.Change] = []) throws -> String? {
    let rows = ControlRows().transaction(before).success.compactMap { operation -> ControlCopy.Row? in
      if case .put(let key, let value, _) = operation { .init(key: key, value: value.bytes) } else { nil }
    }
    let check = ControlWriteCheck(copy: ControlCopy(revision: Revision(2), rows: rows), rows: try ControlRows(rows))
    let command = Command(envelope: Envelope(), body: .transaction(ControlRows().transaction(changes)))
    return check.refusal(
      of: command, by: Caller(try #require(Principal(own)), hasAdministratorsCertificate: true, keys: [.zero]))?
      .message
  }

  @Test("A drain can be deleted")
  func drain() throws {
    let drain = ControlRows.Change.drain(.supplier("b"), DrainRow(name: "B", by: own, at: .zero, nodes: []))
    #expect(try refusal([drain]) == nil)
    #expect(try refusal([.deletion(.drain(.supplier("b")))], after: [drain]) == nil)
  }

  @Test("The era neither falls nor leaps")
  func era() throws {
    #expect(try refusal([.era(6)], after: [.era(5)]) == nil)
    for change in [ControlRows.Change.era(4), .era(2_000_000), .era(.max), .deletion(.era)] {
      #expect(try refusal([change], after: [.era(5)])?.contains("corrupt") == true)
    }
  }

  @Test("No write gives a vote in a local quorum to a node that was not chosen")
  func homeRule() throws {
    let members = (1...2).map {
      #"{"replica":\#($0),"node":"n-\#($0)","store":"\#(Identifier(high: 1, low: UInt64($0)))","role":"voter"}"#
    }
    func row(chosen: String, keyspace: String = "wales") throws -> [ControlRows.Change] {
      let text = #"{"members":[\#(members.joined(separator: ","))],"home":{"rule":"wales","voters":[\#(chosen)]}}"#
      return [.group(keyspace: keyspace, try GroupRow(from: Array(text.utf8)))]
    }
    #expect(try refusal(row(chosen: "1,2,3")) == nil)
    #expect(try refusal(row(chosen: "1"))?.contains("could break its local quorum") == true)
    let misplaced = try row(chosen: "1,2", keyspace: "system")
    #expect(try refusal(misplaced, after: [.level(3)])?.contains("corrupt") == true)
  }

  @Test("No change locks its writer out")
  func lockOut() throws {
    let first = [ControlRows.Change.grant(own, roles: ["administrator"])]
    #expect(try refusal([.grant("b/service/booking", roles: ["booking"])])?.contains("the first grant") == true)
    let revoked = RevokedRow(name: "", by: "", at: "", reason: "")
    let changes: [[ControlRows.Change]] = [
      [.deletion(.grant(own))],
      [.grant(own, roles: ["auditor"]), .grant("health/person/typo", roles: ["administrator"])],
      [.revokedName(try #require(Principal(own)), revoked)],
      [.revoked(.zero, revoked)],
      [.supplier(SupplierRow(name: "Health", by: "", at: .zero, reason: "", former: []))],
    ]
    for change in changes { #expect(try refusal(change, after: first)?.contains("lock you out") == true) }
    #expect(
      try refusal([.deletion(.grant(own)), .grant("health/person/", roles: ["administrator"])], after: first) == nil)
  }

  @Test("Tokens cannot crowd out a revocation")
  func room() throws {
    let principal = try #require(Principal("b/token/web"))
    let tokens = (0...UInt64(5_000)).map {
      ControlRows.Change.token(Digest($0, 0, 0, 0), .init(principal: principal, roles: ["booking"], expires: .zero))
    }
    let full = Array(tokens.dropLast())
    #expect(try refusal(tokens.suffix(1), after: full)?.contains("remove tokens") == true)
    #expect(
      try refusal([.revoked(Digest(of: [1]), RevokedRow(name: "", by: "", at: "", reason: ""))], after: full) == nil)
  }
}
