import QuartetBase

/// The client's proof of how old a stale answer can be. The keyspace had nothing beyond `revision` at `moment`, so a
/// state at that revision or a later one is no older than that.
struct ConfirmedRevision: Sendable {
  /// A stale answer reports the age that the proof gives, even if it is current. So an old proof would mislead those
  /// who show the age.
  private static let lifetime: Interval = .seconds(10)

  private(set) var revision: Revision = .zero
  /// By the client's clock. It is nil until a leader has confirmed a read.
  private var moment: Moment?

  /// Raises the revision to one that the client has seen, so that a node which lacks it asks the leader. Using the
  /// proof therefore never hides one of the client's own writes from it.
  mutating func note(seen: Revision) { revision = max(revision, seen) }

  mutating func confirm(_ confirmed: Revision, asOf time: Moment) {
    note(seen: confirmed)
    moment = max(moment ?? time, time)
  }

  func age(at now: Moment) -> Interval? { moment.map { now - $0 } }

  /// Whether the proof is young enough for a read that is sent now. Half of `maxAge` is left for the answer's way.
  func suffices(for maxAge: Interval, at now: Moment) -> Bool {
    age(at: now).map { $0 <= min(maxAge / 2, Self.lifetime) } ?? false
  }
}
