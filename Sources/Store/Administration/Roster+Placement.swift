import QuartetBase
import QuartetRaft
public import QuartetTopology

/// Who votes in the keyspaces that are ruled at home. It follows from the members, so no edit can forget it.
extension Roster {
  /// The voters of one ruled keyspace.
  public struct Placement: Hashable, Sendable {
    public let rule: HomeRule
    /// In order of their names.
    public let voters: [NodeDescription]
    /// If no voters meet the rule, all members vote.
    public let isMet: Bool

    public var keyspace: String { rule.nation.description }
  }

  /// One for each rule, in the order of the nations.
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

  /// The rows of all groups, with the votes where the rules want them.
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
