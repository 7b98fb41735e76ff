public import QuartetBase
import QuartetRaft

/// Provides the cluster time, and moves leadership away from a node whose clock is wrong.
extension Replicas {
  /// The bounds of the exponential backoff between clock-related leadership transfers. Two nodes near the tolerance may
  /// each trust the other's clock, and pass leadership back and forth.
  static let clockPauses = Interval.seconds(10)...Interval.seconds(640)

  /// The current cluster time, used to timestamp the group's entries and replies.
  func clusterTime(_ slot: Int) -> WallTime { clock.time(wallTime, after: groups[slot].raft.lastWallTime) }

  /// How far this node's clock is behind the median of the others', negative if it is ahead; nil if it agrees with them.
  public var clockLack: Interval? { clock.isWrong ? clock.lack.map { .milliseconds($0) } : nil }

  /// Updates each group's list of members with wrong clocks. If this node's clock is wrong, it transfers leadership,
  /// provided that another voter's clock is right.
  mutating func leadByRightClock(at now: Moment, into effects: inout [ReplicaEffect]) {
    clock.judge(wallTime, at: now)
    for slot in groups.indices {
      let wrong = clock.wrong.compactMap { groups[slot].raft.configuration.member(on: $0)?.replica }
      if groups[slot].raft.wrongClocks != wrong { groups[slot].raft.wrongClocks = wrong }
    }
    if let last = clockHandOver, now - last.at > Self.clockPauses.upperBound * 2 { clockHandOver = nil }
    guard clock.isWrong, clockHandOver.map({ now - $0.at >= $0.pause }) ?? true else { return }
    let pause = clockHandOver.map { min($0.pause * 2, Self.clockPauses.upperBound) } ?? Self.clockPauses.lowerBound
    for slot in groups.indices where groups[slot].raft.role == .leader && hasSuccessorWithRightClock(slot) {
      // Keep leadership while sending a snapshot, which a transfer would restart. Entries use the peers' median time
      // meanwhile.
      guard groups[slot].sending == nil, groups[slot].holds.activeReceiver == nil else { continue }
      clockHandOver = (now, pause)
      step(slot, .transfer(to: nil), at: now, into: &effects)
      refusal = nil
    }
  }

  private func hasSuccessorWithRightClock(_ slot: Int) -> Bool {
    links.nodes.contains { node in
      guard !clock.wrong.contains(node), let member = groups[slot].raft.configuration.member(on: node) else {
        return false
      }
      return member.votes && !groups[slot].raft.leaving.contains(member.replica)
    }
  }
}
