import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetRig
import QuartetStorage
import QuartetWire
import Testing

@testable import QuartetCLI
@testable import QuartetOperating
@testable import QuartetReplica

/// Five nodes that run the real replica code for one keyspace, with in-memory storage and virtual time. A node answers
/// status requests even while it is partitioned from its peers.
final class VirtualCluster {
  final class Node {
    let file: ClusterFile.Node
    let id: NodeID
    let store = MemoryNodeStore()
    /// The node's running state, or nil while the node is down.
    var process: (replicas: Replicas, worker: StateWorker)?
    var isDiskFull = false

    init(_ place: Int) {
      id = NodeID(MadeUpCluster.names[place])!
      file = ClusterFile.Node(
        name: id.name, nation: MadeUpCluster.nations[place], supplier: MadeUpCluster.suppliers[place], pid: 0,
        client: "", peer: "", http: "")
    }
  }

  private struct Link {
    let from: Node
    let to: Node
    let id: LinkID
  }

  static let keyspace = "system"
  let nodes = MadeUpCluster.names.indices.map(Node.init)
  private var now = Moment(nanoseconds: 1_000_000_000)
  private var random = SplitMix64(seed: 1)
  private var links: [Link] = []
  private var lastID: UInt64 = 0
  private var cuts: Set<Set<String>> = []
  /// Pairs of nodes whose connection stays open but drops all messages.
  private var mutes: Set<Set<String>> = []
  private var events: [(Node, ReplicaEvent)] = []
  private var isWritten = false

  /// - Parameter down: the nodes that do not start.
  init(level: UInt16 = Versions.featureLevel, down: [String] = []) throws {
    let members = nodes.enumerated().map { place, node in
      Member(
        replica: ReplicaID(UInt64(place + 1)), node: node.id, store: node.store.open(random: &random).store,
        role: .voter, nation: Nation(node.file.nation)!, supplier: node.file.supplier)
    }
    let group = Genesis.Group(keyspace: Self.keyspace, group: GroupID(1), configuration: .init(members: members))
    let genesis = Genesis(
      cluster: Identifier(high: 1, low: 1), epoch: 1, createdAt: .zero, featureLevel: level,
      nodes: nodes.map(\.file.mapNode).sorted { $0.name < $1.name }, groups: [group])
    for node in nodes {
      try node.store.createState(group.group, file: GroupRecord.foundingFile(group), genesis: genesis)
      try node.store.log.perform([.genesis(genesis)])
      if !down.contains(node.id.name) { try start(node.id.name) }
    }
    // A node that has just started waits for the missing voters.
    if !down.isEmpty { run(for: .seconds(15)) }
    try #require(takesWrite())
  }

  // MARK: Faults

  private func node(_ name: String) -> Node { nodes.first { $0.id.name == name }! }

  func start(_ name: String) throws {
    let node = node(name)
    let record = node.store.open(random: &random)
    let states = try node.store.openStates(of: record.groups)
    let configuration = ReplicaConfiguration(
      node: node.id, nation: Nation(node.file.nation)!, supplier: node.file.supplier, scrubPause: nil,
      nodes: nodes.map(\.file.mapNode))
    let replicas = Replicas(
      record, states: states.map(\.store.header), configuration: configuration, seed: random.next(), at: now)
    node.process = (replicas, StateWorker(node.store, states: states))
  }

  func kill(_ names: some Sequence<String>) {
    for node in names.map(node) {
      node.process = nil
      node.store.powerLoss()
      close { $0.from === node || $0.to === node }
    }
  }

  func cut(_ one: String, from others: [String] = MadeUpCluster.names) {
    cuts.formUnion(others.map { [one, $0] })
    close { cuts.contains([$0.from.id.name, $0.to.id.name]) }
  }

  func mute(_ name: String) { mutes.formUnion(MadeUpCluster.names.map { [name, $0] }) }
  func fillDisk(_ name: String) { node(name).isDiskFull = true }

  func lead(from name: String) throws {
    for _ in 0..<20 where leader != name {
      for node in nodes { ask(node, .transfer(keyspace: Self.keyspace, to: name)) }
      run(for: .milliseconds(200))
    }
    try #require(leader == name)
  }

  private var leader: String? {
    nodes.first { $0.process?.replicas.groupStatus(at: now).first?.role == "leader" }?.id.name
  }

  // MARK: What callers and administrators see

