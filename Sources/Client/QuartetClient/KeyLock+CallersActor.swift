import QuartetBase
import QuartetModel
import QuartetNetwork

extension ChangeSource {
  /// Waits for the lock, runs `body` on the caller's actor, and frees the lock. Waiters get it in no particular order.
  ///
  /// ```swift
  /// try await keyspace.holdingLock("primary/booking", timeout: .seconds(30)) { lock in
  ///   isPrimary = true
  ///   defer { isPrimary = false }
  ///   try await serve(fencedBy: lock.fence)
  /// }
  /// ```
  ///
  /// - Parameters:
  ///   - timeToLive: the lock of a holder that dies passes on after this time.
  ///   - holder: the key's value, which tells others who has the lock.
  ///   - timeout: limits the wait for the lock, and not `body`. Zero tries once, and nil waits until the task is
  ///     cancelled. Each request gets at least a second, so the wait may be longer while the cluster is slow.
  /// - Throws: `deadlineExceeded` after `timeout`, and then `body` has not run. `lockLost` if the lock may have been
  ///   lost, or `clusterReplaced`: then `body` is cancelled, and has ended before this returns. `lockKeyWritten` if
  ///   `body` has written the lock's own key. `invalidArgument` if that key already holds data without a lease.
  public func holdingLock<Result>(
    _ key: some KeyConvertible, timeToLive: Duration = .seconds(10), holder: any ValueConvertible = "",
    timeout: Duration? = nil, isolation: isolated (any _Concurrency.Actor)? = #isolation,
    _ body: (KeyLock) async throws -> Result
  ) async throws -> Result {
    let (key, holder) = (key.asKey, holder.asValue)
    // A patient's row would look like a lock that is never freed.
    try CommandBody.transaction(Transaction(success: [.put(key: key, value: holder)]))
      .refuseIfReserved(in: name, unless: "write them without a lock")
    let end: Moment? = timeout.map { Clock.now() + Interval($0) }
    return try await withoutActuallyEscaping(body) { body in
      let borrowed = BorrowedBody(body)
      defer { borrowed.body = nil }
      try await hold(key, Interval(timeToLive), holder, waitingUntil: end) { try await borrowed.run($0, on: isolation) }
      guard let result = borrowed.result else { preconditionFailure("a lock was freed before its body returned") }
      return result
    }
  }
}

/// Lends a closure that is not `Sendable` to a child task, which can be cancelled without cancelling the caller. That is
/// safe because the child runs it on the caller's actor, and the caller is suspended until the child has ended.
private final class BorrowedBody<Result>: @unchecked Sendable {
  var body: ((KeyLock) async throws -> Result)?
  private(set) var result: Result?

  init(_ body: @escaping (KeyLock) async throws -> Result) { self.body = body }

  func run(_ lock: KeyLock, on actor: isolated (any _Concurrency.Actor)?) async throws {
    guard let body else { preconditionFailure("a lock's body runs after the lock was freed") }
    result = try await body(lock)
  }
}
