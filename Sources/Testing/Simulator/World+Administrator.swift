import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetTopology
import QuartetWire

/// What the administrator of profile `members` wants.
struct Administrator {
  /// By node: the store that is to be a member; nil for none.
  var wanted: [Identifier?]
  /// By node: the store that it runs on.
  var stores: [Identifier]
  /// By node: stores that are gone, and that a configuration may still name.
  var lost: [Int: [Identifier]] = [:]
  /// The disk that was lost last. It may turn up again.
  var oldDisk: (node: Int, disk: any NodeDisk)?
  /// The rows of the last look. They seldom change.
  var seen: (items: [KeyValue], rows: ControlRows)?
  /// The isolation that is yet to be recorded.
  var isolation: SupplierRow?
  /// In the order of the nations.
  var homeRules: [HomeRule] = []
  /// What the logs of a node hold when it has just joined.
  let founded: [NodeLogs.Log]
}

/// Profile `members`: nodes lose their disks, are replaced, removed and added. The administrator only writes control rows,
/// and does not wait for one change before the next. Leaders do the rest.
extension World {
  /// The histories of clients know nothing of the administrator's rows in `system`.
  var clientGroups: [Genesis.Group] { administrator == nil ? genesis.groups : Array(genesis.groups.dropFirst()) }

  func appointAdministrator() {
    let stores = founders.map(\.store)
    administrator = Administrator(
      wanted: stores, stores: stores, founded: genesis.groups.map { checks.facts.logs[0, $0.group] })
    queue.schedule(.administer, at: now + .seconds(1))
  }

  /// Whether the administrator has acted in place of `mischief`.
  func administers(insteadOf mischief: Mischief) -> Bool {
    guard administrator != nil else { return false }
    if plan.isPlaced, random.oneIn(administrator?.homeRules == [] ? 2 : 10) { changeHomeRules() }
    if plan.isPlaced, random.oneIn(4), beginSiege() { return true }
    switch mischief {
    case .membership, .expel, .aimAtElection, .aimAtChange, .duel, .wipe, .double, .rot: break
    // A bare majority must serve only if no disk is restored.
    case .restoreBackup where laggard != nil: break
    default: guard random.oneIn(laggard == nil ? 5 : 2) else { return false }
    }
    if random.oneIn(3) { huntsChanges = true } else if random.oneIn(2) { huntEra() }
    let node = random.below(everyone.count)
    if random.oneIn(3), isolate(supplierOf: node) { return true }
    if random.oneIn(3) { dismiss(node) } else { renew(node) }
    return true
  }

  /// Removes all other nodes and adds these, as far as the guard allows it now.
  func want(_ members: [Int]) {
    for node in everyone {
      if !members.contains(node) { dismiss(node) } else if administrator?.wanted[node] == nil { renew(node) }
    }
  }

  /// Nodes that vote in every configuration that may be in force or may follow. They must outnumber the lost ones.
  func steady(without nodes: [Int]) -> Int {
    survival.sound.count { !nodes.contains($0) && administrator?.wanted[$0] != nil && survival.votesEverywhere($0) }
  }

  /// Whether the stores of these nodes may be lost for good.
  func mayLose(storesOf nodes: [Int], keeping least: Int) -> Bool {
    guard plan.isPlaced else { return steady(without: nodes) > max(least, survival.lost.union(nodes).count) }
    let staying = everyone.filter { administrator?.wanted[$0] != nil && !nodes.contains($0) }
    return isPlacedAsWanted && staying.count >= 3 && survival.suffice(staying)
  }

  private func dismiss(_ node: Int) {
    let isBorne =
      plan.isPlaced
      ? survival.lost.isEmpty && administrator?.wanted.count { $0 != nil } ?? 0 > 4
      : steady(without: [node]) > max(1, survival.lost.count)
    guard administrator?.wanted[node] != nil, isBorne else { return }
    note("\(nodes[node].id) is to be removed")
    count(.memberRemoved)
    if !unfinishedChange.isEmpty { count(.changeChanged) }
    administrator?.wanted[node] = nil
  }

  private func renew(_ node: Int) {
    guard let before = administrator, node != laggard, mayLose(storesOf: [node], keeping: 0) else { return }
    note("\(nodes[node].id) loses its disk, and is to join with a blank one")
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
    do { try writeRows() } catch { violation = violation ?? "members: no rows can be written: \(error)" }
  }

  /// The rows as the leader of `system` has them.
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

  /// The disk of a replaced node is found and started, and answers at the node's address half of the time.
  private func startOldDisk(of node: Int) {
    guard let old = administrator?.oldDisk, old.node == node, twins == 0, !isHealing, random.oneIn(2) else { return }
    // Rows that admit the old store may still be on their way. Then it would join by right.
    let row = (try? controlRows())?.rows.nodes[nodes[node].id]
    guard row?.store == administrator?.stores[node] else { return }
    note("the old disk of \(nodes[node].id) is started")
    count(.oldDiskStarted)
    restart(addTwin(of: node, on: old.disk))
  }

  /// A blank node stores what it was sent, and goes on as a member.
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

  /// Where the voters are not the wanted ones, or their change has not ended; empty otherwise.
  var unfinishedChange: String {
    guard let wanted = administrator?.wanted.compactMap({ $0 }).sorted() else { return "" }
    for (slot, group) in genesis.groups.enumerated() {
      guard let leader = leader(of: group.group), let replicas = nodes[leader].replicas,
        let members = replicas.configuration(of: group.group)?.members
      else { return "nobody leads '\(group.keyspace)'" }
      let voters = members.filter(\.votes).map(\.store).sorted()
      if members.map(\.store).sorted() == wanted, voters == wantedVoters(of: group.keyspace, among: wanted) { continue }
      let wait = replicas.groupDetails(at: reading(leader))[slot].change
      return "the members of '\(group.keyspace)' are not the wanted ones: \(wait)"
    }
    guard let rows = (try? controlRows())?.rows, rows.missingEra(in: genesis) == nil else {
      return "'c/era' is not raised"
    }
    let open = genesis.groups.first { endedEra(of: $0.group) < rows.era }
    return open.map { "'\($0.keyspace)' has committed nothing of era \(rows.era)" } ?? ""
  }
}