  /// Returns true if some node acknowledges a write within three seconds.
  func takesWrite() -> Bool {
    isWritten = false
    let put = Transaction(success: [.put(key: Key("k"), value: Value([1]), wantsPrevious: false)])
    let command = Command(envelope: Envelope(), body: .transaction(put)).bytes
    for _ in 0..<15 where !isWritten {
      for node in nodes { ask(node, .propose(keyspace: Self.keyspace, command: command)) }
      run(for: .milliseconds(200))
    }
    return isWritten
  }

  var view: ClusterView { ClusterView(nodes: nodes.map { NodeAnswer(file: $0.file, status: status(of: $0)) }) }

  private func status(of node: Node) -> NodeStatus? {
    guard let replicas = node.process?.replicas else { return nil }
    let detail = NodeStatus.Detail(warnings: [], groups: replicas.groupDetails(at: now))
    let hello = replicas.hello(to: node.id)
    var status = NodeStatus(
      node: node.id.name, nation: node.file.nation, supplier: node.file.supplier, version: "", store: hello.store,
      cluster: hello.cluster, bootCount: 1, pid: 0, uptime: .zero, memory: 0, diskFree: 0, diskUsed: 0,
      isLowOnSpace: replicas.isLowOnSpace, fsyncAge: .zero, fsyncWorst: .zero, sqliteVersion: "", hasWALResetFix: true,
      notServing: replicas.reasonNotToServe(at: now), peers: replicas.peerStatus(at: now),
      groups: replicas.groupStatus(at: now), detail: detail)
    status.facts = replicas.statusFacts
    return status
  }

  // MARK: The network and the disks

  private func ask(_ node: Node, _ request: ClientRequest.Body) {
    lastID += 1
    events.append((node, .client(ClientToken(connection: 1, number: lastID), request)))
  }

  func run(for interval: Interval) {
    let end = now + interval
    while now < end {
      now = now + .milliseconds(25)
      dial()
      for node in nodes {
        if node.isDiskFull { events.append((node, .disk(DiskReport(fsyncAge: .zero, isFull: true)))) }
        events.append((node, .tick))
      }
      while !events.isEmpty {
        let (node, event) = events.removeFirst()
        var effects: [ReplicaEffect] = []
        node.process?.replicas.handle(event, at: now, into: &effects)
        node.process?.replicas.endTurn(at: now, into: &effects)
        for effect in effects {
          do { try carryOut(effect, on: node) } catch { Issue.record(error) }
        }
      }
    }
  }

  private func dial() {
    for from in nodes {
      for to in nodes where to !== from && to.process != nil && !cuts.contains([from.id.name, to.id.name]) {
        guard !links.contains(where: { $0.from === from && $0.to === to }),
          let hello = from.process?.replicas.hello(to: to.id)
        else { continue }
        lastID += 1
        links.append(Link(from: from, to: to, id: LinkID(lastID)))
        events.append((to, .greeted(LinkID(lastID), hello)))
      }
    }
  }

  private func close(where isMeant: (Link) -> Bool) {
    for link in links where isMeant(link) { events += [link.from, link.to].map { ($0, .linkClosed(link.id)) } }
    links.removeAll(where: isMeant)
  }

  private func carryOut(_ effect: ReplicaEffect, on node: Node) throws {
    switch effect {
    case .send(let peer, let frame):
      guard let link = links.first(where: { $0.from === node && $0.to.id == peer }),
        !mutes.contains([node.id.name, peer.name])
      else { return }
      events.append((link.to, .received(link.id, frame)))
    case .answer(let id, .timedWelcome(let hello, _)):
      if let link = links.first(where: { $0.id == id }) { events.append((link.from, .welcomed(id, hello))) }
    case .probe(let probe) where self.node(probe.node.name).process != nil:
      events.append((node, .probed(probe, failure: nil)))
    case .closeLink(let id): close { $0.id == id }
    case .log(let sequence, let operations) where !node.isDiskFull:
      try node.store.log.perform(operations)
      events.append((node, .logDone(sequence: sequence)))
    case .state(let operation):
      if let done = try node.process?.worker.run(operation) { events.append((node, .stateDone(done))) }
    case .read(let job):
      guard let reader = try node.process?.worker.makeReader(job.group) else { return }
      events.append((node, .readDone(ReadDone(id: job.id, group: job.group, result: reader.result(of: job.work)))))
    case .reply(_, let reply): if case .applied = reply.body { isWritten = true }
    default: break
    }
  }
}
