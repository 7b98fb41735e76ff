import QuartetBase
import QuartetClient
import QuartetTopology
import QuartetWire

/// A cluster as its nodes tell it at one time.
struct ClusterView: Sendable {
  struct Node: Sendable {
    var file: ClusterFile.Node
    /// nil when it did not answer.
    var status: NodeStatus?
    /// Why it did not.
    var failure = ""
  }

  struct Replica {
    var node: ClusterFile.Node
    var group: NodeStatus.Group
  }

  struct Keyspace {
    var name: String
    /// Of the leader of the highest term that says so itself; nil when none does.
    var leader: Replica?
    var term: UInt64
    /// In the order of the nodes; those that did not answer are missing.
    var replicas: [Replica]
    var voters: Int
    /// Why it takes no writes now; nil when it does.
    var problem: WriteProblem?
    /// Nothing may be lost while there is a problem.
    var margin: SurvivalMargin

    /// What may be lost of it now.
    var marginText: String {
      if let problem { return "takes no writes: \(problem.cause)" }
      // It works for now, with voters that would be no help after a loss.
      return margin.writesPossible ? margin.description : "no node: too few voters are healthy, caught up and have room"
    }
  }

  /// In the order of the cluster file.
  var nodes: [Node]
  /// `system` last, the others in the order of the nations.
  var keyspaces: [Keyspace]

  init(nodes: [Node]) {
    self.nodes = nodes
    var names: [String] = []
    for status in nodes.compactMap(\.status) {
      for group in status.groups where !names.contains(group.keyspace) { names.append(group.keyspace) }
    }
    let standard = ClusterDescription.standardKeyspaces
    let ordered = standard.filter(names.contains) + names.filter { !standard.contains($0) }.sorted()
    keyspaces = ordered.map { Self.keyspace($0, of: nodes) }
  }

  /// Asks every node at once; each has a second.
  static func answers(_ client: QuartetClient, _ nodes: [ClusterFile.Node]) async -> [Node] {
    let answers = await withTaskGroup(of: (Int, Node).self) { group in
      for (position, file) in nodes.enumerated() {
        group.addTask {
          do throws(QuartetError) {
            let status = try await client.status(at: file.client, timeout: .seconds(1))
            return (position, Node(file: file, status: status))
          } catch {
            return (position, Node(file: file, status: nil, failure: "\(error.message)"))
          }
        }
      }
      var answers: [(Int, Node)] = []
      for await answer in group { answers.append(answer) }
      return answers
    }
    return answers.sorted { $0.0 < $1.0 }.map(\.1)
  }

  // MARK: Keyspaces

  /// Entries that a replica may be behind and still count as caught up: what a busy leader has on its way.
  private static let lagMax: UInt64 = 4_096

  private static func keyspace(_ name: String, of nodes: [Node]) -> Keyspace {
    let replicas = nodes.compactMap { node in
      node.status?.groups.first { $0.keyspace == name }.map { Replica(node: node.file, group: $0) }
    }
    let leader = replicas.filter { $0.group.role == "leader" }.max { $0.group.term < $1.group.term }
    let described = leader ?? replicas.max { $0.group.term < $1.group.term }
    let electorate = Electorate(
      voters: voters(described?.group.voters ?? [], nodes), outgoing: voters(described?.group.outgoing ?? [], nodes))
    let problem = problem(name, leader, described, nodes)
    return Keyspace(
      name: name, leader: leader, term: replicas.map(\.group.term).max() ?? 0, replicas: replicas,
      voters: electorate.voters.count, problem: problem,
      margin: SurvivalMargin(of: electorate, healthy: problem == nil ? healthy(name, leader, nodes) : []))
  }

  private static func voters(_ names: [String], _ nodes: [Node]) -> [Voter] {
    names.compactMap { name in
      guard let id = NodeID(name) else { return nil }
      let file = nodes.first { $0.file.name == name }?.file
      // A voter that the cluster file does not know counts as one of a supplier of its own, and as lost.
      return Voter(
        NodeDescription(
          id: id, nation: file.flatMap { Nation($0.nation) } ?? .england,
          supplier: file.flatMap { Supplier($0.supplier) } ?? Supplier(name) ?? Self.stranger))
    }
  }

  private static var stranger: Supplier {
    guard let supplier = Supplier("unknown") else { preconditionFailure("a supplier's name") }
    return supplier
  }

