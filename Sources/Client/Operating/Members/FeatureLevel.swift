import QuartetBase
package import QuartetClient
import QuartetNetwork
import QuartetSystem
import QuartetWire

/// The checks before and after raising the cluster's feature level at the end of an upgrade.
package enum FeatureLevel {
  /// Returns the highest feature level that the nodes support. Throws unless all of them answer and report the same
  /// one.
  package static func common(to nodes: [NodeAnswer]) throws(OperatingError) -> UInt16 {
    let silent = nodes.filter { $0.status == nil }.map(\.file.name)
    guard silent.isEmpty else {
      throw .refused("no answer from \(WriteProblem.list(silent)): start, replace or remove each, then try again")
    }
    let highest = nodes.compactMap(\.status?.detail.featureLevel).max() ?? 1
    let older = nodes.filter { $0.status?.detail.featureLevel != highest }.map(\.file.name)
    guard older.isEmpty else { throw .refused("upgrade \(WriteProblem.list(older)) first") }
    return highest
  }

  /// Waits up to 30 s until every keyspace has committed an entry in an era above zero. The era is a counter in the
  /// high bits of the Raft term. The cluster can reject nodes that run from old disk copies only once its era is higher
  /// than theirs.
  package static func awaitFirstEra(_ client: QuartetClient, _ first: ClusterView) async throws {
    let file = ClusterFile(nodes: first.nodes.map(\.file))
    var waits: [String] = []
    let isDone = try await Polling.wait(until: Clock.now() + .seconds(30), every: .milliseconds(200)) {
      let view = await ClusterView.ask(client, file)
      waits = view.byKeyspace { keyspace in
        guard let leader = keyspace.leader else { return "there is no leader" }
        return leader.era == 0 && keyspace.change.isEmpty ? "the leader has not begun the change" : keyspace.change
      }
      if view.keyspaces.isEmpty { waits = ["no node answers"] }
      return waits.isEmpty
    }
    if isDone { return }
    throw OperatingError(
      .partly, "unfinished",
      "the feature level is raised, but the protection against nodes started from old disk copies is not confirmed "
        + "(\(waits.joined(separator: "; "))). Fix that, and repeat this command", outcome: .applied)
  }
}
