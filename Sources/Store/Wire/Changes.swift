public import QuartetBase
public import QuartetModel

/// A request for the changes to a range of keys, oldest first.
public struct ChangeQuery: Hashable, Sendable {
  public var range: KeyRange
  /// Only changes after this revision are returned.
  public var after: Revision
  /// Skips the changes of revision `after + 1` whose ordinal is below this. It lets a client page through a revision
  /// that does not fit in one reply.
  public var skip: UInt32 = 0
  /// The last revision that is wanted. Zero stands for the newest.
  public var through: Revision
  /// The maximum number of rows per reply. Zero means as many as fit.
  public var limit = 0
  /// If true, each value is returned as its digest only, without its bytes.
  public var keysOnly = false
  /// If true and `after` has been compacted, the reply contains the remaining changes instead of an error.
  public var takesCompacted = false
  /// If true, the reply also contains the rows that the changes replaced.
  public var wantsPrevious = false
  /// A non-zero value makes this a watch's long poll. The leader waits up to this long, and at most a second, for a
  /// change. A long poll ignores `through` and `takesCompacted`.
  public var wait = Interval.zero

  public init(range: KeyRange = .all, after: Revision, through: Revision = .zero) {
    self.range = range
    self.after = after
    self.through = through
  }
}

/// The reply to a ``ChangeQuery``. To get the next page, pass this page's `through` as `after`, together with its
/// `skip`.
public struct ChangePage: Hashable, Sendable {
  public var rows: [StateRow] = []
  /// The rows that the changes in `rows` replaced, in the same order, if the query set `wantsPrevious`. A change that
  /// created its key has no entry.
  public var previous: [StateRow] = []
  /// How long the node held a long poll before replying.
  public var held = Interval.zero
  /// The compaction commands among this page's revisions.
  public var compactions: [Compaction] = []
  /// All changes through this revision have been delivered. It is never below the query's `after`.
  public var through: Revision
  /// If non-zero, the page ends partway through revision `through + 1`, and this is the ordinal at which to resume.
  public var skip: UInt32 = 0
  /// The compacted revision. Row versions that were overwritten or deleted at or before it are no longer available.
  public var compacted: Revision
  /// Whether the page ends before the last requested revision, which by default is the newest.
  public var more = false

  public init(through: Revision, compacted: Revision) {
    self.through = through
    self.compacted = compacted
  }
}

/// Wire format (sizes in bytes): `range`, `after` (8), `skip` (4), `through` (8), `limit` (8), `keysOnly` (1),
/// `takesCompacted` (1), `wantsPrevious` (1), `wait` (8).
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

/// Wire format (sizes in bytes): `rows` (list), `compactions` (list), `through` (8), `skip` (4), `compacted` (8),
/// `more` (1), `previous` (list), `held` (8).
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
