import QuartetBase
import QuartetModel
import QuartetNetwork

/// Runs a closure and commits its writes, again and again until no other writer comes between. `transact` and `update`
/// share it.
///
/// The cluster remembers a failed compare under its request id, so each attempt needs an id of its own. With an
/// idempotency key, attempt n has an id that is derived from the key and n, and it starts only once attempt n − 1 is
/// remembered as failed. Every process that has the key walks the same ids, so at most one attempt succeeds.
struct CommitRun: Sendable {
  private static let pauseMax: Interval = .seconds(4)

  private let store: any KeyValueStore
  private let idempotency: (key: Identifier, keepFor: Interval)?
  private let fence: Compare?
  private let end: Moment?
  private var attempt: UInt64 = 0
  private var conflicts: Int = 0

  init(
    _ store: any KeyValueStore, request: (any IdempotencyKey)? = nil, keepFor: Duration? = nil, fence: Compare?,
    timeout: Duration?
  ) {
    self.store = store
    idempotency = request.map { ($0.asIdentifier, keepFor.map { Interval($0) } ?? $0.standardKeepFor) }
    self.fence = fence
    end = timeout.map { Clock.now() + Interval($0) }
  }

  private var timeLeft: Interval? { end.map { $0 - Clock.now() } }
  var hasKey: Bool { idempotency != nil }
  var readOptions: ReadOptions { ReadOptions(timeout: timeLeft) }

  /// Returns the error of one request as that of the whole call.
  func failure(_ error: QuartetError) -> QuartetError {
    var error: QuartetError = error
    if idempotency == nil {
      // A second call would run the closure on what the first may have written.
      error.isUnsafeToRetry = error.outcome != .notApplied
    } else if error.outcome == .notApplied, !error.code.isFinal,
      ![.leaseNotFound, .reservedPrefix].contains(error.code)
    {
      // An earlier call with this key may have been applied, or may still be on its way.
      error.outcome = .unknown
    }
    return error
  }

  nonisolated(nonsending) mutating func run<Result: Sendable>(
    _ body: nonisolated(nonsending) (QuartetClient.TransactionDraft) async throws -> Result
  ) async throws -> Reply<QuartetClient.Once<Result>> {
    try requireValidKey()
    if let earlier: Reply<QuartetClient.Once<Result>> = try await earlierCommit() { return earlier }
    while true {
      let (begun, draft) = (Clock.now(), QuartetClient.TransactionDraft(store, for: self))
      do {
        let result: Result = try await body(draft)
        if !draft.isCompacted, let reply = try await commit(draft) { return reply.map { .applied(result) } }
      } catch is AttemptTaken {
        if let earlier: Reply<QuartetClient.Once<Result>> = try await earlierCommit() { return earlier }
      } catch  where !draft.isCompacted {
        // The closure may have thrown because it saw the writes of another call with this key.
        let isOwn: Bool = (error as? QuartetError).map { $0.outcome == .notApplied } ?? true
        if isOwn, let earlier: Reply<QuartetClient.Once<Result>> = try await earlierCommit() { return earlier }
        throw error
      } catch {}
      try await pause(afterAttemptOf: Clock.now() - begun)
    }
  }

  /// Another call with this key has used the attempt's id.
  private struct AttemptTaken: Error {}

  /// Returns nil if another writer was first.
  private nonisolated(nonsending) mutating func commit(_ draft: QuartetClient.TransactionDraft) async throws -> Reply<
    Void
  >? {
    try draft.requireCompleteReads()
    // All reads were of one revision, so without writes there is nothing to check.
    if !draft.hasWrites, fence == nil, idempotency == nil, let snapshot = draft.snapshot {
      return Reply((), origin: snapshot)
    }
    let transaction: Transaction = try draft.transaction(fence: fence)
    let options = WriteOptions(request: attemptID, keepFor: idempotency?.keepFor, timeout: timeLeft)
    let reply: Reply<TransactionResult>
    do { reply = try await store.transaction(transaction, options: options) } catch {
      if error.code == .requestReused, idempotency != nil { throw AttemptTaken() }
      throw failure(error)
    }
    if reply.value.succeeded { return reply.map { _ in } }
    attempt += 1
    if reply.value.hasFailed(fence) { throw QuartetError.fenceFailed }
    return nil
  }

