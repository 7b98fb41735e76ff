package import QuartetBase
package import QuartetClient
package import QuartetModel
import QuartetWire

/// Finds what somebody has changed, from the stamps of the rows.
package struct Audit {
  /// What one revision did.
  package struct Entry {
    package let revision: Revision
    package let stamp: Stamp
    /// The values have no bytes.
    package var rows: [StateRow] = []
    package var compactedThrough: Revision?
  }

  /// What the entries of a keyspace may lack.
  package struct Gaps {
    /// Changes of the time in question may have been superseded and compacted, up to this revision.
    package var compacted: Revision?
    /// There are rows without a stamp or a writer up to this revision, and some may be of the time in question.
    package var unstamped: Revision?
  }

  /// A principal, or how the names begin of a supplier's principals. It is empty for everybody.
  private let writer: String
  private let since: WallTime
  private let until: WallTime

  /// - Parameter writer: a principal, a prefix such as `b/service/`, or a supplier.
  package init(by writer: String?, since: WallTime?, until: WallTime?) {
    self.writer = writer.map { $0.contains("/") ? $0 : Principal.label(ofSupplier: $0) + "/" } ?? ""
    self.since = since ?? .zero
    self.until = until ?? WallTime(milliseconds: .max)
  }

  /// Whether ``init(by:since:until:)`` can find anybody by it. A slip must not look like somebody who changed nothing.
  package static func isWriter(_ text: String) -> Bool {
    guard text.contains("/") else { return Principal.isPart(text) }
    return (text.hasSuffix("/") ? [text + "any", text + "node/any"] : [text]).contains { Principal($0) != nil }
  }

  /// What a node has passed on counts as the node's too, because its stolen key could claim any name.
  func wants(_ stamp: Stamp) -> Bool {
    isInTime(stamp) && (isWanted(stamp.writer.name) || isWanted(stamp.writer.via))
  }

  func isWanted(_ name: String) -> Bool {
    name == writer || writer.isEmpty || (writer.hasSuffix("/") && name.hasPrefix(writer))
  }

  /// Without TLS a stamp has a time, but no name.
  func cannotTell(_ stamp: Stamp?) -> Bool {
    stamp.map { isInTime($0) && !writer.isEmpty && $0.writer.name.isEmpty } ?? true
  }

  private func isInTime(_ stamp: Stamp) -> Bool {
    stamp.time.milliseconds >= since.milliseconds && stamp.time.milliseconds <= until.milliseconds
  }

  /// Hands the entries of one keyspace to `found`, oldest first. It ends at the revision at which it began.
  package func run(
    _ keyspace: String, _ client: QuartetClient, progress: (Revision, _ of: Revision) -> Void, found: (Entry) -> Void
  ) async throws -> Gaps {
    var gaps = Gaps()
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
        if cannotTell(row.stamp) { gaps.unstamped = row.revision }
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

  /// Returns a revision through which all are too old.
  func start(_ keyspace: String, through end: Revision, _ client: QuartetClient, _ gaps: inout Gaps) async throws
    -> Revision
  {
    let last = try await client.keyspace(keyspace).lastRow(before: since, through: end, options: .standard)
    if let last, last.stamp == nil { gaps.unstamped = last.revision }
    return last?.revision ?? .zero
  }
}
