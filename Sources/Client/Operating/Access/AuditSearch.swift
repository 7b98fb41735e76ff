package import QuartetBase
package import QuartetClient
package import QuartetModel
import QuartetWire

/// Finds the changes that a writer made in a period. It relies on each row's stamp, which records the writer and the
/// time.
package struct AuditSearch {
  /// The changes of one revision.
  package struct Entry {
    package let revision: Revision
    package let stamp: Stamp
    /// The changed rows, without the contents of their values.
    package var rows: [StateRow] = []
    package var compactedThrough: Revision?
  }

  /// The parts of a keyspace's history in which the audit may have missed changes.
  package struct HistoryGaps {
    /// Compaction may have removed changes of the audited period, up to this revision.
    package var compacted: Revision?
    /// Up to this revision there are rows without a stamp or a writer's name, which may belong to the audited period.
    package var unstamped: Revision?
  }

  /// The principal to look for, or a name prefix that ends in `/`. An empty string matches every writer.
  private let writer: String
  private let since: WallTime
  private let until: WallTime

  /// - Parameter writer: a principal, a prefix such as `b/service/`, or a supplier.
  package init(by writer: String?, since: WallTime?, until: WallTime?) {
    self.writer = writer.map { $0.contains("/") ? $0 : Principal.label(ofSupplier: $0) + "/" } ?? ""
    self.since = since ?? .zero
    self.until = until ?? WallTime(milliseconds: .max)
  }

  /// Whether `text` is a valid principal, prefix or supplier. A malformed name would match nothing, and so look like a
  /// writer who changed nothing.
  package static func isWriter(_ text: String) -> Bool {
    guard text.contains("/") else { return Principal.isPart(text) }
    return (text.hasSuffix("/") ? [text + "any", text + "node/any"] : [text]).contains { Principal($0) != nil }
  }

  /// Whether a stamp matches the period and the writer. A write that a node forwarded for a client matches that node
  /// too, because a thief with the node's key could claim any client's name.
  func wants(_ stamp: Stamp) -> Bool {
    isInTime(stamp) && (isWanted(stamp.writer.name) || isWanted(stamp.writer.via))
  }

  func isWanted(_ name: String) -> Bool {
    name == writer || writer.isEmpty || (writer.hasSuffix("/") && name.hasPrefix(writer))
  }

  /// True if the audit cannot decide whether a row matches: it has no stamp, or its stamp lacks the writer's name, as
  /// in a cluster without TLS.
  func isUndecidable(_ stamp: Stamp?) -> Bool {
    stamp.map { isInTime($0) && !writer.isEmpty && $0.writer.name.isEmpty } ?? true
  }

  private func isInTime(_ stamp: Stamp) -> Bool {
    stamp.time.milliseconds >= since.milliseconds && stamp.time.milliseconds <= until.milliseconds
  }

  /// Passes the matching entries of one keyspace to `found`, oldest first. It stops at the revision that was the newest
  /// when the call began.
  package func run(
    _ keyspace: String, _ client: QuartetClient, progress: (Revision, _ of: Revision) -> Void, found: (Entry) -> Void
  ) async throws -> HistoryGaps {
    var gaps = HistoryGaps()
    let end = try await ChangeFeed.bounds(of: keyspace, client).newest
    let start = try await start(keyspace, through: end, client, &gaps)
    var query = ChangeQuery(after: start, through: end)
    (query.keysOnly, query.takesCompacted) = (true, true)
    while query.after < query.through {
      let page = try await client.changes(of: keyspace, query).value
      var entries = page.compactions.filter { wants($0.stamp) }.map {
        Entry(revision: $0.revision, stamp: $0.stamp, compactedThrough: $0.target)
      }
      for row in page.rows {
        if isUndecidable(row.stamp) { gaps.unstamped = row.revision }
        guard let stamp = row.stamp, wants(stamp) else { continue }
        if entries.last?.revision != row.revision { entries.append(Entry(revision: row.revision, stamp: stamp)) }
        entries[entries.count - 1].rows.append(row)
      }
      entries.sorted { $0.revision < $1.revision }.forEach(found)
      if page.compacted > max(start, query.after) { gaps.compacted = page.compacted }
      query.after = page.through
      progress(query.after, query.through)
    }
    return gaps
  }

  /// Returns the revision after which the audit must start reading: that of the last row before `since`, or zero.
  func start(_ keyspace: String, through end: Revision, _ client: QuartetClient, _ gaps: inout HistoryGaps) async throws
    -> Revision
  {
    let last = try await client.keyspace(keyspace).lastRow(before: since, through: end, options: .standard)
    if let last, last.stamp == nil { gaps.unstamped = last.revision }
    return last?.revision ?? .zero
  }
}
