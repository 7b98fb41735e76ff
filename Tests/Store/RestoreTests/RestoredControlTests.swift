import QuartetAdministration
import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetRights
import Testing

@testable import QuartetRestore

extension RestoredMetadata {
  /// - Parameter writer: the caller that made all changes after the recovery point.
  fileprivate init(
    atPoint: Rows, newest: Rows, by writer: String = "", administrators: [String] = [], distrusting: [String] = []
  ) {
    func rows(_ keys: some Sequence<ControlKey>, _ values: Rows) -> [StateRow] {
      keys.map {
        StateRow(
          revision: Revision(1), ordinal: 0, key: $0.key, value: values[$0], createRevision: .zero, version: 1,
          stamp: Stamp(time: .zero, writer: ProvenWriter(name: writer)))
      }
    }
    var history = MetadataHistory(distrusting: distrusting.compactMap { Principal($0) })
    history.takeThroughPoint(rows(atPoint.keys, atPoint))
    history.takeAfterPoint(rows(Set(atPoint.keys).union(newest.keys).filter { atPoint[$0] != newest[$0] }, newest))
    self.init(history, administrators: administrators.compactMap { Principal($0) })
  }
}

@Suite("Nobody who was shut out comes back by a restore")
struct RestoredControlTests {
  private func grants(_ roles: [String: [String]]) -> RestoredMetadata.Rows {
    Dictionary(
      uniqueKeysWithValues: roles.map { name, roles in
        (.grant(name), Value(Array("{\"roles\":[\(roles.map { "\"\($0)\"" }.joined(separator: ","))]}".utf8)))
      })
  }

  @Test("Members go, revocations of both times stay, and a token needs both")
  func kinds() throws {
    let (old, new, node) = (Digest(of: [1]), Digest(of: [2]), try #require(NodeID("wales-1")))
    let atPoint: RestoredMetadata.Rows = [
      .node(node): "n", .level: "l", .goals: "then", .revoked(old): "r", .token(old): "t", .supplier("b"): "readmitted",
    ]
    let newest: RestoredMetadata.Rows = [
      .node(node): "n", .goals: "now", .revoked(new): "r", .token(new): "t", .supplier("b"): "isolated",
    ]
    #expect(
      RestoredMetadata(atPoint: atPoint, newest: newest).rows == [
        .goals: "then", .revoked(old): "r", .revoked(new): "r", .supplier("b"): "isolated",
      ])
  }

  @Test("A token that was renewed after the point keeps its old secret until the overlap ends")
  func renewed() throws {
    let (old, new, holder) = (Digest(of: [1]), Digest(of: [2]), try #require(Principal("h/token/board")))
    func secrets(_ expiries: [Digest: Int64]) -> RestoredMetadata.Rows {
      var rows: RestoredMetadata.Rows = [:]
      for (hash, time) in expiries {
        let token = AccessRules.Token(principal: holder, roles: ["dispatch"], expires: WallTime(milliseconds: time))
        guard case .put(_, let value, _)? = ControlRows().transaction([.token(hash, token)]).success.first else {
          continue
        }
        rows[.token(hash)] = value
      }
      return rows
    }
    let atPoint = secrets([old: 90_000])
    let overlapping = RestoredMetadata(atPoint: atPoint, newest: secrets([old: 7_000, new: 99_000]))
    #expect(overlapping.rows == secrets([old: 7_000]) && overlapping.rows.count == 1)
    #expect(overlapping.access.droppedTokens.map(\.cause) == [.givenLater])
    #expect(RestoredMetadata(atPoint: atPoint, newest: secrets([old: 95_000])).rows == atPoint)
    #expect(RestoredMetadata(atPoint: atPoint, newest: secrets([new: 99_000])).rows.isEmpty)
  }

  @Test("A drain is dropped with the members, and the report says so")
  func drain() {
    let rows: RestoredMetadata.Rows = [.drain(.supplier("b")): #"{"name":"B","by":"","at_ms":1,"nodes":[]}"#]
    let control = RestoredMetadata(atPoint: rows, newest: rows)
    #expect(control.rows.isEmpty)
    #expect(control.notes.contains { $0.hasPrefix("the drain of B") })
  }

  @Test("A supplier or a key that was let back in after the point stays out")
  func readmitted() throws {
    func supplier(_ state: String) -> Value {
      Value(Array(#"{"state":"\#(state)","name":"B","by":"","at_ms":1,"reason":""}"#.utf8))
    }
    let name = ControlKey.revokedName(try #require(Principal("c/service/x")))
    var row = RevokedRow(name: "x", by: "", at: "", reason: "")
    let atPoint: RestoredMetadata.Rows = [.supplier("b"): supplier("isolated"), name: Value(row.bytes)]
    row.accepted = [Digest(of: [1])]
    let control = RestoredMetadata(
      atPoint: atPoint, newest: [.supplier("b"): supplier("readmitted"), name: Value(row.bytes)])
    #expect(control.rows == atPoint && control.notes.count == 1)
  }

  @Test("A role holds if it was granted at the point and still is")
  func withdrawn() {
    let control = RestoredMetadata(
      atPoint: grants(["h/person/a": ["administrator"], "b/": ["booking", "dispatch"], "c/": ["records"]]),
      newest: grants(["h/person/a": ["administrator"], "b/": ["booking", "records"], "x/": ["administrator"]]))
    #expect(control.rows == grants(["h/person/a": ["administrator"], "b/": ["booking"]]) && control.notes.isEmpty)
  }

  @Test("The cluster is neither opened to everybody nor left without an administrator")
  func neverOpen() throws {
    let newest = grants(["h/person/new": ["administrator"], "b/": ["booking"]])
    #expect(RestoredMetadata(atPoint: [:], newest: newest).rows == newest)
    let replaced = RestoredMetadata(atPoint: grants(["h/person/old": ["administrator"]]), newest: newest)
    #expect(replaced.rows == grants(["h/person/new": ["administrator"]]) && replaced.notes.count == 2)
    var revoked = grants(["h/person/old": ["administrator"], "h/person/new": ["administrator"]])
    revoked[.revokedName(try #require(Principal("h/person/old")))] = Value(
      RevokedRow(name: "", by: "", at: "", reason: "").bytes)
    #expect(RestoredMetadata(atPoint: grants(["h/person/old": ["administrator"]]), newest: revoked).rows == revoked)
  }

  @Test("What is dropped is named, with who has changed it")
  func dropped() throws {
    let token = AccessRules.Token(
      principal: try #require(Principal("h/token/board")), roles: ["dispatch"], expires: .zero)
    var newest = grants(["h/person/thief": ["administrator"], "x/": ["records"]])
    if case .put(_, let value, _)? = ControlRows().transaction([.token(.zero, token)]).success.first {
      newest[.token(.zero)] = value
    }
    let atPoint = grants(["h/person/a": ["administrator"], "h/person/thief": ["administrator"]])

    let access = RestoredMetadata(atPoint: atPoint, newest: newest, by: "h/person/thief").access
    #expect(access.administrators == ["h/person/thief"] && access.droppedTokens.map(\.name) == ["h/token/board"])
    #expect(
      access.droppedGrants.map { "\($0.name) \($0.cause) \($0.by)" } == [
        "h/person/a withdrawnLater h/person/thief", "x/ givenLater h/person/thief",
      ])
  }

  @Test("The named administrators are the only ones, and others keep their other roles")
  func appointed() {
    let rows = grants(["h/person/": ["administrator", "auditor"], "h/person/thief": ["administrator"]])
    let control = RestoredMetadata(atPoint: rows, newest: rows, administrators: ["h/person/a"])
    #expect(control.rows == grants(["h/person/": ["auditor"], "h/person/a": ["administrator"]]))
    #expect(control.refusal == nil && control.access.droppedGrants.map(\.cause) == [.replaced, .replaced])
  }

  @Test("Whom a thief has made an administrator is ignored too, and the thief's earlier grants are named")
  func accomplice() throws {
    func rows(_ values: RestoredMetadata.Rows, by writer: String) -> [StateRow] {
      values.map {
        StateRow(
          revision: Revision(1), ordinal: 0, key: $0.key.key, value: $0.value, createRevision: .zero, version: 1,
          stamp: Stamp(time: .zero, writer: ProvenWriter(name: writer)))
      }
    }
    func revocation(of name: String) -> RestoredMetadata.Rows {
      let row = RevokedRow(name: "spiffe://h.encounters.example/person/\(name)", by: "", at: "", reason: "")
      return [.revoked(Digest(of: Array(name.utf8))): Value(row.bytes)]
    }
    var history = MetadataHistory(distrusting: [try #require(Principal("h/person/thief"))])
    let administrators = ["a", "b", "thief"].map { ("h/person/\($0)", ["administrator"]) }
    history.takeThroughPoint(rows(grants(Dictionary(uniqueKeysWithValues: administrators)), by: "h/person/a"))
    history.takeThroughPoint(rows(grants(["x/": ["records"]]), by: "h/person/thief"))
    history.takeAfterPoint(rows(grants(["h/person/evil": ["administrator"]]), by: "h/person/thief"))
    history.takeAfterPoint(rows(revocation(of: "a"), by: "h/person/evil"))
    history.takeAfterPoint(rows(revocation(of: "b"), by: "h/person/a"))

    let control = RestoredMetadata(history)
    let access = control.access
    #expect(access.changers.filter(\.isIgnored).map(\.name) == ["h/person/evil", "h/person/thief"])
    #expect(access.droppedGrants.map(\.name) == ["h/person/evil"] && access.revoked.count == 2)
    #expect(access.suspect.count == 1 && access.suspect[0].hasPrefix("the grant of records to x/"))
    #expect(control.notes.count == 1 && control.notes[0].contains("administrator h/person/b was revoked"))
  }

  @Test("A thief's change stays ignored although the restore of a later cluster has repeated it")
  func repeatedByRestore() throws {
    let name = ControlKey.revokedName(try #require(Principal("h/person/a")))
    func revocation(by writer: String) -> [StateRow] {
      let value = Value(RevokedRow(name: "", by: "", at: "", reason: "").bytes)
      let stamp = Stamp(time: .zero, writer: ProvenWriter(name: writer))
      return [
        StateRow(
          revision: Revision(1), ordinal: 0, key: name.key, value: value, createRevision: .zero, version: 1,
          stamp: stamp)
      ]
    }
    var history = MetadataHistory(distrusting: [try #require(Principal("h/person/thief"))])
    history.takeAfterPoint(revocation(by: "h/person/thief"))
    history.beginLaterCluster()
    history.takeFromLaterCluster(revocation(by: StateRow.restoreWriter))
    #expect(RestoredMetadata(history).rows[name] == nil)
    history.takeFromLaterCluster(revocation(by: "h/person/b"))
    #expect(RestoredMetadata(history).rows[name] != nil)
  }

  @Test("A revocation after the point is lifted only if its writer is distrusted")
  func distrusted() throws {
    let atPoint = grants(["h/person/a": ["administrator"], "h/person/thief": ["administrator"], "b/": ["booking"]])
    var newest = grants(["h/person/thief": ["administrator"]])
    let revocation = Value(RevokedRow(name: "", by: "", at: "", reason: "").bytes)
    newest[.revokedName(try #require(Principal("h/person/a")))] = revocation
    #expect(RestoredMetadata(atPoint: atPoint, newest: newest, administrators: ["h/person/a"]).refusal != nil)

    let control = RestoredMetadata(
      atPoint: atPoint, newest: newest, by: "h/person/thief", distrusting: ["h/person/thief"])
    #expect(control.refusal == nil && control.access.administrators == ["h/person/a"])
    #expect(control.access.droppedGrants.isEmpty && control.access.revoked.map(\.name) == ["h/person/thief"])
    #expect(RestoredMetadata(atPoint: newest, newest: newest, distrusting: ["h/person/thief"]).refusal != nil)
  }
}
