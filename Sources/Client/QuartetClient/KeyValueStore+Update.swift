public import QuartetBase
public import QuartetModel
import QuartetNetwork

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
  /// - Throws: the error of `change`, or a ``QuartetError``. After the outcome `unknown`, calling this again may apply
  ///   the change twice.
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func update(
    _ key: Key, timeout: Duration? = nil, _ change: (KeyValue?) throws -> Value?
  ) async throws -> Reply<Value?> {
    let end: Moment? = timeout.map { Clock.now() + Interval($0) }
    var conflicts: Int = 0
    while true {
      let row: KeyValue? = try await get(key, options: ReadOptions(timeout: end.map { $0 - Clock.now() })).value
      let value: Value? = try change(row)
      let write: Operation =
        value.map { .put(key: key, value: $0, wantsPrevious: false) }
        ?? .delete(KeyRange(only: key), wantsPrevious: false)
      let unchanged = Compare(key: key, relation: .equal, target: .modRevision(row?.modRevision ?? .zero))
      var swap = Transaction(compares: [unchanged], success: [write])
      if value != nil { swap.leases[key] = row?.lease }
      let reply: Reply<TransactionResult> = try await transaction(
        swap, options: WriteOptions(timeout: end.map { $0 - Clock.now() }))
      if reply.value.succeeded { return reply.map { _ in value } }

      conflicts += 1
      // The pause is random, so that the same writers do not conflict again.
      try? await Task.sleep(for: .microseconds(Int.random(in: 0..<1_000 << min(conflicts, 7))))
      if let end, Clock.now() >= end {
        let message: String = "other writers changed the key first \(conflicts) times: retry, or allow more time"
        throw QuartetError(code: .deadlineExceeded, outcome: .notApplied, message: message)
      }
    }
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
    var newest: Content?
    let reply: Reply<Value?> = try await update(key, timeout: timeout) { row in
      let content: Content = try change(try row?.json(as: type))
      newest = content
      return try Value(json: content)
    }
    guard let newest else { preconditionFailure("a key was updated without a change") }
    return reply.map { _ in newest }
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
