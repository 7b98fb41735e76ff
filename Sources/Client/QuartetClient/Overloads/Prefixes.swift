public import QuartetBase
import QuartetModel

// These are disfavoured overloads, so that a service's own extensions of the same names keep working.

extension KeyValueStore {
  /// Deletes every key that begins with `prefix`: at most 10,000, or none (`tooLarge`).
  ///
  /// - Parameters:
  ///   - prefix: the start of the keys to delete.
  ///   - includingReserved: say true if the prefix is meant to be empty, or to cover patients' records.
  ///   - options: an idempotency key or a timeout.
  /// - Throws: `reservedPrefix` for such a prefix otherwise.
  @discardableResult @_disfavoredOverload
  public func delete(prefix: String, includingReserved: Bool = false, options: WriteOptions = .standard)
    async throws(QuartetError) -> Reply<DeleteResult>
  {
    let range = KeyRange(prefix: prefix)
    let reserved: [String] = Nation(name) == nil ? [] : ReservedPrefixes.overlapping([range])
    guard includingReserved || !prefix.isEmpty && reserved.isEmpty else {
      let problem: String =
        prefix.isEmpty
        ? "an empty prefix means every key of \(name)"
        : "the prefix covers patients' records or their indexes, under \(reserved.joined(separator: " "))"
      throw QuartetError(
        code: .reservedPrefix, outcome: .notApplied,
        message: "\(problem): pass 'includingReserved: true' if you mean it")
    }
    var options: WriteOptions = options
    options.mayWriteReserved = includingReserved
    return try await delete(range, options: options)
  }

  /// Counts the keys that begin with `prefix`.
  @_disfavoredOverload
  public func count(prefix: String, options: ReadOptions = .standard) async throws(QuartetError) -> Reply<Int> {
    try await range(RangeQuery(range: KeyRange(prefix: prefix), countOnly: true), options: options).map { $0.count }
  }
}

extension ChangeSource {
  /// Returns an established watch of the keys that begin with `prefix`, after `revision` or from now.
  @_disfavoredOverload
  public func startWatch(prefix: String, after revision: Revision? = nil, options: WatchOptions = WatchOptions())
    async throws(QuartetError) -> Watch<Self>
  {
    try await startWatch(KeyRange(prefix: prefix), after: revision, options: options)
  }
}
