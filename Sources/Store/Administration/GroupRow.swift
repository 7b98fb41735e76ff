public import QuartetBase
public import QuartetJSON
public import QuartetRaft
public import QuartetTopology

/// The row `c/group/KEYSPACE`: the desired members of a keyspace's Raft group.
public struct GroupRow: Hashable, Sendable {
  /// One desired replica. Its nation, supplier and labels are stored only in the node's row.
  public struct Replica: Hashable, Sendable {
    public let replica: ReplicaID
    public let node: NodeID
    public let store: Identifier
    public let role: MemberRole
    /// Unknown JSON fields from newer versions, sorted by name and kept for writing back.
    public let others: [JSONMember]

    public init(replica: ReplicaID, node: NodeID, store: Identifier, role: MemberRole) {
      self.replica = replica
      self.node = node
      self.store = store
      self.role = role
      others = []
    }

    init(_ value: JSONValue) throws(RowError) {
      var reader = try MetadataRowParser(value, named: "members")
      replica = try reader.replica("replica")
      node = try reader.text("node", "a node's name") { NodeID($0) }
      store = try reader.text("store", "the 32 hexadecimal digits of a data directory id", storeID)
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

  /// The keyspace's local quorum policy, and the voters that were chosen for it.
  public struct Home: Hashable, Sendable {
    public let rule: HomeRule
    /// The replicas that were chosen to vote, ascending. Older versions preserve this list without updating it, so a
    /// mismatch reveals that one of them changed the voters.
    public let voters: [ReplicaID]
    /// Unknown JSON fields from newer versions, sorted by name and kept for writing back.
    public let others: [JSONMember]

    init(_ rule: HomeRule, voters: [ReplicaID], others: [JSONMember]) {
      self.rule = rule
      self.voters = voters.sorted()
      self.others = others
    }

    init(_ value: JSONValue) throws(RowError) {
      var reader = try MetadataRowParser(value, named: "home")
      let rule = try reader.text("rule", "a nation, optionally followed by +node") { HomeRule(word: $0) }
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
  /// The local quorum policy, or nil for the default, in which every member votes.
  public let home: Home?
  /// The failures that the group need not tolerate after the change, because an administrator accepted them. Sorted by
  /// name.
  public let acceptedLosses: [NamedLoss]
  /// Unknown JSON fields from newer versions, sorted by name and kept for writing back.
  public let others: [JSONMember]

  /// Validates the members as parsing does, so that a row that is written can be read back.
  public init(members: [Replica], acceptedLosses: [NamedLoss] = []) throws(RowError) {
    try self.init(members, acceptedLosses, nil, [])
  }

  /// Creates the implicit row of a group that is unchanged since bootstrap.
  public init(founders: Configuration) throws(RowError) {
    try self.init(
      members: founders.members.map { Replica(replica: $0.replica, node: $0.node, store: $0.store, role: $0.role) })
  }

  public init(from bytes: [UInt8]) throws(RowError) {
    var reader = try MetadataRowParser(bytes)
    guard let elements = try reader.value("members").array else { throw .invalid("members", expected: "an array") }
    var members: [Replica] = []
    for element in elements { members.append(try Replica(element)) }
    let losses = try reader.texts("accepted", "'node', 'supplier' or 'nation' and a name") { NamedLoss($0) }
    var home: Home?
    if let value = reader.optional("home") { home = try Home(value) }
    try self.init(members, losses, home, reader.others)
  }

  /// Returns a copy with new members and accepted losses. It keeps the local quorum policy and unknown fields.
  public func with(members: [Replica], acceptedLosses: [NamedLoss] = []) throws(RowError) -> GroupRow {
    try GroupRow(members, acceptedLosses, home, others)
  }

  /// The nodes that are to vote.
  public var voters: Set<NodeID> { Set(members.filter { $0.role != .learner }.map(\.node)) }

  /// Returns a copy in which `voters` vote and all other members are learners. A local quorum `rule` also marks the
  /// loss of its nation as accepted, since the keyspace cannot survive that.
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
      guard (1...MetadataRowParser.replicaMax).contains(member.replica.rawValue) else {
        throw .invalid("replica", expected: "a replica id from 1 to \(MetadataRowParser.replicaMax)")
      }
      guard replicas.insert(member.replica).inserted else { throw .twice("replica \(member.replica)") }
      guard nodes.insert(member.node).inserted else { throw .twice("node \(member.node)") }
    }
    // Require at least one full voter, because witnesses hold no data.
    guard members.contains(where: { $0.role == .voter }) else { throw .noVoter }
    self.members = members.sorted { $0.replica < $1.replica }
    acceptedLosses = Set(losses).sorted { $0.description < $1.description }
    self.home = home
    self.others = others
  }

  /// The row's canonical JSON encoding.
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

/// The roles that a row may request. `departing` is omitted, because it exists only during a membership change.
private let roleNames: [(role: MemberRole, name: String)] = [
  (.voter, "voter"), (.learner, "learner"), (.witness, "witness"),
]
