import QuartetBase

// What a missing value counts as in a comparison.

extension Int? {
  /// A missing rank is less urgent than every priority, so any priority raises it.
  var orLeastUrgent: Int { self ?? .max }
}

extension Instant? {
  /// A missing time comes before all others.
  var orEarliest: Instant { self ?? SharedRow.epoch }
  /// A missing time comes after all others.
  var orLatest: Instant { self ?? .farFuture }
}

extension String? {
  var byteCount: Int { self?.utf8.count ?? 0 }
}

extension ResourceID {
  /// An imported id does not name its nation, and then means the nation whose resource refers to it.
  func isAtHome(in nation: Nation) -> Bool { home == nil || home == nation }
}
