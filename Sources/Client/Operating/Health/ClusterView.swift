package import QuartetAdministration
package import QuartetBase
import QuartetModel
package import QuartetNetwork
package import QuartetTopology
package import QuartetWire

/// What one node answered when it was asked for its status.
package struct NodeAnswer: Sendable {
  package var file: ClusterFile.Node
  /// nil when it did not answer.
  package var status: NodeStatus?
  /// Why it did not.
  package var failure = ""
  /// Its time ran out, and nothing showed that it is down.
  var mayBeSlow = false
  /// It answered only through another node.
  var isRelayed = false
  /// It answered as a node of another cluster. Then it has no status here.
  package var isOfOtherCluster = false
  /// Its address leads to another node, whose answer was discarded.
  package var isOtherNode = false
  /// What the cluster has on record under its name.
  package var row: NodeRow?
  /// It refused the caller's certificate or its roles.
  package var isUnauthorised = false

  package var name: String { file.name }
  /// It answers with another store than the one on record, so it is not the member of that name.
  var hasOtherStore: Bool { status.flatMap { status in row.map { $0.store != status.store } } ?? false }
  /// Whether new data is more than its disk should take.
  var lacksRoom: Bool { status.map { $0.isLowOnSpace || $0.facts.isDiskFull } ?? false }
}

/// A cluster as its nodes tell it at one time.
package struct ClusterView: Sendable {
  /// In the order of the cluster file.
  package let nodes: [NodeAnswer]
  /// `system` last, the others in the order of the nations.
  package let keyspaces: [KeyspaceHealth]
  /// The nodes whose certificates the cluster refuses as revoked.
  package let revoked: [String: NodeStatus.TLSFailure.Cause]
  /// The status with the newest control rows, of a node that is not revoked.
  let bestInformed: NodeStatus?
  /// Its rows about nodes, goals and suppliers.
  package let rows: ControlRows
  /// The nodes that follow a leader and have a change of members that these rows lack.
  var dissenters: [String]
  /// The nodes of the cluster file that are no members, and lead a divergent history.
  var removedRivals: [String] = []
  /// The dates of the asker's own certificate, its authorities and the root, if it wants to be warned of them.
  package var ownChain: [Validity] = []
  /// Warnings about the keys of the encounters, which only a higher layer can judge.
  package var keyWarnings: [String] = []
  /// Whether the nodes were reached over TLS. Nil if the view was not made by asking them.
  package var usesTLS: Bool?

  package init(nodes all: [NodeAnswer]) {
    let answers = NodeAnswer.ofOneCluster(all)
    let revoked = Self.revocations(answers)
    let informed = answers.filter { revoked[$0.name] == nil }.compactMap(\.status).filter {
      $0.detail.controlRevision > .zero && !$0.detail.members.isEmpty
    }
    // A node that has left, or lags, lists members whose removal it has not seen.
    func rank(_ status: NodeStatus) -> (Revision, Int, Int) {
      (status.detail.controlRevision, -status.detail.members.count, status.facts.rows.rows.count)
    }
    // Restored copies count revisions on their own, so changes of members decide first.
    let told = informed.map { (status: $0, rows: $0.controlRows) }
    let led = told.filter { $0.status.groups.contains { $0.keyspace == ControlKey.keyspace && !$0.leader.isEmpty } }
    let best = told.filter { one in
      !led.contains { one.rows.lacksChange(of: $0.rows) && !$0.rows.lacksChange(of: one.rows) }
    }.max { $0.rows.era == $1.rows.era ? rank($0.status) < rank($1.status) : $0.rows.era < $1.rows.era }
    let rows = best?.rows ?? ControlRows()
    bestInformed = best?.status
    dissenters = led.filter { rows.lacksChange(of: $0.rows) }.map(\.status.node)
    nodes = answers.map { answer in
      var node = answer
      node.row = NodeID(node.name).flatMap { rows.nodes[$0] }
      return node
    }
    keyspaces = Self.keyspaces(of: nodes, rows)
    self.rows = rows
    self.revoked = revoked
  }

  private static func keyspaces(of nodes: [NodeAnswer], _ rows: ControlRows = ControlRows()) -> [KeyspaceHealth] {
    let names = Set(nodes.compactMap(\.status).flatMap(\.groups).map(\.keyspace))
    let standard = ClusterDescription.standardKeyspaces
    let wanted = Set(rows.nodes.values.filter { $0.state == .member }.map(\.node.id.name))
    let isolated = Set(rows.nodes.values.filter { $0.state == .isolated }.map(\.node.id.name))
    return (standard.filter(names.contains) + names.subtracting(standard).sorted()).map {
      KeyspaceHealth($0, of: nodes, wanted: wanted, home: HomeWish(of: $0, in: rows), isolated: isolated)
    }
  }

  /// Only leaders are believed while there are any. A node that is cut off may not know that a revocation was undone.
  private static func revocations(_ nodes: [NodeAnswer]) -> [String: NodeStatus.TLSFailure.Cause] {
    let leaders = keyspaces(of: nodes).compactMap(\.leader?.status)
    let failures = (leaders.isEmpty ? nodes.compactMap(\.status) : leaders).flatMap(\.facts.tlsFailures)
    return Dictionary(failures.filter { $0.cause != .other }.map { ($0.node, $0.cause) }) { first, _ in first }
  }

  package func node(_ name: String) -> NodeAnswer? { nodes.first { $0.name == name } }

  /// How long the leaders have not heard of a node; nil when no leader tells. A new leader counts from its own
  /// beginning, so the longest time is the nearest to the truth.
  package func silence(of name: String) -> Interval? {
    let longest = keyspaces.compactMap { $0.leader?.group.followers.first { $0.node == name }?.lastContact }.max()
    return longest == .zero ? nil : longest
  }

  /// The keyspaces that a node leads.
  package func leads(_ name: String) -> [String] { keyspaces.filter { $0.leader?.node == name }.map(\.name) }

  /// Whether a node leads, or a leader has a connection to it.
  func isHeard(_ name: String) -> Bool {
    keyspaces.compactMap(\.leader).contains { leader in
      leader.node == name || leader.status.peers.contains { $0.node == name && $0.isConnected }
    }
  }

  /// Whether any node has answered.
  package var isAnswered: Bool { nodes.contains { $0.status != nil } }

  package var writesPossible: Bool { !keyspaces.isEmpty && keyspaces.allSatisfy { $0.problem == nil } }

  /// The keyspace that bears least.
  var narrowest: KeyspaceHealth? {
    keyspaces.first { $0.problem != nil } ?? keyspaces.min { $0.margin.rank < $1.margin.rank }
  }

  /// Whether every keyspace would go on taking writes without this node.
  package func bearsLoss(of name: String) -> Bool {
    writesPossible && keyspaces.allSatisfy { $0.margin(without: [name]).writesPossible }
  }

  /// Whether every keyspace could bear now the losses that `goal` names.
  package func meets(_ goal: SurvivalGoal) -> Bool { writesPossible && keyspaces.allSatisfy { $0.meets(goal) } }
}

extension NodeStatus {
  var controlRows: ControlRows {
    let items = facts.rows.rows.map {
      KeyValue(key: $0.key, value: Value($0.value), createRevision: .zero, modRevision: .zero, version: 1)
    }
    return (try? ControlRows(items)) ?? ControlRows()
  }
}
