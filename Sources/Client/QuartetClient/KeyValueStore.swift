public import QuartetBase
public import QuartetModel
import QuartetNetwork
public import QuartetWire

/// One keyspace, as services, the gateway and tests see it. Three requirements; everything else is built on them in
/// extensions, so that a test's stand-in has little to implement.
public protocol KeyValueStore: Sendable {
  /// The keyspace's name.
  var name: String { get }

  /// Answers with what holds when every write acknowledged before the call is seen.
  func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value>

  /// Answers from one node's own state, also without a majority, and says how old the answer is.
  func readStale(
    _ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions
  ) async throws(QuartetError) -> StaleReply<ReadResult.Value>

  /// Puts a command in the keyspace's log and answers with its result when it was applied. A command refused by the
  /// state machine throws; a transaction whose compares did not hold does not.
  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult>
}

/// What a put gave.
public struct PutResult: Hashable, Sendable {
  /// What stood there before, if that was asked for and something did.
  public var previous: KeyValue?
  public init(previous: KeyValue?) { self.previous = previous }
}

/// What a delete gave.
public struct DeleteResult: Hashable, Sendable {
  /// How many keys were deleted.
  public var count: Int
  /// Their last rows, if asked for.
  public var previous: [KeyValue]
  public init(count: Int, previous: [KeyValue]) {
    self.count = count
    self.previous = previous
  }
}

/// Changes of one key, newest first.
public struct History: Hashable, Sendable {
  public var items: [HistoryItem]
  /// Whether older kept ones are left: ask again with `before` the last item's revision.
  public var more: Bool
  public init(items: [HistoryItem], more: Bool) {
    self.items = items
    self.more = more
  }
}

// MARK: Writes

extension KeyValueStore {
  /// Sets `key` to `value`.
  ///
  /// - Parameters:
  ///   - lease: the key is deleted when this lease ends, unless it is put again before.
  ///   - revision: the `modRevision` that the key must have, or zero if the key must not exist.
  ///   - fence: a lock's ``KeyLock/fence``, which must hold.
  /// - Throws: `lockLost` if the fence fails, and otherwise `revisionMismatch` if the key has another revision.
  @discardableResult
  public func put(
    _ key: some KeyConvertible, _ value: some ValueConvertible, lease: LeaseID? = nil,
    expecting revision: Revision = .unchecked, fence: Compare? = nil, wantsPrevious: Bool = false,
    options: WriteOptions = .standard
  ) async throws(QuartetError) -> Reply<PutResult> {
    let key: Key = key.asKey
    var transaction = Transaction(success: [.put(key: key, value: value.asValue, wantsPrevious: wantsPrevious)])
    if let lease { transaction.leases[key] = lease }
    if revision != .unchecked {
      transaction.compares.append(Compare(key: key, relation: .equal, target: .modRevision(revision)))
    }
    if let fence { transaction.add(fence: fence) }
    let reply = try await self.transaction(transaction, options: options)
    guard reply.value.succeeded else {
      if reply.value.hasFailed(fence) { throw .fenceFailed }
      let message: String = "the key does not have the expected revision: read it again"
      throw QuartetError(code: .revisionMismatch, outcome: .notApplied, message: message, node: reply.node)
    }
    guard case .put(let previous)? = reply.value.responses.first else { throw .mismatch(reply) }
    return reply.map { _ in PutResult(previous: previous) }
  }

  /// Deletes `key`; it is no error if there is none.
  @discardableResult
  public func delete(
    _ key: some KeyConvertible, wantsPrevious: Bool = false, options: WriteOptions = .standard
  ) async throws(QuartetError) -> Reply<DeleteResult> {
    try await delete(KeyRange(only: key.asKey), wantsPrevious: wantsPrevious, options: options)
  }

  /// Deletes every key of `range`, at most `Limits.rangeDeleteKeysMax` or none (`tooLarge`).
  @discardableResult
  public func delete(
    _ range: KeyRange, wantsPrevious: Bool = false, options: WriteOptions = .standard
  ) async throws(QuartetError) -> Reply<DeleteResult> {
    let transaction = Transaction(success: [.delete(range, wantsPrevious: wantsPrevious)])
    let reply = try await self.transaction(transaction, options: options)
    guard case .delete(let count, let previous)? = reply.value.responses.first else { throw .mismatch(reply) }
    return reply.map { _ in DeleteResult(count: count, previous: previous) }
  }

