import QuartetBase
import QuartetClient
import QuartetModel
import QuartetWire

/// Reads the changes of one keyspace in order, without the values' bytes.
struct ChangeFeed {
  /// The range of revisions that a keyspace's history still covers.
  struct RetainedRevisions {
    let newest: Revision
    /// The keyspace is compacted through this revision.
    let compacted: Revision

    /// Throws unless the keyspace still has every change after `after`, and has reached `through`.
    func check(after: Revision, through: Revision, of keyspace: String) throws(OperatingError) {
      guard max(after, through) <= newest else {
        throw OperatingError(
          .notApplied, "futureRevision",
          "that revision does not exist yet: the newest revision of \(keyspace) is \(newest)")
      }
      guard after <= through else { throw .usage("the start revision must not be after the end revision") }
      guard after >= compacted else {
        throw OperatingError(
          .notApplied, "compacted",
          "\(keyspace) is compacted through revision \(compacted): start at that revision or a later one")
      }
    }
  }

  /// A request to read a set of keys as of one revision.
  struct KeysAtRevision: Sendable {
    let keys: [Key]
    let asOf: Revision
  }

  /// Limits concurrent reads, so that the nodes keep some read capacity for other clients.
  private static let concurrentLookupsMax = 32

  let client: QuartetClient
  let keyspace: String
  /// Every revision through this one has been delivered.
  var position: Revision
  var range = KeyRange.all

  static func bounds(of keyspace: String, _ client: QuartetClient) async throws -> RetainedRevisions {
    var query = ChangeQuery(after: .zero)
    query.keysOnly = true
    query.takesCompacted = true
    query.limit = 1

    let reply = try await client.changes(of: keyspace, query)
    return RetainedRevisions(newest: reply.revision, compacted: reply.value.compacted)
  }

  /// Calls `take` with the rows of each revision through `end`, or through the newest revision if `end` is nil.
  mutating func read(through end: Revision? = nil, _ take: ([StateRow]) -> Void) async throws {
    while !hasReached(end) {
      var query = ChangeQuery(range: range, after: position, through: end ?? .zero)
      query.keysOnly = true
      let page = try await client.changes(of: keyspace, query).value

      Self.forEachRevision(in: page.rows, take)
      position = page.through

      let hasReachedNewest = end == nil && !page.more
      if hasReachedNewest { return }
    }
  }

  private func hasReached(_ end: Revision?) -> Bool {
    guard let end else { return false }
    return position >= end
  }

  private static func forEachRevision(in rows: [StateRow], _ take: ([StateRow]) -> Void) {
    var rest = rows[...]
    while let first = rest.first {
      let sameRevision = rest.prefix { $0.revision == first.revision }
      take(Array(sameRevision))
      rest = rest.dropFirst(sameRevision.count)
    }
  }

  /// Runs the lookups concurrently, and returns their results in the same order. `reduce` maps each row to the part
  /// that the caller needs, such as a digest.
  func values<Kept: Sendable>(
    of lookups: [KeysAtRevision], _ reduce: @escaping @Sendable (KeyValue?) -> Kept
  ) async throws -> [[Kept]] {
    let store = client.keyspace(keyspace)
    var results = [[Kept]](repeating: [], count: lookups.count)

    try await withThrowingTaskGroup(of: (place: Int, kept: [Kept]).self) { group in
      for (place, lookup) in lookups.enumerated() {
        if place >= Self.concurrentLookupsMax {
          let finished = try await group.next()
          if let finished { results[finished.place] = finished.kept }
        }
        group.addTask {
          var kept: [Kept] = []
          for start in stride(from: 0, to: lookup.keys.count, by: Limits.readKeysMax) {
            let keys = Array(lookup.keys[start...].prefix(Limits.readKeysMax))
            kept += try await store.get(keys, asOf: lookup.asOf).value.map(reduce)
          }
          return (place, kept)
        }
      }
      for try await finished in group { results[finished.place] = finished.kept }
    }
    return results
  }
}

extension StateRow {
  /// Whether the key was absent before this change.
  var createsKey: Bool { version == 1 }
}
