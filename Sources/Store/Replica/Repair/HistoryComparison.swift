public import QuartetBase
import QuartetModel

/// The point at which two states of a group diverge.
public struct HistoryDifference: Hashable, Sendable {
  /// The first revision that differs.
  public var from: Revision
  /// How many keys the replica's own state changed from there on.
  public var keys: UInt64
  public init(from: Revision, keys: UInt64) {
    self.from = from
    self.keys = keys
  }
}

/// Finds where a replica's state diverges from the snapshot that will replace it.
///
/// If the replica's log ends before the snapshot's index, the log cannot show whether the leader's history contains its
/// entries. So this compares the row changes in the two states instead.
struct HistoryComparison {
  /// A read error, in the replica's own state or in the snapshot.
  enum Failure: Error {
    case own(StorageError)
    case snapshot(StorageError)
  }

  private static let pageRows = 1_000

  let own: any StateReader
  let snapshot: any StateReader

  /// Returns where the histories diverge, or nil if they agree.
  /// - Parameter revision: the comparison starts after this revision. Earlier changes are searched only if the
  ///   histories differ.
  /// - Parameter known: a revision that is known to differ.
  func difference(after revision: Revision, known: Revision?) throws(Failure) -> HistoryDifference? {
    let mine = try ofOwn { (reader) throws(ReadError) in try reader.header() }
    let theirs = try ofSnapshot { (reader) throws(ReadError) in try reader.header() }
    let rule = RowMatcher(own: mine.compacted, snapshot: theirs.compacted)
    let found = try firstDifference(after: revision, through: mine.revision, rule)
    guard var from = [found, known].compactMap({ $0 }).min() else { return nil }
    // The divergence may have begun before `revision`. Search backwards through ranges of revisions that double in
    // size, and stop at the first range in which both states have the same changes. A range with no changes at all does
    // not show that they agree, so continue past it.
    let floor = max(mine.compacted.rawValue, mine.base + LogIndex.genesis.rawValue)
    var (end, width) = (min(revision, from), UInt64(Self.pageRows))
    while end.rawValue > floor {
      let start = Revision(end.rawValue - min(width, end.rawValue - floor))
      let next = try ofSnapshot { (reader) throws(ReadError) in try reader.changes(after: start, limit: 1) }
      let earlier = try firstDifference(after: start, through: end, rule)
      if earlier == nil, next.contains(where: { $0.revision <= end }) { break }
      (from, end, width) = (earlier ?? from, start, 2 * width)
    }
    return HistoryDifference(from: from, keys: try keysChanged(from: from))
  }

  private func firstDifference(
    after revision: Revision, through end: Revision, _ rule: RowMatcher
  ) throws(Failure) -> Revision? {
    var position = revision
    while position < end {
      let ownPage = try ofOwn { (reader) throws(ReadError) in
        try reader.changes(after: position, limit: Self.pageRows)
      }
      let otherPage = try ofSnapshot { (reader) throws(ReadError) in
        try reader.changes(after: position, limit: Self.pageRows)
      }
      // Each page holds whole revisions. Compare only up to the last revision that both pages cover.
      let through = min(ownPage.last?.revision ?? end, otherPage.last?.revision ?? end, end)
      if let found = rule.firstDifference(
        ownPage.prefix { $0.revision <= through }, otherPage.prefix { $0.revision <= through })
      {
        return found
      }
      position = through
    }
    return nil
  }

  private func keysChanged(from revision: Revision) throws(Failure) -> UInt64 {
    var keys: Set<Key> = []
    var position = Revision(revision.rawValue - min(revision.rawValue, 1))
    while true {
      let page = try ofOwn { (reader) throws(ReadError) in
        try reader.changes(after: position, limit: Self.pageRows)
      }
      guard let last = page.last else { return UInt64(keys.count) }
      for row in page { keys.insert(row.key) }
      position = last.revision
    }
  }

  private func ofOwn<Result>(_ read: (any StateReader) throws(ReadError) -> Result) throws(Failure) -> Result {
    do throws(ReadError) { return try read(own) } catch { throw .own(Self.storage(error)) }
  }

  private func ofSnapshot<Result>(_ read: (any StateReader) throws(ReadError) -> Result) throws(Failure) -> Result {
    do throws(ReadError) { return try read(snapshot) } catch { throw .snapshot(Self.storage(error)) }
  }

  private static func storage(_ error: ReadError) -> StorageError {
    if case .storage(let error) = error { error } else { .corrupt(what: "changes that cannot be read") }
  }

  /// Compares rows, given the revision through which each side is compacted. Replicas remove superseded rows at
  /// different times, so a row that compaction may have removed does not count as a difference.
  struct RowMatcher {
    let own: Revision
    let snapshot: Revision

    /// Returns the first revision that differs. Both slices must cover the same revisions, in order.
    func firstDifference(_ mine: ArraySlice<StateRow>, _ theirs: ArraySlice<StateRow>) -> Revision? {
      let compacted = max(own, snapshot)
      var place = mine.startIndex
      for row in theirs {
        while place < mine.endIndex, (mine[place].revision, mine[place].ordinal) < (row.revision, row.ordinal) {
          if mine[place].revision > compacted { return mine[place].revision }
          place += 1
        }
        if place < mine.endIndex, mine[place] == row {
          place += 1
        } else if row.revision > own {
          return row.revision
        }
      }
      return mine[place...].first { $0.revision > compacted }?.revision
    }
  }
}
