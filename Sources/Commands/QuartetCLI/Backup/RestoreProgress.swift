import QuartetBase
import QuartetNetwork

/// Shows how far a restore has come. Without a terminal it prints a line every five seconds.
struct RestoreProgress {
  private static let refreshInterval = Interval.milliseconds(250)
  private static let milestoneInterval = Interval.seconds(5)

  private let console: Console
  private var starts: [String: Moment] = [:]
  private var lastShown = Clock.now()
  private var lastMilestone = Clock.now()
  private var lastUpdate = Clock.now()

  private init(console: Console) { self.console = console }

  /// Returns a function for `RestoreJob.progress`.
  static func reporter(on console: Console) -> (String, Int, Int?) -> Void {
    var progress = RestoreProgress(console: console)
    return { keyspace, done, total in progress.update(keyspace, done: done, total: total) }
  }

  private mutating func update(_ keyspace: String, done: Int, total: Int?) {
    let now = Clock.now()
    // The work on a keyspace or index began when the previous one last reported progress.
    let start: Moment = starts[keyspace] ?? lastUpdate
    starts[keyspace] = start
    lastUpdate = now

    let isRefreshDue = now - lastShown >= Self.refreshInterval
    guard isRefreshDue, done > 0 else { return }

    let isMilestone = !console.isInteractive && now - lastMilestone >= Self.milestoneInterval
    console.progress(text(keyspace, done: done, total: total, after: now - start), isMilestone: isMilestone)
    lastShown = now
    if isMilestone { lastMilestone = now }
  }

  private func text(_ keyspace: String, done: Int, total: Int?, after time: Interval) -> String {
    let rate = max(1, Int64(Double(done) / time.seconds))
    guard let total else { return "\(keyspace): \(done) rows, \(rate) per second" }

    let rowsLeft = Int64(max(0, total - done))
    let timeLeft = Quantities.text(.seconds(rowsLeft / rate + 1))
    return "\(keyspace): \(done) of \(max(total, done)) rows, \(timeLeft) left, \(rate) per second"
  }
}
