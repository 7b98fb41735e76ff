import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetWire

/// Reads the rows of one keyspace for a list. Large rows are returned in the truncated form that ``LongRows`` caches.
///
/// The type is deliberately not generic over the store, so that the compiler can specialise the list code for each kind
/// of item.
struct ListReader: Sendable {
  let keyspace: any KeyValueStore
  let nation: Nation
  let longRows: LongRows
  let secrets: IndexKeys
  let report: @Sendable (DamagedRow) -> Void
  let clock: Deadline

  private static var pageKeysMax: Int { 500 }

  /// Passes the rows of a range to `take` page by page, all at the same revision, until `take` returns false.
  /// - Parameter expected: the number of rows needed if none is corrupt. It sets the size of the first page.
  /// - Returns: the cluster time, if the node reports it.
  @discardableResult
  func scan(
    _ range: KeyRange, expected: Int = .max, _ take: ([KeyValue]) async throws(QuartetError) -> Bool
  ) async throws(QuartetError) -> Instant? {
    var query = RangeQuery(range: range, limit: max(1, min(expected, Self.pageKeysMax)))
    while true {
      let page = try await keyspace.range(query, options: clock.reading)
      if query.revision == .zero { query.revision = page.revision }
      var rows: [KeyValue] = []
      if query.keysOnly {
        let keys = page.value.items.map(\.key)
        var found: [Key: KeyValue] = [:]
        try await read(keys, asOf: query.revision, into: &found)
        rows = keys.compactMap { found[$0] }
      } else {
        rows = page.value.items.map { longRows.shortened($0, of: nation) }
      }
      guard try await take(rows), page.value.more, let last = page.value.items.last else {
        return page.origin.clusterTime.flatMap { Instant(milliseconds: $0.milliseconds) }
      }
      query.range.start = last.key.successor
      query.limit = Self.pageKeysMax
      // More large rows may follow, so list only keys from here on. This avoids fetching values that are already
      // cached.
      if page.value.items.contains(where: LongRows.isLong) { query.keysOnly = true }
    }
  }

  /// Reads these keys into `found`. If this throws, `found` keeps the rows read so far.
  func read(_ keys: [Key], asOf revision: Revision = .zero, into found: inout [Key: KeyValue])
    async throws(QuartetError)
  {
    let remembered = keys.compactMap { longRows.remembered($0, of: nation) }
    for row in await unchanged(remembered, asOf: revision) { found[row.key] = row }
    var gathering = RowGathering(keys.filter { found[$0] == nil }, asOf: revision)
    while !gathering.isComplete {
      let before = gathering.rows.count
      let reply = try await keyspace.read(gathering.question, options: clock.reading)
      guard case .range(let answer) = reply.value, gathering.take(answer, at: reply.revision) else {
        throw QuartetError(
          code: .unavailable, outcome: .notApplied, message: "the node's answer does not match the requested keys")
      }
      for case let row? in gathering.rows[before...] { found[row.key] = longRows.shortened(row, of: nation) }
    }
  }

  /// Returns the cached rows whose revision is still current, without fetching their values.
  private func unchanged(_ rows: [KeyValue], asOf revision: Revision) async -> [KeyValue] {
    guard !rows.isEmpty else { return [] }
    return await withTaskGroup(of: KeyValue?.self) { group in
      for row in rows {
        group.addTask {
          let query = RangeQuery(range: KeyRange(only: row.key), revision: revision, keysOnly: true)
          // Treat an error as a cache miss. The row is then fetched normally, and that read reports the error.
          let reply = await outcome { try await keyspace.range(query, options: clock.reading) }
          guard case .success(let found) = reply else { return nil }
          return found.value.items.first?.modRevision == row.modRevision ? row : nil
        }
      }
      return await group.reduce(into: []) { if let row = $1 { $0.append(row) } }
    }
  }
}

extension StoreContext {
  func listReader(of nation: Nation, through keyspace: (any KeyValueStore)? = nil) -> ListReader {
    ListReader(
      keyspace: keyspace ?? store(of: nation), nation: nation, longRows: longRows, secrets: secrets,
      report: report, clock: clock)
  }
}
