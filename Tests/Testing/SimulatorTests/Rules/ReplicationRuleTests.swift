import QuartetBase
import QuartetRaft
import QuartetReplica
import Testing

@testable import QuartetSimulator

/// Rules about what leaders, followers and those who were removed may ask of one another.
@Suite struct ReplicationRuleTests {
  private let cluster = SmallCluster()

  @Test("a leader that accepts far more than it may without committing it breaks bounded tail")
  func tail() {
    func put(_ bytes: Int) -> SmallCluster.Part { .init(term: 2, kind: .command, payload: [UInt8](repeating: 7, count: bytes)) }
    let log = cluster.log(.noop(2), put(5_000), put(5_000), put(300), put(300), put(300))
    let each = log[3].byteCount
    func trial(bytesMax: Int, commit: Entry?) -> String? {
      var trial = Trial(BoundedTail(bytesMax: bytesMax), cluster)
      return trial.see(cluster.leads(0, 2, commit: commit), cluster.submitted(0, log))
    }
    // One entry of any size passes, and so did the one that the same turn has just committed.
    #expect(trial(bytesMax: each * 2, commit: nil) == nil)
    #expect(
      trial(bytesMax: each, commit: nil)
        == "bounded tail: node 1 leads g1 with \(each * 3) bytes that are not committed, and may accept \(each)")
    #expect(trial(bytesMax: each, commit: log[3]) == nil)
    var follower = Trial(BoundedTail(bytesMax: 1), cluster)
    #expect(follower.see(cluster.follows(0, 2, commit: nil), cluster.submitted(0, log)) == nil)
  }

  @Test("who leads by votes of another term, or by promises of votes, breaks elected by votes")
  func votes() {
    func granted(_ term: UInt64) -> Message.Body { .voteReply(VoteReply(granted: true, requestTerm: Term(term))) }
    var trial = Trial(ElectedByVotes(), cluster)
    #expect(trial.see(cluster.sent(1, to: 0, 2, granted(2)), cluster.elected(0, 2)) == nil)
    #expect(trial.see(cluster.elected(0, 3)) == "elected by votes: node 1 leads g1 in term 3 by 1 votes of 3")
    let promise = Message.Body.preVoteReply(VoteReply(granted: true, requestTerm: Term(4)))
    #expect(trial.see(cluster.sent(1, to: 0, 3, promise), cluster.elected(0, 4)) != nil)
    #expect(trial.see(cluster.sent(2, to: 0, 4, granted(4)), cluster.elected(0, 4)) == nil)
  }

  @Test("who campaigns although it knows of its removal breaks removed are silent")
  func removed() {
    let two = Configuration(members: [SmallCluster.member(0), SmallCluster.member(1)])
    let log = cluster.log(.noop(2), .configuration(2, two))
    func campaign(commit: Entry, asks: Bool = true) -> String? {
      var trial = Trial(RemovedAreSilent(), cluster)
      let vote = HardState(term: Term(3), votedFor: ReplicaID(3), suspended: false)
      return trial.see(
        cluster.submitted(2, log), cluster.follows(2, 2, commit: commit),
        .submitted(
          node: 2, group: SmallCluster.group,
          Persist(mark: WriteMark(2), hardState: vote, truncateFrom: nil, entries: [])),
        asks ? cluster.sent(2, to: 0, 3, .vote(VoteRequest(last: log[1].id, isTransfer: false))) : .crashed(node: 2))
    }
    // A vote for itself alone may be one that is used up after a start.
    #expect(campaign(commit: log[1], asks: false) == nil)
    // While its removal is not committed it may be the one with the longest log.
    #expect(campaign(commit: log[0]) == nil)
    #expect(
      campaign(commit: log[1])
        == "removed are silent: node 3 campaigns in term 3 of g1 and knows since 2/3 that it is no voter")
  }

  @Test("a damaged store may have lost a vote, and must know it")
  func lostVotes() {
    func restart(suspended: Bool) -> String? {
      var trial = Trial(TermAndVote(), cluster)
      return trial.see(
        cluster.voted(0, 4, 2), .harmed(node: 0, group: nil), .crashed(node: 0),
        cluster.restarted(0, term: 3, suspended: suspended))
    }
    #expect(restart(suspended: true) == nil)
    #expect(restart(suspended: false) == "term and vote: node 1 went back from term 4 to 3 in g1")
  }
}
