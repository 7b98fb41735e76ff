import QuartetBase

/// Times a leader's batches of entries from their append until they are committed.
struct CommitTimer {
  /// Bounds the queue, which would keep growing while there is no quorum. Entries that are appended while it is full
  /// are timed with the next batch that fits.
  private static let batchesMax: Int = 1_024

  private var term: Term?
  private var batches: [(last: LogIndex, appended: Moment)] = []

  mutating func observe(term: Term, last: LogIndex, commit: LogIndex, at now: Moment, record: (Interval) -> Void) {
    // Discard the batches of an earlier term. Another leader has committed or replaced them, at an unknown time.
    if term != self.term {
      self.term = term
      batches.removeAll()
    }
    while let batch = batches.first, batch.last <= commit {
      record(now - batch.appended)
      batches.removeFirst()
    }
    let lastSeen = batches.last?.last ?? commit
    if last > lastSeen, batches.count < Self.batchesMax { batches.append((last, now)) }
  }
}
