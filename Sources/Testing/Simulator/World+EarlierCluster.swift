import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetWire

/// Simulates the cluster that ran on the same machines before a restore. While a node is down, its machine runs from
/// the earlier cluster's disk, and answers handshakes from the current nodes.
struct EarlierCluster {
  let genesis: Genesis
  var processes: [Int: Replicas] = [:]

  init(before today: Genesis, _ topology: SimulatedTopology) {
    let stores = topology.places.indices.map { Identifier(high: 1, low: UInt64($0)) }
    var genesis = topology.genesis(cluster: Identifier(high: 2, low: 0), stores: stores)
    genesis.createdAt = WallTime(milliseconds: today.createdAt.milliseconds - 1)
    self.genesis = genesis
  }

  mutating func answers(to hello: PeerHello, on node: SimulatedNode, at now: Moment) -> [PeerFrame] {
    var process = processes.removeValue(forKey: node.position) ?? start(on: node, at: now)
    var effects: [ReplicaEffect] = []
    process.handle(.greeted(LinkID(1), hello), at: now, into: &effects)
    processes[node.position] = process
    return effects.compactMap { effect in
      guard case .answer(_, let frame) = effect else { return nil }
      return frame
    }
  }

  private func start(on node: SimulatedNode, at now: Moment) -> Replicas {
    let store = genesis.groups[0].configuration.members[node.position].store
    let record = NodeRecord(
      store: store, bootCount: 1, nonce: store, genesis: genesis, peers: [],
      groups: genesis.groups.map { GroupRecord(founding: $0, of: genesis) }, damage: "")
    let configuration = ReplicaConfiguration(
      node: node.id, nation: node.nation, supplier: node.supplier, nodes: genesis.nodes)
    return Replicas(
      record, states: genesis.groups.map { StateHeader(founding: $0, of: genesis) }, configuration: configuration,
      seed: 1, at: now)
  }
}

extension World {
  /// Connects `node` to a machine that runs from the earlier cluster's disk. The refusal that it gets there must not
  /// take it out of service.
  func dialEarlierDisk(on machine: Int, from node: Int) {
    guard earlierCluster != nil, !network.isCut(from: node, to: machine), nodes[node].pausedUntil == nil,
      nodes[node].replicas?.isDisowned == false, let hello = nodes[node].hello(to: nodes[machine].id),
      !hello.cluster.isZero, let answers = earlierCluster?.answers(to: hello, on: nodes[machine], at: now)
    else { return }
    count(.earlierDiskStarted)
    let events = answers.compactMap { frame -> ReplicaEvent? in
      switch frame {
      case .admission(let genesis, let control): .admitted(genesis, control)
      case .refused(let refusal): .refused(node: nodes[machine].id, refusal)
      default: nil
      }
    }
    handle(node, events)
    guard nodes[node].replicas?.isDisowned == true else { return }
    violation =
      violation
      ?? "identity: \(nodes[machine].id), running from an earlier cluster's disk, took \(nodes[node].id) out of service"
  }
}
