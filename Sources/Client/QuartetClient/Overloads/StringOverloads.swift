public import QuartetBase
public import QuartetModel

// These overloads are marked `@_disfavoredOverload`, so that they never make a call ambiguous, whether it passes
// literals or uses a service's own extension of the same name. This file adds no protocol conformances, because they
// could clash with ones that a service has declared.

extension Value {
  /// The UTF-8 of `text`.
  @_disfavoredOverload
  public init(_ text: String) { self.init(Array(text.utf8)) }
}

extension KeyRange {
  /// The keys from `start` up to, but without, `end`.
  @_disfavoredOverload
  public init(start: String, end: String?) { self.init(start: Key(start), end: end.map { Key($0) }) }

  /// Exactly `key`.
  @_disfavoredOverload
  public init(only key: String) { self.init(only: Key(key)) }

  /// Every key that begins with `prefix`.
  @_disfavoredOverload
  public init(prefix: String) { self.init(prefix: Key(prefix)) }
}

extension Compare {
  @_disfavoredOverload
  public init(key: String, relation: Relation, target: Target) {
    self.init(key: Key(key), relation: relation, target: target)
  }
}

extension Operation {
  @_disfavoredOverload
  public static func put(key: String, value: String, wantsPrevious: Bool = false) -> Operation {
    .put(key: Key(key), value: Value(value), wantsPrevious: wantsPrevious)
  }

  @_disfavoredOverload
  public static func put(key: Key, value: String, wantsPrevious: Bool = false) -> Operation {
    .put(key: key, value: Value(value), wantsPrevious: wantsPrevious)
  }

  @_disfavoredOverload
  public static func put(key: String, value: Value, wantsPrevious: Bool = false) -> Operation {
    .put(key: Key(key), value: value, wantsPrevious: wantsPrevious)
  }

  @_disfavoredOverload
  public static func delete(key: String, wantsPrevious: Bool = false) -> Operation {
    .delete(KeyRange(only: key), wantsPrevious: wantsPrevious)
  }

  @_disfavoredOverload
  public static func get(key: String) -> Operation { .range(RangeQuery(range: KeyRange(only: key))) }
}

extension KeyValueStore {
  /// Sets `key` to the UTF-8 of `value`. With a lease, the key is deleted when the lease ends.
  @discardableResult @_disfavoredOverload
  public func put(
    _ key: String, _ value: String, lease: LeaseID? = nil, wantsPrevious: Bool = false,
    options: WriteOptions = .standard
  ) async throws(QuartetError) -> Reply<PutResult> {
    try await store(Value(value), at: Key(key), lease: lease, wantsPrevious: wantsPrevious, options: options)
  }

  /// Sets `key` to the UTF-8 of `value`. With a lease, the key is deleted when the lease ends.
  @discardableResult @_disfavoredOverload
  public func put(
    _ key: Key, _ value: String, lease: LeaseID? = nil, wantsPrevious: Bool = false, options: WriteOptions = .standard
  ) async throws(QuartetError) -> Reply<PutResult> {
    try await store(Value(value), at: key, lease: lease, wantsPrevious: wantsPrevious, options: options)
  }

  /// Sets `key` to `value`. With a lease, the key is deleted when the lease ends.
  @discardableResult @_disfavoredOverload
  public func put(
    _ key: String, _ value: some Sequence<UInt8> & Sendable, lease: LeaseID? = nil, wantsPrevious: Bool = false,
    options: WriteOptions = .standard
  ) async throws(QuartetError) -> Reply<PutResult> {
    try await store(Value(Array(value)), at: Key(key), lease: lease, wantsPrevious: wantsPrevious, options: options)
  }

  /// Sets `key` to `value`. With a lease, the key is deleted when the lease ends.
  @discardableResult @_disfavoredOverload
  public func put(
    _ key: String, _ value: Value, lease: LeaseID? = nil, wantsPrevious: Bool = false, options: WriteOptions = .standard
  ) async throws(QuartetError) -> Reply<PutResult> {
    try await store(value, at: Key(key), lease: lease, wantsPrevious: wantsPrevious, options: options)
  }

  /// Deletes `key`. It is no error if the key does not exist.
  @discardableResult @_disfavoredOverload
  public func delete(
    _ key: String, wantsPrevious: Bool = false, options: WriteOptions = .standard
  ) async throws(QuartetError) -> Reply<DeleteResult> {
    try await delete(Key(key), wantsPrevious: wantsPrevious, options: options)
  }

  /// Reads the row of `key`, or nil if it does not exist.
  @_disfavoredOverload
  public func get(
    _ key: String, asOf revision: Revision = .zero, options: ReadOptions = .standard
  ) async throws(QuartetError) -> Reply<KeyValue?> {
    try await get(Key(key), asOf: revision, options: options)
  }

  /// Reads the rows of `keys` at one revision, in the order given.
  @_disfavoredOverload
  public func get(
    _ keys: [String], asOf revision: Revision = .zero, options: ReadOptions = .standard
  ) async throws(QuartetError) -> Reply<[KeyValue?]> {
    try await get(keys.map { Key($0) }, asOf: revision, options: options)
  }

  /// Lists the changes of `key`, newest first.
  @_disfavoredOverload
  public func history(
    _ key: String, before: Revision = .zero, limit: Int = 100, options: ReadOptions = .standard
  ) async throws(QuartetError) -> Reply<History> {
    try await history(Key(key), before: before, limit: limit, options: options)
  }

  func store(
    _ value: Value, at key: Key, lease: LeaseID?, wantsPrevious: Bool, options: WriteOptions
  ) async throws(QuartetError) -> Reply<PutResult> {
    guard let lease else { return try await put(key, value, wantsPrevious: wantsPrevious, options: options) }
    return try await put(key, value, lease: lease, wantsPrevious: wantsPrevious, options: options)
  }
}

extension StaleView {
  /// Reads the row of `key`, or nil if it does not exist.
  @_disfavoredOverload
  public func get(
    _ key: String, asOf revision: Revision = .zero, options: ReadOptions = .standard
  ) async throws(QuartetError) -> StaleReply<KeyValue?> {
    try await get(Key(key), asOf: revision, options: options)
  }

  /// Reads the rows of `keys` at one revision, in the order given.
  @_disfavoredOverload
  public func get(
    _ keys: [String], asOf revision: Revision = .zero, options: ReadOptions = .standard
  ) async throws(QuartetError) -> StaleReply<[KeyValue?]> {
    try await get(keys.map { Key($0) }, asOf: revision, options: options)
  }

  /// Lists the changes of `key`, newest first.
  @_disfavoredOverload
  public func history(
    _ key: String, before: Revision = .zero, limit: Int = 100, options: ReadOptions = .standard
  ) async throws(QuartetError) -> StaleReply<History> {
    try await history(Key(key), before: before, limit: limit, options: options)
  }
}

extension RevisionView {
  /// Reads the row of `key`, or nil if it did not exist.
  @_disfavoredOverload
  public func get(_ key: String, options: ReadOptions = .standard) async throws(QuartetError) -> Reply<KeyValue?> {
    try await get(Key(key), options: options)
  }
}

extension ChangeSource {
  /// Watches one key, after `revision` or from now.
  @_disfavoredOverload
  public func watch(
    _ key: String, after revision: Revision? = nil, options: WatchOptions = WatchOptions()
  ) -> Watch<Self> {
    watch(Key(key), after: revision, options: options)
  }
}
