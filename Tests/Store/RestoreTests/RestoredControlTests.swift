import QuartetAdministration
import QuartetBase
import QuartetModel
import Testing

@testable import QuartetRestore

@Suite("Nobody who was shut out comes back by a restore")
struct RestoredControlTests {
  private func grants(_ roles: [String: [String]]) -> RestoredControl.Rows {
    Dictionary(
      uniqueKeysWithValues: roles.map { name, roles in
        (.grant(name), Value(Array("{\"roles\":[\(roles.map { "\"\($0)\"" }.joined(separator: ","))]}".utf8)))
      })
  }

  @Test("Members go, revocations of both times stay, and a token needs both")
  func kinds() throws {
    let (old, new, node) = (Digest(of: [1]), Digest(of: [2]), try #require(NodeID("wales-1")))
    let atPoint: RestoredControl.Rows = [
      .node(node): "n", .level: "l", .goals: "then", .revoked(old): "r", .token(old): "t", .supplier("b"): "readmitted",
    ]
    let newest: RestoredControl.Rows = [
      .node(node): "n", .goals: "now", .revoked(new): "r", .token(new): "t", .supplier("b"): "isolated",
    ]
    #expect(
      RestoredControl(atPoint: atPoint, newest: newest).rows == [
        .goals: "then", .revoked(old): "r", .revoked(new): "r", .supplier("b"): "isolated",
      ])
  }

  @Test("A supplier or a key that was let back in after the point stays out")
  func readmitted() throws {
    func supplier(_ state: String) -> Value {
      Value(Array(#"{"state":"\#(state)","name":"B","by":"","at_ms":1,"reason":""}"#.utf8))
    }
    let name = ControlKey.revokedName(try #require(Principal("c/service/x")))
    var row = RevokedRow(name: "x", by: "", at: "", reason: "")
    let atPoint: RestoredControl.Rows = [.supplier("b"): supplier("isolated"), name: Value(row.bytes)]
    row.accepted = [Digest(of: [1])]
    let control = RestoredControl(
      atPoint: atPoint, newest: [.supplier("b"): supplier("readmitted"), name: Value(row.bytes)])
    #expect(control.rows == atPoint && control.notes.count == 1)
  }

  @Test("A role holds if it was granted at the point and still is")
  func withdrawn() {
    let control = RestoredControl(
      atPoint: grants(["h/person/a": ["administrator"], "b/": ["booking", "dispatch"], "c/": ["records"]]),
      newest: grants(["h/person/a": ["administrator"], "b/": ["booking", "records"], "x/": ["administrator"]]))
    #expect(control.rows == grants(["h/person/a": ["administrator"], "b/": ["booking"]]) && control.notes.isEmpty)
  }

  @Test("The cluster is neither opened to everybody nor left without an administrator")
  func neverOpen() throws {
    let newest = grants(["h/person/new": ["administrator"], "b/": ["booking"]])
    #expect(RestoredControl(atPoint: [:], newest: newest).rows == newest)
    let replaced = RestoredControl(atPoint: grants(["h/person/old": ["administrator"]]), newest: newest)
    #expect(replaced.rows == grants(["h/person/new": ["administrator"]]) && replaced.notes.count == 1)
    var revoked = grants(["h/person/old": ["administrator"], "h/person/new": ["administrator"]])
    revoked[.revokedName(try #require(Principal("h/person/old")))] = Value(
      RevokedRow(name: "", by: "", at: "", reason: "").bytes)
    #expect(RestoredControl(atPoint: grants(["h/person/old": ["administrator"]]), newest: revoked).rows == revoked)
  }
}
