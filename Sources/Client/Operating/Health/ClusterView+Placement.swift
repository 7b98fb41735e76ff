import QuartetAdministration
import QuartetBase
package import QuartetTopology
import QuartetWire

/// The local quorum that the cluster metadata requests for a keyspace: a majority of its voters inside its nation.
package struct HomeWish {
  package let rule: HomeRule
  /// The nodes in the keyspace's nation. Removed nodes are included, because they may still vote.
  let nodes: Set<String>
  /// The subset of `nodes` that are current members.
  let members: Set<String>
  /// The desired voters of the keyspace.
  let voters: Set<String>

  init?(of keyspace: String, in rows: ControlRows) {
    guard let row = rows.groups[keyspace], let rule = row.home?.rule else { return nil }
    self.rule = rule
    let atHome = rows.nodes.values.filter { $0.node.nation == rule.nation }
    nodes = Set(atHome.map(\.node.id.name))
    members = Set(atHome.filter { $0.state == .member }.map(\.node.id.name))
    voters = Set(row.voters.map(\.name))
  }
}

extension KeyspaceHealth {
  /// The current voters inside the keyspace's nation. Empty unless a local quorum is configured.
  package var homeVoters: Set<String> { voters.intersection(home?.nodes ?? []) }

  /// Whether a local quorum is configured and in effect: a majority of the current voters is inside the nation.
  package var isRuledAtHome: Bool { homeVoters.count >= Electorate.quorum(of: voters.count) }

  /// The failures that the keyspace could tolerate if its nation were partitioned from the others now.
  package var marginInCut: SurvivalMargin { margin(without: voters.subtracting(homeVoters)) }
}

/// The lines and warnings about local quorums in `quartet cluster status`.
extension ClusterView {
  /// The keyspaces with a local quorum whose nation seems partitioned from the other nodes. They may still be taking
  /// writes there.
  package var cutOffKeyspaces: [String] {
    let system = keyspaces.first { $0.name == ControlKey.keyspace }
    return keyspaces.filter { keyspace in
      // Leave out a voter that answers with a different data directory: its replica is lost, not partitioned.
      let home = keyspace.homeVoters.filter { node($0)?.hasOtherStore != true }
      return home.count >= Electorate.quorum(of: keyspace.voters.count)
        && home.allSatisfy { node($0)?.status == nil || system?.isCutOff($0) == true }
        && keyspace.replicas.allSatisfy { home.contains($0.node) || $0.group.leader.isEmpty }
    }.map(\.name)
  }

  /// True if the keyspace has a local quorum and only its nation's nodes answer, which suggests that this command runs
  /// inside the partitioned nation.
  package func isInsideCut(of keyspace: KeyspaceHealth) -> Bool {
    keyspace.isRuledAtHome && nodes.allSatisfy { $0.status == nil || keyspace.home?.nodes.contains($0.name) == true }
  }

  var silentNodes: Set<NodeID> { Set(nodes.filter { $0.status == nil }.compactMap { NodeID($0.name) }) }

  var placementWarnings: [String] {
    keyspaces.compactMap { keyspace in
      guard let home = keyspace.home, keyspace.leader != nil, keyspace.change.isEmpty else { return nil }
      guard keyspace.isRuledAtHome else {
        return "\(keyspace.name) lacks its configured local quorum. Make sure that enough nodes run in that nation, "
          + "then run 'quartet cluster apply' with this version of quartet to reassign the voters"
      }
      let isKnown = home.members.allSatisfy { node($0)?.status != nil }
      guard isKnown, !writers.isEmpty, !writers.contains(where: { home.members.contains($0.node.name) }) else {
        return nil
      }
      return "no node in \(keyspace.name) writes backups, so its writes during a partition would have no backup"
    }
  }

  /// One status line for each keyspace that is configured with a local quorum.
  package var placementLines: [String] { keyspaces.filter { $0.home != nil }.map(placementLine) }

  package func placementLine(of keyspace: KeyspaceHealth) -> String {
    let share = "\(keyspace.homeVoters.count) of \(keyspace.voters.count) voters"
    guard keyspace.isRuledAtHome else {
      return "\(keyspace.name) has NO local quorum now: it has \(share), so a partition would stop its writes."
    }
    return "\(keyspace.name) has a local quorum, with \(share). \(partitionOutlook(of: keyspace))"
  }

  private func partitionOutlook(of keyspace: KeyspaceHealth) -> String {
    if cutOffKeyspaces.contains(keyspace.name) {
      return
        "The nation is unreachable, but may still accept writes. Do not restore until you know that its nodes are lost."
    }
    let margin = keyspace.marginInCut
    if isInsideCut(of: keyspace) {
      return "Only its own nodes answer, so it seems to be partitioned. "
        + (margin.writesPossible
          ? "It still accepts writes." : "To resume writes, start its local voters that are down.")
        + " Do not restore from backup, and do not stop its voters."
    }
    guard margin.writesPossible else {
      return "Too few of its local voters are healthy, so a partition would stop its writes."
    }
    let spare = margin.nodes == 0 ? "no node failure" : "\(margin.nodes) node failure\(margin.nodes == 1 ? "" : "s")"
    return "In a partition it keeps writing and tolerates \(spare)."
  }
}
