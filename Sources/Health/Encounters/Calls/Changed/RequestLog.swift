import QuartetBase
import QuartetClient
import QuartetModel
import QuartetWire

/// One nation's request records in the order of their commits. Compaction keeps a record in its place, unless the
/// record was rewritten.
struct RequestLog {
  struct Batch {
    var records: [RowAddress] = []
    /// The batch has every record up to this revision.
    var through: Revision
    var compacted: Revision = .zero
  }

  private static var batchSize: Int { 256 }

  let store: StoreContext
  let nation: Nation
  let timeout: Interval

  /// Returns the newest and the compacted revision.
  func state() async throws(EncounterError) -> (origin: Origin, compacted: Revision) {
    let reply: ChangeReply = try await changes(after: .zero, through: Revision(1), limit: 1)
    return (reply.origin, reply.page.compacted)
  }

  /// Returns the revision before the span's first record of `time` or later, or the span's end if it has none.
  ///
  /// This is a binary search whose probes begin near the end, so that a recent period costs the same in any keyspace.
  func lastRevision(before time: Instant, in span: ChangedCallCursor.Span) async throws(EncounterError) -> Revision {
    var low: UInt64 = span.after.rawValue
    var high: UInt64 = span.through.rawValue
    var result: Revision = span.through
    while low < high {
      let stepMax: UInt64 = span.through.rawValue - high + UInt64(Self.batchSize)
      let middle: UInt64 = high - min((high - low + 1) / 2, stepMax)
      guard let row = try await firstRow(after: Revision(middle), through: Revision(high)) else {
        high = middle
        continue
      }
      if try await milliseconds(of: row) < time.milliseconds {
        low = row.revision.rawValue
      } else {
        result = Revision(row.revision.rawValue - 1)
        high = middle
      }
    }
    return result
  }

  /// Returns the records that were created in the span's first revisions.
  func firstBatch(of span: ChangedCallCursor.Span, in cluster: Identifier) async throws(EncounterError) -> Batch {
    let origin: Origin = try await state().origin
    guard origin.cluster == cluster, span.through <= origin.revision else { throw .invalidCursor }
    var batch: Batch = Batch(through: span.after)
    var rows: [StateRow] = []
    var skip: UInt32 = 0
    // A reply can end inside a revision, so read on until one revision is whole.
    while batch.through == span.after {
      let page: ChangePage =
        try await changes(after: span.after, skip: skip, through: span.through, limit: Self.batchSize).page
      rows += page.rows
      skip = page.skip
      batch.through = page.through
      batch.compacted = page.compacted
    }
    batch.records = rows.filter { $0.version == 1 && $0.revision <= batch.through }.map { RowAddress(nation, $0.key) }
    return batch
  }

  private func firstRow(after start: Revision, through end: Revision) async throws(EncounterError) -> StateRow? {
    var page: ChangePage = try await changes(after: start, through: end, limit: 1).page
    while page.rows.isEmpty, page.more {
      page = try await changes(after: page.through, skip: page.skip, through: end, limit: 1).page
    }
    return page.rows.first
  }

  /// Returns when the row was committed. Rows of feature level 1 have no time, so the record's own stands in. An
  /// unreadable record counts as late, so that the period's start does not move past it.
  private func milliseconds(of row: StateRow) async throws(EncounterError) -> Int64 {
    if let stamp = row.stamp { return stamp.time.milliseconds }
    let stored: [KeyValue?] = try await RecordReader(store.allowingEachRead(timeout)).rows([row.key], of: nation)
    let record: RequestRecord? = RequestRecord(stored[0]?.value?.bytes ?? [], request: .zero, home: nation)
    if stored[0] != nil, record == nil { store.reportDamage(row.key, of: nation) }
    return (record?.clusterTime ?? record?.at)?.milliseconds ?? .max
  }

  private func changes(after start: Revision, skip: UInt32 = 0, through end: Revision, limit: Int)
    async throws(EncounterError) -> ChangeReply
  {
    var query: ChangeQuery = ChangeQuery(range: Keys.requests, after: start, through: end)
    query.skip = skip
    query.limit = limit
    query.takesCompacted = true
    // The values in the history may be encrypted with a retired key.
    query.keysOnly = true
    return try await store.reading { () async throws(QuartetError) in
      try await store.store(of: nation).changes(query, options: ReadOptions(timeout: timeout))
    }
  }
}
