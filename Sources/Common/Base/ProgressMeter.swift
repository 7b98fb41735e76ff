/// Estimates the time that a long job has left from its speed over the last five to ten minutes.
package struct ProgressMeter: Sendable {
  package struct Reading: Hashable, Sendable {
    package var percent: UInt8
    /// Nil until the speed is known, and while the job stands still.
    package var timeLeft: Interval?

    package init(percent: UInt8, timeLeft: Interval?) {
      self.percent = percent
      self.timeLeft = timeLeft
    }

    package var text: String { "\(percent) %" + (timeLeft.map { ", about \(Quantities.text($0)) left" } ?? "") }
  }

  private static let window: Interval = .seconds(300)
  private static let secondsLeftMax: Double = 1e8

  private var samples: [(done: Double, at: Moment)] = []
  private var lastDone: Double = 0
  package private(set) var reading: Reading = Reading(percent: 0, timeLeft: nil)

  package init() {}

  /// - Parameter fraction: from 0 to 1. A lower one than before means that the job has started again.
  package mutating func record(_ fraction: Double, at now: Moment) {
    let done: Double = min(max(fraction, 0), 1)
    if done == 0 || done < lastDone { samples = [] }
    lastDone = done
    if samples.last.map({ now - $0.at >= Self.window }) ?? true { samples = samples.suffix(1) + [(done, now)] }

    reading = Reading(percent: UInt8(done * 100), timeLeft: nil)
    let elapsed: Double = Double((now - samples[0].at).milliseconds) / 1_000
    guard done > samples[0].done, done < 1, elapsed >= 1 else { return }
    let seconds: Double = elapsed * (1 - done) / (done - samples[0].done)
    reading.timeLeft = .seconds(Int64(min(seconds, Self.secondsLeftMax).rounded(.up)))
  }
}
