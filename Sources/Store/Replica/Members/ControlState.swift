import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetRights
import QuartetWire

/// A node's copy of the cluster metadata: the rows in `system` that list members, roles and revocations.
///
/// The node learns the metadata from its own replica of `system` or from a peer, and uses the newer copy.
struct ControlState: Sendable {
  /// The position of the `system` keyspace among this node's groups.
  let slot: Int?
  /// Whether this data directory joined the cluster after bootstrap.
  let hasJoined: Bool

  /// The metadata in force, from the local replica or a peer: raw (`copy`), parsed (`rows`), and when it was adopted.
  private(set) var copy = ControlCopy()
  private(set) var rows = ControlRows()
  private(set) var adopted: Moment
  /// The access rules of `rows`. Stored separately, because every request needs them and `rows` is slow to copy.
  private(set) var access = AccessRules()
  private(set) var revokingRows: Set<Key> = []

  /// The metadata last read from the local replica. `ownAsOf` is a moment at which it was known to be current.
  var own: ControlCopy?
  var ownAsOf: Moment?
  /// The era (membership change number) in the local replica's metadata.
  var ownEra: UInt32 = 0
  /// The write of that metadata's `overdueChanges`, if it has any.
  var eraCommand: Command?
  var reading: (job: UInt64, revision: Revision, asOf: Moment?)?
  /// Why the local replica's metadata cannot be used, or empty if it can.
  var problem = ""
  /// Descriptions of inconsistencies in the metadata in force.
  var contradictions: [String] = []

  /// The view last passed to the node's I/O layer.
  var view = ControlView()
  /// When the metadata was last sent to peers. Nil means that it is due to be sent.
  var toldAt: Moment?
  /// The peers that refused this node because their cluster metadata is outdated. This node sends them its own metadata
  /// when it reconnects, and the value is the number of attempts left.
  var uninformed: [NodeID: Int] = [:]
  /// The address at which each peer answered last.
  var reached: [NodeID: String] = [:]
  /// Connectivity reports, keyed by a learner's data directory id: the peers with which it has links in both
  /// directions, and when it reported them.
  var linked: [Identifier: (stores: [Identifier], at: Moment)] = [:]

  init(_ record: NodeRecord, at now: Moment) {
    let groups = record.genesis?.groups ?? []
    let system = groups.first { $0.keyspace == ControlKey.keyspace }
    slot = record.groups.firstIndex { $0.group == system?.group }
    hasJoined = !groups.contains { $0.configuration.members.contains { $0.store == record.store } }
    adopted = now
    do { try adopt(record.control, at: now) } catch { problem = "\(error)" }
  }

  mutating func adopt(_ new: ControlCopy, at now: Moment) throws(ControlRows.Unreadable) {
    let before = rows
    rows = try ControlRows(new.rows)
    access = rows.access
    revokingRows = Set(new.rows.map(\.key).filter { ControlKey($0)?.isRevocation == true })
    // Forget the last working address of a node whose data directory was replaced. The replacement may be elsewhere.
    reached = reached.filter { node, _ in
      let (replaced, replacedBefore) = (rows.nodes[node]?.replaced ?? [], before.nodes[node]?.replaced ?? [])
      return replaced == replacedBefore
    }
    copy = new
    adopted = now
    toldAt = nil
  }

  /// Whether a peer's metadata is newer than this node's. Eras are compared before revisions, because nodes restored
  /// from old disk copies can reach higher revisions in a divergent history.
  func isOutdated(by other: ControlCopy) -> Bool {
    guard other.rows != copy.rows, let era = (try? ControlRows(other.rows))?.era else { return false }
    let theirs = (era, other.revision)
    return theirs > (rows.era, copy.revision) && theirs > (ownEra, own?.revision ?? .zero)
  }

  /// Whether the local replica's metadata should replace a copy adopted from a peer.
  var isOutdatedByOwn: Bool {
    guard let own, problem.isEmpty, own.rows != copy.rows else { return false }
    if (ownEra, own.revision) > (rows.era, copy.revision) { return true }
    // The local metadata does not look newer than the peer's copy. Prefer it anyway if a leader has confirmed it as
    // current since that copy was adopted.
    //
    // If the local metadata has an older era, that leader may be on the outdated side of a split brain. So keep the
    // peer's copy for 3 s longer, which gives a member of the up-to-date side time to connect.
    let isBehind = ownEra < rows.era
    return ownAsOf.map { $0 > adopted + .seconds(isBehind ? 3 : 0) } ?? false
  }

  /// Returns the replica id that the metadata assigns to a data directory. If there is none, returns 0, which neither
  /// votes nor campaigns.
  func replica(of store: Identifier) -> ReplicaID {
    rows.groups.values.flatMap(\.members).filter { $0.store == store }.map(\.replica).max() ?? ReplicaID(0)
  }

  /// Whether a command touches only cluster metadata.
  func isControl(_ command: Command) -> Bool { command.touched.allSatisfy { ControlKey($0.start) != nil } }
}

extension ControlRows {
  init(_ rows: [ControlCopy.Row]) throws(Unreadable) {
    try self.init(
      rows.map { KeyValue(key: $0.key, value: Value($0.value), createRevision: .zero, modRevision: .zero, version: 1) })
  }
}
