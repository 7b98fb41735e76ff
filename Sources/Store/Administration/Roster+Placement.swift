import QuartetBase
import QuartetRaft
public import QuartetTopology

/// Chooses the voters of keyspaces with a local quorum. They are computed from the members on demand, so no edit can
/// leave them out of date.
extension Roster {
  /// The voters chosen for one keyspace with a local quorum rule.
  public struct Placement: Hashable, Sendable {
    public let rule: HomeRule
    /// The chosen voters, sorted by name.
    public let voters: [NodeDescription]
    /// False if no set of voters satisfies the rule. In that case all members vote.
    public let isMet: Bool

    public var keyspace: String { rule.nation.description }
  }

  /// The chosen voters for each local quorum rule, in the order of `Nation.allCases`.
  public var placements: [Placement] {
    let candidates = voters.map(\.node)
    var votes = rows.groups.filter { $0.value.home != nil && rule(of: $0.key) != nil }.mapValues(\.voters)
    return Nation.allCases.compactMap { nation in
      let keyspace = nation.description
      guard let rule = rule(of: keyspace) else { return nil }
      let present = votes.removeValue(forKey: keyspace) ?? []
      let others = Dictionary(votes.values.joined().map { ($0, 1) }, uniquingKeysWith: +)
      let chosen = rule.voters(among: candidates, goals: goals, present: present, otherVotes: others, silent: silent)
      votes[keyspace] = Set((chosen ?? candidates).map(\.id))
      return Placement(rule: rule, voters: chosen ?? candidates, isMet: chosen != nil)
    }
  }

  private func rule(of keyspace: String) -> HomeRule? { homeRules.first { $0.nation.description == keyspace } }

  /// Returns the rows of all groups, with voters and learners assigned according to the local quorum rules.
  func placedGroups() throws(RowError) -> [String: GroupRow] {
    var placed = groups
    let (placements, everybody) = (placements, Set(voters.map(\.node.id)))
    for (keyspace, row) in groups {
      if let placement = placements.first(where: { $0.keyspace == keyspace }) {
        placed[keyspace] = try row.placing(Set(placement.voters.map(\.id)), by: placement.rule)
      } else if row.home != nil {
        placed[keyspace] = try row.placing(everybody, by: nil)
      }
    }
    return placed
  }
}
