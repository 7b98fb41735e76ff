public import QuartetBase
public import QuartetRaft
public import QuartetTopology

/// The desired membership of the cluster, which a command edits while it plans a change. ``changes(accepting:)``
/// returns the metadata rows to write.
///
/// Invariant: a data directory joins only once, and keeps one replica id in all groups for as long as it exists.
public struct Roster: Sendable {
  /// All known nodes, including removed ones.
  public private(set) var nodes: [NodeID: NodeRow]
  /// The survival goals that the choice of voters must meet. ``changes(accepting:)`` does not write them.
  public var goals: [SurvivalGoal]
  /// The local quorum rules, in the order of `Nation.allCases`.
  public var homeRules: [HomeRule]
  /// The unreachable nodes, which are avoided when new voters are chosen.
  public var silent: Set<NodeID> = []
  /// The group rows, keyed by keyspace. For a keyspace with a local quorum the roles here are provisional, and
  /// ``placedGroups()`` assigns the final ones.
  private(set) var groups: [String: GroupRow]
  private var next: NextReplicaRow
  let rows: ControlRows

  /// A change that cannot be made.
  public struct Refusal: Error, Hashable, Sendable, CustomStringConvertible {
    public let description: String
  }

  /// - Parameters:
  ///   - founded: each keyspace's configuration at bootstrap, used where the metadata has no row.
  ///   - addresses: returns the current addresses of an initial member.
  public init(
    _ rows: ControlRows, founded: [String: Configuration],
    addresses: (NodeID) -> (client: String, peer: String, http: String)
  ) throws {
    self.rows = rows
    nodes = rows.nodes
    groups = rows.groups
    goals = rows.goals
    homeRules = rows.homeRules
    let founders = founded.values.flatMap(\.members)
    next = try rows.nextReplica ?? NextReplicaRow(ReplicaID((founders.map(\.replica.rawValue).max() ?? 0) + 1))
    for (keyspace, configuration) in founded where groups[keyspace] == nil {
      groups[keyspace] = try GroupRow(founders: configuration)
    }
    for founder in founders where nodes[founder.node] == nil {
      guard let supplier = Supplier(founder.supplier) else {
        throw RowError.invalid("supplier", expected: "a supplier's name")
      }
      let (client, peer, http) = addresses(founder.node)
      let node = NodeDescription(
        id: founder.node, nation: founder.nation, supplier: supplier,
        labels: founder.labels.compactMap { NodeLabel($0.name, $0.value) }, clientAddress: client, peerAddress: peer,
        httpAddress: http)
      nodes[founder.node] = try NodeRow(node: node, store: founder.store)
    }
  }

  /// The current members, sorted by name.
  public var members: [NodeRow] { nodes.values.filter { $0.state == .member }.sorted { $0.node.id < $1.node.id } }

  /// The members that vote in at least one keyspace that has no local quorum policy. Any other member is still a
  /// learner, because its supplier is being readmitted.
  public var voters: [NodeRow] {
    members.filter { row in
      groups.values.contains { $0.home == nil && $0.voters.contains(row.node.id) }
    }
  }

  public func member(_ id: NodeID) throws(Refusal) -> NodeRow {
    guard let row = nodes[id], row.state == .member else {
      let names = members.map(\.node.id.name).joined(separator: ", ")
      throw Refusal(description: "\(id) is not a member of the cluster; members are \(names)")
    }
    return row
  }

  /// Adds a node with an empty data directory as a voter of every group. It replaces any member with the same name.
  public mutating func admit(_ node: NodeDescription, store: Identifier) throws {
    let isIsolated: Bool = rows.suppliers[node.supplier.label].map { $0.state != .readmitted } == true
    guard !isIsolated else {
      throw Refusal(
        description: "supplier \(node.supplier) was isolated: add its nodes with 'quartet cluster readmit'")
    }
    try admit(node, store: store, as: .voter)
  }

