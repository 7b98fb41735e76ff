import QuartetBase
public import QuartetModel

extension KeyValueStore {
  /// Reads a key, and writes what `change` makes of it unless another writer was first. After such a conflict, and only
  /// then, it starts again. So `change` may run several times, and must have no other effect.
  ///
  /// ```swift
  /// try await keyspace.update("notice") { row in Value((try row?.string ?? "") + "!") }
  /// ```
  ///
  /// - Parameters:
  ///   - fence: a lock's ``KeyLock/fence``. The call throws `lockLost` unless it holds.
  ///   - timeout: limits all attempts together. If it is nil, each read and write has the client's timeout.
  ///   - change: gets the row, or nil if there is none. It returns the new value, or nil to delete the key. It throws
  ///     to leave the key as it is. A leased key keeps its lease, which must be the caller's.
  /// - Returns: the new value, and the revision of the write.
  /// - Throws: the error of `change`, or a ``QuartetError``. An unknown outcome is not retryable, because a second
  ///   call could apply the change twice. The form with `request:` makes a retry safe.
  @discardableResult
  public nonisolated(nonsending) func update(
    _ key: some KeyConvertible, fence: Compare? = nil, timeout: Duration? = nil, _ change: (KeyValue?) throws -> Value?
  ) async throws -> Reply<Value?> {
    try await transact(fence: fence, timeout: timeout) { try await $0.update(key.asKey, change) }
  }

  /// Reads a key as JSON, and writes what `change` makes of it. It starts again if another writer was first.
  ///
  /// ```swift
  /// let count = try await keyspace.update("count", as: Int.self) { ($0 ?? 0) + 1 }.value
  /// ```
  @discardableResult
  public nonisolated(nonsending) func update<Content: Codable & Sendable>(
    _ key: some KeyConvertible, as type: Content.Type, fence: Compare? = nil, timeout: Duration? = nil,
    _ change: (Content?) throws -> Content
  ) async throws -> Reply<Content> {
    try await transact(fence: fence, timeout: timeout) { try await $0.update(key.asKey, as: type, change) }
  }

  /// Changes one key, once for each `request`, like ``transact(request:keepFor:fence:timeout:_:)``.
  /// - Throws: `requestReused` if `request` belongs to an update of another key.
  @discardableResult
  public nonisolated(nonsending) func update(
    _ key: some KeyConvertible, request: any IdempotencyKey, keepFor: Duration? = nil, fence: Compare? = nil,
    timeout: Duration? = nil, _ change: (KeyValue?) throws -> Value?
  ) async throws -> Reply<QuartetClient.Once<Value?>> {
    var run = CommitRun(self, request: request, keepFor: keepFor, fence: fence, timeout: timeout)
    try await run.bind(to: key.asKey)
    return try await run.run { try await $0.update(key.asKey, change) }
  }

  /// Changes one key as JSON, once for each `request`, like ``transact(request:keepFor:fence:timeout:_:)``.
  /// - Throws: `requestReused` if `request` belongs to an update of another key.
  @discardableResult
  public nonisolated(nonsending) func update<Content: Codable & Sendable>(
    _ key: some KeyConvertible, as type: Content.Type, request: any IdempotencyKey, keepFor: Duration? = nil,
    fence: Compare? = nil, timeout: Duration? = nil, _ change: (Content?) throws -> Content
  ) async throws -> Reply<QuartetClient.Once<Content>> {
    var run = CommitRun(self, request: request, keepFor: keepFor, fence: fence, timeout: timeout)
    try await run.bind(to: key.asKey)
    return try await run.run { try await $0.update(key.asKey, as: type, change) }
  }
}

extension QuartetClient.TransactionDraft {
  fileprivate nonisolated(nonsending) func update(_ key: Key, _ change: (KeyValue?) throws -> Value?) async throws
    -> Value?
  {
    let row: KeyValue? = try await storedRow(key)
    let value: Value? = try change(row)
    if let value { put(key, value) } else { delete(key) }
    return value
  }

  fileprivate nonisolated(nonsending) func update<Content: Codable>(
    _ key: Key, as type: Content.Type, _ change: (Content?) throws -> Content
  ) async throws -> Content {
    let row: KeyValue? = try await storedRow(key)
    let content: Content = try change(try row?.json(as: type))
    try put(key, json: content)
    return content
  }
}
