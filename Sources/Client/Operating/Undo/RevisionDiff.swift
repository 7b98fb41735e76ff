package import QuartetBase
package import QuartetClient
package import QuartetModel

/// The keys whose values differ between two revisions of one keyspace.
package struct RevisionDiff {
  package enum Kind: String {
    case added, changed, deleted
  }

  package struct Difference {
    package let kind: Kind
    /// The key's last change, without the contents of its value.
    package let last: StateRow
  }

  package let through: Revision
  /// The differences are in the order of their keys.
  package let differences: [Difference]

  /// - Parameter through: nil for the newest revision.
  package init(
    of keyspace: String, after: Revision, through: Revision?, range: KeyRange,
    _ client: QuartetClient
  ) async throws {
    let bounds = try await ChangeFeed.bounds(of: keyspace, client)
    self.through = through ?? bounds.newest
    try bounds.check(after: after, through: self.through, of: keyspace)

    var feed = ChangeFeed(client: client, keyspace: keyspace, position: after, range: range)
    var lastChanges: [Key: StateRow] = [:]
    var olderKeys: [Key] = []
    try await feed.read(through: self.through) { rows in
      for row in rows {
        let isFirstChange = lastChanges[row.key] == nil
        if isFirstChange, !row.createsKey { olderKeys.append(row.key) }
        lastChanges[row.key] = row
      }
    }

    let lookup = ChangeFeed.KeysAtRevision(keys: olderKeys, asOf: after)
    let digests = try await feed.values(of: [lookup]) { $0?.value?.digest }[0]
    let digestsBefore = Dictionary(uniqueKeysWithValues: zip(olderKeys, digests))

    let sortedChanges = lastChanges.values.sorted { $0.key < $1.key }
    differences = sortedChanges.compactMap { row in
      Self.difference(from: digestsBefore[row.key] ?? nil, to: row)
    }
  }

  /// Returns nil if the row leaves the key as it was. A nil digest stands for an absent key.
  private static func difference(from oldDigest: Digest?, to row: StateRow) -> Difference? {
    if oldDigest == row.value?.digest { return nil }
    if oldDigest == nil { return Difference(kind: .added, last: row) }
    if row.value == nil { return Difference(kind: .deleted, last: row) }
    return Difference(kind: .changed, last: row)
  }
}
