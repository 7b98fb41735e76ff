import QuartetAdministration
package import QuartetBase
package import QuartetClient
import QuartetNetwork
import QuartetSystem
import QuartetWire

/// A keyspace that is, or may still be, led by a drained node.
package struct PendingHandOver {
  package enum Cause: String {
    case allVotersDrained
    case noOtherVoterReady
    case notHandedOver
    case noLeader
  }

  package let keyspace: String
  package let leader: String?
  package let cause: Cause

  package var text: String {
    let start = "\(leader ?? "") is drained but still leads \(keyspace)"
    return switch cause {
    case .allVotersDrained: "\(start), because all voters of that keyspace are drained: undo one of the drains"
    case .noOtherVoterReady: "\(start), because no undrained voter is ready to lead: bring one back"
    case .notHandedOver: "\(start): it has not transferred leadership yet"
    case .noLeader: "no reachable node reports a leader for \(keyspace): see 'quartet cluster status'"
    }
  }
}

/// The lines and warnings about drained nodes in `quartet cluster status`.
extension ClusterView {
  package var drainLines: [String] {
    Drain.recorded(in: rows).map { drain, row in
      let members = drain.nodes.isEmpty ? "no longer in the cluster" : WriteProblem.list(drain.nodes.map(\.name))
      let scope = drain.isOfSupplier || drain.nodes.isEmpty ? " (\(members))" : ""
      let author = row.by.isEmpty ? "" : " by \(row.by)"
      return
        "Drained: \(drain.subject)\(scope),\(author) since \(UTCText.time(row.at)). '\(drain.undoCommand)' ends it."
    }
  }

  package func isDrained(_ name: String) -> Bool { NodeID(name).map(rows.isDrained) ?? false }

  var drainWarnings: [String] {
    pendingHandOvers(from: nodes.map(\.name).filter(isDrained)).filter { $0.cause != .noLeader }.map(\.text)
  }

  func pendingHandOvers(from drained: [String]) -> [PendingHandOver] {
    keyspaces.compactMap { keyspace in
      guard drained.contains(where: keyspace.voters.contains) else { return nil }
      // If this command cannot reach the leader, use the leader that its followers report.
      let followed = keyspace.replicas.map(\.group).first { $0.term == keyspace.term && !$0.leader.isEmpty }
      guard let leader = keyspace.leader?.node ?? followed?.leader else {
        return PendingHandOver(keyspace: keyspace.name, leader: nil, cause: .noLeader)
      }
      guard drained.contains(leader) else { return nil }

      let others = keyspace.voters.filter { !drained.contains($0) && !isDrained($0) }
      let noneIsReady = keyspace.leader != nil && others.isDisjoint(with: keyspace.working)
      let cause: PendingHandOver.Cause =
        others.isEmpty ? .allVotersDrained : noneIsReady ? .noOtherVoterReady : .notHandedOver
      return PendingHandOver(keyspace: keyspace.name, leader: leader, cause: cause)
    }
  }

  /// Polls until the drained nodes have handed over every leadership that they can, or until `timeout`. Returns the
  /// handovers that are still pending.
  package func awaitHandOvers(of drain: Drain, _ client: QuartetClient, timeout: Interval) async throws
    -> [PendingHandOver]
  {
    let file = ClusterFile(nodes: nodes.map(\.file))
    var pending: [PendingHandOver] = []
    try await Polling.wait(until: Clock.now() + timeout, every: .milliseconds(100)) {
      let view = await Self.ask(client, file)
      // A keyspace that no node reported counts as pending, so that missing answers do not look like success.
      let unseen = keyspaces.map(\.name).filter { !view.keyspaces.map(\.name).contains($0) }
      pending = view.pendingHandOvers(from: drain.nodes.map(\.name))
      pending += unseen.map { PendingHandOver(keyspace: $0, leader: nil, cause: .noLeader) }
      return pending.allSatisfy { $0.cause == .allVotersDrained }
    }
    return pending
  }
}
