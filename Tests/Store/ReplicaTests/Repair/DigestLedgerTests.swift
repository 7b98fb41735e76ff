import QuartetBase
import QuartetRaft
import Testing

@testable import QuartetReplica

@Suite("Comparison of digests")
struct DigestLedgerTests {
  private let voters = [ReplicaID(1), ReplicaID(2), ReplicaID(3)]
  private let index = LogIndex(1_024)

  private func digest(_ number: UInt64) -> Digest { Digest(number, 0, 0, 0) }

  private func ledger(_ values: [(replica: UInt64, chain: UInt64)]) -> DigestLedger {
    var ledger = DigestLedger()
    for (replica, chain) in values {
      ledger.record(index, from: ReplicaID(replica), chain: digest(chain), set: digest(0))
    }
    return ledger
  }

  /// As a replica that asks for the first time: each has a ledger of its own.
  private func judge(
    _ ledger: DigestLedger, for own: ReplicaID, voters: [ReplicaID], learners: [ReplicaID] = []
  ) -> DigestLedger.Verdict {
    var ledger = ledger
    return ledger.verdict(for: own, voters: voters, learners: learners)
  }

  @Test("Equal digests agree, and one report alone accuses nobody")
  func agreed() {
    #expect(judge(ledger([(1, 5), (2, 5), (3, 5)]), for: ReplicaID(1), voters: voters) == .agreed)
    #expect(judge(ledger([(1, 5)]), for: ReplicaID(1), voters: voters) == .agreed)
    #expect(judge(ledger([(2, 6), (3, 6)]), for: ReplicaID(1), voters: voters) == .agreed)
  }

  @Test("The replica that a majority contradicts is the wrong one, and no other")
  func outvoted() {
    let seen = ledger([(1, 5), (2, 6), (3, 6)])
    #expect(judge(seen, for: ReplicaID(1), voters: voters) == .outvoted)
    #expect(judge(seen, for: ReplicaID(2), voters: voters) == .agreed)
  }

  @Test("The set hash counts as much as the chain")
  func setHash() {
    var seen = DigestLedger()
    seen.record(index, from: ReplicaID(1), chain: digest(5), set: digest(1))
    seen.record(index, from: ReplicaID(2), chain: digest(5), set: digest(2))
    seen.record(index, from: ReplicaID(3), chain: digest(5), set: digest(2))
    #expect(judge(seen, for: ReplicaID(1), voters: voters) == .outvoted)
  }

  @Test("Without a majority for any value the group must stop")
  func noMajority() {
    #expect(judge(ledger([(1, 5), (2, 6), (3, 7)]), for: ReplicaID(1), voters: voters) == .noMajority)
  }

  @Test("A difference is undecided until those tell who have not yet, and a verdict at an older point stands")
  func undecided() {
    var seen = ledger([(1, 5), (2, 6)])
    #expect(judge(seen, for: ReplicaID(1), voters: voters) == .undecided)
    #expect(judge(seen, for: ReplicaID(2), voters: voters) == .undecided)
    seen.record(index, from: ReplicaID(3), chain: digest(6), set: digest(0))
    #expect(judge(seen, for: ReplicaID(1), voters: voters) == .outvoted)
    seen.record(index + 1_024, from: ReplicaID(1), chain: digest(7), set: digest(0))
    seen.record(index + 1_024, from: ReplicaID(2), chain: digest(8), set: digest(0))
    #expect(judge(seen, for: ReplicaID(1), voters: voters) == .outvoted)
    #expect(judge(seen, for: ReplicaID(2), voters: voters) == .undecided)
    seen.forget(ReplicaID(1))
    #expect(judge(seen, for: ReplicaID(1), voters: voters) == .agreed)
  }

  @Test("Whoever agrees with everybody at a later point is not accused for what a removed voter's word decided before")
  func acquitted() {
    // 3 was wrong and is rebuilt; 2, who had contradicted it with 1, belongs to the group no more.
    var seen = ledger([(1, 5), (2, 5), (3, 6)])
    let left = [ReplicaID(1), ReplicaID(3)]
    #expect(judge(seen, for: ReplicaID(1), voters: left) == .noMajority)
    for replica in left { seen.record(index + 1_024, from: replica, chain: digest(7), set: digest(0)) }
    #expect(judge(seen, for: ReplicaID(1), voters: left) == .agreed)
  }

  @Test("When some cannot come to where the others differ, two who agree decide against one, and one alone never")
  func speechless() {
    let five = (1...5).map { ReplicaID(UInt64($0)) }
    var seen = ledger([(1, 5), (2, 6), (3, 6)])
    #expect(judge(seen, for: ReplicaID(2), voters: five) == .undecided)
    seen.cannotTell(ReplicaID(4))
    #expect(judge(seen, for: ReplicaID(2), voters: five) == .undecided)
    seen.cannotTell(ReplicaID(5))
    #expect(judge(seen, for: ReplicaID(2), voters: five) == .agreed)
    #expect(judge(seen, for: ReplicaID(1), voters: five) == .outvoted)
    // It could after all.
    seen.record(index, from: ReplicaID(5), chain: digest(5), set: digest(0))
    #expect(judge(seen, for: ReplicaID(2), voters: five) == .undecided)

    var pair = ledger([(1, 5), (2, 6)])
    pair.cannotTell(ReplicaID(3))
    #expect(judge(pair, for: ReplicaID(1), voters: voters) == .undecided)
    pair.record(index, from: ReplicaID(4), chain: digest(6), set: digest(0))
    #expect(judge(pair, for: ReplicaID(1), voters: voters) == .undecided)
    #expect(judge(pair, for: ReplicaID(1), voters: voters, learners: [ReplicaID(4)]) == .outvoted)
    #expect(judge(pair, for: ReplicaID(2), voters: voters, learners: [ReplicaID(4)]) == .agreed)
    pair.cannotTell(ReplicaID(2))
    #expect(judge(pair, for: ReplicaID(1), voters: voters) == .undecided)
  }

  @Test("What a replica reported before it was rebuilt is not held against those who agreed with a majority then")
  func rebuiltSince() {
    var seen = ledger([(1, 5), (2, 6), (3, 6)])
    #expect(seen.verdict(for: ReplicaID(3), voters: voters) == .agreed)
    // 2 belongs to the group no more, and 1 is ahead.
    seen.record(index + 1_024, from: ReplicaID(1), chain: digest(7), set: digest(0))
    #expect(seen.verdict(for: ReplicaID(3), voters: [ReplicaID(1), ReplicaID(3)]) == .agreed)
  }

  @Test("A learner's report weighs nothing")
  func learner() {
    #expect(judge(ledger([(1, 5), (2, 5), (4, 6)]), for: ReplicaID(1), voters: voters) == .agreed)
    #expect(judge(ledger([(1, 5), (4, 6), (5, 6)]), for: ReplicaID(1), voters: voters) == .agreed)
  }

  @Test("A repeated report does not vote twice")
  func repeated() {
    var seen = ledger([(1, 5), (2, 6)])
    seen.record(index, from: ReplicaID(2), chain: digest(6), set: digest(0))
    #expect(judge(seen, for: ReplicaID(1), voters: voters) == .undecided)
  }
}