  /// Adds a node in the given role, even if its supplier was isolated. A readmitted supplier's nodes start as learners.
  public mutating func admit(_ node: NodeDescription, store: Identifier, as role: MemberRole) throws {
    guard !nodes.values.contains(where: { $0.store == store || $0.replaced.contains(store) }) else {
      throw Refusal(
        description: "\(node.id) has data from an earlier membership: start the node with an empty data directory")
    }
    nodes[node.id] = try nodes[node.id]?.replacing(with: store, on: node) ?? NodeRow(node: node, store: store)
    let replica = GroupRow.Replica(replica: next.replica, node: node.id, store: store, role: role)
    next = try next.following()
    silent.remove(node.id)
    try editMembers { $0.filter { $0.node != node.id } + [replica] }
  }

  public mutating func remove(_ id: NodeID) throws {
    let row = try member(id)
    guard members.count > 1 else { throw Refusal(description: "\(id) is the last node of the cluster") }
    try editMembers { $0.filter { $0.node != id } }
    nodes[id] = try row.with(state: .removed)
  }

  private mutating func editMembers(_ edit: ([GroupRow.Replica]) -> [GroupRow.Replica]) throws {
    let everybody = Set(voters.map(\.node.id))
    groups = try groups.mapValues { row in
      // In a keyspace with a local quorum only some members vote, so the edit might remove the last voter and make the
      // row invalid. To avoid that, temporarily mark all the cluster's voters as voters of the keyspace.
      // `placedGroups()` makes the final choice later.
      let open = try row.home.map { try row.placing(everybody, by: $0.rule) } ?? row
      return try row.with(members: edit(open.members))
    }
  }

  /// Removes a supplier's nodes from every group and marks them as isolated. Unlike nodes that are removed normally,
  /// they take no part in committing that change.
  public mutating func isolate(supplier label: String) throws {
    for row in nodes.values where row.node.supplier.label == label {
      if row.state == .member { try remove(row.node.id) }
      nodes[row.node.id] = try row.with(state: .isolated)
    }
  }

  /// Promotes a supplier's learners to voters.
  public mutating func promote(supplier label: String) throws {
    groups = try groups.mapValues { group in
      try group.with(
        members: group.members.map { replica in
          nodes[replica.node]?.node.supplier.label == label
            ? .init(replica: replica.replica, node: replica.node, store: replica.store, role: .voter) : replica
        })
    }
  }

  /// Updates a member's addresses or labels.
  public mutating func describe(_ node: NodeDescription) throws {
    let row = try member(node.id)
    guard row.node.nation == node.nation, row.node.supplier == node.supplier else {
      throw Refusal(
        description: "\(node.id) is in \(row.node.nation) and is run by \(row.node.supplier); to change that, "
          + "replace it by a node with an empty data directory")
    }
    nodes[node.id] = try row.with(node: node)
  }

  /// Returns the desired membership of one keyspace's group.
  public func goal(of keyspace: String, accepting losses: [NamedLoss] = []) throws -> GroupGoal {
    guard let row = try placedGroups()[keyspace] else {
      throw Refusal(description: "there is no keyspace '\(keyspace)'")
    }
    return try GroupGoal(
      row.with(members: row.members, acceptedLosses: row.acceptedLosses + losses), nodes: nodes,
      present: Configuration(members: []))
  }

  /// Returns the rows that differ from those that were read. The first membership change also writes a row for every
  /// initial member, from which new nodes learn their addresses.
  public func changes(accepting losses: [NamedLoss] = []) throws(RowError) -> [ControlRows.Change] {
    var changes: [ControlRows.Change] = nodes.values.filter { rows.nodes[$0.node.id] != $0 }.map { .node($0) }
    for (keyspace, group) in try placedGroups() {
      let row = try group.with(members: group.members, acceptedLosses: group.acceptedLosses + losses)
      if row != rows.groups[keyspace] { changes.append(.group(keyspace: keyspace, row)) }
    }
    return changes + (next == rows.nextReplica ? [] : [.nextReplica(next)])
  }
}
