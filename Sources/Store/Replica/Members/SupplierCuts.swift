import QuartetAdministration
import QuartetBase
import QuartetRaft
import QuartetTopology
import QuartetWire

/// The suppliers that a node does not talk to for a while. A restart ends all cuts.
struct SupplierCuts: Sendable {
  fileprivate struct Cut {
    let order: SupplierCut
    let nodes: [NodeID]
    let begun: Moment
    /// When the supplier was last isolated, as the rows said at the beginning.
    let isolatedBefore: WallTime?
  }

  fileprivate var cuts: [Cut] = []
  /// By slot: when the keyspace last had a leader during the drill.
  fileprivate var led: [Int: Moment] = [:]
  /// The nodes that the replicas were last told to be isolated, by a cut or by the rows.
  var followed: [NodeID] = []

  /// The labels of the suppliers whose certificates are refused meanwhile.
  var isolated: [String] { cuts.filter { $0.order.purpose == .isolation }.map(\.order.supplier) }
  var isolatedNodes: [NodeID] { cuts.filter { $0.order.purpose == .isolation }.flatMap(\.nodes) }
  fileprivate var drill: Cut? { cuts.first { $0.order.purpose == .drill } }

  func silences(_ node: NodeID) -> Bool { cuts.contains { $0.nodes.contains(node) } }

  /// Once the rows isolate a supplier, they alone decide. Otherwise the cut would delay a readmission.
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
    // A real isolation ends any drill, because the keyspaces may need the other supplier now.
    cuts.cuts.removeAll { $0.order.purpose == .drill || $0.order == order }
    if order.purpose != .endOfDrill {
      let known = Set(control.rows.nodes.keys).union(groups.flatMap(\.raft.configuration.members).map(\.node))
      let nodes = known.filter { placement(of: $0).map { order.covers($0.nation, $0.supplier) } ?? false }
      cuts.cuts.append(
        SupplierCuts.Cut(
          order: order, nodes: nodes.sorted(), begun: now, isolatedBefore: control.rows.suppliers[order.supplier]?.at))
    }
    cuts.follow(control.rows.suppliers)
    followIsolations(at: now, into: &effects)
    effects.append(.note(.supplierCut(order)))
    renewView(into: &effects)
    answer("", token, .cut(supplier: order.supplier, keys: []), into: &effects)
  }

  private func objection(to order: SupplierCut) -> String? {
    guard order.nation != nil || Principal.isPart(order.supplier),
      !order.covers(configuration.nation, configuration.supplier)
    else { return "a node cuts off other \(order.nation == nil ? "suppliers" : "nations") alone" }
    switch order.purpose {
    case .isolation: return nil
    // A repeat would begin anew after the node has healed, and the drill would seem unbroken.
    case .drill: return cuts.cuts.isEmpty ? nil : "a supplier is cut off already, by a drill or an isolation"
    case .endOfDrill:
      return cuts.drill?.order.subject == order.subject ? nil : "\(configuration.node) has ended the drill by itself"
    }
  }

  mutating func tendCuts(at now: Moment, into effects: inout [ReplicaEffect]) {
    for cut in cuts.cuts {
      let isDrill = cut.order.purpose == .drill
      // The keyspace that a nation rules has its majority on the other side of the cut.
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

  /// Closed links show a loss at once. A node that hangs shows only when elections have failed for a while.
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
