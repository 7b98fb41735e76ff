import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetTopology
import QuartetWire

/// The state of the simulated administrator, who requests membership changes in the `members` profile.
struct Administrator {
  /// For each node, the id of the data directory that should be a member, or nil if the node should be removed.
  var wanted: [Identifier?]
  /// For each node, the id of its current data directory.
  var stores: [Identifier]
  /// For each node, the ids of lost data directories that a Raft configuration may still list.
  var lost: [Int: [Identifier]] = [:]
  /// The most recently lost disk. The simulator may later restart its node from it.
  var oldDisk: (node: Int, disk: any NodeDisk)?
  /// A cache of the cluster metadata that was last read, raw and decoded. It seldom changes.
  var seen: (items: [KeyValue], rows: ControlRows)?
  /// A supplier's isolation that has not been written to the cluster metadata yet.
  var isolation: SupplierRow?
  /// The desired local quorums, sorted by nation.
  var homeRules: [HomeRule] = []
  /// The initial Raft log of each group, as a node has it just after joining.
  let founded: [NodeLogs.Log]
}

/// Simulates membership changes in the `members` profile: nodes lose their disks, and are replaced, removed and added.
///
/// The administrator only writes the desired members to the cluster metadata, without waiting for the previous change
/// to finish. The groups' leaders carry the changes out.
extension World {
  /// The groups that clients use. `system` is excluded if there is an administrator, whose writes to it would be
  /// missing from the clients' histories.
  var clientGroups: [Genesis.Group] { administrator == nil ? genesis.groups : Array(genesis.groups.dropFirst()) }

  func appointAdministrator() {
    let stores = founders.map(\.store)
    administrator = Administrator(
      wanted: stores, stores: stores, founded: genesis.groups.map { checks.facts.logs[0, $0.group] })
    queue.schedule(.administer, at: now + .seconds(1))
  }

  /// May perform an administrative action instead of the scheduled fault `mischief`. Returns true if it did.
  func administers(insteadOf mischief: Mischief) -> Bool {
    guard administrator != nil else { return false }
    if plan.isPlaced, random.oneIn(administrator?.homeRules == [] ? 2 : 10) { changeLocalQuorums() }
    if plan.isPlaced, random.oneIn(4), beginNationPartition() { return true }
    switch mischief {
    case .membership, .expel, .aimAtElection, .aimAtChange, .duel, .wipe, .double, .rot: break
    // Skip disk rollbacks if a ``BareMajority`` phase is planned (`laggard` is set). That phase requires a minimal
    // quorum to serve, which is not guaranteed after a rollback.
    case .restoreBackup where laggard != nil: break
    default: guard random.oneIn(laggard == nil ? 5 : 2) else { return false }
    }
    if random.oneIn(3) { huntsChanges = true } else if random.oneIn(2) { chooseEraStepToInterrupt() }
    let node = random.below(everyone.count)
    if random.oneIn(3), isolate(supplierOf: node) { return true }
    if random.oneIn(3) { requestRemoval(node) } else { renew(node) }
    return true
  }

  /// Requests that exactly these nodes be members, skipping any change that is not safe at the moment.
  func want(_ members: [Int]) {
    for node in everyone {
      if !members.contains(node) { requestRemoval(node) } else if administrator?.wanted[node] == nil { renew(node) }
    }
  }

  /// Counts the intact members, other than `nodes`, that vote in every configuration that may be current or pending.
  /// They must outnumber the nodes that have lost their data.
  func intactVoterCount(without nodes: [Int]) -> Int {
    survival.sound.count { !nodes.contains($0) && administrator?.wanted[$0] != nil && survival.votesEverywhere($0) }
  }

  /// Returns true if the cluster can tolerate the permanent loss of these nodes' data directories.
  func mayLose(storesOf nodes: [Int], keeping least: Int) -> Bool {
    guard plan.isPlaced else { return intactVoterCount(without: nodes) > max(least, survival.lost.union(nodes).count) }
    let staying = everyone.filter { administrator?.wanted[$0] != nil && !nodes.contains($0) }
    return isPlacedAsWanted && staying.count >= 3 && survival.suffice(staying)
  }

