import QuartetBase

/// Throttles the progress output of a command that waits for a membership change. The progress text contains counters
/// that change constantly, so it prints one line at a time, at intervals that double up to a minute.
struct ProgressThrottle {
  private var due: Moment
  private var pause = Interval.seconds(5)
  private var lastReported: Set<String> = []

  /// A change that ends within two seconds prints nothing.
  init(at now: Moment) { due = now + .seconds(2) }

  /// - Parameters:
  ///   - waits: what the keyspaces wait for.
  ///   - causes: warnings that may explain the wait. Each is printed once.
  mutating func report(waits: [String], causes: [String], at now: Moment) -> [String] {
    guard now >= due, let first = waits.first else { return [] }
    let line = first + (waits.count > 1 ? " (other keyspaces wait too)" : "")
    let news = (causes + [line]).filter { !lastReported.contains($0) }
    guard !news.isEmpty else { return [] }
    let opening =
      lastReported.isEmpty
      ? ["The nodes continue if you interrupt this command. Check progress with 'quartet cluster status'."] : []
    lastReported = Set(causes + [line])
    due = now + pause
    pause = min(pause * 2, .seconds(60))
    return opening + news.map { "  \($0)" }
  }
}
