import QuartetAdministration
import QuartetBase
import QuartetTopology

/// The effect of a membership change on keyspaces with a local quorum.
extension MembershipChange {
  /// The desired voters of each keyspace that has a local quorum.
  var placedVoters: [String: Set<String>] {
    Dictionary(uniqueKeysWithValues: roster.placements.map { ($0.keyspace, Set($0.voters.map(\.id.name))) })
  }

  /// The local quorum rules that this change adds or alters.
  private var newRules: [HomeRule] { roster.homeRules.filter { !before.homeRules.contains($0) } }

  /// The nations whose local quorum rule this change removes.
  package var nationsGivenUp: [String] {
    before.homeRules.map(\.nation).filter { old in !roster.homeRules.contains { $0.nation == old } }.map(\.description)
  }

  /// Throws if a local quorum rule cannot be met after the change, unless it was already unmet. Only isolating a
  /// supplier may break such a rule implicitly.
  func refuseUnmetRules() throws(OperatingError) {
    guard newRules.isEmpty || record.level >= 3 else {
      throw .refused(
        "'ruled-at-home' needs feature level 3: upgrade every node, then run 'quartet cluster upgrade --finish'")
    }
    let known = before.placements.filter { !$0.isMet }.map(\.rule)
    guard let rule = roster.placements.first(where: { !$0.isMet && !known.contains($0.rule) })?.rule else { return }
    let isForGoals = rule.voters(among: roster.voters.map(\.node), goals: [], present: []) != nil
    let cause =
      isForGoals
      ? "no three or five voters with a majority there meet the goals. Lower 'survives' in the topology file"
      : "it needs \(rule.sparesNode ? "three" : "two") nodes there, and three suppliers among its voters. "
        + "Add or replace a node"
    throw .refused(
      "\(rule.word) could not have a local quorum: \(cause), or give the rule up. For that, leave it out of "
        + "'ruled-at-home' or write \"none\" there, and run 'quartet cluster apply'")
  }

  var placementSteps: [String] {
    let moves = roster.placements.compactMap { placement -> String? in
      let old = record.rows.groups[placement.keyspace]
      guard old?.home?.rule != placement.rule || old?.voters != Set(placement.voters.map(\.id)) else { return nil }
      guard placement.isMet else {
        return "let every node vote in \(placement.keyspace): it cannot have a local quorum now"
      }
      let names = WriteProblem.list(placement.voters.map(\.id.name))
      return "give \(placement.keyspace) a local quorum: \(names) vote in its keyspace, and the rest are learners"
    }
    return moves + nationsGivenUp.map { "let every node vote in \($0) again" }
  }

  /// Warnings about the drawbacks of each local quorum that this change introduces.
  package var price: [String] {
    let nations = newRules.map(\.nation).filter { new in !before.homeRules.contains { $0.nation == new } }
    var lines = nations.flatMap { nation in
      [
        "If \(nation) loses a majority of its keyspace's voters for good, as with all its nodes, the whole cluster must "
          + "be restored. Writes that had not left the nation are then lost, so give it a backup writer.",
        "While \(nation) is partitioned, nobody outside can write to its keyspace, so there is no mutual aid. "
          + "Revocations do not reach it meanwhile.",
      ]
    }
    if nations.contains(.england) {
      lines.append(
        "A local quorum in england harms the other three nations. It registers all NHS numbers and electronic "
          + "prescriptions, so its partition would stop both everywhere.")
    }
    return lines
  }
}
