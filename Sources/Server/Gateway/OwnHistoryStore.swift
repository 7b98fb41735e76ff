import QuartetBase
import QuartetClient
import QuartetModel
import QuartetWire

/// Protects a gateway's linearizable reads from a split brain.
///
/// While the gateway's node knows no leader, its client asks other nodes. Those may be running from disk copies made
/// before a membership change, with a leader of their own. The client cannot detect that, but this node can, because
/// each membership change raises the era (the high bits of the Raft term). If another node answers from an earlier era
/// than this node's, the read is repeated at this node.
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
      own.isInLaterEra(term: reply.origin.term, of: name)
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
  /// True if this node is in a later era than `term`. The era is the high bits of a Raft term, and each membership
  /// change raises it.
  fileprivate func isInLaterEra(term: UInt64, of keyspace: String) -> Bool {
    groups.contains { $0.keyspace == keyspace && Term($0.term).era > Term(term).era }
  }
}
