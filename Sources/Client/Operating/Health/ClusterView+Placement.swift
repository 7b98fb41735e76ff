import QuartetAdministration
import QuartetBase
package import QuartetTopology
import QuartetWire

/// What the control rows say of a keyspace that is to be ruled at home.
package struct HomeWish {
  package let rule: HomeRule
  /// The nodes in that nation. Removed ones count too, because they may still vote.
  let nodes: Set<String>
  /// Those of them that are members.
  let members: Set<String>
  /// Who is to vote.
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
  /// The present voters in the nation that is to rule the keyspace.
  package var homeVoters: Set<String> { voters.intersection(home?.nodes ?? []) }

  /// Whether the present voters have a majority at home, as wished.
  package var isRuledAtHome: Bool { homeVoters.count >= Electorate.quorum(of: voters.count) }

  /// What the keyspace could lose if its nation were cut off now.
  package var marginInCut: SurvivalMargin { margin(without: voters.subtracting(homeVoters)) }
}

/// What status says about keyspaces that are ruled at home.
extension ClusterView {
  /// The ruled keyspaces whose voters at home are out of touch with the other nodes. They may be taking writes.
  package var cutOffKeyspaces: [String] {
    let system = keyspaces.first { $0.name == ControlKey.keyspace }
    return keyspaces.filter { keyspace in
      // A voter that answers with another store is lost, and writes nowhere.
      let home = keyspace.homeVoters.filter { node($0)?.hasOtherStore != true }
      return home.count >= Electorate.quorum(of: keyspace.voters.count)
        && home.allSatisfy { node($0)?.status == nil || system?.isCutOff($0) == true }
        && keyspace.replicas.allSatisfy { home.contains($0.node) || $0.group.leader.isEmpty }
    }.map(\.name)
  }

  /// Whether only the nodes of that ruled nation answer.
  package func isInsideCut(of keyspace: KeyspaceHealth) -> Bool {
    keyspace.isRuledAtHome && nodes.allSatisfy { $0.status == nil || keyspace.home?.nodes.contains($0.name) == true }
  }

  var silentNodes: Set<NodeID> { Set(nodes.filter { $0.status == nil }.compactMap { NodeID($0.name) }) }

  var placementWarnings: [String] {
    keyspaces.compactMap { keyspace in
      guard let home = keyspace.home, keyspace.leader != nil, keyspace.change.isEmpty else { return nil }
      guard keyspace.isRuledAtHome else {
        return "\(keyspace.name) is not ruled at home as wished. Bring its nodes back if it has too few. "
          + "'quartet cluster apply' with this program chooses its voters anew"
      }
      let isKnown = home.members.allSatisfy { node($0)?.status != nil }
      guard isKnown, !writers.isEmpty, !writers.contains(where: { home.members.contains($0.node.name) }) else {
        return nil
      }
      return "no node in \(keyspace.name) writes backups, so none would hold what is written there during a cut"
    }
  }

  /// One line for each.
  package var placementLines: [String] { keyspaces.filter { $0.home != nil }.map(placementLine) }

  package func placementLine(of keyspace: KeyspaceHealth) -> String {
    let share = "\(keyspace.homeVoters.count) of \(keyspace.voters.count) voters"
    guard keyspace.isRuledAtHome else {
      return "\(keyspace.name) is NOT ruled at home now: it has \(share), so a cut would stop its writes."
    }
    return "\(keyspace.name) is ruled at home, with \(share). \(prospect(of: keyspace))"
  }

  private func prospect(of keyspace: KeyspaceHealth) -> String {
    if cutOffKeyspaces.contains(keyspace.name) {
      return
        "It is out of touch, and may be taking writes there. Restore nothing until you know that its nodes are lost."
    }
    let margin = keyspace.marginInCut
    if isInsideCut(of: keyspace) {
      return "Only its own nodes answer, so it seems to be cut off. "
        + (margin.writesPossible ? "It goes on writing." : "To make it write, start its voters there that are down.")
        + " Restore nothing, and stop no voter there."
    }
    guard margin.writesPossible else { return "A cut would stop its writes NOW: too few of its voters there work." }
    let spare = margin.nodes == 0 ? "no node" : "\(margin.nodes) node\(margin.nodes == 1 ? "" : "s")"
    return "Cut off, it goes on writing and may lose \(spare)."
  }
}
