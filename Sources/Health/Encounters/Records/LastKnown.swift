public import QuartetBase
public import QuartetClient
public import QuartetModel
public import QuartetWire
import Synchronization

/// An answer from the own state of single nodes. Something else may hold by now.
public struct LastKnown<Value> {
  public var staleValue: Value
  /// The age of the oldest part of the answer.
  public var age: Interval
  /// Whether it may be older than `age`, because no leader answered a node.
  public var isAgeLeast: Bool
  /// The nodes that answered, in order.
  public var nodes: [String]
}

extension LastKnown: Sendable where Value: Sendable {}

extension String {
  /// The mark stands first, so that no narrow column cuts it off.
  package var markedAsLastKnown: String { "last known: " + self }
}

extension EncounterStore {
  /// Answers without a majority: everything that `read` asks of its store comes from a node's own state.
  ///
  /// ```swift
  /// let queue = try await store.lastKnown(maxAge: .seconds(3_600)) { try await $0.dispatchQueue(of: service) }
  /// ```
  ///
  /// - Throws: `unavailable` if no node has a state that is young enough. Writes through that store are refused.
  public func lastKnown<Value>(
    maxAge: Interval, _ read: (EncounterStore<LastKnownKeyspace<Store>>) async throws -> Value
  ) async rethrows -> LastKnown<Value> {
    let ledger = AgeLedger()
    var stale = over { LastKnownKeyspace(store: $1, maxAge: maxAge, node: nil, ledger: ledger) }
    stale.watchesAbsence = false
    let value = try await read(stale)
    return ledger.dating(value)
  }
}

/// A keyspace whose reads are all answered by one node from its own state.
public struct LastKnownKeyspace<Store: KeyValueStore>: KeyValueStore {
  fileprivate let store: Store
  fileprivate let maxAge: Interval
  /// The only node that may answer. Nil if any may.
  fileprivate let node: String?
  /// Keeps later reads with the node that answered first. Nil if each read stands for itself.
  fileprivate let ledger: AgeLedger?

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
    // Another node may be behind the first, and lack the resource that an index row of the first one names.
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
    throw QuartetError(code: .unsupported, outcome: .notApplied, message: "a last known state takes no writes")
  }
}

extension LastKnownKeyspace {
  /// All reads go to the node that answers the first.
  package init(_ store: Store, maxAge: Interval) {
    self.init(store: store, maxAge: maxAge, node: nil, ledger: AgeLedger())
  }

  /// For a caller that chooses the node and reports the age itself, as an export does.
  package init(_ store: Store, maxAge: Interval, node: String?) {
    self.init(store: store, maxAge: maxAge, node: node, ledger: nil)
  }
}

/// Remembers how old the parts of an answer are, and where they came from.
private final class AgeLedger: Sendable {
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
      if reply.revision >= state.latest[keyspace]?.revision ?? .zero { state.latest[keyspace] = reply.origin }
      state.nodes.insert(reply.node)
      state.oldest = min(state.oldest ?? asOf, asOf)
      state.isAgeLeast = state.isAgeLeast || reply.isAgeLeast
    }
  }

  func dating<Value>(_ value: Value) -> LastKnown<Value> {
    let state = state.withLock { $0 }
    let (seconds, attoseconds) = state.oldest.map { (ContinuousClock.now - $0).components } ?? (0, 0)
    return LastKnown(
      staleValue: value, age: .seconds(seconds) + Interval(nanoseconds: attoseconds / 1_000_000_000),
      isAgeLeast: state.isAgeLeast, nodes: state.nodes.sorted())
  }
}
