package import QuartetAdministration
import QuartetBase
import QuartetRaft
import QuartetTopology
import QuartetWire

/// What a change of members costs: goals that it breaks, and losses that the cluster can bear now and not afterwards.
package struct ChangeVerdict {
  /// Why each loss must be accepted, by its name.
  private var costs: [String: String] = [:]
  /// Losses that would stop writes already. They cost nothing, but leaders wait unless the rows accept them.
  private var existingLosses: Set<NamedLoss> = []
  private let members: [NodeDescription]
  private let outlook: ChangeOutlook

  package init(_ change: MembershipChange) throws {
    members = change.roster.voters.map(\.node)
    let moved = change.roster.members.filter { row in
      let old = change.before.nodes[row.node.id]?.node
      return old?.peerAddress != row.node.peerAddress || old?.clientAddress != row.node.clientAddress
    }
    outlook = ChangeOutlook(
      view: change.record.view, members: change.roster.voters, arriving: Set((change.admitted + moved).map(\.store)),
      placed: change.placedVoters)
    if let problem = ClusterDescription(nodes: members).problems.first { throw OperatingError.refused(problem) }
    for keyspace in change.record.view.keyspaces { try forecast(keyspace, change) }
    let before = Electorate(voters: change.before.voters.map { Voter($0.node) })
    for goal in change.goals {
      // What was accepted once must not stand in the way of replacing a node.
      let known = change.record.rows.goals.contains(goal) ? before.shortfalls(of: goal) : []
      for new in electorate.shortfalls(of: goal)
      where !known.contains(where: { $0.value == new.value && $0.votes - $0.mayLose >= new.votes - new.mayLose }) {
        costs["\(new.dimension) \(new.value.isEmpty ? "unset" : new.value)"] = "the goal '\(goal)' breaks: \(new)"
      }
    }
  }

  private mutating func forecast(_ keyspace: KeyspaceHealth, _ change: MembershipChange) throws {
    // Without a leader the group may need the very store that this change would shut out.
    guard let voters = keyspace.leader?.group.voters else {
      let cause =
        change.record.view.cutOffKeyspaces.contains(keyspace.name)
        ? "is ruled at home and out of touch, and members change only when it is back" : "has no leader"
      throw OperatingError(
        .unavailable, "unavailable", "\(keyspace.name) \(cause); see 'quartet cluster status', then repeat")
    }
    var present = try change.before.goal(of: keyspace.name).members
    for place in present.indices {
      let votes = voters.contains(present[place].node.name)
      if !votes || keyspace.home != nil { present[place].role = votes ? .voter : .learner }
    }
    // Removed nodes may still vote. The rows lack their replica ids, and the forecast only needs distinct ones.
    for row in change.before.nodes.values where row.state != .member && voters.contains(row.node.id.name) {
      present.append(
        Member(
          replica: ReplicaID(.max - UInt64(present.count)), node: row.node.id, store: row.store, role: .voter,
          nation: row.node.nation, supplier: row.node.supplier.name))
    }
    let forecast = Forecast(
      from: Configuration(members: present), to: try change.roster.goal(of: keyspace.name),
      ready: outlook.ready(in: keyspace))
    switch forecast.obstacle {
    // Leaders wait for a new node of an earlier change, and status names it.
    case nil, .newcomers: break
    case let obstacle?: throw OperatingError.refused("in \(keyspace.name) the change could not end: \(obstacle)")
    }
    existingLosses.formUnion(forecast.existingLosses)
    // A keyspace with voters of its own may bear a loss that the others do not.
    let scope = keyspace.home == nil ? "" : " in \(keyspace.name)"
    for loss in forecast.losses.subtracting(forecast.existingLosses) {
      costs["\(loss)"] = "the loss of \(loss) would stop writes\(scope); now it would not"
    }
  }

  private var electorate: Electorate { Electorate(voters: members.map { Voter($0) }) }

  package var margin: String { outlook.margin?.text ?? "nothing" }
  /// The members that do not work, and that the change leaves as they are.
  package var lost: [String] { outlook.lost }

  package var lines: [String] {
    let even = "\(members.count) voters bear no more lost nodes than \(members.count - 1); one more would help."
    return ["May be lost afterwards: \(margin)"]
      + (lost.isEmpty ? [] : ["That is without \(WriteProblem.list(lost)), which the change does not mend."])
      + (members.count.isMultiple(of: 2) ? [even] : [])
  }

  /// The losses to record. Throws unless `list` names every cost.
  package func accepted(_ list: String) throws(OperatingError) -> [NamedLoss] {
    let named = list.lowercased().split(separator: ",").map {
      $0.split { $0.isWhitespace || $0 == "=" || $0 == ":" }.joined(separator: " ")
    }
    let open = costs.filter { !named.contains($0.key.lowercased()) }.sorted { $0.key < $1.key }
    guard open.isEmpty else {
      throw OperatingError(
        .notApplied, "lossNotAccepted",
        "nothing was changed, because\n" + open.map { "  \($0.value)\n" }.joined()
          + "To do it all the same, add --accept-loss-of '\(costs.keys.sorted().joined(separator: ", "))'")
    }
    // Leaders may see a loss that this command does not, for example of a node that answers and lags.
    let possible = members.flatMap { [NamedLoss.node($0.id), .supplier($0.supplier), .nation($0.nation)] }
    return Array(existingLosses.union(costs.keys.compactMap { NamedLoss($0) }))
      + possible.filter { named.contains("\($0)".lowercased()) }
  }
}