  private func requestRemoval(_ node: Int) {
    let wantedCount: Int = administrator?.wanted.count { $0 != nil } ?? 0
    let isBorne =
      plan.isPlaced
      ? survival.lost.isEmpty && wantedCount > 4
      : intactVoterCount(without: [node]) > max(1, survival.lost.count)
    guard administrator?.wanted[node] != nil, isBorne else { return }
    note("\(nodes[node].id) is to be removed")
    count(.memberRemoved)
    if !unfinishedChange.isEmpty { count(.changeChanged) }
    administrator?.wanted[node] = nil
  }

  private func renew(_ node: Int) {
    guard let before = administrator, node != laggard, mayLose(storesOf: [node], keeping: 0) else { return }
    note("\(nodes[node].id) loses its disk, and will rejoin with an empty one")
    count(.memberReplaced)
    if !unfinishedChange.isEmpty { count(.changeChanged) }
    if nodes[node].isUp { kill(node) }
    survival.lose(node)
    backups.removeAll { $0.node == node }
    nodes[node].frozen = nil
    administrator?.oldDisk = (node, nodes[node].disk)
    administrator?.lost[node, default: []].append(before.stores[node])
    replaceDisk(of: node, with: nodes[node].disk.blank())
    observe(.replaced(node: node, by: before.founded))
    restart(node)
    guard let store = nodes[node].hello(to: nodes[node].id)?.store else { return }
    administrator?.stores[node] = store
    administrator?.wanted[node] = store
  }

  func administer() {
    queue.schedule(.administer, at: now + random.interval(.milliseconds(100), .milliseconds(600)))
    for node in everyone {
      guard let lost = administrator?.lost[node], !lost.contains(where: survival.names), isSettled(lost) else {
        continue
      }
      administrator?.lost[node] = nil
      survival.regain(node)
      observe(.caughtUp(node: node))
      startOldDisk(of: node)
    }
    do { try writeRows() } catch { violation = violation ?? "members: cannot write the cluster metadata: \(error)" }
  }

  /// Reads the cluster metadata from the leader of `system`. Returns nil if no leader is available.
  func controlRows() throws -> (leader: Int, rows: ControlRows)? {
    let system = genesis.groups[0].group
    guard let leader = leader(of: system), nodes[leader].pausedUntil == nil, let reader = nodes[leader].readers[system],
      case .range(let found) = try reader.answer(.range(RangeQuery(range: ControlKey.range))).value
    else { return nil }
    if let seen = administrator?.seen, seen.items == found.items { return (leader, seen.rows) }
    let rows = try ControlRows(found.items)
    administrator?.seen = (found.items, rows)
    return (leader, rows)
  }

  private func isSettled(_ lost: [Identifier]) -> Bool {
    guard let row = (try? controlRows())?.rows.groups[ControlKey.keyspace] else { return false }
    return !row.members.contains { lost.contains($0.store) }
  }