  /// The nodes that could carry the keyspace on after a loss.
  private static func healthy(_ keyspace: String, _ leader: Replica?, _ nodes: [Node]) -> Set<NodeID> {
    guard let leader else { return [] }
    return Set(
      nodes.compactMap { node -> NodeID? in
        // A replica that is out of service in one keyspace takes nothing from the others; the node's reason then names the
        // keyspaces that it is about, as its replicas may be in doubt in another one besides.
        guard let status = node.status, let id = NodeID(node.file.name),
          status.notServing.isEmpty
            || status.groups.contains(where: { $0.role == "quarantined" }) && !status.notServing.contains("\(keyspace): "),
          let group = status.groups.first(where: { $0.keyspace == keyspace }),
          group.role != "quarantined", group.role != "suspended", group.lag <= lagMax, !hasNoRoom(status)
        else { return nil }
        if node.file.name == leader.node.name { return id }
        guard let follower = leader.group.followers.first(where: { $0.node == node.file.name }),
          follower.lag <= lagMax, follower.lastContact <= silenceMax, follower.state != "snapshot"
        else { return nil }
        return id
      })
  }

  // MARK: Nodes

  /// How long the leaders have not heard of a node; nil when no leader tells. A new leader counts from its own beginning,
  /// so the longest time is the nearest to the truth.
  func silence(of name: String) -> Interval? {
    let longest = keyspaces.compactMap { $0.leader?.group.followers.first { $0.node == name }?.lastContact }.max()
    return longest == .zero ? nil : longest
  }

  /// The keyspaces that a node leads.
  func leads(_ name: String) -> [String] { keyspaces.filter { $0.leader?.node.name == name }.map(\.name) }

  /// The keyspace that bears least.
  var narrowest: Keyspace? {
    keyspaces.min { one, next in
      func rank(_ keyspace: Keyspace) -> (Int, Int, Int, Int, Int) {
        let margin = keyspace.margin
        return (
          keyspace.problem == nil ? 1 : 0, margin.writesPossible ? 1 : 0, margin.nodes, -margin.harmfulSuppliers.count,
          -margin.harmfulNations.count
        )
      }
      return rank(one) < rank(next)
    }
  }

  /// One sentence: what may be lost now, without harm to any keyspace.
  var marginLine: String {
    guard let narrowest else { return "nothing: no node tells of a keyspace" }
    let isAlike = keyspaces.allSatisfy { $0.marginText == narrowest.marginText }
    let text = narrowest.problem == nil ? narrowest.marginText : "nothing, while writes are refused"
    return text + (isAlike ? "" : " (in \(narrowest.name); see the keyspaces)")
  }

  var writesPossible: Bool { !keyspaces.isEmpty && keyspaces.allSatisfy { $0.problem == nil } }

  /// What an administrator should look at, in order of the nodes.
  var warnings: [String] {
    var lines: [String] = []
    for node in nodes {
      guard let status = node.status else {
        let silence = silence(of: node.file.name).map { " for \(Quantities.text($0))" } ?? ""
        lines.append("\(node.file.name) is unreachable\(silence): \(node.failure)")
        continue
      }
      if !status.notServing.isEmpty { lines.append("\(node.file.name) does not serve: \(status.notServing)") }
      if status.isLowOnSpace {
        lines.append("\(node.file.name) is low on disk space: \(Quantities.bytes(status.diskFree)) are free")
      }
      // Why it is suspended a node says of itself.
      for group in status.groups
      where group.role == "quarantined" || (group.role == "suspended" && status.notServing.isEmpty) {
        let progress =
          group.receiving > 0
          ? " (\(Quantities.bytes(group.received)) of \(Quantities.bytes(group.receiving)) of a new state have come)" : ""
        lines.append("\(node.file.name) is \(group.role) in \(group.keyspace)\(progress)")
      }
      // A node that does not serve says why in its own line.
      let troubled = nodes.filter { !($0.status?.notServing.isEmpty ?? true) }.map(\.file.name)
      for peer in status.peers
      where !peer.refusal.isEmpty && !troubled.contains(node.file.name) && !troubled.contains(peer.node) {
        lines.append("\(node.file.name) and \(peer.node): \(peer.refusal)")
      }
      let answering = nodes.filter { $0.status != nil }.map(\.file.name)
      for peer in status.peers where !peer.isConnected && peer.refusal.isEmpty && answering.contains(peer.node) {
        lines.append("\(node.file.name) has no connection to \(peer.node)")
      }
    }
    lines += nodeWarnings
    for keyspace in keyspaces where keyspace.leader == nil {
      lines.append("\(keyspace.name) has no leader")
    }
    return lines
  }

  /// What nodes say themselves. All replicas of a keyspace tell of the same fact: it is said once.
  private var nodeWarnings: [String] {
    var told: [(text: String, names: [String])] = []
    for node in nodes {
      for text in node.status?.detail?.warnings ?? [] {
        if let place = told.firstIndex(where: { $0.text == text }) {
          told[place].names.append(node.file.name)
        } else {
          told.append((text, [node.file.name]))
        }
      }
    }
    return told.map { "\(WriteProblem.list($0.names)): \($0.text)" }
  }
}
