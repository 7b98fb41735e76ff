import QuartetBase

/// Remembers which nodes have reached their connection limit.
///
/// Clients follow the leader, so a node that was full as leader looks healthy as soon as it has transferred leadership.
/// It therefore counts as full for a hold period. The period doubles, up to a limit, each time the node fills again.
/// That stops leadership from flapping under load, while a node that was full only once is soon available.
struct NodesAtCapacity: Sendable {
  private static let holds: ClosedRange<Interval> = Interval.seconds(5)...Interval.seconds(640)

  private var nodes: [NodeID: (last: Moment, hold: Interval)] = [:]
  private var now: Moment = .zero

  func contains(_ node: NodeID) -> Bool { nodes[node].map { now - $0.last < $0.hold } ?? false }

  mutating func update(full: some Sequence<NodeID>, at now: Moment) {
    self.now = now
    nodes = nodes.filter { now - $0.value.last < Self.holds.upperBound * 2 }
    for node in full {
      let hold = nodes[node].map { contains(node) ? $0.hold : min($0.hold * 2, Self.holds.upperBound) }
      nodes[node] = (now, hold ?? Self.holds.lowerBound)
    }
  }

  /// Forgets that the node was full, because the restart may have raised its connection limit.
  mutating func restarted(_ node: NodeID) { nodes[node] = nil }
}
