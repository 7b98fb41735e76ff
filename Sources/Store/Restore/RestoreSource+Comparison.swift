import QuartetBase
import QuartetModel
import QuartetStorage

/// The revisions of one keyspace that a restore has read without a gap, and a source to look them up in.
struct ReadHistory {
  let source: any RestoreSource
  let end: Revision

  /// The ranges of revisions between the gaps that restores have left. One cluster wrote each of them.
  private var periods: [ClosedRange<Revision>] {
    var periods: [ClosedRange<Revision>] = []
    var first: UInt64 = 1
    for gap in source.outline.header?.skipped ?? [] {
      let last: UInt64 = min(gap.lowerBound.rawValue - 1, end.rawValue)
      if first <= last { periods.append(Revision(first)...Revision(last)) }
      first = gap.upperBound.rawValue + 1
    }
    if first <= end.rawValue { periods.append(Revision(first)...end) }
    return periods
  }

  /// Returns the last revision that this history has in common with another cluster's, or zero if they are unrelated.
  ///
  /// A restored cluster begins with a copy of its parent's history, so two histories part only where a period ends.
  /// Equal revision numbers prove nothing, because clusters that knew nothing of each other use the same ones. But if
  /// two periods have one write in common, the same cluster wrote both.
  func lastRevision(sharedWith other: ReadHistory) throws -> Revision {
    let otherPeriods: [ClosedRange<Revision>] = other.periods
    for period in periods.reversed() {
      guard let match = otherPeriods.first(where: { $0.lowerBound == period.lowerBound }) else { continue }
      let common: ClosedRange<Revision> = period.clamped(to: match)
      // Sample both sources, because compaction may have removed the first rows of either from the other.
      let isShared: Bool =
        try source.sharesWrite(with: other.source, in: common) || other.source.sharesWrite(with: source, in: common)
      if isShared { return common.upperBound }
    }
    return .zero
  }
}

/// Some writes of a history, to look for in another.
private struct WriteSample {
  private static let rowsMax: Int = 1_000

  private var rows: Set<RowExport.RowFingerprint> = []
  private var requests: [Identifier: Remembered] = [:]

  var isFull: Bool { rows.count >= Self.rowsMax }

  /// Leaves out the rows that a restore wrote, because two restores of one backup write the same ones.
  mutating func add(_ batch: RowBatch) {
    rows.formUnion(batch.rows.filter { !$0.isWrittenByRestore }.map { RowExport.RowFingerprint($0) })
    guard rows.isEmpty else { return }
    for (id, remembered) in batch.requests { requests[id] = remembered }
  }

  /// Goes by idempotency keys only if there are no rows. A row has a timestamp, whereas a request that was retried in
  /// another cluster may look the same there.
  func overlaps(_ batch: RowBatch) -> Bool {
    guard rows.isEmpty else { return batch.rows.contains { rows.contains(RowExport.RowFingerprint($0)) } }
    return batch.requests.contains { requests[$0.id] == $0.remembered }
  }
}

private struct EndOfSearch: Error {}

extension RestoreSource {
  func firstRow(after revision: Revision) throws -> StateRow? {
    guard revision < outline.end else { return nil }
    var row: StateRow?
    try search(Revision(revision.rawValue + 1)...outline.end) { batch in
      row = batch.rows.first
      return row != nil
    }
    return row
  }

  /// Whether `other` holds any of this source's first writes in `range`.
  fileprivate func sharesWrite(with other: any RestoreSource, in range: ClosedRange<Revision>) throws -> Bool {
    var sample: WriteSample = WriteSample()
    var sampled: ClosedRange<Revision> = range
    try search(range) { batch in
      sample.add(batch)
      sampled = range.lowerBound...max(batch.through, range.lowerBound)
      return sample.isFull
    }

    var isFound: Bool = false
    try other.search(sampled) { batch in
      isFound = sample.overlaps(batch)
      return isFound
    }
    return isFound
  }

  /// Reads the batches of `range` until `isDone` returns true.
  private func search(_ range: ClosedRange<Revision>, until isDone: (RowBatch) -> Bool) throws {
    let start: Revision = Revision(range.lowerBound.rawValue - 1)
    do {
      try read(after: start) { batch, _ in
        let isFinished: Bool = isDone(batch.part(after: start, through: range.upperBound))
        if isFinished || batch.through >= range.upperBound { throw EndOfSearch() }
      }
    } catch is EndOfSearch {}
  }
}
