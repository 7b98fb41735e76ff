import QuartetBase
import QuartetWire

/// The cluster's time, by what the nodes' clocks show of one another.
///
/// A node goes by its own clock as long as that agrees with the others': with their median, so that no single node decides. Else it
/// goes by the median: a leader whose clock is an hour fast must not end claims an hour early.
struct ClusterClock: Sendable {
  private struct Peer: Sendable {
    let node: NodeID
    /// How far its date was ahead of this node's running clock, in milliseconds, newest last. The greatest came with the least delay.
    var leads: [Int64]
    var heard: Moment
  }

  /// Milliseconds that sound clocks may be apart, with what a reading takes on its way.
  static let tolerance: Int64 = 1_000
  private static let readingsMax = 3
  /// Nobody's clock is judged by what was heard longer ago.
  private static let memory = SpaceTable.repetition * 4
  /// The own date has been set if it moves by more against the running clock.
  private static let stepMax: Int64 = 100
  private static let dateMax: Int64 = 1 << 45

  private var peers: [Peer] = []
  private var ownLead: Int64 = 0
  /// What the own clock lacks to the others' median, in milliseconds; nil while fewer than two others are heard.
  private(set) var lack: Int64?
  /// Whose clocks are wrong as seen from here, this node's excepted.
  private(set) var wrong: [NodeID] = []

  var isWrong: Bool { lack.map { abs($0) > Self.tolerance } ?? false }

  /// Call this before stamping an entry. It detects a jump of the local clock.
  mutating func follow(_ wall: WallTime, at now: Moment) {
    guard abs(Self.lead(of: wall, at: now) - ownLead) > Self.stepMax else { return }
    judge(wall, at: now)
  }

  mutating func heard(_ reading: ClockReading, from node: NodeID, _ wall: WallTime, at now: Moment) {
    let place = peers.firstIndex { $0.node == node } ?? peers.count
    if place == peers.count { peers.append(Peer(node: node, leads: [], heard: now)) }
    peers[place].leads = peers[place].leads.suffix(Self.readingsMax - 1) + [Self.lead(of: reading.wall, at: now)]
    peers[place].heard = now
    judge(wall, at: now)
  }

  mutating func judge(_ wall: WallTime, at now: Moment) {
    ownLead = Self.lead(of: wall, at: now)
    peers.removeAll { now - $0.heard > Self.memory }
    let leads = peers.map { $0.leads.max() ?? ownLead }
    lack = Self.lack(of: ownLead, to: leads)
    wrong = peers.indices.compactMap { place in
      var others = leads
      others[place] = ownLead
      return (Self.lack(of: leads[place], to: others).map { abs($0) } ?? 0) > Self.tolerance ? peers[place].node : nil
    }
  }

  /// What a clock lacks to the median of others; of an even number, to the nearer of the two in the middle, and nothing between them.
  private static func lack(of own: Int64, to others: [Int64]) -> Int64? {
    guard others.count >= 2 else { return nil }
    let lacks = others.map { $0 - own }.sorted()
    let (lower, upper) = (lacks[(lacks.count - 1) / 2], lacks[lacks.count / 2])
    return min(max(0, lower), upper)
  }

  private static func lead(of wall: WallTime, at now: Moment) -> Int64 {
    min(max(wall.milliseconds, -dateMax), dateMax) - now.nanoseconds / 1_000_000
  }

  /// The cluster's time when the own clock shows `wall`.
  ///
  /// It does not go back behind what the log was stamped with, unless that is so far ahead that a wrong clock must have stamped it:
  /// else one such entry would stop the time until the year that it names.
  func time(_ wall: WallTime, after stamped: WallTime) -> WallTime {
    let time = WallTime(milliseconds: wall.milliseconds &+ (isWrong ? lack ?? 0 : 0))
    let ahead = stamped.milliseconds.subtractingReportingOverflow(time.milliseconds)
    return !ahead.overflow && (1...Self.stampLeadMax).contains(ahead.partialValue) ? stamped : time
  }

  private static let stampLeadMax: Int64 = 60_000
}