  /// Compares, then does one list of operations or the other, atomically.
  /// - Throws: `tooLarge` with the outcome `applied` if a range without a limit has more rows than one answer holds.
  public func transaction(
    _ transaction: Transaction, options: WriteOptions = .standard
  ) async throws(QuartetError) -> Reply<TransactionResult> {
    let reply = try await write(.transaction(transaction), options: options)
    if let error = reply.value.transactionError(at: reply.origin.node) { throw error }
    guard case .transaction(let result) = reply.value else { throw .mismatch(reply) }
    for case (.range(let query), .range(let found)) in zip(
      result.succeeded ? transaction.success : transaction.failure, result.responses)
    where found.more && query.limit == 0 && !query.countOnly {
      throw QuartetError(
        code: .tooLarge, outcome: .applied,
        message: "a range of the transaction holds more than \(Limits.rangeKeysMax) keys: set a limit, or read it separately",
        node: reply.node, revision: reply.revision)
    }
    return reply.map { _ in result }
  }

  /// Forgets what was superseded at or below `revision`; live rows stay. Irreversible.
  @discardableResult
  public func compact(
    _ revision: Revision, options: WriteOptions = .standard
  ) async throws(QuartetError) -> Reply<Void> {
    let reply = try await write(.compact(revision), options: options)
    switch reply.value {
    case .compacted, .appliedBefore: return reply.map { _ in () }
    case .transaction, .session, .sessionClosed, .refused: throw .mismatch(reply)
    }
  }
}

extension Revision {
  /// The default of `expecting:`, which checks nothing. It is not nil, because `row?.modRevision` would then turn the
  /// check off for a key that does not exist yet.
  public static var unchecked: Revision { Revision(.max) }
}

extension Transaction {
  /// Adds a lock's fence. A failure then reads the lock's row, which tells a lost lock from another failed compare.
  mutating func add(fence: Compare) {
    compares.insert(fence, at: 0)
    failure.insert(.range(RangeQuery(range: KeyRange(only: fence.key))), at: 0)
  }
}

extension TransactionResult {
  /// Whether the fence, as added by `add(fence:)`, is why the transaction failed.
  func hasFailed(_ fence: Compare?) -> Bool {
    guard let fence, case .range(let found)? = responses.first else { return false }
    return !fence.holds(for: found.items.first)
  }
}

// MARK: Linearizable reads

extension KeyValueStore {
  /// The row of `key`, or nil; as of `revision`, or now (zero).
  public func get(
    _ key: some KeyConvertible, asOf revision: Revision = .zero, options: ReadOptions = .standard
  ) async throws(QuartetError) -> Reply<KeyValue?> {
    let query = RangeQuery(range: KeyRange(only: key.asKey), revision: revision, limit: 1)
    return try await page(query, options: options).map { $0.items.first }
  }

  /// The rows of `keys` in their order, nil for each that has none: all as of one revision, `revision` or now (zero).
  public func get(
    _ keys: [some KeyConvertible], asOf revision: Revision = .zero, options: ReadOptions = .standard
  ) async throws(QuartetError) -> Reply<[KeyValue?]> {
    let begun = Clock.now()
    var gathering = RowGathering(keys.map(\.asKey), asOf: revision)
    while true {
      let reply = try await read(gathering.question, options: options.left(since: begun))
      guard case .range(let found) = reply.value, gathering.take(found, at: reply.revision) else { throw .mismatch(reply) }
      if gathering.isComplete { return reply.map { _ in gathering.rows } }
    }
  }

  /// Reads a range at one revision. Without a limit, the result is whole. With one, it is a page of at most 10,000 keys
  /// and 4 MiB, and `more` says whether keys are left.
  /// - Throws: `tooLarge` if a range without a limit exceeds 100,000 keys or 64 MiB. Use
  ///   ``allRows(in:keysOnly:options:)`` for such a range.
  public func range(
    _ query: RangeQuery, options: ReadOptions = .standard
  ) async throws(QuartetError) -> Reply<RangeResult> {
    let begun = Clock.now()
    var reply = try await page(query.uncountedIfLimited, options: options)
    while let rest = try reply.value.rest(of: query, at: reply.revision) {
      reply.value.append(try await page(rest, options: options.left(since: begun)).value)
    }
    return reply
  }

  /// Reads the rows of a range that fit into one answer.
  package func page(
    _ query: RangeQuery, options: ReadOptions = .standard
  ) async throws(QuartetError) -> Reply<RangeResult> {
    let reply = try await read(.range(query), options: options)
    guard case .range(let result) = reply.value else { throw .mismatch(reply) }
    return reply.map { _ in result.answering(query) }
  }

