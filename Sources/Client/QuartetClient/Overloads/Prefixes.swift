public import QuartetBase
import QuartetModel

extension KeyValueStore {
  /// Deletes every key that begins with `prefix`: at most 10,000, or none (`tooLarge`).
  ///
  /// - Parameters:
  ///   - prefix: the start of the keys to delete.
  ///   - includingReserved: say true if the prefix is meant to be empty, or to cover patients' records.
  ///   - options: an idempotency key or a timeout.
  /// - Throws: `reservedPrefix` for such a prefix otherwise.
  @discardableResult
  public func delete(prefix: String, includingReserved: Bool = false, options: WriteOptions = .standard)
    async throws(QuartetError) -> Reply<DeleteResult>
  {
    var options: WriteOptions = options
    options.includingReserved = options.includingReserved || includingReserved
    guard options.includingReserved || !prefix.isEmpty else {
      let message: String = "an empty prefix means every key of \(name): pass 'includingReserved: true' if you mean it"
      throw QuartetError(code: .reservedPrefix, outcome: .notApplied, message: message)
    }
    return try await delete(KeyRange(prefix: prefix), options: options)
  }

  /// Counts the keys that begin with `prefix`.
  public func count(prefix: String, options: ReadOptions = .standard) async throws(QuartetError) -> Reply<Int> {
    try await range(RangeQuery(range: KeyRange(prefix: prefix), countOnly: true), options: options)
      .map { $0.count ?? 0 }
  }
}

extension ChangeSource {
  /// Returns an established watch of the keys that begin with `prefix`, after `revision` or from now.
  public func startWatch(prefix: String, after revision: Revision? = nil, options: WatchOptions = WatchOptions())
    async throws(QuartetError) -> Watch<Self>
  {
    try await startWatch(KeyRange(prefix: prefix), after: revision, options: options)
  }
}
