public import QuartetBase
public import QuartetModel

// These are disfavoured overloads, so that a service's own extensions of the same names keep working.

extension QuartetClient {
  /// Returns a nation's keyspace, as in `keyspace(.wales)`.
  @_disfavoredOverload
  public func keyspace(_ nation: Nation) -> Keyspace { keyspace(nation.description) }
}

extension KeyValueStore {
  /// Reads the first page of the keys that begin with `prefix`. The result's `more` is true if there are further ones.
  /// ``allRows(prefix:keysOnly:options:)`` reads them all.
  @_disfavoredOverload
  public func range(
    prefix: String, limit: Int = 0, options: ReadOptions = .standard
  ) async throws(QuartetError) -> Reply<RangeResult> {
    try await range(RangeQuery(range: KeyRange(prefix: prefix), limit: limit), options: options)
  }
}

extension StaleView {
  /// Reads the first page of the keys that begin with `prefix`. The result's `more` is true if there are further ones.
  @_disfavoredOverload
  public func range(
    prefix: String, limit: Int = 0, options: ReadOptions = .standard
  ) async throws(QuartetError) -> StaleReply<RangeResult> {
    try await range(RangeQuery(range: KeyRange(prefix: prefix), limit: limit), options: options)
  }
}

extension RevisionView {
  /// Reads the first page of the keys that begin with `prefix`. The result's `more` is true if there are further ones.
  @_disfavoredOverload
  public func range(
    prefix: String, limit: Int = 0, options: ReadOptions = .standard
  ) async throws(QuartetError) -> Reply<RangeResult> {
    try await range(RangeQuery(range: KeyRange(prefix: prefix), limit: limit), options: options)
  }
}
