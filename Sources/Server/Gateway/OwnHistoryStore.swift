import QuartetBase
import QuartetClient
import QuartetModel
import QuartetWire

/// Keeps a gateway's linearizable reads in the history of its own node.
///
/// The client asks other nodes while this one has no leader. After a change of voters, those may be old copies with a
/// leader of their own, and only a replica can tell that.
struct OwnHistoryStore: KeyValueStore {
  let store: any KeyValueStore
  let node: String
  let probe: StatusProbe
  let limits: GatewayLimits

  var name: String { store.name }

  func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
    let deadline = Deadline(in: options.timeout ?? limits.timeout)
    let reply = try await store.read(query, options: options)
    guard reply.origin.node != node, let own = await probe.ask(within: limits.aliveWithin)?.status,
      own.doubts(term: reply.origin.term, of: name)
    else { return reply }
    return try await store.read(query, options: ReadOptions(timeout: deadline.remaining, node: node))
  }

  func readStale(
    _ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions
  ) async throws(QuartetError) -> StaleReply<ReadResult.Value> {
    try await store.readStale(query, within: bound, options: options)
  }

  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    try await store.write(command, options: options)
  }
}

extension NodeStatus {
  /// Whether this node knows a later era than that of the term.
  fileprivate func doubts(term: UInt64, of keyspace: String) -> Bool {
    groups.contains { $0.keyspace == keyspace && Term($0.term).era > Term(term).era }
  }
}
