import QuartetBase
import QuartetWire

/// Derives the cluster time by comparing this node's wall clock with its peers'.
///
/// A node uses its own clock while that is within `tolerance` of the peers' median, and the median otherwise. So a
/// leader whose clock is an hour fast does not expire claims an hour early, and no single peer can shift the time.
struct ClusterClock: Sendable {
  private struct PeerOffsets: Sendable {
    let node: NodeID
    /// Recent offsets of the peer's wall clock from the local monotonic clock, in milliseconds, newest last. The
    /// largest is the most accurate, because it had the least network delay.
    var leads: [Int64]
    var heard: Moment
  }

  /// How many milliseconds correct clocks may differ by, including network delay.
  static let tolerance: Int64 = 1_000
  private static let readingsMax = 3
  /// A peer is ignored if its last reading is older than this.
  private static let memory = SpaceTable.repetition * 4
  /// The local wall clock counts as having jumped if it moves by more than this many milliseconds relative to the
  /// monotonic clock.
  private static let stepMax: Int64 = 100
  private static let dateMax: Int64 = 1 << 45

  private var peers: [PeerOffsets] = []
  private var ownLead: Int64 = 0
  /// How far the local clock is behind the peers' median, in milliseconds. Nil with readings from fewer than two peers.
  private(set) var lack: Int64?
  /// The peers whose clocks appear wrong from this node.
  private(set) var wrong: [NodeID] = []

  var isWrong: Bool { lack.map { abs($0) > Self.tolerance } ?? false }

  /// Call this before stamping an entry. It detects a jump of the local clock.
  mutating func follow(_ wall: WallTime, at now: Moment) {
    guard abs(Self.lead(of: wall, at: now) - ownLead) > Self.stepMax else { return }
    judge(wall, at: now)
  }

  mutating func heard(_ reading: ClockReading, from node: NodeID, _ wall: WallTime, at now: Moment) {
    let place = peers.firstIndex { $0.node == node } ?? peers.count
    if place == peers.count { peers.append(PeerOffsets(node: node, leads: [], heard: now)) }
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
      guard let lack = Self.lack(of: leads[place], to: others) else { return nil }
      return abs(lack) > Self.tolerance ? peers[place].node : nil
    }
  }

  /// Returns how far `own` is behind the median of `others`. With an even count, any value between the two middle ones
  /// counts as the median.
  private static func lack(of own: Int64, to others: [Int64]) -> Int64? {
    guard others.count >= 2 else { return nil }
    let lacks = others.map { $0 - own }.sorted()
    let (lower, upper) = (lacks[(lacks.count - 1) / 2], lacks[lacks.count / 2])
    return min(max(0, lower), upper)
  }

  private static func lead(of wall: WallTime, at now: Moment) -> Int64 {
    min(max(wall.milliseconds, -dateMax), dateMax) - now.nanoseconds / 1_000_000
  }

  /// Returns the cluster time when the local clock shows `wall`.
  ///
  /// The result is not earlier than `stamped`, the log's latest timestamp, unless that is over a minute ahead. Such a
  /// timestamp must come from a wrong clock, and would otherwise freeze cluster time until real time caught up.
  func time(_ wall: WallTime, after stamped: WallTime) -> WallTime {
    let time = WallTime(milliseconds: wall.milliseconds &+ (isWrong ? lack ?? 0 : 0))
    let ahead = stamped.milliseconds.subtractingReportingOverflow(time.milliseconds)
    return !ahead.overflow && (1...Self.stampLeadMax).contains(ahead.partialValue) ? stamped : time
  }

  private static let stampLeadMax: Int64 = 60_000
}
