import QuartetBase
import QuartetRaft
import QuartetWire

/// Measures the round-trip time to other nodes, by timing one Raft heartbeat per node and second until its reply
/// arrives. Only leaders send heartbeats, so a node that leads no keyspace measures nothing.
struct RoundTrips {
  private struct TimedHeartbeat {
    let node: NodeID
    let group: GroupID
    let replica: ReplicaID
    let round: Round
    let sent: Moment
    var isAnswered = false
  }

  /// The most recently timed heartbeat for each node.
  private var beats: [TimedHeartbeat] = []
  private var latest: [(node: NodeID, took: Interval, at: Moment)] = []

  private static let pause = Interval.seconds(1)
  /// Measurements older than this are ignored as out of date.
  private static let ageMax = Interval.seconds(60)

  mutating func sent(_ messages: [GroupMessage], to node: NodeID, at now: Moment) {
    let place = beats.firstIndex { $0.node == node }
    if let place, now - beats[place].sent < Self.pause { return }
    for message in messages {
      guard case .heartbeat(let heartbeat) = message.message.body else { continue }
      let beat = TimedHeartbeat(
        node: node, group: message.group, replica: message.message.to, round: heartbeat.round, sent: now)
      if let place { beats[place] = beat } else { beats.append(beat) }
      return
    }
  }

  mutating func received(_ messages: [GroupMessage], at now: Moment) {
    guard beats.contains(where: { !$0.isAnswered }) else { return }
    for message in messages {
      guard case .heartbeatReply(let reply) = message.message.body,
        let place = beats.firstIndex(where: {
          !$0.isAnswered && $0.group == message.group && $0.replica == message.message.from && $0.round == reply.round
        })
      else { continue }
      beats[place].isAnswered = true
      latest.removeAll { $0.node == beats[place].node }
      latest.append((beats[place].node, now - beats[place].sent, now))
    }
  }

  /// Returns the latest round-trip time to the node, or zero if there is no recent measurement.
  func to(_ node: String, at now: Moment) -> Interval {
    latest.first { $0.node.name == node && now - $0.at <= Self.ageMax }?.took ?? .zero
  }
}
