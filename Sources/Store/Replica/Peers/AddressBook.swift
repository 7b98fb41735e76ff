import QuartetBase
import QuartetRaft

/// Where the replicas of one group stand.
struct AddressBook {
  typealias Place = (replica: ReplicaID, node: NodeID, store: Identifier)

  private static let strangersMax = 16

  /// Each member of the newest configuration.
  private var members: [Place] = []
  /// Replicas that spoke, and from where, while the newest configuration named them nowhere. Who leads may be somebody
  /// whom a change here removes that never was committed, and must be answered.
  private var strangers: [Place] = []

  /// Takes over the members of the newest configuration.
  mutating func renew(_ configuration: Configuration) {
    members = configuration.members.map { ($0.replica, $0.node, $0.store) }
  }

  /// Where a replica stands, by the newest configuration.
  func node(of replica: ReplicaID) -> NodeID? { members.first { $0.replica == replica }?.node }

  /// Where messages to a replica go: also to those that the newest configuration does not name.
  func place(of replica: ReplicaID) -> Place? {
    members.first { $0.replica == replica } ?? strangers.first { $0.replica == replica }
  }

  /// Whether the newest configuration has the replica on another store.
  func contradicts(_ replica: ReplicaID, on store: Identifier) -> Bool {
    members.contains { $0.replica == replica && $0.store != store }
  }

  /// Members of a configuration that has not come here.
  mutating func learn(_ configuration: Configuration) {
    for member in configuration.members { heard(member.replica, from: member.node, member.store) }
  }

  /// A replica has spoken from `node`.
  mutating func heard(_ replica: ReplicaID, from node: NodeID, _ store: Identifier) {
    if members.contains(where: { $0.replica == replica }) { return }
    if let first = strangers.first, first.replica == replica, first.store == store { return }
    strangers.removeAll { $0.replica == replica }
    strangers.insert((replica, node, store), at: 0)
    if strangers.count > Self.strangersMax { strangers.removeLast() }
  }
}
