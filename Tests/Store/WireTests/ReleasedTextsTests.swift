import QuartetBase
import QuartetWire
import Testing

/// The status texts here are those of released versions. Do not update them when the current messages change.
@Suite("Facts from the status of a released node")
struct ReleasedTextsTests {
  private func facts(
    _ notServing: String = "", role: String = "follower", _ edit: (inout NodeStatus) -> Void = { _ in }
  )
    -> NodeStatus.Facts
  {
    var status = Golden.status
    status.notServing = notServing
    status.groups[0].role = role
    edit(&status)
    return status.facts
  }

  @Test func fullDisk() {
    #expect(facts("no disk space left").isDiskFull && !facts().isDiskFull)
    #expect(!facts("no disk space left").replicas[0].serves && facts().replicas[0].serves)
  }

  @Test func replicaOutOfService() {
    let told = facts("scotland: this replica is out of service: its state file is damaged") { status in
      status.groups.append(status.groups[0])
      status.groups[1].keyspace = "scotland"
      status.groups[1].role = "quarantined"
    }
    #expect(told.replicas.map(\.serves) == [true, false])
  }

  @Test(arguments: [
    ("its log lacks entries that it had acknowledged; it waits for wales-1 to tell how far their logs are", true),
    ("the log of g2 was damaged at entry 9; it is being caught up", true),
    ("has started and waits for wales-1 to tell how far their logs are, for 9 s more at most", false),
  ])
  func lostEntries(_ text: String, _ isLost: Bool) {
    #expect(facts(text, role: "suspended").replicas[0].hasLostEntries == isLost)
  }

  @Test func followerNeverHeard() {
    let told = facts { status in
      status.groups[0].followers = [("never", 0, 0), ("now", 7, 0), ("probed", 0, 5)].map {
        .init(node: $0, match: $1, lag: 0, lastContact: .milliseconds($2), fsyncAge: .zero, state: "probe")
      }
    }
    #expect(told.replicas[0].heard == ["now", "probed"])
  }

  @Test(
    arguments: [
      ("the authority of node wales-1 (wales, supplier b) is revoked", .revokedAuthority),
      ("the certificate of node wales-1 (wales, supplier b) is revoked", .revokedKey),
      ("the other side refuses this certificate: it or its authority is revoked", .other),
      ("refused by wales-1: wales-1 belongs to no cluster yet: found the cluster there, or add that node", nil),
      ("", nil),
    ] as [(String, NodeStatus.TLSFailure.Cause?)])
  func tls(_ text: String, _ cause: NodeStatus.TLSFailure.Cause?) {
    #expect(facts { $0.peers[0].refusal = text }.tlsFailures.first?.cause == cause)
  }

  @Test func toldFactsComeFirst() {
    let told = facts("no disk space left") { status in
      status.detail = NodeStatus.Detail(warnings: [], groups: [])
      status.detail?.facts = NodeStatus.Facts()
    }
    #expect(!told.isDiskFull)
  }
}
