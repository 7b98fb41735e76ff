import QuartetBase

/// Times a leader's batches of entries from their append until they are committed.
struct CommitTimer {
  /// Without a quorum nothing is committed, so the queue needs a bound. Later batches then join the next one.
  private static let batchesMax: Int = 1_024

  private var term: Term?
  private var batches: [(last: LogIndex, appended: Moment)] = []

  mutating func observe(term: Term, last: LogIndex, commit: LogIndex, at now: Moment, record: (Interval) -> Void) {
    // Another leader has committed or replaced the batches of an earlier term, at an unknown time.
    if term != self.term {
      self.term = term
      batches.removeAll()
    }
    while let batch = batches.first, batch.last <= commit {
      record(now - batch.appended)
      batches.removeFirst()
    }
    if last > batches.last?.last ?? commit, batches.count < Self.batchesMax { batches.append((last, now)) }
  }
}
