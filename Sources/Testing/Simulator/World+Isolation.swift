import QuartetAdministration
import QuartetBase
import QuartetRaft
import QuartetReplica
import QuartetWire

/// Simulates isolating a supplier while its nodes keep running, in the `members` profile. The supplier starts to return
/// when one of its nodes gets a blank disk.
extension World {
  /// Isolates the node's supplier. Returns false, and does nothing, if the cluster could not tolerate that at the
  /// moment.
  func isolate(supplierOf node: Int) -> Bool {
    let supplier = plan.topology.places[node].supplier
    let own = plan.topology.nodes(of: supplier)
    guard let before = administrator, before.isolation == nil, own.allSatisfy({ before.wanted[$0] != nil }),
      mayLose(storesOf: own, keeping: 1)
    else { return false }
    note("\(supplier) is isolated")
    count(.supplierIsolated)
    // Use the event count as the timestamp, because isolations are told apart by their timestamps.
    administrator?.isolation = SupplierRow(
      name: supplier, by: "", at: WallTime(milliseconds: Int64(eventCount)), reason: "", former: [])
    for node in own {
      survival.lose(node)
      backups.removeAll { $0.node == node }
      administrator?.wanted[node] = nil
      administrator?.lost[node, default: []].append(before.stores[node])
    }
    // Order the other nodes to disconnect from the supplier. Some miss the order, and learn of the isolation only from
    // the cluster metadata.
    for other in everyone where !own.contains(other) && nodes[other].isUp && !random.oneIn(5) {
      let token = ClientToken(connection: World.noConnection, number: eventCount)
      arrive(other, .client(token, .cut(SupplierCut(supplier: supplier, purpose: .isolation))))
    }
    return true
  }

  /// Applies a pending isolation to `roster`, and returns the supplier row to write, keyed by supplier. Returns no rows
  /// once the cluster metadata records the isolation.
  func recordIsolation(in roster: inout Roster, _ rows: ControlRows) throws -> [String: SupplierRow] {
    guard let row = administrator?.isolation else { return [:] }
    guard rows.suppliers[row.name]?.at != row.at else {
      administrator?.isolation = nil
      return [:]
    }
    try roster.isolate(supplier: row.name)
    return [row.name: row]
  }

  /// At random, promotes a returning supplier's learners to voters in `roster`. It does not wait for them to catch up,
  /// because that is the leaders' job.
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
