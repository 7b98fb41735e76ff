import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetWire

/// Reads the rows of one keyspace for a list. It gives long rows in the short form of ``LongRows``.
///
/// It is not generic, so that the compiler makes a list's code for each kind of item.
struct ListReader: Sendable {
  let keyspace: any KeyValueStore
  let nation: Nation
  let longRows: LongRows
  let secrets: IndexKeys
  let damageReport: (@Sendable (DamagedRow) -> Void)?
  let clock: Deadline

  private static var pageKeysMax: Int { 500 }

  /// Gives the rows of a range to `take` in pages of one revision, until it returns false.
  ///
  /// - Parameter expected: how many rows will be enough if all are sound.
  /// - Returns: the cluster's time, if the nodes tell it.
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
      // More long rows may follow. Their values need not be fetched again if they are remembered.
      if page.value.items.contains(where: LongRows.isLong) { query.keysOnly = true }
    }
  }

  /// Adds the rows of these keys to `found`. What was read before an error stays there.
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
        throw QuartetError(code: .unavailable, outcome: .notApplied, message: "the node answered with other rows")
      }
      for case let row? in gathering.rows[before...] { found[row.key] = longRows.shortened(row, of: nation) }
    }
  }

  /// Returns the rows that still have their revision. It does not fetch their values.
  private func unchanged(_ rows: [KeyValue], asOf revision: Revision) async -> [KeyValue] {
    guard !rows.isEmpty else { return [] }
    return await withTaskGroup(of: KeyValue?.self) { group in
      for row in rows {
        group.addTask {
          let query = RangeQuery(range: KeyRange(only: row.key), revision: revision, keysOnly: true)
          // After an error the row is read like any other, and that read reports the error.
          let reply = try? await keyspace.range(query, options: clock.reading)
          return reply?.value.items.first?.modRevision == row.modRevision ? row : nil
        }
      }
      return await group.reduce(into: []) { if let row = $1 { $0.append(row) } }
    }
  }
}

extension EncounterStore {
  func listReader(of nation: Nation, through keyspace: (any KeyValueStore)? = nil, _ clock: Deadline) -> ListReader {
    ListReader(
      keyspace: keyspace ?? store(of: nation), nation: nation, longRows: longRows, secrets: secrets,
      damageReport: damageReport, clock: clock)
  }
}
