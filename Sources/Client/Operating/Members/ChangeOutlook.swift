import QuartetAdministration
import QuartetBase
import QuartetTopology
import QuartetWire

/// How a cluster will stand when it has these members, if no node fails or comes back meanwhile.
struct ChangeOutlook {
  let view: ClusterView
  let members: [NodeRow]
  /// The stores that the change admits, or finds at new addresses. No leader can have heard them yet.
  var arriving: Set<Identifier> = []
  /// The voters of the keyspaces that are ruled at home.
  var placed: [String: Set<String>] = [:]

  /// The stores that work in a keyspace, or will when they have caught up.
  func ready(in keyspace: KeyspaceHealth) -> Set<Identifier> { stores(of: keyspace.working, in: keyspace) }

  /// What may be lost afterwards, in the keyspace that bears least.
  var margin: SurvivalMargin? {
    let standings = view.keyspaces.map { keyspace in
      let voters = members.filter { placed[keyspace.name]?.contains($0.node.id.name) ?? true }
      // While writes are refused for lack of room nobody is dependable, but a change can end that.
      let roomy = keyspace.working.filter { view.node($0)?.lacksRoom == false }
      let stores = stores(of: keyspace.problem == nil ? keyspace.dependable : roomy, in: keyspace)
      let healthy = Set(members.filter { stores.contains($0.store) }.map(\.node.id))
      return (electorate: Electorate(voters: voters.map { Voter($0.node) }), healthy: healthy)
    }
    guard placed.isEmpty else { return SurvivalMargin(ofAll: standings) }
    return standings.map { SurvivalMargin(ofAll: [$0]) }.min { $0.rank < $1.rank }
  }

  /// The members that will work in no keyspace.
  var lost: [String] {
    // In a ruled keyspace any learner that answers counts as ready.
    let working = Set(view.keyspaces.filter { $0.home == nil }.flatMap(ready))
    return members.filter { !working.contains($0.store) }.map(\.node.id.name)
  }

  private func stores(of names: Set<String>, in keyspace: KeyspaceHealth) -> Set<Identifier> {
    let joining = members.filter { row in
      let name = row.node.id.name
      guard view.node(name)?.status?.store == row.store, view.revoked[name] == nil else { return false }
      return !keyspace.voters.contains(name) || keyspace.replica(name)?.group.voters.contains(name) != true
    }
    return arriving.union(joining.map(\.store)).union(names.compactMap { keyspace.replica($0)?.status.store })
  }
}
