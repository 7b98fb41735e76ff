public import QuartetBase
public import QuartetWire

/// A peer's clock reading, taken at some moment after this node sent it a hello.
public struct PeerClock: Hashable, Sendable {
  public var reading: ClockReading
  /// When this node sent the hello, by the local monotonic clock.
  public var greeted: Moment
  public init(_ reading: ClockReading, greeted: Moment) {
    self.reading = reading
    self.greeted = greeted
  }
}

/// Uses the peers' clocks to detect that this process was rolled back together with its memory, as when a hypervisor
/// restores a snapshot of a running VM.
///
/// The local clock resumes from the snapshot, so more time has passed at the peers than here. The rollback breaks all
/// links, and each new handshake delivers the peer's clock before any vote or acknowledgement is sent. A VM that was
/// only paused looks the same.
///
/// One peer's clock may be wrong, so a single report only raises a suspicion. The node withholds votes and
/// acknowledgements until a second peer confirms or clears it, or a timeout passes.
struct PeerClocks: Sendable {
  enum RollbackVerdict {
    case sound, doubtful, putBack
  }

  private struct LastReading: Sendable {
    let store: Identifier
    let process: Identifier
    let clock: PeerClock
  }

  private var known: [LastReading] = []
  /// The peer whose clock suggests a rollback, and when that was noticed.
  private var doubt: (store: Identifier, since: Moment)?

  var isInDoubt: Bool { doubt != nil }

  /// How long to wait for a second peer to clear the suspicion.
  private static let doubtMax = Interval.seconds(1)
  /// How far the local clock may fall behind a peer's between two handshakes before a rollback is suspected. A pause
  /// shorter than this does not break any connection.
  private static let lossMax = Interval.seconds(1)
  /// The tolerance for a peer that has restarted. Only its wall clock can be compared, and that may be slightly wrong
  /// after a boot.
  private static let wallLossMax = Interval.seconds(60)
  private static let wallMillisecondsMax: Int64 = 1 << 42

  /// Records the clock reading from a peer's handshake, and returns whether this process appears to have been rolled
  /// back.
  /// - Parameter drift: correct clocks may drift apart by one part in this many.
  mutating func judge(_ peer: PeerHello, _ clock: PeerClock, drift: Int64, at now: Moment) -> RollbackVerdict {
    let before = known.first { $0.store == peer.store }
    known.removeAll { $0.store == peer.store }
    known.append(LastReading(store: peer.store, process: peer.nonce, clock: clock))
    guard let before, doubt?.store != peer.store else { return doubt == nil ? .sound : .doubtful }
    guard isAhead(peer, clock, of: before, drift: drift, at: now) else {
      // This peer's clock shows no rollback, which normally clears the suspicion (`doubt`). But if the peer has
      // restarted, only its wall clock could be compared, and that is too imprecise to rule out a short rollback.
      guard doubt == nil || before.process == peer.nonce else { return .doubtful }
      doubt = nil
      return .sound
    }
    guard doubt == nil else { return .putBack }
    doubt = (peer.store, now)
    return .doubtful
  }

  /// Whether a suspected rollback has timed out without another peer clearing it.
  func isDoubtOver(at now: Moment) -> Bool { doubt.map { now - $0.since >= Self.doubtMax } ?? false }

  private func isAhead(_ peer: PeerHello, _ clock: PeerClock, of before: LastReading, drift: Int64, at now: Moment)
    -> Bool
  {
    let (first, last) = (before.clock.reading, clock.reading)
    let isSame = before.process == peer.nonce
    let there = isSame ? last.running - first.running : Self.passed(first.wall, last.wall)
    // Compare the time that passed at the peer between its two readings (`there`) with the time that passed locally
    // (`here`). The local time is an upper bound: it starts when this node sent its earlier hello, which was before the
    // peer took its first reading.
    let here = now - before.clock.greeted
    let drifted = Interval(nanoseconds: max(there.nanoseconds, 0) / drift)
    return there > here + drifted + (isSame ? Self.lossMax : Self.wallLossMax)
  }

  private static func passed(_ first: WallTime, _ last: WallTime) -> Interval {
    func bounded(_ time: WallTime) -> Int64 { min(max(time.milliseconds, 0), wallMillisecondsMax) }
    return .milliseconds(bounded(last) - bounded(first))
  }
}
