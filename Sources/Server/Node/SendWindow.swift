import QuartetBase

/// Limits the unacknowledged bulk data on a link, so that a heartbeat queued behind that data waits about `delay`. The
/// limit is the number of bytes that the link recently delivered in that time, but at least `bytesMin`.
///
/// Without it, TCP fills the queue of a slow link until packets are lost, and each loss holds up the heartbeats.
struct SendWindow {
  private static let bytesMin: Int = 24 << 10

  private let delay: Interval
  private var periodBegan: Moment
  private var deliveredInPeriod: Int = 0
  private var deliveredBefore: Int = 0
  private var inFlight: Int = 0

  init(delay: Interval, at now: Moment) {
    self.delay = delay
    periodBegan = now
  }

  var isOpen: Bool { inFlight < max(Self.bytesMin, deliveredBefore, deliveredInPeriod) }

  mutating func noteSent(_ bytes: Int) { inFlight += bytes }

  mutating func observe(unacknowledged: Int, at now: Moment) {
    deliveredInPeriod += max(inFlight - unacknowledged, 0)
    inFlight = unacknowledged
    guard now - periodBegan >= delay else { return }
    periodBegan = now
    deliveredBefore = deliveredInPeriod
    deliveredInPeriod = 0
  }
}
