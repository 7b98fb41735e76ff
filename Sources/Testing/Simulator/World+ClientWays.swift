import QuartetBase
import QuartetReplica
import QuartetWire

/// How clients reach nodes: each stands beside a node, and what cuts that node's links cuts the client's.
extension World {
  /// How long a client waits before its next call. Everybody hurries when little was written so far, the more the less it
  /// was, and at the end; and so do services, which read some twenty rows for each that they write.
  func thinkTime() -> Interval {
    let behind = writesBehind(usualWrites)
    let haste: Int64 = behind <= 0 ? 1 : shift != nil ? 32 : behind > 20 ? 16 : 4
    return random.interval(.microseconds(100), isHealing ? .milliseconds(5) : plan.thinkMax / haste)
  }

  /// Acknowledged writes a second that clients keep up. Files and their checkpoints need more to be put to the test.
  private var usualWrites: Int64 { disks == nil ? 9 : 15 }

  /// How many acknowledged writes are missing to `rate` a second so far.
  func writesBehind(_ rate: Int64) -> Int {
    Int(lived.milliseconds * rate / 1_000) - checks.acknowledgedWrites
  }

  /// How long a message of a client takes to a node; nil: it does not arrive.
  func way(ofClient position: Int, to node: Int) -> Interval? {
    let way = network.way(from: homes[position], to: node, random: &random)
    if way == nil { count(.clientCut) }
    return way
  }

  func way(from node: Int, toClient position: Int) -> Interval? {
    let way = network.way(from: node, to: homes[position], random: &random)
    if way == nil { count(.clientCut) }
    return way
  }

  /// The same over a connection, which is dead once something of it was lost.
  func way(over connection: inout ClientConnection, toNode: Bool) -> Interval? {
    guard !connection.isDead else { return nil }
    let first = connection.relay ?? connection.node
    var way = toNode ? way(ofClient: connection.client, to: first) : way(from: first, toClient: connection.client)
    if let relay = connection.relay, let near = way {
      let far = network.way(from: toNode ? relay : connection.node, to: toNode ? connection.node : relay, random: &random)
      way = nodes[relay].isUp && nodes[relay].pausedUntil == nil ? far.map { near + $0 } : nil
    }
    if way == nil { connection.isDead = true }
    return way
  }

  /// When, in true time, the clock of a node showed the moment that a stale answer's age counts from. The age was counted
  /// in the node's last turn.
  func basis(of reply: ClientReply, at node: Int) -> Moment {
    guard case .read(let result) = reply.body, let staleness = result.staleness else { return now }
    guard staleness.isByDate else { return nodes[node].clock.moment(of: nodes[node].turnReading - staleness.age) }
    // An age by date promises something only while every wall clock is right. Dates are rounded to milliseconds.
    guard checks.faults[FaultKind.wallClock.rawIndex] == 0, let date = nodes[node].replicas?.wallTime else { return .zero }
    // A node carries its peers' times forward for up to 20 s by its own clock. At the rates of the simulator's fast
    // clocks, it then takes its right wall clock for slow, and dates entries so much too late.
    let carried = Interval.milliseconds(20 * plan.clocks.fastest / 1_000)
    return now - .milliseconds(wallTime(node).milliseconds - date.milliseconds + 2) - staleness.age - carried
  }
}
