public import QuartetBase
public import QuartetClient
public import QuartetModel
public import QuartetWire
import Synchronization

/// The result of stale reads, which individual nodes answered from their local state. It may be out of date.
public struct LastKnown<Value> {
  public var staleValue: Value
  /// The age of the oldest part of the answer.
  public var age: Interval
  /// True if the data may be even older than `age`, because a node that answered could not reach a leader.
  public var isAgeLeast: Bool
  /// The names of the nodes that answered, sorted.
  public var nodes: [String]
}

extension LastKnown: Sendable where Value: Sendable {}

extension String {
  /// The text, marked as stale. The marker is a prefix, so that a narrow column does not truncate it.
  package var markedAsLastKnown: String { "last known: " + self }
}

extension EncounterStore {
  /// Runs `read` without needing a quorum. The store passed to `read` answers every query from one node's local state.
  ///
  /// ```swift
  /// let queue = try await store.lastKnown(maxAge: .seconds(3_600)) { try await $0.dispatchQueue(of: service) }
  /// ```
  ///
  /// - Throws: `unavailable` if no node's state is within `maxAge`. The store passed to `read` refuses writes.
  public func lastKnown<Value>(
    maxAge: Interval, _ read: (EncounterStore<LastKnownKeyspace<Store>>) async throws -> Value
  ) async rethrows -> LastKnown<Value> {
    let ledger = StaleReadTracker()
    var stale = over { LastKnownKeyspace(store: $1, maxAge: maxAge, node: nil, ledger: ledger) }
    stale.watchesAbsence = false
    let value = try await read(stale)
    return ledger.annotatedWithAge(value)
  }
}

/// A read-only view of a keyspace in which every read is a stale read of one node's local state.
public struct LastKnownKeyspace<Store: KeyValueStore>: KeyValueStore {
  fileprivate let store: Store
  fileprivate let maxAge: Interval
  /// The only node that may answer. Nil if any may.
  fileprivate let node: String?
  /// Pins later reads to the node that answered first. Nil if the reads are independent of each other.
  fileprivate let ledger: StaleReadTracker?

  public var name: String { store.name }

  public func read(
    _ query: ReadRequest.Query, options: ReadOptions
  ) async throws(QuartetError) -> Reply<ReadResult.Value> {
    let reply = try await readStale(query, within: StaleBound(maxAge: maxAge), options: options)
    return Reply(reply.staleValue, origin: reply.origin)
  }

  public func readStale(
    _ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions
  ) async throws(QuartetError) -> StaleReply<ReadResult.Value> {
    // Stay with the node and minimum revision of earlier reads. Another node may lag, and lack a resource that the
    // first node's index refers to.
    let earlier = ledger?.latest(of: name)
    let reply = try await store.readStale(
      query,
      within: StaleBound(
        maxAge: min(bound.maxAge, maxAge), notBefore: max(bound.notBefore, earlier?.revision ?? .zero)),
      options: ReadOptions(timeout: options.timeout, node: node ?? earlier?.node ?? options.node))
    ledger?.note(reply, of: name)
    return reply
  }

  public func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    throw QuartetError(code: .unsupported, outcome: .notApplied, message: "a view of the last known state is read-only")
  }
}

extension LastKnownKeyspace {
  /// Creates a view that sends later reads to the node that answered the first one.
  package init(_ store: Store, maxAge: Interval) {
    self.init(store: store, maxAge: maxAge, node: nil, ledger: StaleReadTracker())
  }

  /// Creates a view for a caller that chooses the node and reports the data's age itself, as an export does.
  package init(_ store: Store, maxAge: Interval, node: String?) {
    self.init(store: store, maxAge: maxAge, node: node, ledger: nil)
  }
}

/// Tracks which nodes answered a series of stale reads, and the age of the oldest answer.
private final class StaleReadTracker: Sendable {
  private struct State {
    var latest: [String: Origin] = [:]
    var nodes: Set<String> = []
    var oldest: ContinuousClock.Instant?
    var isAgeLeast = false
  }

  private let state = Mutex(State())

  func latest(of keyspace: String) -> Origin? { state.withLock { $0.latest[keyspace] } }

  func note(_ reply: StaleReply<ReadResult.Value>, of keyspace: String) {
    let asOf = ContinuousClock.now - .nanoseconds(reply.age.nanoseconds)
    state.withLock { state in
      let seen: Revision = state.latest[keyspace]?.revision ?? .zero
      if reply.revision >= seen { state.latest[keyspace] = reply.origin }
      state.nodes.insert(reply.node)
      state.oldest = min(state.oldest ?? asOf, asOf)
      state.isAgeLeast = state.isAgeLeast || reply.isAgeLeast
    }
  }

  func annotatedWithAge<Value>(_ value: Value) -> LastKnown<Value> {
    let state = state.withLock { $0 }
    let (seconds, attoseconds) = state.oldest.map { (ContinuousClock.now - $0).components } ?? (0, 0)
    return LastKnown(
      staleValue: value, age: .seconds(seconds) + Interval(nanoseconds: attoseconds / 1_000_000_000),
      isAgeLeast: state.isAgeLeast, nodes: state.nodes.sorted())
  }
}