  private func writeRows() throws {
    guard let wanted = administrator?.wanted, let (leader, rows) = try controlRows() else { return }
    let founded = Dictionary(uniqueKeysWithValues: genesis.groups.map { ($0.keyspace, $0.configuration) })
    var roster = try Roster(rows, founded: founded) { (MachineClient.address($0), "", "") }
    let before = roster.nodes
    roster.homeRules = administrator?.homeRules ?? []
    var suppliers = try recordIsolation(in: &roster, rows)
    for node in everyone {
      guard let row = roster.nodes[nodes[node].id], let store = wanted[node], store != row.store else { continue }
      let label = row.node.supplier.label
      guard var supplier = suppliers[label] ?? rows.suppliers[label], supplier.state != .readmitted else {
        try roster.admit(row.node, store: store, as: .voter)
        continue
      }
      try roster.admit(row.node, store: store, as: .learner)
      supplier.state = .returning
      suppliers[label] = supplier
    }
    for node in everyone where wanted[node] == nil && roster.nodes[nodes[node].id]?.state == .member {
      try roster.remove(nodes[node].id)
    }
    if suppliers.isEmpty, roster.nodes == before { suppliers = try recordPromotions(in: &roster, rows) }
    guard roster.nodes != before || !suppliers.isEmpty || roster.homeRules != rows.homeRules else { return }
    let losses = before.values.flatMap {
      [NamedLoss.node($0.node.id), .supplier($0.node.supplier), .nation($0.node.nation)]
    }
    let changes = try roster.changes(accepting: losses) + suppliers.values.map { .supplier($0) }
    var bound = restoreBound
    for case .group(let keyspace, let row) in changes {
      guard let group = checks.facts.keyspaces[keyspace] else { continue }
      bound.add(row.members.filter { $0.role == .voter }.map(\.store), era: max(rows.era, genesis.era), to: group)
    }
    guard tolerates(bound) else { return }
    restoreBound = bound
    let omitsEra = random.oneIn(4)
    if omitsEra { meet(.eraOmitted) }
    let transaction = rows.transaction(omitsEra ? changes : rows.raisingEra(with: changes, in: genesis))
    let command = Command(envelope: Envelope(), body: .transaction(transaction))
    let token = ClientToken(connection: World.noConnection, number: eventCount)
    arrive(leader, .client(token, .propose(keyspace: ControlKey.keyspace, command: command.bytes)))
  }

  /// At random, starts a second process from a replaced node's old disk. It answers at the node's address half of the
  /// time.
  private func startOldDisk(of node: Int) {
    guard let old = administrator?.oldDisk, old.node == node, twins == 0, !isHealing, random.oneIn(2) else { return }
    // Require that the metadata already lists the new data directory. Otherwise a write that admits the old one may
    // still be in flight, and the old disk would join legitimately.
    let row = (try? controlRows())?.rows.nodes[nodes[node].id]
    guard row?.store == administrator?.stores[node] else { return }
    note("the old disk of \(nodes[node].id) is started")
    count(.oldDiskStarted)
    restart(addTwin(of: node, on: old.disk))
  }

  /// Makes a blank node a member: it persists the genesis record and the cluster metadata that it received, and
  /// restarts.
  func join(_ node: Int, _ incarnation: Int, _ control: ControlCopy) {
    guard isCurrent(node, incarnation), !nodes[node].disk.isFull, let stores = nodes[node].stores else { return }
    do {
      for group in genesis.groups {
        try stores.createState(group.group, file: GroupRecord.foundingFile(group), genesis: genesis)
      }
      try stores.log.perform([.genesis(genesis), .control(control)])
    } catch {
      violation = violation ?? "members: \(nodes[node].id) cannot join: \(error)"
    }
    kill(node)
    restart(node)
  }

  /// Describes why the requested membership change is not complete yet. Empty if it is complete.
  var unfinishedChange: String {
    guard let wanted = administrator?.wanted.compactMap({ $0 }).sorted() else { return "" }
    for (slot, group) in genesis.groups.enumerated() {
      guard let leader = leader(of: group.group), let replicas = nodes[leader].replicas,
        let members = replicas.configuration(of: group.group)?.members
      else { return "'\(group.keyspace)' has no leader" }
      let voters = members.filter(\.votes).map(\.store).sorted()
      if members.map(\.store).sorted() == wanted, voters == wantedVoters(of: group.keyspace, among: wanted) { continue }
      let wait = replicas.groupDetails(at: reading(leader))[slot].change
      return "the membership change of '\(group.keyspace)' is not complete: \(wait)"
    }
    guard let rows = (try? controlRows())?.rows, rows.overdueChanges(in: genesis).isEmpty else {
      return "the era in the cluster metadata ('c/era') was not incremented after the membership change"
    }
    let open = genesis.groups.first { endedEra(of: $0.group) < rows.era }
    return open.map { "'\($0.keyspace)' has not committed an entry in era \(rows.era)" } ?? ""
  }
}
