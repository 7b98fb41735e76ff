package import QuartetBase

/// Turns repeated checks into two log lines for each outage: a warning when it has begun, and its duration when it ends.
package struct OutageTracker<Subject: Hashable & Sendable>: Sendable {
  private struct State: Sendable {
    var hasWorked: Bool = false
    var failingSince: Moment?
    var isLogged: Bool = false
  }

  /// How long a failure must last before it is logged. An election or a reconnect takes less, and is not an outage.
  private static var grace: Interval { .seconds(2) }
  /// The longer grace period for a subject that has not worked yet, because a cluster's machines start at different
  /// times.
  private static var startupGrace: Interval { .seconds(15) }

  private var states: [Subject: State] = [:]
  private var lines: [LogLine] = []

  package init() {}

  /// - Parameters:
  ///   - problem: the warning, or nil if the subject works.
  ///   - recovery: the line for the end of the outage, to which its duration is added.
  ///   - start: when the problem began, if the check can tell that it was earlier.
  package mutating func observe(
    _ subject: Subject, problem: String?, recovery: @autoclosure () -> String, since start: Moment? = nil,
    at now: Moment
  ) {
    var state: State = states[subject] ?? State()
    defer { states[subject] = state }
    let since: Moment = state.failingSince ?? start ?? now
    guard let problem else {
      if state.isLogged { lines.append(LogLine(.info, "\(recovery()) after \(Quantities.text(now - since))")) }
      state = State(hasWorked: true)
      return
    }
    state.failingSince = since
    guard !state.isLogged, now - since >= (state.hasWorked ? Self.grace : Self.startupGrace) else { return }
    state.isLogged = true
    lines.append(LogLine(.warning, problem))
  }

  package mutating func takeLines() -> [LogLine] { exchange(&lines, with: []) }
}
