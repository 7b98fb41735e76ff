public import QuartetBase
public import QuartetModel

extension QuartetClient {
  /// Returns a nation's keyspace, as in `keyspace(.wales)`.
  public func keyspace(_ nation: Nation) -> Keyspace { keyspace(nation.description) }
}

extension KeyValueStore {
  /// Reads the keys that begin with `prefix`, like ``range(_:options:)``.
  public func range(
    prefix: String, limit: Int = 0, options: ReadOptions = .standard
  ) async throws(QuartetError) -> Reply<RangeResult> {
    try await range(RangeQuery(range: KeyRange(prefix: prefix), limit: limit), options: options)
  }
}

extension StaleView {
  /// Reads the keys that begin with `prefix`, like ``range(_:options:)``.
  public func range(
    prefix: String, limit: Int = 0, options: ReadOptions = .standard
  ) async throws(QuartetError) -> StaleReply<RangeResult> {
    try await range(RangeQuery(range: KeyRange(prefix: prefix), limit: limit), options: options)
  }
}

extension RevisionView {
  /// Reads the keys that begin with `prefix`, like ``range(_:options:)``.
  public func range(
    prefix: String, limit: Int = 0, options: ReadOptions = .standard
  ) async throws(QuartetError) -> Reply<RangeResult> {
    try await range(RangeQuery(range: KeyRange(prefix: prefix), limit: limit), options: options)
  }
}
