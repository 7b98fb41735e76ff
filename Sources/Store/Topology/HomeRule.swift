public import QuartetBase

/// The wish that a nation has a majority of its keyspace's voters, so that it goes on writing when it is cut off.
public struct HomeRule: Hashable, Sendable {
  public var nation: Nation
  /// Whether the nation must also bear the loss of one of its nodes during a cut.
  public var sparesNode: Bool

  public init(_ nation: Nation, sparesNode: Bool = false) {
    self.nation = nation
    self.sparesNode = sparesNode
  }

  /// Reads a nation, with `+node` for one spare node.
  public init?(word: String) {
    let parts = word.lowercased().split(separator: "+", omittingEmptySubsequences: false).map {
      $0.split(whereSeparator: \.isWhitespace).joined(separator: "-")
    }
    guard let nation = Nation(typed: parts[0]) else { return nil }
    guard parts.count == 1 || parts.count == 2 && parts[1] == "node" else { return nil }
    self.init(nation, sparesNode: parts.count == 2)
  }

  /// As ``init(word:)`` reads it.
  public var word: String { "\(nation)" + (sparesNode ? "+node" : "") }

  /// Whether these voters fulfil the wish, and bear the loss of any supplier and of all else that `goals` name.
  /// The loss of the nation itself is excepted.
  public func isMet(by voters: [NodeDescription], goals: [SurvivalGoal]) -> Bool {
    guard voters.count(where: { $0.nation == nation }) >= fewestAtHome(of: voters.count) else { return false }
    let electorate = Electorate(voters: voters.map { Voter($0) })
    return ([SurvivalGoal(.supplier)] + goals).allSatisfy { goal in
      electorate.shortfalls(of: goal).allSatisfy { $0.dimension == .nation && $0.value == nation.description }
    }
  }

  /// Chooses the voters, in order of their names. Returns nil if no three or five of the candidates meet the wish.
  ///
  /// Five are better than three. Then the fewest changes count, then the fewest votes elsewhere, and then the names.
  ///
  /// - Parameters:
  ///   - present: who votes now.
  ///   - otherVotes: in how many other ruled keyspaces each node votes.
  ///   - silent: the nodes that do not answer. They get a new vote only if nothing else meets the wish. They lose
  ///     theirs only if the voters must change anyway.
  public func voters(
    among candidates: [NodeDescription], goals: [SurvivalGoal], present: Set<NodeID>, otherVotes: [NodeID: Int] = [:],
    silent: Set<NodeID> = []
  ) -> [NodeDescription]? {
    let fit = candidates.filter { present.contains($0.id) || !silent.contains($0.id) }
    func seats(_ nodes: [NodeDescription], avoiding avoided: Set<NodeID>) -> [Seat] {
      nodes.sorted { $0.id < $1.id }.map { node in
        // One silent voter is worse than a change of all five.
        let changes = (present.contains(node.id) ? 0 : 1) + (avoided.contains(node.id) ? 6 : 0)
        return Seat(node: node, changes: changes, otherVotes: otherVotes[node.id] ?? 0)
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

  private func cheapest(of seats: [Seat], goals: [SurvivalGoal]) -> [NodeDescription]? {
    for count in [5, 3] {
      var search = Search(rule: self, goals: goals, count: count)
      search.extend([], with: seats[...], cost: (0, 0))
      if let best = search.best { return best.voters }
    }
    return nil
  }

  private func fewestAtHome(of count: Int) -> Int { Electorate.quorum(of: count) + (sparesNode ? 1 : 0) }

  private struct Seat {
    let node: NodeDescription
    let changes: Int
    let otherVotes: Int
  }

  /// Goes through the sets of one size in order of their names, and keeps the first of the cheapest.
  private struct Search {
    let rule: HomeRule
    let goals: [SurvivalGoal]
    let count: Int
    var best: (voters: [NodeDescription], cost: (Int, Int))?

    mutating func extend(_ chosen: [NodeDescription], with seats: ArraySlice<Seat>, cost: (Int, Int)) {
      if let best, best.cost <= cost { return }
      guard chosen.count(where: { $0.nation != rule.nation }) <= count - rule.fewestAtHome(of: count) else { return }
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
