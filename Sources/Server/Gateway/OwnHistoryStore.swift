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
  /// Whether a leader of that term may be a rival, and this node can soon have a leader of its own.
  fileprivate func doubts(term: UInt64, of keyspace: String) -> Bool {
    guard let group = groups.first(where: { $0.keyspace == keyspace }),
      let replica = detail?.facts?.replicas.first(where: { $0.group == group.group }),
      replica.serves, replica.configurationIndex > 1
    else { return false }
    let linked = [node] + peers.filter(\.isConnected).map(\.node)
    let reachesMajority = group.voters.count(where: linked.contains) > group.voters.count / 2
    return reachesMajority && (group.leader.isEmpty || group.term != term)
  }
}
