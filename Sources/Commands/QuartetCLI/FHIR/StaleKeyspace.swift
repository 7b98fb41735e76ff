import QuartetBase
import QuartetClient
import QuartetModel
import QuartetWire

/// A keyspace whose every read is a stale one, so that code written for a majority can read from a lone node.
struct StaleKeyspace<Store: KeyValueStore>: KeyValueStore {
  /// The state that one node had when it was asked.
  struct Pinned {
    /// Reads from that node only.
    var keyspace: StaleKeyspace
    var revision: Revision
    var node: String
    var age: Interval
    var isAgeLeast: Bool
  }

  let store: Store
  let maxAge: Interval
  /// Nil if any node may answer.
  let node: String?

  var name: String { store.name }

  /// Finds a node whose state is young enough. Reads as of its revision then have no bound on their age, or a long
  /// export would fail halfway.
  func pin(notBefore: Revision, timeout: Interval) async throws(QuartetError) -> Pinned {
    let query = RangeQuery(range: KeyRange(only: Key([0])), countOnly: true)
    let reply = try await readStale(
      .range(query), within: StaleBound(maxAge: maxAge, notBefore: notBefore), options: ReadOptions(timeout: timeout))
    return Pinned(
      keyspace: StaleKeyspace(store: store, maxAge: Bounds.intervalMax, node: reply.node), revision: reply.revision,
      node: reply.node, age: reply.age, isAgeLeast: reply.isAgeLeast)
  }

  func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
    let reply = try await readStale(query, within: StaleBound(maxAge: maxAge), options: options)
    return Reply(reply.staleValue, origin: reply.origin)
  }

  func readStale(
    _ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions
  ) async throws(QuartetError) -> StaleReply<ReadResult.Value> {
    try await store.readStale(
      query, within: StaleBound(maxAge: min(bound.maxAge, maxAge), notBefore: bound.notBefore),
      options: ReadOptions(timeout: options.timeout, node: node))
  }

  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    throw QuartetError(code: .unsupported, outcome: .notApplied, message: "a stale view takes no writes")
  }
}
