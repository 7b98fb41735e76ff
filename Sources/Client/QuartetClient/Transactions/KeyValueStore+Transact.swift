public import QuartetModel

extension QuartetClient {
  /// The result of a `transact` or `update` that has an idempotency key. The reply's revision is that of the write in
  /// both cases.
  public enum Once<Result: Sendable>: Sendable {
    /// This call has applied the write, with this result of the closure.
    case applied(Result)
    /// An earlier call with this key was applied. Its closure's result is not stored.
    case alreadyApplied

    /// The closure's result, or nil if an earlier call was applied.
    public var result: Result? { if case .applied(let result) = self { result } else { nil } }
  }
}

extension QuartetClient.Once: Equatable where Result: Equatable {}

extension KeyValueStore {
  /// Runs `body` on one revision of the keyspace, and commits its writes atomically unless a key that it read has changed.
  /// After such a conflict it runs `body` again, so `body` must have no other effect.
  ///
  /// ```swift
  /// try await keyspace.transact { draft in
  ///   guard let desk = try await draft.get("desks/7") else { return }
  ///   draft.put("desks/8", desk)
  ///   draft.delete("desks/7")
  /// }
  /// ```
  ///
  /// - Parameters:
  ///   - fence: a lock's ``KeyLock/fence``, which must hold at the commit.
  ///   - timeout: limits all attempts together. If it is nil, each read and write has the client's timeout.
  ///   - body: reads and writes single keys. It throws to write nothing.
  /// - Returns: the result of `body`, and the revision of the write.
  /// - Throws: the error of `body`, or a ``QuartetError``: `lockLost` if the fence fails, and `tooLarge` beyond 128 keys
  ///   read or written. An unknown outcome is not retryable, because a second call could apply the change twice.
  @discardableResult
  public nonisolated(nonsending) func transact<Result: Sendable>(
    fence: Compare? = nil, timeout: Duration? = nil,
    _ body: nonisolated(nonsending) (QuartetClient.TransactionDraft) async throws -> Result
  ) async throws -> Reply<Result> {
    var run = CommitRun(self, fence: fence, timeout: timeout)
    return try await run.run(body).map { once in
      guard let result = once.result else { preconditionFailure("a call without a key was taken for a repeat") }
      return result
    }
  }

  /// Runs `body` and commits its writes once, however often this is called with `request`, by any process.
  ///
  /// - Parameters:
  ///   - request: the idempotency key. Store it before the first call, and use it for nothing else: a different
  ///     closure under the same key is taken for a repeat.
  ///   - keepFor: for how long after the first attempt a repeat is recognised, as in ``WriteOptions/keepFor``.
  ///   - fence: a lock's ``KeyLock/fence``, which must hold at the commit.
  ///   - timeout: limits all attempts together. If it is nil, each read and write has the client's timeout.
  ///   - body: reads and writes single keys. It may run several times, and throws to write nothing.
  @discardableResult
  public nonisolated(nonsending) func transact<Result: Sendable>(
    request: any IdempotencyKey, keepFor: Duration? = nil, fence: Compare? = nil, timeout: Duration? = nil,
    _ body: nonisolated(nonsending) (QuartetClient.TransactionDraft) async throws -> Result
  ) async throws -> Reply<QuartetClient.Once<Result>> {
    var run = CommitRun(self, request: request, keepFor: keepFor, fence: fence, timeout: timeout)
    return try await run.run(body)
  }
}
