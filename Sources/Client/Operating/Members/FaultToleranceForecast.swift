import QuartetAdministration
import QuartetBase
import QuartetTopology
import QuartetWire

/// Predicts the cluster's fault tolerance after a membership change, assuming that no node fails or recovers meanwhile.
struct FaultToleranceForecast {
  let view: ClusterView
  let members: [NodeRow]
  /// The data directories of nodes that the change adds or gives new addresses. They are assumed to work, because no
  /// leader can have had contact with them yet.
  var arriving: Set<Identifier> = []
  /// The desired voters of each keyspace that has a local quorum.
  var placed: [String: Set<String>] = [:]

  /// The ids of the data directories whose replicas of `keyspace` work, or will once they have caught up.
  func ready(in keyspace: KeyspaceHealth) -> Set<Identifier> { stores(of: keyspace.working, in: keyspace) }

  /// The failures that every keyspace will tolerate after the change.
  var margin: SurvivalMargin? {
    let standings = view.keyspaces.map { keyspace in
      let voters = members.filter { placed[keyspace.name]?.contains($0.node.id.name) ?? true }
      // The healthy nodes normally come from `keyspace.dependable`, but that set is empty while writes are refused for
      // lack of disk space. The membership change may end the shortage, so in that case count the working nodes that
      // have space.
      let withDiskSpace = keyspace.working.filter { view.node($0)?.lacksRoom == false }
      let stores = stores(of: keyspace.problem == nil ? keyspace.dependable : withDiskSpace, in: keyspace)
      let healthy = Set(members.filter { stores.contains($0.store) }.map(\.node.id))
      return (electorate: Electorate(voters: voters.map { Voter($0.node) }), healthy: healthy)
    }
    guard placed.isEmpty else { return SurvivalMargin(ofAll: standings) }
    return standings.map { SurvivalMargin(ofAll: [$0]) }.min { $0.rank < $1.rank }
  }

  /// The members that will still be out of service after the change.
  var lost: [String] {
    // Ignore keyspaces with a local quorum. Some members are permanent learners there, and `ready(in:)` counts any
    // learner that answers, so a faulty member could appear to work.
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
