import QuartetBase
import QuartetRaft
import QuartetWire
import Testing

@testable import QuartetReplica

/// Tests with peers that speak only protocol 1, as older nodes do during a rolling upgrade.
@Suite("Peers of protocol 1")
struct OldPeerTests {
  /// A node that has started beside two such peers, whose logs end at entry 5 of term 2.
  private func bench() throws -> Bench {
    let bench = try Bench()
    try bench.restart(isAnswered: false, versions: 1...1, last: 5)
    bench.forgetFrames()
    bench.wait(.milliseconds(200))
    return bench
  }

  @Test("They are sent no frame and no message that they do not know")
  func oldForms() throws {
    let bench = try bench()
    #expect(!bench.messages.isEmpty)
    for sent in bench.frames {
      switch sent.frame {
      case .messages(let messages):
        for message in messages {
          switch message.message.body {
          case .question, .standing: Issue.record("\(message) was sent")
          default: break
          }
        }
      case .promises: Issue.record("a frame of protocol 2 was sent")
      default: break
      }
    }
  }

  @Test(
    "They tell their term in answer to a pre-vote and the end of their log when they greet: a node that has started knows enough"
  )
  func answers() throws {
    let bench = try bench()
    let asked = bench.messages.filter { if case .preVote = $0.body { true } else { false } }
    #expect(Set(asked.map(\.to)) == [ReplicaID(2), ReplicaID(3)])
    let answer = Message.Body.preVoteReply(VoteReply(granted: false, requestTerm: asked[0].term))
    bench.receive(from: 2, term: 7, answer)
    #expect(bench.replicas.groups[0].raft.isRejoining)
    bench.receive(from: 3, term: 6, answer)
    let raft = bench.replicas.groups[0].raft
    #expect(!raft.isRejoining && raft.isCatchingUp, "their logs are longer")
    #expect(raft.term == Term(7) && raft.hardState.votedFor == ReplicaID(1))
  }
}
