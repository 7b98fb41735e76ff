public import QuartetBase

/// A local quorum rule: a majority of a keyspace's voters should be inside its nation, so that the nation can keep
/// writing during a network partition.
public struct HomeRule: Hashable, Sendable {
  public var nation: Nation
  /// Whether the nation must also tolerate the failure of one of its nodes during a partition.
  public var sparesNode: Bool

  public init(_ nation: Nation, sparesNode: Bool = false) {
    self.nation = nation
    self.sparesNode = sparesNode
  }

  /// Parses a nation's name, optionally followed by `+node`, which sets `sparesNode`.
  public init?(word: String) {
    let parts = word.lowercased().split(separator: "+", omittingEmptySubsequences: false).map {
      $0.split(whereSeparator: \.isWhitespace).joined(separator: "-")
    }
    guard let nation = Nation(typed: parts[0]) else { return nil }
    guard parts.count == 1 || parts.count == 2 && parts[1] == "node" else { return nil }
    self.init(nation, sparesNode: parts.count == 2)
  }

  /// The rule in the text form that ``init(word:)`` parses.
  public var word: String { "\(nation)" + (sparesNode ? "+node" : "") }

  /// Whether `voters` form a local quorum, and tolerate the loss of any supplier and the failures that `goals` name.
  /// They need not tolerate the loss of the nation itself.
  public func isMet(by voters: [NodeDescription], goals: [SurvivalGoal]) -> Bool {
    guard voters.count(where: { $0.nation == nation }) >= minimumLocalVoters(of: voters.count) else { return false }
    let electorate = Electorate(voters: voters.map { Voter($0) })
    return ([SurvivalGoal(.supplier)] + goals).allSatisfy { goal in
      electorate.shortfalls(of: goal).allSatisfy { $0.dimension == .nation && $0.value == nation.description }
    }
  }

  /// Chooses the voters, sorted by name. Returns nil if no three or five of the candidates satisfy the rule.
  ///
  /// It prefers five voters to three, then the fewest changes, then the fewest votes in other keyspaces. Names break
  /// ties.
  ///
  /// - Parameters:
  ///   - present: the current voters.
  ///   - otherVotes: the number of other local quorums in which each node votes.
  ///   - silent: the nodes that do not answer. They get a new vote only if nothing else meets the rule. They lose
  ///     theirs only if the voters must change anyway.
  public func voters(
    among candidates: [NodeDescription], goals: [SurvivalGoal], present: Set<NodeID>, otherVotes: [NodeID: Int] = [:],
    silent: Set<NodeID> = []
  ) -> [NodeDescription]? {
    let fit = candidates.filter { present.contains($0.id) || !silent.contains($0.id) }
    func seats(_ nodes: [NodeDescription], avoiding avoided: Set<NodeID>) -> [VoterCandidate] {
      nodes.sorted { $0.id < $1.id }.map { node in
        // The search minimises this cost. A new voter costs 1 and an unreachable voter costs 6, so that even replacing
        // all five voters is preferred to keeping an unreachable one.
        let changes = (present.contains(node.id) ? 0 : 1) + (avoided.contains(node.id) ? 6 : 0)
        return VoterCandidate(node: node, changes: changes, otherVotes: otherVotes[node.id] ?? 0)
      }
    }
    for nodes in fit.count < candidates.count ? [fit, candidates] : [candidates] {
      guard let chosen = cheapest(of: seats(nodes, avoiding: []), goals: goals) else { continue }
      let ids = Set(chosen.map(\.id))
      if ids == present || ids.isDisjoint(with: silent) { return chosen }
      return cheapest(of: seats(nodes, avoiding: silent), goals: goals)
    }
    return nil
  }

  private func cheapest(of seats: [VoterCandidate], goals: [SurvivalGoal]) -> [NodeDescription]? {
    for count in [5, 3] {
      var search = VoterSetSearch(rule: self, goals: goals, count: count)
      search.extend([], with: seats[...], cost: (0, 0))
      if let best = search.best { return best.voters }
    }
    return nil
  }

  private func minimumLocalVoters(of count: Int) -> Int { Electorate.quorum(of: count) + (sparesNode ? 1 : 0) }

  /// A candidate voter, with the costs of choosing it.
  private struct VoterCandidate {
    let node: NodeDescription
    let changes: Int
    let otherVotes: Int
  }

  /// A branch-and-bound search for the cheapest valid set of `count` voters. In a tie, the first set in name order
  /// wins.
  private struct VoterSetSearch {
    let rule: HomeRule
    let goals: [SurvivalGoal]
    let count: Int
    var best: (voters: [NodeDescription], cost: (Int, Int))?

    mutating func extend(_ chosen: [NodeDescription], with seats: ArraySlice<VoterCandidate>, cost: (Int, Int)) {
      if let best, best.cost <= cost { return }
      guard chosen.count(where: { $0.nation != rule.nation }) <= count - rule.minimumLocalVoters(of: count) else {
        return
      }
      guard chosen.count < count else {
        if rule.isMet(by: chosen, goals: goals) { best = (chosen, cost) }
        return
      }
      for (place, seat) in zip(seats.indices, seats) {
        extend(
          chosen + [seat.node], with: seats[(place + 1)...], cost: (cost.0 + seat.changes, cost.1 + seat.otherVotes))
      }
    }
  }
}
