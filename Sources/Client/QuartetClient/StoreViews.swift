public import QuartetBase
public import QuartetModel
import QuartetNetwork
import QuartetWire

/// A keyspace as it was at one revision. Fails as `compacted` once that is gone, as `futureRevision` before it is
/// there.
public struct RevisionView<Store: KeyValueStore>: Sendable {
  public let store: Store
  public let revision: Revision

  public func get(_ key: some KeyConvertible, options: ReadOptions = .standard) async throws(QuartetError) -> Reply<KeyValue?> {
    try await store.get(key, asOf: revision, options: options)
  }

  /// `query.revision` is replaced by this view's.
  public func range(
    _ query: RangeQuery, options: ReadOptions = .standard
  ) async throws(QuartetError) -> Reply<RangeResult> {
    try await store.range(pinned(query), options: options)
  }

  public func pages(_ query: RangeQuery, size: Int = 1_000, options: ReadOptions = .standard) -> Pages<Store> {
    store.pages(pinned(query), size: size, options: options)
  }

  private func pinned(_ query: RangeQuery) -> RangeQuery {
    var query = query
    query.revision = revision
    return query
  }
}

/// A keyspace as its nodes see it on their own. Answers come without asking a leader and also in a minority; each
/// says how old it may be. A node that cannot vouch for `bound` is passed over; when none can, `tooStale` is thrown.
public struct StaleView<Store: KeyValueStore>: Sendable {
  public let store: Store
  public let bound: StaleBound

  public func get(
    _ key: some KeyConvertible, asOf revision: Revision = .zero, options: ReadOptions = .standard
  ) async throws(QuartetError) -> StaleReply<KeyValue?> {
    let query = RangeQuery(range: KeyRange(only: key.asKey), revision: revision, limit: 1)
    return try await page(query, options: options).map { $0.items.first }
  }

  /// The rows of `keys` in their order, nil for each that has none, as one node knows them.
  public func get(
    _ keys: [some KeyConvertible], asOf revision: Revision = .zero, options: ReadOptions = .standard
  ) async throws(QuartetError) -> StaleReply<[KeyValue?]> {
    let begun = Clock.now()
    var gathering = RowGathering(keys.map(\.asKey), asOf: revision)
    var first: (origin: Origin, age: Interval, isLeast: Bool, at: Moment)?
    while true {
      let reply = try await store.readStale(gathering.question, within: bound, options: options.left(since: begun))
      guard case .range(let found) = reply.staleValue, gathering.take(found, at: reply.revision) else {
        throw .mismatch(reply)
      }
      // All parts are as old as the first, which has got older since.
      let age = first.map { $0.age + (Clock.now() - $0.at) } ?? reply.age
      let oldest = first ?? (reply.origin, reply.age, reply.isAgeLeast, Clock.now())
      first = oldest
      try requireFresh(age, at: reply.node)
      if gathering.isComplete { 
        return StaleReply(gathering.rows, origin: oldest.origin, age: age, isAgeLeast: oldest.isLeast)
      }
    }
  }

  /// Reads a range like ``KeyValueStore/range(_:options:)``.
  public func range(
    _ query: RangeQuery, options: ReadOptions = .standard
  ) async throws(QuartetError) -> StaleReply<RangeResult> {
    let begun = Clock.now()
    var reply = try await page(query.uncountedIfLimited, options: options)
    let (age, answered) = (reply.age, Clock.now())
    while let rest = try reply.staleValue.rest(of: query, at: reply.revision) {
      let view = StaleView(store: store, bound: StaleBound(maxAge: bound.maxAge, notBefore: reply.revision))
      reply.staleValue.append(try await view.page(rest, options: options.left(since: begun)).staleValue)
      reply.age = age + (Clock.now() - answered)
      try requireFresh(reply.age, at: reply.node)
    }
    return reply
  }

  private func requireFresh(_ age: Interval, at node: String) throws(QuartetError) {
    guard age > bound.maxAge else { return }
    let message: String = "the read took several requests, and the data was \(age) old when it finished"
    throw QuartetError(code: .tooStale, outcome: .notApplied, message: message, node: node)
  }

  private func page(
    _ query: RangeQuery, options: ReadOptions
  ) async throws(QuartetError) -> StaleReply<RangeResult> {
    let reply = try await store.readStale(.range(query), within: bound, options: options)
    guard case .range(let result) = reply.staleValue else { throw .mismatch(reply) }
    return reply.map { _ in result.answering(query) }
  }

  public func history(
    _ key: some KeyConvertible, before: Revision = .zero, limit: Int = 100, options: ReadOptions = .standard
  ) async throws(QuartetError) -> StaleReply<History> {
    let query = ReadRequest.Query.history(key.asKey, before: before, limit: limit)
    let reply = try await store.readStale(query, within: bound, options: options)
    guard case .history(let items, let more) = reply.staleValue else { throw .mismatch(reply) }
    return reply.map { _ in History(items: items, more: more) }
  }

  /// `notRemembered` from a stale view proves less than from ``KeyValueStore/outcome(of:options:)``: the write may
  /// have been applied since.
  public func outcome(
    of request: any IdempotencyKey, options: ReadOptions = .standard
  ) async throws(QuartetError) -> StaleReply<RememberedOutcome> {
    let begun = Clock.now()
    var search = OutcomeSearch(request)
    while true {
      let reply = try await store.readStale(.outcome(search.id), within: bound, options: options.left(since: begun))
      guard case .outcome(let stored) = reply.staleValue else { throw .mismatch(reply) }
      let outcome = try RememberedOutcome(stored, node: reply.origin.node)
      if search.ends(with: outcome) { return reply.map { _ in outcome } }
    }
  }
}

/// The pages of a range, one question each, all as of one revision.
public struct Pages<Store: KeyValueStore>: AsyncSequence, Sendable {
  public typealias Element = Reply<RangeResult>
  public typealias Failure = QuartetError

  let store: Store
  let query: RangeQuery
  let size: Int
  let options: ReadOptions

  public func makeAsyncIterator() -> Iterator { Iterator(store: store, query: query, size: size, options: options) }

  public struct Iterator: AsyncIteratorProtocol, Sendable {
    private let store: Store
    private var query: RangeQuery
    /// How the next page is read.
    public var options: ReadOptions
    private var isDone = false
    /// Keys that no page has had yet; nil before the first.
    private var left: Int?

    init(store: Store, query: RangeQuery, size: Int, options: ReadOptions) {
      self.store = store
      self.query = query
      self.query.limit = Swift.min(Swift.max(size, 1), Limits.rangeKeysMax)
      self.options = options
    }

    public mutating func next() async throws(QuartetError) -> Reply<RangeResult>? {
      try await next(isolation: #isolation)
    }

    public mutating func next(
      isolation actor: isolated (any _Concurrency.Actor)?
    ) async throws(QuartetError) -> Reply<RangeResult>? {
      guard !isDone else { return nil }
      var reply = try await store.page(query, options: options)
      if query.revision == .zero { query.revision = reply.revision }
      reply.value.count = left ?? reply.value.count
      left = reply.value.count.map { $0 - reply.value.items.count }
      if let rest = query.rest(after: reply.value) { query = rest } else { isDone = true }
      return reply
    }
  }
}
