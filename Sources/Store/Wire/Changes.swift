public import QuartetBase
public import QuartetModel

/// Asks for the changes of a range of keys, oldest first. Only nodes of protocol 3 know it.
public struct ChangeQuery: Hashable, Sendable {
  public var range: KeyRange
  /// Changes through this revision are not wanted.
  public var after: Revision
  /// Nor are those of the next revision with a lower ordinal. One revision can exceed an answer.
  public var skip: UInt32 = 0
  /// The last revision that is wanted. Zero stands for the newest.
  public var through: Revision
  /// The most rows of one answer. Zero stands for as many as fit.
  public var limit = 0
  /// Values come with their digests, and without their bytes.
  public var keysOnly = false
  /// If `after` is compacted, the answer has what is left, and is not refused.
  public var takesCompacted = false
  /// The answer also has the rows that the changes replaced.
  public var wantsPrevious = false
  /// If it is not zero, this is a watch's question. The leader holds it until something changes, but at most so long and
  /// at most a second. It ignores `through` and `takesCompacted`.
  public var wait = Interval.zero

  public init(range: KeyRange = .all, after: Revision, through: Revision = .zero) {
    self.range = range
    self.after = after
    self.through = through
  }
}

/// The answer to a ``ChangeQuery``. The next question has `through` as its `after`, and this `skip`.
public struct ChangePage: Hashable, Sendable {
  public var rows: [StateRow] = []
  /// If they were asked for: the replaced row of each change in `rows` that did not create its key, in the same order.
  public var previous: [StateRow] = []
  /// How long the node had a watch's question before it answered.
  public var held = Interval.zero
  /// The compactions that were ordered in the revisions of this page.
  public var compactions: [Compaction] = []
  /// All changes through this revision have been delivered. It is never below the question's `after`.
  public var through: Revision
  /// If it is not zero, `rows` ends within the revision after `through`.
  public var skip: UInt32 = 0
  /// What was superseded at or below this revision is gone.
  public var compacted: Revision
  /// Whether the page ends before what was asked for, or before the newest revision.
  public var more = false

  public init(through: Revision, compacted: Revision) {
    self.through = through
    self.compacted = compacted
  }
}

/// Range, after (8), skip (4), through (8), limit (8), keys only (1), takes compacted (1), wants previous (1), wait (8).
extension ChangeQuery: WirePart {
  func write(to writer: inout ByteWriter) {
    range.write(to: &writer)
    writer.u64(after.rawValue)
    writer.u32(skip)
    writer.u64(through.rawValue)
    writer.i64(Int64(limit))
    writer.bool(keysOnly)
    writer.bool(takesCompacted)
    writer.bool(wantsPrevious)
    writer.interval(wait)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    range = try KeyRange(from: &reader)
    after = try reader.revision("changes' start")
    skip = try reader.u32("changes' skip")
    through = try reader.revision("changes' end")
    limit = try reader.natural("changes' limit", limit: Bounds.queryLimitMax)
    keysOnly = try reader.bool("keys only")
    takesCompacted = try reader.bool("takes compacted")
    wantsPrevious = try reader.bool("wants previous")
    wait = try reader.interval("changes' wait")
  }
}

extension StateRow: WirePart {}
extension Compaction: WirePart {}

/// Rows (a list), compactions (a list), through (8), skip (4), compacted (8), more (1), previous (a list), held (8).
extension ChangePage: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.list(rows)
    writer.list(compactions)
    writer.u64(through.rawValue)
    writer.u32(skip)
    writer.u64(compacted.rawValue)
    writer.bool(more)
    writer.list(previous)
    writer.interval(held)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    rows = try reader.list("changes", limit: Limits.rangeKeysMax, each: 17)
    compactions = try reader.list("compactions", limit: Bounds.queryLimitMax, each: 32)
    through = try reader.revision("changes' end")
    skip = try reader.u32("changes' skip")
    compacted = try reader.revision("changes' compaction")
    more = try reader.bool("more")
    previous = try reader.list("replaced rows", limit: Limits.rangeKeysMax, each: 17)
    held = try reader.interval("time held")
  }
}

extension ClientRequest.Body {
  /// How long a node may hold the request before it answers.
  package var wait: Interval { if case .changes(_, let query, _) = self { query.wait } else { .zero } }
}
