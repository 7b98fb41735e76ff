package import QuartetAdministration
import QuartetBase
import QuartetRaft
package import QuartetTopology
import QuartetWire

/// Assesses the risks of a membership change: survival goals that it breaks, and failures that the cluster tolerates
/// before it but not afterwards. The operator must accept each risk with `--accept-loss-of`.
package struct MembershipRiskAssessment {
  /// An explanation of each risk, keyed by the name that `--accept-loss-of` takes, such as "supplier B".
  private var costs: [String: String] = [:]
  /// The nodes, suppliers and nations whose loss would stop writes even before the change. Leaders pause a change until
  /// its risks are accepted, so these existing risks are recorded as accepted without asking the operator.
  private var existingLosses: Set<NamedLoss> = []
  private let members: [NodeDescription]
  private let outlook: FaultToleranceForecast

  package init(_ change: MembershipChange) throws {
    members = change.roster.voters.map(\.node)
    let moved = change.roster.members.filter { row in
      let old = change.before.nodes[row.node.id]?.node
      return old?.peerAddress != row.node.peerAddress || old?.clientAddress != row.node.clientAddress
    }
    outlook = FaultToleranceForecast(
      view: change.record.view, members: change.roster.voters, arriving: Set((change.admitted + moved).map(\.store)),
      placed: change.placedVoters)
    if let problem = ClusterDescription(nodes: members).problems.first { throw OperatingError.refused(problem) }
    for keyspace in change.record.view.keyspaces { try forecast(keyspace, change) }
    let before = Electorate(voters: change.before.voters.map { Voter($0.node) })
    for goal in change.goals {
      // Report a violation of the survival goal only if the change introduces it or makes it worse. Otherwise a
      // violation that the operator accepted earlier would block the replacement of a node.
      let known = change.record.rows.goals.contains(goal) ? before.shortfalls(of: goal) : []
      for new in electorate.shortfalls(of: goal)
      where !known.contains(where: { $0.value == new.value && $0.votes - $0.mayLose >= new.votes - new.mayLose }) {
        let (name, text) = new.risk(to: goal)
        costs[name] = text
      }
    }
  }

  private mutating func forecast(_ keyspace: KeyspaceHealth, _ change: MembershipChange) throws {
    // Refuse if there is no leader: to recover, the group may need the very replica that this change would remove.
    guard let voters = keyspace.leader?.group.voters else {
      let cause =
        change.record.view.cutOffKeyspaces.contains(keyspace.name)
        ? "has a local quorum and is unreachable, so members cannot change until it reconnects" : "has no leader"
      throw OperatingError(
        .unavailable, "unavailable", "\(keyspace.name) \(cause); see 'quartet cluster status', then try again")
    }
    var present = try change.before.goal(of: keyspace.name).members
    for place in present.indices {
      let votes = voters.contains(present[place].node.name)
      if !votes || keyspace.home != nil { present[place].role = votes ? .voter : .learner }
    }
    // Removed nodes may still vote. The metadata no longer has their replica ids, so make some up: the forecast only
    // needs them to be distinct.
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
    // `.newcomers` means that a node added by an earlier change is not ready yet. Allow this change anyway: it will
    // wait, and `quartet cluster status` shows for which node.
    case nil, .newcomers: break
    case let obstacle?: throw OperatingError.refused("in \(keyspace.name) the change could not complete: \(obstacle)")
    }
    existingLosses.formUnion(forecast.existingLosses)
    // Name the keyspace if it has a local quorum, because its voters, and so its risks, differ from the others'.
    let scope = keyspace.home == nil ? "" : " in \(keyspace.name)"
    for loss in forecast.losses.subtracting(forecast.existingLosses) {
      costs["\(loss)"] = "the loss of \(loss) would stop writes\(scope), whereas the cluster tolerates it now"
    }
  }

  private var electorate: Electorate { Electorate(voters: members.map { Voter($0) }) }

  package var margin: String { outlook.margin?.text ?? "nothing" }
  /// The members that are out of service, and that the change does not replace or remove.
  package var lost: [String] { outlook.lost }

  package var lines: [String] {
    let tolerated: Int = (members.count - 1) / 2
    let failures: String = tolerated == 1 ? "1 failure" : "\(tolerated) failures"
    let even =
      "\(members.count) voters tolerate \(failures), the same as \(members.count - 1) voters would; "
      + "consider adding a voter."
    return ["Afterwards, writes survive the loss of: \(margin)"]
      + (lost.isEmpty ? [] : ["This does not count \(WriteProblem.list(lost)), which will still be out of service."])
      + (members.count.isMultiple(of: 2) ? [even] : [])
  }

  /// Throws unless `list`, the value of `--accept-loss-of`, names every risk in `costs`. Returns the names in the list.
  @discardableResult
  package static func requireAcceptance(of costs: [String: String], in list: String) throws(OperatingError) -> [String]
  {
    let named = list.lowercased().split(separator: ",").map {
      $0.split { $0.isWhitespace || $0 == "=" || $0 == ":" }.joined(separator: " ")
    }
    let open = costs.filter { !named.contains($0.key.lowercased()) }.sorted { $0.key < $1.key }
    guard open.isEmpty else {
      throw OperatingError(
        .notApplied, "lossNotAccepted",
        "nothing was changed, because\n" + open.map { "  \($0.value)\n" }.joined()
          + "To proceed anyway, add --accept-loss-of '\(costs.keys.sorted().joined(separator: ", "))'")
    }
    return named
  }

  /// Returns the losses to record as accepted. Throws unless `list` names every risk.
  package func accepted(_ list: String) throws(OperatingError) -> [NamedLoss] {
    let named: [String] = try Self.requireAcceptance(of: costs, in: list)
    // Pass on everything that the operator listed in `--accept-loss-of`, even if this command saw no need for it. The
    // leaders make their own assessment and may find more risks, for example if a node answers but lags.
    let possible = members.flatMap { [NamedLoss.node($0.id), .supplier($0.supplier), .nation($0.nation)] }
    return Array(existingLosses.union(costs.keys.compactMap { NamedLoss($0) }))
      + possible.filter { named.contains("\($0)".lowercased()) }
  }
}

extension Electorate.Shortfall {
  /// The name that `--accept-loss-of` takes, and an explanation.
  package func risk(to goal: SurvivalGoal) -> (name: String, text: String) {
    ("\(dimension) \(value.isEmpty ? "unset" : value)", "the goal '\(goal)' would not be met: \(self)")
  }
}
