import QuartetBase
import QuartetModel
import Testing

@testable import QuartetReplica

@Suite("Where two histories part")
struct HistoryComparisonTests {
  private func row(_ revision: UInt64, _ key: UInt8 = 1, _ value: UInt8 = 0, ordinal: UInt32 = 0) -> StateRow {
    StateRow(
      revision: Revision(revision), ordinal: ordinal, key: Key([key]), value: Value([value]),
      createRevision: Revision(revision), version: 1)
  }

  private func parts(
    _ mine: [StateRow], _ theirs: [StateRow], compacted own: UInt64 = 0, _ snapshot: UInt64 = 0
  ) -> UInt64? {
    HistoryComparison.RowMatcher(own: Revision(own), snapshot: Revision(snapshot))
      .firstDifference(mine[...], theirs[...])?.rawValue
  }

  @Test("is the first change that one has and the other has not, or has otherwise")
  func firstDifference() {
    let rows = (2...6).map { row($0) }
    #expect(parts(rows, rows) == nil)
    #expect(parts([], []) == nil)
    #expect(parts(rows, Array(rows[..<3])) == 5)
    #expect(parts(Array(rows[..<3]), rows) == 5)
    #expect(parts(rows, [rows[0]] + rows[2...]) == 3)
    #expect(parts([rows[0]] + rows[2...], rows) == 3)
    #expect(parts(rows, rows[..<3] + [row(5, 1, 9)]) == 5)
    #expect(parts(rows, rows[..<3] + [row(5), row(5, 2, ordinal: 1), row(6)]) == 5)
  }

  @Test("does not lie where only compaction has taken changes away, on either side")
  func compaction() {
    let rows = (2...6).map { row($0) }
    // The snapshot was compacted further.
    #expect(parts(rows, Array(rows[3...]), compacted: 0, 4) == nil)
    #expect(parts(rows, Array(rows[4...]), compacted: 0, 4) == 5)
    // The snapshot still has compacted rows that this replica has already deleted.
    #expect(parts(Array(rows[3...]), rows, compacted: 4, 4) == nil)
    // A row in the snapshot must also exist in this replica, if the replica has not compacted that revision.
    #expect(parts(rows, [row(3, 7)] + rows[3...], compacted: 0, 4) == 3)
  }
}
