package import QuartetBase

/// The validity period of a certificate or token.
package struct Validity: Hashable, Sendable {
  package var from: WallTime
  package var until: WallTime

  private static let dayMilliseconds: Int64 = 86_400_000
  private static let warningDays: Int64 = 30

  package init(from: WallTime, until: WallTime) {
    self.from = from
    self.until = until
  }

  /// A period that starts `first` days from now and ends `days` days from now. By default it starts yesterday, so that
  /// a machine with a slow clock accepts a new certificate.
  package init(fromDay first: Int = -1, days: Int) {
    let now = Clock.wall().milliseconds
    from = WallTime(milliseconds: now + Int64(first) * Self.dayMilliseconds)
    until = WallTime(milliseconds: now + Int64(days) * Self.dayMilliseconds)
  }

  /// The validity period of a token. A token works as soon as it is issued. So if `issued` is in the future, because
  /// the issuer's clock is ahead, the period starts at `now` instead.
  package init(issued: WallTime?, expires: WallTime, at now: WallTime) {
    from = WallTime(milliseconds: min(issued?.milliseconds ?? 0, now.milliseconds))
    until = expires
  }

  /// The time of issue, assuming that the certificate is backdated by one day, as Quartet's are.
  package var made: WallTime { WallTime(milliseconds: from.milliseconds + Self.dayMilliseconds) }

  /// Returns why the certificate is invalid at `now`, as a phrase such as "expired at …", or nil if it is valid.
  package func problem(at now: WallTime) -> String? {
    if now.milliseconds < from.milliseconds { return "is not valid before \(UTCText.time(from))" }
    return now.milliseconds >= until.milliseconds ? "expired at \(UTCText.time(until))" : nil
  }

  /// Like ``problem(at:)``, but also warns if the certificate is in the last third of its lifetime and expires within
  /// 30 days.
  package func warning(at now: WallTime) -> String? {
    if let problem = problem(at: now) { return problem }
    let remaining = until.milliseconds - now.milliseconds
    let days = remaining / Self.dayMilliseconds
    guard days < Self.warningDays, remaining * 3 < until.milliseconds - from.milliseconds else { return nil }
    let left = days == 0 ? "less than a day" : days == 1 ? "1 day" : "\(days) days"
    return "expires in \(left), at \(UTCText.time(until))"
  }

  /// True for a short-lived certificate that expires within 30 days, but is not due for a warning yet. Expiry metrics
  /// leave it out, because it would otherwise raise an alert for its whole lifetime.
  package func isShortAndYoung(at now: WallTime) -> Bool {
    until.milliseconds - now.milliseconds < Self.warningDays * Self.dayMilliseconds && warning(at: now) == nil
  }

  /// Condenses expiry warnings into one line, because credentials that were issued together also expire together.
  package static func summary(of warnings: [String]) -> String? {
    guard let first = warnings.first else { return nil }
    return warnings.count > 1 ? "\(first), and \(warnings.count - 1) more expiring within \(warningDays) days" : first
  }

  /// Returns a warning if a certificate in `chain` is invalid or about to expire. If several are, it describes the one
  /// that expires first. The chain runs from the leaf to the root.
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
