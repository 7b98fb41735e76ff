package import QuartetBase
package import QuartetClient
package import QuartetModel

/// The keys whose values differ between two revisions of one keyspace.
package struct RevisionDiff {
  package enum Kind: String {
    case added, changed, deleted
  }

  package let through: Revision
  /// In the order of the keys, each with its last change. The values have no bytes.
  package let differences: [(kind: Kind, last: StateRow)]

  /// - Parameter through: nil for the newest revision.
  package init(of keyspace: String, after: Revision, through: Revision?, range: KeyRange, _ client: QuartetClient)
    async throws
  {
    let bounds = try await ChangeFeed.bounds(of: keyspace, client)
    self.through = through ?? bounds.newest
    try OperatingError.check(after: after, through: self.through, of: keyspace, bounds)
    var feed = ChangeFeed(client: client, keyspace: keyspace, position: after, range: range)
    var (last, existing): ([Key: StateRow], [Key]) = ([:], [])
    try await feed.read(through: self.through) { rows in
      for row in rows where last.updateValue(row, forKey: row.key) == nil && row.version != 1 {
        existing.append(row.key)
      }
    }
    let digests = try await feed.values(of: [(existing, after)]) { $0?.value?.digest }[0]
    let before = Dictionary(uniqueKeysWithValues: zip(existing, digests))
    differences = last.values.sorted { $0.key < $1.key }.compactMap { row in
      let old = before[row.key] ?? nil
      guard old != row.value?.digest else { return nil }
      return (old == nil ? .added : row.value == nil ? .deleted : .changed, row)
    }
  }
}
