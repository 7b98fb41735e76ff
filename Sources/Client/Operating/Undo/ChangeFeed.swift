import QuartetBase
import QuartetClient
import QuartetModel
import QuartetWire

/// Reads the changes of one keyspace in order, without the values' bytes.
struct ChangeFeed {
  let client: QuartetClient
  let keyspace: String
  /// Every revision through this one has been delivered.
  var position: Revision
  var range = KeyRange.all

  /// The newest revision, and the revision through which the keyspace is compacted.
  static func bounds(of keyspace: String, _ client: QuartetClient) async throws -> (
    newest: Revision, compacted: Revision
  ) {
    var query = ChangeQuery(after: .zero)
    (query.keysOnly, query.takesCompacted, query.limit) = (true, true, 1)
    let reply = try await client.changes(of: keyspace, query)
    return (reply.revision, reply.value.compacted)
  }

  /// Hands over the rows of each revision. Without `end` it stops when it has reached the newest.
  mutating func read(through end: Revision? = nil, _ take: ([StateRow]) -> Void) async throws {
    while end.map({ position < $0 }) ?? true {
      var query = ChangeQuery(range: range, after: position, through: end ?? .zero)
      query.keysOnly = true
      let page = try await client.changes(of: keyspace, query).value
      var rest = page.rows[...]
      while let first = rest.first {
        let rows = rest.prefix { $0.revision == first.revision }
        take(Array(rows))
        rest = rest.dropFirst(rows.count)
      }
      position = page.through
      if end == nil, !page.more { return }
    }
  }

  /// Reads several lists of keys at once, each as of its revision. `reduce` lets the caller keep less than the values.
  func values<Kept: Sendable>(
    of lists: [(keys: [Key], asOf: Revision)], _ reduce: @escaping @Sendable (KeyValue?) -> Kept
  ) async throws -> [[Kept]] {
    let store = client.keyspace(keyspace)
    var found = [[Kept]](repeating: [], count: lists.count)
    try await withThrowingTaskGroup(of: (Int, [Kept]).self) { group in
      for (place, list) in lists.enumerated() {
        // Services need the nodes' readers too.
        if place >= 32, let (done, kept) = try await group.next() { found[done] = kept }
        group.addTask {
          var kept: [Kept] = []
          for start in stride(from: 0, to: list.keys.count, by: Limits.readKeysMax) {
            let keys = Array(list.keys[start...].prefix(Limits.readKeysMax))
            kept += try await store.get(keys, asOf: list.asOf).value.map(reduce)
          }
          return (place, kept)
        }
      }
      for try await (done, kept) in group { found[done] = kept }
    }
    return found
  }
}

extension OperatingError {
  /// Throws unless the keyspace still has every change after `after`, and has reached `through`.
  static func check(
    after: Revision, through: Revision, of keyspace: String, _ bounds: (newest: Revision, compacted: Revision)
  ) throws(OperatingError) {
    guard max(after, through) <= bounds.newest else {
      throw OperatingError(.notApplied, "futureRevision", "the newest revision of \(keyspace) is \(bounds.newest)")
    }
    guard after <= through else { throw .usage("the earlier revision must come first") }
    guard after >= bounds.compacted else {
      throw OperatingError(
        .notApplied, "compacted",
        "\(keyspace) is compacted through revision \(bounds.compacted): begin there or later")
    }
  }
}