  /// Ties the idempotency key to the key of an `update`. The cluster refuses another body under a remembered id, so this
  /// sends a transaction that names the key and changes nothing.
  nonisolated(nonsending) func bind(to key: Key) async throws(QuartetError) {
    try requireValidKey()
    let naming = Transaction(compares: [Compare(key: key, relation: .equal, target: .version(0))], success: [])
    let options = WriteOptions(request: id(of: .max), keepFor: idempotency?.keepFor, timeout: timeLeft)
    do { _ = try await store.transaction(naming, options: options) } catch {
      guard error.code == .requestReused else { throw failure(error) }
      let message: String = "the idempotency key belongs to an update of another key: use a new one"
      throw QuartetError(code: .requestReused, outcome: .notApplied, message: message, node: error.node)
    }
  }

  private func requireValidKey() throws(QuartetError) {
    guard let idempotency, idempotency.key.isZero || idempotency.keepFor <= .zero else { return }
    let message: String = "an idempotency key must not be empty or zero, and its keepFor must be greater than zero"
    throw QuartetError(code: .invalidArgument, outcome: .notApplied, message: message)
  }

  private var attemptID: Identifier { id(of: attempt) }

  private func id(of attempt: UInt64) -> Identifier { idempotency?.key.attempt(attempt) ?? .zero }

  /// Skips the attempts that are remembered as failed. Returns the one that succeeded, if there is one.
  private nonisolated(nonsending) mutating func earlierCommit<Result>() async throws(QuartetError)
    -> Reply<QuartetClient.Once<Result>>?
  {
    while idempotency != nil {
      let reply: Reply<RememberedOutcome>
      do { reply = try await store.outcome(under: attemptID, options: readOptions) } catch { throw failure(error) }
      switch reply.value {
      case .notRemembered: return nil
      case .applied(let revision, true, let logTime, _):
        var origin: Origin = reply.origin
        origin.revision = revision
        return Reply(.alreadyApplied, origin: origin, logTime: logTime)
      case .notApplied(.undone, let revision, _):
        let message: String = "a restore has undone the request. Check what effects it had before you use a new key"
        throw QuartetError(code: .undone, outcome: .notApplied, message: message, node: reply.node, revision: revision)
      case .applied, .notApplied: attempt += 1
      }
    }
    return nil
  }

  /// Waits for a random time, so that the same writers do not conflict again. Only one writer succeeds in the time that
  /// an attempt takes, so the pause is measured in that time. It grows quickly, because every attempt is a log entry.
  private nonisolated(nonsending) mutating func pause(afterAttemptOf took: Interval) async throws(QuartetError) {
    conflicts += 1
    let grown: Interval = max(took, .milliseconds(1)) * (1 << Int64(min(2 * conflicts - 1, 9)))
    let longest: Interval = min(grown, Self.pauseMax, timeLeft.map { $0 / 2 } ?? Self.pauseMax)
    try? await Task.sleep(for: .nanoseconds(Int64.random(in: 0...max(longest.nanoseconds, 0))))
    if Task.isCancelled {
      throw failure(QuartetError(code: .cancelled, outcome: .notApplied, message: "cancelled by the caller"))
    }
    // An attempt that is cut off by the deadline would leave the outcome unknown.
    guard let timeLeft, timeLeft <= took else { return }
    let message: String = "other writers were first \(conflicts) times: retry, or allow more time"
    throw failure(QuartetError(code: .deadlineExceeded, outcome: .notApplied, message: message))
  }
}