  /// A whole range in pages, all of them as of the revision of the first, or of `query.revision`. `query.limit` is
  /// not heeded, `size` is: keys of one page.
  public func pages(
    _ query: RangeQuery, size: Int = 1_000, options: ReadOptions = .standard
  ) -> Pages<Self> {
    Pages(store: self, query: query, size: size, options: options)
  }

  /// Kept changes of `key` below `before` (zero: from the newest), newest first, at most `limit`.
  public func history(
    _ key: some KeyConvertible, before: Revision = .zero, limit: Int = 100, options: ReadOptions = .standard
  ) async throws(QuartetError) -> Reply<History> {
    let reply = try await read(.history(key.asKey, before: before, limit: limit), options: options)
    guard case .history(let items, let more) = reply.value else { throw .mismatch(reply) }
    return reply.map { _ in History(items: items, more: more) }
  }

  /// What became of a write, `transact` or `update` that any process sent with this idempotency key. Any node answers.
  /// `notRemembered`: it was not applied up to now, or its memory has expired.
  public func outcome(
    of request: any IdempotencyKey, options: ReadOptions = .standard
  ) async throws(QuartetError) -> Reply<RememberedOutcome> {
    let begun = Clock.now()
    var search = OutcomeSearch(request)
    while true {
      let reply = try await outcome(under: search.id, options: options.left(since: begun))
      if search.ends(with: reply.value) { return reply }
    }
  }

  /// Looks up exactly one request id.
  func outcome(under id: Identifier, options: ReadOptions) async throws(QuartetError) -> Reply<RememberedOutcome> {
    let reply = try await read(.outcome(id), options: options)
    guard case .outcome(let outcome) = reply.value else { throw .mismatch(reply) }
    return try reply.map { _ throws(QuartetError) in try RememberedOutcome(outcome, node: reply.origin.node) }
  }

  /// This keyspace as it was at `revision`.
  public func asOf(_ revision: Revision) -> RevisionView<Self> { RevisionView(store: self, revision: revision) }

  /// This keyspace as nodes see it on their own: see ``StaleView``.
  public func stale(maxAge: Interval, notBefore: Revision = .zero) -> StaleView<Self> {
    StaleView(store: self, bound: StaleBound(maxAge: maxAge, notBefore: notBefore))
  }
}

/// What a keyspace remembers of a request.
public enum RememberedOutcome: Hashable, Sendable {
  /// `succeeded`: of a transaction, whether its compares held. `result` is nil when it was too long to be kept.
  case applied(revision: Revision, succeeded: Bool, logTime: LogTime, result: CommandResult?)
  /// It was refused at `revision`, for the reason that its sender was told: it changed nothing, and sent again under
  /// this id it is refused again.
  case notApplied(QuartetError.Code, revision: Revision, logTime: LogTime)
  case notRemembered

  /// - Throws: `malformedAnswer` when the result that `node` gave cannot be read.
  package init(_ outcome: RequestOutcome, node: String) throws(QuartetError) {
    guard case .applied(let revision, let succeeded, let logTime, let bytes) = outcome else {
      self = .notRemembered
      return
    }
    var result: CommandResult?
    if !bytes.isEmpty {
      do {
        result = try CommandResult(bytes: bytes)
      } catch {
        throw .malformed("the stored result of the request cannot be read: \(error)", outcome: .notApplied, node: node)
      }
    }
    if case .refused(let refusal)? = result {
      // Only a restore leaves this refusal under a request id.
      let code = refusal == .requestReused ? .undone : QuartetError.Code(refusal: refusal)
      self = .notApplied(code, revision: revision, logTime: logTime)
    } else {
      self = .applied(revision: revision, succeeded: succeeded, logTime: logTime, result: result)
    }
  }
}

extension QuartetError {
  static func mismatch(_ reply: Reply<CommandResult>) -> QuartetError {
    malformed("the result type does not match the command", outcome: .applied, node: reply.origin.node)
  }

  static func mismatch(_ reply: Reply<TransactionResult>) -> QuartetError {
    malformed("the result type does not match the command", outcome: .applied, node: reply.origin.node)
  }

  static func mismatch(_ reply: Reply<ReadResult.Value>) -> QuartetError {
    malformed("the response type does not match the request", outcome: .notApplied, node: reply.origin.node)
  }

  static func mismatch(_ reply: StaleReply<ReadResult.Value>) -> QuartetError {
    malformed("the response type does not match the request", outcome: .notApplied, node: reply.origin.node)
  }
}
