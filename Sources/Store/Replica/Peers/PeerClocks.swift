public import QuartetBase
public import QuartetWire

/// A peer's clocks, as they were at some moment after this node had greeted it.
public struct PeerClock: Hashable, Sendable {
  public var reading: ClockReading
  /// When this node greeted the peer, by its own clock.
  public var greeted: Moment
  public init(_ reading: ClockReading, greeted: Moment) {
    self.reading = reading
    self.greeted = greeted
  }
}

/// By its peers' clocks a process finds out that it was put back to an earlier moment together with its memory, as a
/// hypervisor does with a snapshot of a running machine.
///
/// Its own clock goes on from the snapshot, so that more time has passed at its peers than here. Its links break, and every
/// new one brings the peer's clock before anything is promised on it. A machine that stood still looks the same.
///
/// One peer's clock may be wrong. So what it shows is a doubt, in which nothing is promised, until another peer has been heard.
struct PeerClocks: Sendable {
  enum Verdict {
    case sound, doubtful, putBack
  }

  private struct Known: Sendable {
    let store: Identifier
    let process: Identifier
    let clock: PeerClock
  }

  private var known: [Known] = []
  /// Whose clock is ahead, and since when this is known.
  private var doubt: (store: Identifier, since: Moment)?

  var isInDoubt: Bool { doubt != nil }

  /// How long another peer has to say otherwise.
  private static let doubtMax = Interval.seconds(1)
  /// Less than this may be lost: such a standstill breaks no link.
  private static let lossMax = Interval.seconds(1)
  /// Of a peer that has started since, only the date and time can be compared, which a machine may begin with a little wrong.
  private static let wallLossMax = Interval.seconds(60)
  private static let wallMillisecondsMax: Int64 = 1 << 42

  /// Takes in what the clocks of a peer show that has welcomed this node.
  /// - Parameter drift: one of so many nanoseconds that two sound clocks may differ by.
  mutating func judge(_ peer: PeerHello, _ clock: PeerClock, drift: Int64, at now: Moment) -> Verdict {
    let before = known.first { $0.store == peer.store }
    known.removeAll { $0.store == peer.store }
    known.append(Known(store: peer.store, process: peer.nonce, clock: clock))
    guard let before, doubt?.store != peer.store else { return doubt == nil ? .sound : .doubtful }
    guard isAhead(peer, clock, of: before, drift: drift, at: now) else {
      // A peer that has started since would not see a small loss, so it cannot say that there was none.
      guard doubt == nil || before.process == peer.nonce else { return .doubtful }
      doubt = nil
      return .sound
    }
    guard doubt == nil else { return .putBack }
    doubt = (peer.store, now)
    return .doubtful
  }

  /// Whether nobody has said otherwise in time.
  func isDoubtOver(at now: Moment) -> Bool { doubt.map { now - $0.since >= Self.doubtMax } ?? false }

  private func isAhead(_ peer: PeerHello, _ clock: PeerClock, of before: Known, drift: Int64, at now: Moment) -> Bool {
    let (first, last) = (before.clock.reading, clock.reading)
    let isSame = before.process == peer.nonce
    let there = isSame ? last.running - first.running : Self.passed(first.wall, last.wall)
    // The peer read its clock after the greeting, so no more than this has passed here.
    let here = now - before.clock.greeted
    let drifted = Interval(nanoseconds: max(there.nanoseconds, 0) / drift)
    return there > here + drifted + (isSame ? Self.lossMax : Self.wallLossMax)
  }

  private static func passed(_ first: WallTime, _ last: WallTime) -> Interval {
    func bounded(_ time: WallTime) -> Int64 { min(max(time.milliseconds, 0), wallMillisecondsMax) }
    return .milliseconds(bounded(last) - bounded(first))
  }
}
