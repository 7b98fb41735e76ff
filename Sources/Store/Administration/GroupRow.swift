public import QuartetBase
public import QuartetJSON
public import QuartetRaft
public import QuartetTopology

/// The row `c/group/KEYSPACE`: who is to belong to the group.
public struct GroupRow: Hashable, Sendable {
  /// One replica that the group is to have. Nation, supplier and labels stand in the node's row alone.
  public struct Replica: Hashable, Sendable {
    public let replica: ReplicaID
    public let node: NodeID
    public let store: Identifier
    public let role: MemberRole
    /// Members of newer programs, by name.
    public let others: [JSONMember]

    public init(replica: ReplicaID, node: NodeID, store: Identifier, role: MemberRole) {
      self.replica = replica
      self.node = node
      self.store = store
      self.role = role
      others = []
    }

    init(_ value: JSONValue) throws(RowError) {
      var reader = try RowReader(value, named: "members")
      replica = try reader.replica("replica")
      node = try reader.text("node", "a node's name") { NodeID($0) }
      store = try reader.text("store", "the 32 hexadecimal digits of a store", storeID)
      role = try reader.text("role", "voter, learner or witness") { text in roleNames.first { $0.name == text }?.role }
      others = reader.others
    }

    var json: JSONValue {
      row(
        [
          "replica": .integer(replica.rawValue), "node": .string(node.name), "store": .string(store.description),
          "role": roleNames.first { $0.role == role }.map { .string($0.name) },
        ], others)
    }
  }

  /// The wish that the keyspace is ruled at home.
  public struct Home: Hashable, Sendable {
    public let rule: HomeRule
    /// The replicas that were chosen to vote, ascending. Older commands keep this list, so their edits are noticed.
    public let voters: [ReplicaID]
    /// Members of newer programs, by name.
    public let others: [JSONMember]

    init(_ rule: HomeRule, voters: [ReplicaID], others: [JSONMember]) {
      self.rule = rule
      self.voters = voters.sorted()
      self.others = others
    }

    init(_ value: JSONValue) throws(RowError) {
      var reader = try RowReader(value, named: "home")
      let rule = try reader.text("rule", "a nation, with +node if wanted") { HomeRule(word: $0) }
      guard let elements = try reader.value("voters").array, elements.allSatisfy({ $0.uint64 != nil }) else {
        throw .invalid("voters", expected: "an array of replica ids")
      }
      self.init(rule, voters: elements.compactMap(\.uint64).map { ReplicaID($0) }, others: reader.others)
    }

    var json: JSONValue {
      row(["rule": .string(rule.word), "voters": .array(voters.map { .integer($0.rawValue) })], others)
    }
  }

  /// Sorted by replica id.
  public let members: [Replica]
  /// It is nil if every member is to vote.
  public let home: Home?
  /// Losses that an administrator accepted by name, sorted: the change may leave the group unable to bear them.
  public let acceptedLosses: [NamedLoss]
  /// Members of newer programs, by name.
  public let others: [JSONMember]

  /// Refuses what could not be read again.
  public init(members: [Replica], acceptedLosses: [NamedLoss] = []) throws(RowError) {
    try self.init(members, acceptedLosses, nil, [])
  }

  /// The row that a group has until a command writes one.
  public init(founders: Configuration) throws(RowError) {
    try self.init(
      members: founders.members.map { Replica(replica: $0.replica, node: $0.node, store: $0.store, role: $0.role) })
  }

  public init(from bytes: [UInt8]) throws(RowError) {
    var reader = try RowReader(bytes)
    guard let elements = try reader.value("members").array else { throw .invalid("members", expected: "an array") }
    var members: [Replica] = []
    for element in elements { members.append(try Replica(element)) }
    let losses = try reader.texts("accepted", "'node', 'supplier' or 'nation' and a name") { NamedLoss($0) }
    var home: Home?
    if let value = reader.optional("home") { home = try Home(value) }
    try self.init(members, losses, home, reader.others)
  }

  /// The row with other members, and with what newer programs wrote.
  public func with(members: [Replica], acceptedLosses: [NamedLoss] = []) throws(RowError) -> GroupRow {
    try GroupRow(members, acceptedLosses, home, others)
  }

  /// The nodes that are to vote.
  public var voters: Set<NodeID> { Set(members.filter { $0.role != .learner }.map(\.node)) }

  /// The row in which these nodes vote and all others learn. Whoever rules a nation at home accepts its loss.
  func placing(_ voters: Set<NodeID>, by rule: HomeRule?) throws(RowError) -> GroupRow {
    let placed = members.map { member in
      let role: MemberRole = voters.contains(member.node) ? .voter : .learner
      return role == member.role
        ? member : Replica(replica: member.replica, node: member.node, store: member.store, role: role)
    }
    guard let rule else { return try GroupRow(placed, [], nil, others) }
    let chosen = placed.filter { $0.role == .voter }.map(\.replica)
    return try GroupRow(
      placed, acceptedLosses + [.nation(rule.nation)], Home(rule, voters: chosen, others: home?.others ?? []), others)
  }

  private init(_ members: [Replica], _ losses: [NamedLoss], _ home: Home?, _ others: [JSONMember]) throws(RowError) {
    guard members.count <= Limits.membersMax else { throw .tooManyMembers(members.count) }
    var (replicas, nodes): (Set<ReplicaID>, Set<NodeID>) = ([], [])
    for member in members {
      guard member.role != .departing else { throw .invalid("role", expected: "voter, learner or witness") }
      guard (1...RowReader.replicaMax).contains(member.replica.rawValue) else {
        throw .invalid("replica", expected: "a replica id from 1 to \(RowReader.replicaMax)")
      }
      guard replicas.insert(member.replica).inserted else { throw .twice("replica \(member.replica)") }
      guard nodes.insert(member.node).inserted else { throw .twice("node \(member.node)") }
    }
    // A witness holds no data.
    guard members.contains(where: { $0.role == .voter }) else { throw .noVoter }
    self.members = members.sorted { $0.replica < $1.replica }
    acceptedLosses = Set(losses).sorted { $0.description < $1.description }
    self.home = home
    self.others = others
  }

  /// The one form of the row.
  public var bytes: [UInt8] {
    row(
      [
        "members": .array(members.map(\.json)),
        "accepted": acceptedLosses.isEmpty ? nil : .array(acceptedLosses.map { .string($0.description) }),
        "home": home?.json,
      ], others
    ).serialized()
  }
}

/// `departing` is a state on the way, which nobody can wish for.
private let roleNames: [(role: MemberRole, name: String)] = [
  (.voter, "voter"), (.learner, "learner"), (.witness, "witness"),
]
