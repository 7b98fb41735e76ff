public import QuartetBase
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
  ///   - timeout: limits all attempts together. If it is nil, each read and write has the client's timeout.
  ///   - change: gets the row, or nil if there is none. It returns the new value, or nil to delete the key. It throws
  ///     to leave the key as it is. A leased key keeps its lease, which must be the caller's.
  /// - Returns: the new value, and the revision of the write.
  /// - Throws: the error of `change`, or a ``QuartetError``. An unknown outcome is not retryable, because a second
  ///   call could apply the change twice. The form with `request:` makes a retry safe.
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func update(
    _ key: Key, timeout: Duration? = nil, _ change: (KeyValue?) throws -> Value?
  ) async throws -> Reply<Value?> {
    try await transact(timeout: timeout) { try await $0.update(key, change) }
  }

  /// Reads a key, and writes what `change` makes of it. It starts again if another writer was first.
  ///
  /// ```swift
  /// try await keyspace.update("notice/\(station)") { $0?.value ?? "none" }
  /// ```
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func update(
    _ key: String, timeout: Duration? = nil, _ change: (KeyValue?) throws -> Value?
  ) async throws -> Reply<Value?> {
    try await update(Key(key), timeout: timeout, change)
  }

  /// Reads a key as JSON, and writes what `change` makes of it. It starts again if another writer was first.
  ///
  /// ```swift
  /// let count = try await keyspace.update("count", as: Int.self) { ($0 ?? 0) + 1 }.value
  /// ```
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func update<Content: Codable & Sendable>(
    _ key: Key, as type: Content.Type, timeout: Duration? = nil, _ change: (Content?) throws -> Content
  ) async throws -> Reply<Content> {
    try await transact(timeout: timeout) { try await $0.update(key, as: type, change) }
  }

  /// Reads a key as JSON, and writes what `change` makes of it. It starts again if another writer was first.
  ///
  /// ```swift
  /// try await keyspace.update("count/\(station)", as: Int.self) { ($0 ?? 0) + 1 }
  /// ```
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func update<Content: Codable & Sendable>(
    _ key: String, as type: Content.Type, timeout: Duration? = nil, _ change: (Content?) throws -> Content
  ) async throws -> Reply<Content> {
    try await update(Key(key), as: type, timeout: timeout, change)
  }
}

// MARK: With a fence

extension KeyValueStore {
  /// Changes one key, and throws `lockLost` unless the fence holds.
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func update(
    _ key: Key, fence: Compare, timeout: Duration? = nil,
    _ change: (KeyValue?) throws -> Value?
  ) async throws -> Reply<Value?> {
    try await transact(fence: fence, timeout: timeout) { try await $0.update(key, change) }
  }

  /// Changes one key, and throws `lockLost` unless the fence holds.
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func update(
    _ key: String, fence: Compare, timeout: Duration? = nil,
    _ change: (KeyValue?) throws -> Value?
  ) async throws -> Reply<Value?> {
    try await transact(fence: fence, timeout: timeout) { try await $0.update(Key(key), change) }
  }

  /// Changes one key as JSON, and throws `lockLost` unless the fence holds.
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func update<Content: Codable & Sendable>(
    _ key: Key, as type: Content.Type, fence: Compare, timeout: Duration? = nil,
    _ change: (Content?) throws -> Content
  ) async throws -> Reply<Content> {
    try await transact(fence: fence, timeout: timeout) { try await $0.update(key, as: type, change) }
  }

  /// Changes one key as JSON, and throws `lockLost` unless the fence holds.
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func update<Content: Codable & Sendable>(
    _ key: String, as type: Content.Type, fence: Compare, timeout: Duration? = nil,
    _ change: (Content?) throws -> Content
  ) async throws -> Reply<Content> {
    try await transact(fence: fence, timeout: timeout) { try await $0.update(Key(key), as: type, change) }
  }
}

// MARK: With an idempotency key

extension KeyValueStore {
  /// Changes one key, once for each `request`, like ``transact(request:keepFor:fence:timeout:_:)``.
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func update(
    _ key: Key, request: Identifier, keepFor: Duration = .seconds(3_600), fence: Compare? = nil,
    timeout: Duration? = nil,
    _ change: (KeyValue?) throws -> Value?
  ) async throws -> Reply<QuartetClient.Once<Value?>> {
    try await transact(request: request, keepFor: keepFor, fence: fence, timeout: timeout) {
      try await $0.update(key, change)
    }
  }

  /// Changes one key, once for each `request`, like ``transact(request:keepFor:fence:timeout:_:)``.
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func update(
    _ key: String, request: Identifier, keepFor: Duration = .seconds(3_600), fence: Compare? = nil,
    timeout: Duration? = nil,
    _ change: (KeyValue?) throws -> Value?
  ) async throws -> Reply<QuartetClient.Once<Value?>> {
    try await transact(request: request, keepFor: keepFor, fence: fence, timeout: timeout) {
      try await $0.update(Key(key), change)
    }
  }

  /// Changes one key as JSON, once for each `request`, like ``transact(request:keepFor:fence:timeout:_:)``.
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func update<Content: Codable & Sendable>(
    _ key: Key, as type: Content.Type, request: Identifier, keepFor: Duration = .seconds(3_600), fence: Compare? = nil,
    timeout: Duration? = nil,
    _ change: (Content?) throws -> Content
  ) async throws -> Reply<QuartetClient.Once<Content>> {
    try await transact(request: request, keepFor: keepFor, fence: fence, timeout: timeout) {
      try await $0.update(key, as: type, change)
    }
  }

  /// Changes one key as JSON, once for each `request`, like ``transact(request:keepFor:fence:timeout:_:)``.
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func update<Content: Codable & Sendable>(
    _ key: String, as type: Content.Type, request: Identifier, keepFor: Duration = .seconds(3_600),
    fence: Compare? = nil, timeout: Duration? = nil,
    _ change: (Content?) throws -> Content
  ) async throws -> Reply<QuartetClient.Once<Content>> {
    try await transact(request: request, keepFor: keepFor, fence: fence, timeout: timeout) {
      try await $0.update(Key(key), as: type, change)
    }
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
