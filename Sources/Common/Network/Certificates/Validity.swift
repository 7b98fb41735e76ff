package import QuartetBase

/// The time in which a certificate is valid.
package struct Validity: Hashable, Sendable {
  package var from: WallTime
  package var until: WallTime

  private static let dayMilliseconds: Int64 = 86_400_000
  private static let warningDays: Int64 = 30

  package init(from: WallTime, until: WallTime) {
    self.from = from
    self.until = until
  }

  /// Counted in days from now. The default begins yesterday, for machines whose clock is behind.
  package init(fromDay first: Int = -1, days: Int) {
    let now = Clock.wall().milliseconds
    from = WallTime(milliseconds: now + Int64(first) * Self.dayMilliseconds)
    until = WallTime(milliseconds: now + Int64(days) * Self.dayMilliseconds)
  }

  /// The lifetime of a token, which works at once even if its issuer's clock is ahead of `now`.
  package init(issued: WallTime?, expires: WallTime, at now: WallTime) {
    from = WallTime(milliseconds: min(issued?.milliseconds ?? 0, now.milliseconds))
    until = expires
  }

  /// When it was issued, if it begins a day before that, as ours do.
  package var made: WallTime { WallTime(milliseconds: from.milliseconds + Self.dayMilliseconds) }

  /// Why it is not valid at `now`, to follow the certificate's title.
  package func problem(at now: WallTime) -> String? {
    if now.milliseconds < from.milliseconds { return "is not valid before \(UTCText.time(from))" }
    return now.milliseconds >= until.milliseconds ? "expired at \(UTCText.time(until))" : nil
  }

  /// The same, and also that it is in the last third of its lifetime and ends within 30 days.
  package func warning(at now: WallTime) -> String? {
    if let problem = problem(at: now) { return problem }
    let remaining = until.milliseconds - now.milliseconds
    let days = remaining / Self.dayMilliseconds
    guard days < Self.warningDays, remaining * 3 < until.milliseconds - from.milliseconds else { return nil }
    let left = days == 0 ? "less than a day" : days == 1 ? "1 day" : "\(days) days"
    return "expires in \(left), at \(UTCText.time(until))"
  }

  /// It ends within 30 days only because it is short-lived. Metrics leave it out, or it would alert all its life.
  package func isShortAndYoung(at now: WallTime) -> Bool {
    until.milliseconds - now.milliseconds < Self.warningDays * Self.dayMilliseconds && warning(at: now) == nil
  }

  /// One line stands for all warnings, because credentials that were made together are due together.
  package static func summary(of warnings: [String]) -> String? {
    guard let first = warnings.first else { return nil }
    return warnings.count > 1 ? "\(first), and \(warnings.count - 1) more within \(warningDays) days" : first
  }

  /// The warning about the first part of a holder's chain that is due. The root comes last in `chain`.
  package static func warning(ofChain chain: [Validity], heldBy holder: String, at now: WallTime) -> String? {
    let soonestFirst = chain.enumerated().sorted {
      ($0.element.until.milliseconds, $0.offset) < ($1.element.until.milliseconds, $1.offset)
    }
    for (place, validity) in soonestFirst {
      guard let warning = validity.warning(at: now) else { continue }
      let part = place == 0 ? "certificate" : place == chain.count - 1 ? "root certificate" : "authority"
      return "the \(part) of \(holder) \(warning)"
    }
    return nil
  }
}
