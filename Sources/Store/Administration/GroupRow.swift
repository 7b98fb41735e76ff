public import QuartetBase
public import QuartetJSON
public import QuartetRaft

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

  /// Sorted by replica id.
  public let members: [Replica]
  /// Losses that an administrator accepted by name, sorted: the change may leave the group unable to bear them.
  public let acceptedLosses: [NamedLoss]
  /// Members of newer programs, by name.
  public let others: [JSONMember]

  /// Refuses what could not be read again.
  public init(members: [Replica], acceptedLosses: [NamedLoss] = []) throws(RowError) {
    try self.init(members, acceptedLosses, [])
  }

  public init(from bytes: [UInt8]) throws(RowError) {
    var reader = try RowReader(bytes)
    guard let elements = try reader.value("members").array else { throw .invalid("members", expected: "an array") }
    var members: [Replica] = []
    for element in elements { members.append(try Replica(element)) }
    let losses = try reader.texts("accepted", "'node', 'supplier' or 'nation' and a name") { NamedLoss($0) }
    try self.init(members, losses, reader.others)
  }

  /// The row with other members, and with what newer programs wrote.
  public func with(members: [Replica], acceptedLosses: [NamedLoss] = []) throws(RowError) -> GroupRow {
    try GroupRow(members, acceptedLosses, others)
  }

  private init(_ members: [Replica], _ losses: [NamedLoss], _ others: [JSONMember]) throws(RowError) {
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
    self.others = others
  }

  /// The one form of the row.
  public var bytes: [UInt8] {
    row(
      [
        "members": .array(members.map(\.json)),
        "accepted": acceptedLosses.isEmpty ? nil : .array(acceptedLosses.map { .string($0.description) }),
      ], others
    ).serialized()
  }
}

/// `departing` is a state on the way, which nobody can wish for.
private let roleNames: [(role: MemberRole, name: String)] = [
  (.voter, "voter"), (.learner, "learner"), (.witness, "witness"),
]
