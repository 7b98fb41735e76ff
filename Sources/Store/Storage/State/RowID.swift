package import QuartetBase

/// The number of a row: revision, ordinal, and whether it is a deletion, so that the index on keys alone tells what is
/// live as of a revision.
///
/// 48 bits of revision (a million entries a second for nine years), 14 of ordinal (an entry of 10,000 deleted keys and
/// all other operations of its transaction), 1 for deletions. Numbers rise as changes were made.
package struct RowID: Hashable, Comparable, Sendable {
  package static let ordinalMax: UInt32 = 1 << 14 - 1
  package static let revisionMax: UInt64 = 1 << 48 - 1
  private static let revisionShift: Int64 = 15

  package let rawValue: Int64

  package init(rawValue: Int64) { self.rawValue = rawValue }

  package init(_ revision: Revision, ordinal: UInt32, isDeletion: Bool) {
    precondition(revision.rawValue <= Self.revisionMax, "revision \(revision) does not fit a row's number")
    precondition(ordinal <= Self.ordinalMax, "ordinal \(ordinal) does not fit a row's number")
    rawValue = Int64(revision.rawValue) << Self.revisionShift | Int64(ordinal) << 1 | (isDeletion ? 1 : 0)
  }

  /// The first number that a row of `revision` can have. Clients name revisions that no row will ever have: these come
  /// after every row.
  package init(firstOf revision: Revision) {
    self = revision.rawValue > Self.revisionMax ? .last : RowID(revision, ordinal: 0, isDeletion: false)
  }

  /// The last number that a row of `revision` can have.
  package init(lastOf revision: Revision) {
    let revision = min(revision.rawValue, Self.revisionMax)
    rawValue = Int64(revision) << Self.revisionShift | (1 << Self.revisionShift - 1)
  }

  /// Before every row.
  static let first = RowID(rawValue: .min)
  /// After every row.
  package static let last = RowID(rawValue: .max)

  /// Total, because a damaged row, or one that a peer made up, may have any number: its seal tells.
  package var revision: Revision { Revision(UInt64(bitPattern: rawValue >> Self.revisionShift) & Self.revisionMax) }
  package var ordinal: UInt32 { UInt32(truncatingIfNeeded: rawValue >> 1) & Self.ordinalMax }
  package var isDeletion: Bool { rawValue & 1 != 0 }

  package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}
