import QuartetRig
import QuartetBase
public import QuartetModel
public import QuartetClient
import Synchronization
public import QuartetWire

/// A keyspace without any node: the production state machine over rows in memory, at once and in this process. For tests
/// of what is built on ``QuartetClient/KeyValueStore``; what can go wrong on the way is put in by ``intercept(_:)``.
public final class MemoryKeyspace: ChangeSource {
  /// What is about to happen.
  public enum Call: Sendable {
    case read(ReadRequest.Query)
    case write(CommandBody)
  }

  /// What becomes of a call.
  public enum Fate: Sendable {
    case normal
    /// It has no effect, and the caller learns that.
    case refused
    /// It has no effect, and the caller does not know.
    case lost
    /// It has its effect, and the caller does not know. A read is refused.
    case answerLost
  }

  public let name: String
  private let state: Mutex<MemoryState>
  private let hook = Mutex<(@Sendable (Call) async -> Fate)?>(nil)
  private let clock = Mutex<(@Sendable () -> WallTime)?>(nil)
  private let calls = Atomic<Int>(0)
  /// Watches that wait for the next write.
  private let waiting = Mutex<[AsyncStream<Never>.Continuation]>([])

  public init(_ name: String) {
    self.name = name
    let header = StateHeader(
      applied: 1, appliedTerm: 1, base: 0, logTime: .zero, compacted: .zero, chainHead: .zero, setHash: .zero,
      liveKeys: 0, liveBytes: 0, sessions: 0, remembered: 0, featureLevel: Versions.featureLevel, configuration: [],
      configurationIndex: 1, entryHash: .zero)
    state = Mutex(MemoryState(header: header))
  }

  /// Asks `hook` before each call what becomes of it; the hook may itself use the store, as another client would between
  /// this one's calls. Nil: everything is well.
  public func intercept(_ hook: (@Sendable (Call) async -> Fate)?) { self.hook.withLock { $0 = hook } }

  /// Tells `clock` as the cluster's time with each answer. Nil: none is told.
  public func tellTime(_ clock: (@Sendable () -> WallTime)?) { self.clock.withLock { $0 = clock } }

  /// Lets time pass for leases, and ends those that are due. Nothing else ends them here, so a test decides when.
  public func advance(by interval: Interval) {
    state.withLock { $0.header.logTime = $0.header.logTime + interval }
    while state.withLock({ memory in memory.leases().contains { $0.head.expires <= memory.header.logTime } }) {
      _ = try? execute(.transaction(Transaction(.expire)), WriteOptions())
    }
  }

  /// Reads and writes so far.
  public var callCount: Int { calls.load(ordering: .relaxed) }

  /// Every live row, in key order, past every rule: what a checker is shown.
  public var rows: [KeyValue] {
    state.withLock { $0.rows(.all, asOf: nil, limit: .max, keysOnly: false, reverse: false) }
  }

  /// Puts or deletes rows past every rule: the damage that a checker is to find.
  public func damage(_ operations: [Operation]) {
    _ = try? execute(.transaction(Transaction(success: operations)), WriteOptions())
  }

  // MARK: KeyValueStore

  public func read(
    _ query: ReadRequest.Query, options: ReadOptions
  ) async throws(QuartetError) -> Reply<ReadResult.Value> {
    switch await fate(of: .read(query)) {
    case .normal: break
    case .refused, .lost, .answerLost: throw unavailable(.notApplied)
    }
    return try answer(query)
  }

  public func readStale(
    _ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions
  ) async throws(QuartetError) -> StaleReply<ReadResult.Value> {
    let reply = try await read(query, options: options)
    return StaleReply(reply.value, origin: reply.origin, age: .zero)
  }

  public func write(
    _ command: CommandBody, options: WriteOptions
  ) async throws(QuartetError) -> Reply<CommandResult> {
    try options.check(command, in: name)
    switch await fate(of: .write(command)) {
    case .normal: return try execute(command, options)
    case .refused: throw unavailable(.notApplied)
    case .lost: throw unavailable(.unknown)
    case .answerLost:
      _ = try execute(command, options)
      throw unavailable(.unknown)
    }
  }

