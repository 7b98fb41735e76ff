import QuartetAdministration
import QuartetBase
import QuartetRaft
import QuartetTopology
import QuartetWire

/// The deliberate, temporary network partitions that this node enforces, to isolate a supplier or to run a drill. A
/// restart ends them.
struct SupplierCuts: Sendable {
  fileprivate struct ActivePartition {
    let order: SupplierCut
    let nodes: [NodeID]
    let begun: Moment
    /// The time of the supplier's previous isolation, as the cluster metadata showed it when this partition began. It
    /// distinguishes that old record from the record of the current isolation.
    let isolatedBefore: WallTime?
  }

  fileprivate var cuts: [ActivePartition] = []
  /// When each keyspace last had a leader during the drill, by group slot.
  fileprivate var led: [Int: Moment] = [:]
  /// The isolated nodes last passed to the Raft groups, whether isolated temporarily or by the cluster metadata.
  var followed: [NodeID] = []

  /// The labels of the temporarily isolated suppliers, whose certificates are refused.
  var isolated: [String] { cuts.filter { $0.order.purpose == .isolation }.map(\.order.supplier) }
  var isolatedNodes: [NodeID] { cuts.filter { $0.order.purpose == .isolation }.flatMap(\.nodes) }
  fileprivate var drill: ActivePartition? { cuts.first { $0.order.purpose == .drill } }

  func silences(_ node: NodeID) -> Bool { cuts.contains { $0.nodes.contains(node) } }

  /// Drops a temporary partition once the cluster metadata records the supplier's isolation. Keeping it would delay the
  /// supplier's readmission.
  mutating func follow(_ suppliers: [String: SupplierRow]) {
    cuts.removeAll { cut in
      suppliers[cut.order.supplier].map { $0.state == .isolated || $0.at != cut.isolatedBefore } ?? false
    }
  }
}

extension Replicas {
  mutating func cut(_ order: SupplierCut, _ token: ClientToken, at now: Moment, into effects: inout [ReplicaEffect]) {
    if let reason = objection(to: order) {
      return reply("", token, Failure(code: .invalidArgument, outcome: .notApplied, message: reason), into: &effects)
    }
    // A real isolation ends any drill, because the keyspaces may need the drilled supplier for a quorum.
    cuts.cuts.removeAll { $0.order.purpose == .drill || $0.order == order }
    if order.purpose != .endOfDrill {
      let known = Set(control.rows.nodes.keys).union(groups.flatMap(\.raft.configuration.members).map(\.node))
      let nodes = known.filter { placement(of: $0).map { order.covers($0.nation, $0.supplier) } ?? false }
      cuts.cuts.append(
        SupplierCuts.ActivePartition(
          order: order, nodes: nodes.sorted(), begun: now, isolatedBefore: control.rows.suppliers[order.supplier]?.at))
    }
    cuts.follow(control.rows.suppliers)
    followIsolations(at: now, into: &effects)
    effects.append(.note(.supplierCut(order)))
    renewView(into: &effects)
    answer("", token, .cut(supplier: order.supplier, keys: []), into: &effects)
  }

  private func objection(to order: SupplierCut) -> String? {
    guard order.nation != nil || Principal.isPart(order.supplier) else {
      return "a supplier label must consist of one or more lower-case letters, digits, '-', '_' or '.'"
    }
    guard !order.covers(configuration.nation, configuration.supplier) else {
      return "a node cannot be partitioned from its own \(order.nation == nil ? "supplier" : "nation")"
    }
    switch order.purpose {
    case .isolation: return nil
    // Refuse a second drill order. A repeated order could restart a drill that this node had aborted, and hide the
    // interruption.
    case .drill: return cuts.cuts.isEmpty ? nil : "another drill or a supplier isolation is already in progress"
    case .endOfDrill:
      return cuts.drill?.order.subject == order.subject ? nil : "\(configuration.node) is no longer running this drill"
    }
  }

  mutating func tendCuts(at now: Moment, into effects: inout [ReplicaEffect]) {
    for cut in cuts.cuts {
      let isDrill = cut.order.purpose == .drill
      // End a drill early if a keyspace loses its quorum. There is one exception (`ruled`): if the drill cuts off a
      // nation with a local quorum, that nation's keyspace is expected to have no majority on this side of the
      // partition.
      let ruled = cut.order.nation.flatMap { control.rows.groups[$0.description]?.home?.rule.nation.description }
      let needed = isDrill ? groups.indices.filter { groups[$0].keyspace != ruled } : []
      let lost = needed.first { lacksMajority($0, since: cut.begun, at: now) }
      guard lost != nil || now - cut.begun >= (isDrill ? SupplierCut.drillLength : SupplierCut.isolationLength) else {
        continue
      }
      cuts.cuts.removeAll { $0.order == cut.order }
      followIsolations(at: now, into: &effects)
      effects.append(.note(.cutEnded(cut.order, keyspaceWithoutMajority: lost.map { groups[$0].keyspace })))
      renewView(into: &effects)
    }
  }

  /// Whether the group has lost its quorum during a drill. Closed links reveal that at once, but a hung node shows only
  /// as a long time without a leader.
  private mutating func lacksMajority(_ slot: Int, since begun: Moment, at now: Moment) -> Bool {
    let (members, role) = (groups[slot].raft.configuration, groups[slot].raft.role)
    let linked = members.incoming.compactMap { members.member($0)?.node }.count { node in
      node == configuration.node || (links.outbound(to: node) != nil && !cuts.silences(node))
    }
    if linked <= members.incoming.count / 2 { return true }
    let heard = role == .leader ? now : groups[slot].raft.lastContactWithLeader ?? begun
    let led = max(cuts.led[slot] ?? begun, heard, begun)
    cuts.led[slot] = led
    return now - led > configuration.timing.electionMax * 4
  }
}

extension SupplierCut {
  fileprivate func covers(_ nation: Nation, _ supplier: String) -> Bool {
    self.nation.map { $0 == nation } ?? (Principal.label(ofSupplier: supplier) == self.supplier)
  }
}
