import QuartetAdministration
import QuartetBase
import QuartetRaft
import QuartetReplica
import QuartetWire

/// Profile `members`: a supplier is isolated while its nodes run on. It returns when one of them gets a blank disk.
extension World {
  /// Returns false if the cluster could not bear it now.
  func isolate(supplierOf node: Int) -> Bool {
    let supplier = plan.topology.places[node].supplier
    let own = plan.topology.nodes(of: supplier)
    guard let before = administrator, before.isolation == nil, own.allSatisfy({ before.wanted[$0] != nil }),
      mayLose(storesOf: own, keeping: 1)
    else { return false }
    note("\(supplier) is isolated")
    count(.supplierIsolated)
    // Each isolation needs a date of its own.
    administrator?.isolation = SupplierRow(
      name: supplier, by: "", at: WallTime(milliseconds: Int64(eventCount)), reason: "", former: [])
    for node in own {
      survival.lose(node)
      backups.removeAll { $0.node == node }
      administrator?.wanted[node] = nil
      administrator?.lost[node, default: []].append(before.stores[node])
    }
    // Some nodes miss the cut, and learn of the isolation from the rows alone.
    for other in everyone where !own.contains(other) && nodes[other].isUp && !random.oneIn(5) {
      let token = ClientToken(connection: World.noConnection, number: eventCount)
      arrive(other, .client(token, .cut(SupplierCut(supplier: supplier, purpose: .isolation))))
    }
    return true
  }

  /// Returns the supplier's row, by its label, for as long as it is not recorded.
  func recordIsolation(in roster: inout Roster, _ rows: ControlRows) throws -> [String: SupplierRow] {
    guard let row = administrator?.isolation else { return [:] }
    guard rows.suppliers[row.name]?.at != row.at else {
      administrator?.isolation = nil
      return [:]
    }
    try roster.isolate(supplier: row.name)
    return [row.name: row]
  }

  /// Lets the learners of a returning supplier vote. It does not wait for them: leaders must.
  func recordPromotions(in roster: inout Roster, _ rows: ControlRows) throws -> [String: SupplierRow] {
    guard var row = rows.suppliers.values.filter({ $0.state == .returning }).min(by: { $0.name < $1.name }),
      random.oneIn(3)
    else { return [:] }
    try roster.promote(supplier: row.name)
    row.state = .readmitted
    count(.supplierReadmitted)
    return [row.name: row]
  }
}
