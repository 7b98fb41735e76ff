import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetRights
import QuartetWire

/// What a node knows of the control rows.
struct ControlState: Sendable {
  /// The group of keyspace `system`.
  let slot: Int?
  /// This store is no founder.
  let hasJoined: Bool

  /// The newest rows, from this node's replica or from a peer, and since when the node has them.
  private(set) var copy = ControlCopy()
  private(set) var rows = ControlRows()
  private(set) var adopted: Moment
  /// What `rows` allow. It stands apart, because `rows` is slow to copy and every request asks.
  private(set) var access = AccessRules()
  private(set) var revokingRows: Set<Key> = []

  /// The rows in this node's replica at the last read, and a moment at which no newer ones were committed.
  var own: ControlCopy?
  var ownAsOf: Moment?
  /// The era in `own`, and the command that raises it if an older program has left that out.
  var ownEra: UInt32 = 0
  var eraCommand: Command?
  /// A leader on this node waits for a newer such moment.
  var isAwaited = false
  var reading: (job: UInt64, revision: Revision, asOf: Moment?)?
  /// Why the rows in this node's replica are not followed; empty when they are.
  var problem = ""
  /// Where the rows that are followed contradict each other.
  var contradictions: [String] = []

  /// What the shell was told last.
  var view = ControlView()
  /// When peers were last sent the rows; nil: they are to be sent.
  var toldAt: Moment?
  /// Peers that refused this node because they lack the rows, and how many more greetings bring them.
  var uninformed: [NodeID: Int] = [:]
  /// The address at which each peer answered last.
  var reached: [NodeID: String] = [:]
  /// By the store of a learner: the stores with which it has links both ways, and when it said so.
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
    // Where a replaced store answered says nothing of its successor.
    reached = reached.filter { node, _ in rows.nodes[node]?.replaced ?? [] == before.nodes[node]?.replaced ?? [] }
    copy = new
    adopted = now
    toldAt = nil
  }

  /// Whether a peer's rows are to replace those in force. Old disk copies count revisions on their own, so the era
  /// comes first.
  func isOutdated(by other: ControlCopy) -> Bool {
    guard other.rows != copy.rows, let era = (try? ControlRows(other.rows))?.era else { return false }
    let theirs = (era, other.revision)
    return theirs > (rows.era, copy.revision) && theirs > (ownEra, own?.revision ?? .zero)
  }

  /// Whether the rows in this node's replica are to replace a peer's.
  var isOutdatedByOwn: Bool {
    guard let own, problem.isEmpty, own.rows != copy.rows else { return false }
    if (ownEra, own.revision) > (rows.era, copy.revision) { return true }
    // If this node is a rival, it needs the peer's rows until a member of the other history has dialled it.
    let isBehind = ownEra < rows.era
    return ownAsOf.map { $0 > adopted + .seconds(isBehind ? 3 : 0) } ?? false
  }

  /// The id that the rows give a store; 0, which neither votes nor campaigns, if they give it none.
  func replica(of store: Identifier) -> ReplicaID {
    rows.groups.values.flatMap(\.members).filter { $0.store == store }.map(\.replica).max() ?? ReplicaID(0)
  }

  /// Whether a command is about control rows alone.
  func isControl(_ command: Command) -> Bool { command.touched.allSatisfy { ControlKey($0.start) != nil } }
}

extension ControlRows {
  init(_ rows: [ControlCopy.Row]) throws(Unreadable) {
    try self.init(
      rows.map { KeyValue(key: $0.key, value: Value($0.value), createRevision: .zero, modRevision: .zero, version: 1) })
  }
}