  /// ``intercept(_:)`` sees a watch's question as a read of its range.
  public func changes(_ query: ChangeQuery, options: ReadOptions) async throws(QuartetError) -> ChangeReply {
    guard case .normal = await fate(of: .read(.range(RangeQuery(range: query.range)))) else { throw unavailable(.notApplied) }
    let (written, signal) = AsyncStream<Never>.makeStream()
    // The watch signs up first, so that no write slips between its look and its wait.
    waiting.withLock { $0.append(signal) }
    let reply = try page(of: query)
    guard query.wait > .zero, reply.page.through == query.after, !reply.page.more else { return reply }
    let timer = Task {
      try? await Task.sleep(nanoseconds: UInt64(query.wait.nanoseconds))
      signal.finish()
    }
    for await _ in written {}
    timer.cancel()
    return try page(of: query)
  }

  private func page(of query: ChangeQuery) throws(QuartetError) -> ChangeReply {
    let (page, applied) = state.withLock { (try? $0.page(of: query), $0.header.applied) }
    guard let page else { throw QuartetError(code: .compacted, outcome: .notApplied, message: "that revision is compacted") }
    return ChangeReply(page, origin: origin(applied), age: page.more ? nil : .zero)
  }

  private func fate(of call: Call) async -> Fate {
    calls.wrappingAdd(1, ordering: .relaxed)
    guard let hook = hook.withLock({ $0 }) else { return .normal }
    return await hook(call)
  }

  private func unavailable(_ outcome: Outcome) -> QuartetError {
    QuartetError(code: .unavailable, outcome: outcome, message: "no answer (a failure injected by the test)")
  }

  // MARK: The state

  private func origin(_ revision: UInt64) -> Origin {
    Origin(
      keyspace: name, revision: Revision(revision), node: "memory", nation: name, cluster: .zero, term: 1,
      clusterTime: clock.withLock { $0 }?())
  }

  private func execute(_ body: CommandBody, _ options: WriteOptions) throws(QuartetError) -> Reply<CommandResult> {
    let command = Command(
      envelope: Envelope(
        request: options.request, keepFor: options.keepFor, actor: options.actor, correlation: options.correlation),
      body: body)
    do {
      try command.validate()
    } catch {
      throw QuartetError(error)
    }
    let result = state.withLock { memory in
      let index = memory.header.applied + 1
      let logTime = max(LogTime(nanoseconds: Int64(index) * 1_000_000), memory.header.logTime + .milliseconds(1))
      return try? memory.execute(command, index: index, term: 1, logTime: logTime, entryHash: .zero)
    }
    for signal in waiting.withLock({ exchange(&$0, with: []) }) { signal.finish() }
    guard let evaluation = result else { preconditionFailure("rows in memory cannot be read") }
    let reply = Reply(
      evaluation.result, origin: origin(evaluation.revision.rawValue), logTime: evaluation.logTime)
    guard case .refused(let refusal) = evaluation.result else { return reply }
    throw QuartetError(code: QuartetError.Code(refusal: refusal), outcome: refusal.outcome, message: "\(refusal)")
  }

  private func answer(_ query: ReadRequest.Query) throws(QuartetError) -> Reply<ReadResult.Value> {
    let ranges: [RangeQuery]
    switch query {
    case .range(let range): ranges = [range]
    case .rows(let keys, let revision): ranges = keys.map { RangeQuery(range: KeyRange(only: $0), revision: revision) }
    case .outcome(let request):
      let (found, header) = state.withLock { ($0.remembered(request), $0.header) }
      var outcome = RequestOutcome.notRemembered
      if let found, found.keepUntil >= header.logTime {
        outcome = .applied(revision: found.revision, succeeded: found.succeeded, logTime: found.logTime, result: found.result)
      }
      return Reply(.outcome(outcome), origin: origin(header.applied))
    case .history, .sessionOutcome:
      throw QuartetError(code: .unsupported, outcome: .notApplied, message: "an in-memory keyspace keeps no histories or sessions")
    }
    let (answers, applied) = state.withLock { memory in
      let newest = memory.header.applied
      let answers = ranges.map {
        try? $0.answer(newest: Revision(newest), compacted: memory.header.compacted, view: memory)
      }
      return (answers, newest)
    }
    var found = RangeResult(items: [], more: false, count: 0)
    for answer in answers {
      switch answer {
      case .rows(let rows)?:
        found.items += rows.items
        found.more = rows.more
        found.count? += rows.count ?? 0
      case .refused(let refusal)?:
        throw QuartetError(code: QuartetError.Code(refusal: refusal), outcome: .notApplied, message: "\(refusal)")
      case nil: preconditionFailure("rows in memory cannot be read")
      }
    }
    return Reply(.range(found), origin: origin(applied))
  }
}
