import QuartetAdministration
import QuartetBase
import QuartetJSON
import QuartetNetwork
import QuartetOperating
import QuartetTopology

/// The steps common to `quartet cluster replace`, `add`, `remove` and `apply`: show the plan, ask for confirmation,
/// record the membership change, and wait for it to complete.
extension MembershipChange {
  /// Plans the membership change that `edit` describes, and carries it out unless `--plan` is given.
  /// - Parameter asksFirst: on a terminal, ask before removing a node, lowering a survival goal or changing a local
  ///   quorum.
  static func run(
    _ invocation: Invocation, asksFirst: Bool = false, edit: (inout MembershipChange) async throws -> Void
  ) async throws -> ExitCode {
    try await invocation.withClient { client, file in
      let (change, verdict) = try await plan(client, file, credentials: invocation.credentials, edit: edit)
      return try await change.carryOut(verdict, invocation, file, asksFirst: asksFirst)
    }
  }

  private func carryOut(
    _ verdict: MembershipRiskAssessment, _ invocation: Invocation, _ file: ClusterFile, asksFirst: Bool
  )
    async throws -> ExitCode
  {
    let steps = steps
    if !invocation.isJSON {
      let plan =
        steps.isEmpty
        ? ["Nothing to change: these nodes are already members, with their current data directories."]
        : steps.map { "Plan: \($0)" }
      for line in plan + verdict.lines + price.map({ "Trade-off: \($0)" }) { invocation.console.line(line) }
    }
    let losses = try verdict.accepted(invocation.text("--accept-loss-of") ?? "")
    var state = "planned"
    if !invocation.has("--plan") {
      if asksFirst {
        let placement =
          (price.isEmpty ? [] : ["This gives a nation a local quorum, with the trade-offs listed above."])
          + nationsLosingLocalQuorum.map { "Afterwards \($0) cannot write when it is cut off." }
        try ConfirmationPrompt(
          removed: removed, goalsBefore: record.rows.goals, goalsAfter: goals, placement: placement
        )
        .obtain(invocation.console)
      }
      let revision = try await write(accepting: losses)
      state = "recorded"
      if !invocation.has("--no-wait") {
        try await watch(revision) { invocation.console.say($0) }
        state = "done"
      }
    }
    if invocation.isJSON {
      var json: JSONValue = [
        "state": .string(state), "steps": .array(steps.map { .string($0) }), "margin": .string(verdict.margin),
        "members": .array(roster.members.map { .string($0.node.id.name) }),
        "not_working": .array(verdict.lost.map { .string($0) }),
      ]
      if !roster.homeRules.isEmpty {
        json.setMember("ruled_at_home", to: .array(roster.homeRules.map { .string($0.word) }))
        json.setMember("price", to: .array(price.map { .string($0) }))
      }
      invocation.console.json(json)
    } else if state == "recorded" {
      invocation.console.line("Recorded. 'quartet cluster status' shows the progress.")
    } else if state == "done" {
      for line in closingLines(file, lost: verdict.lost) { invocation.console.line(line) }
    }
    return .ok
  }

  private func closingLines(_ file: ClusterFile, lost: [String]) -> [String] {
    let working = roster.voters.map(\.node.id.name).filter { !lost.contains($0) }
    var done = "Done: \(WriteProblem.list(working)) \(working.count == 1 ? "votes" : "vote") in every keyspace"
    let ruled = roster.placements.filter(\.isMet)
    done += ruled.isEmpty ? "." : " except those with a local quorum."
    for placement in ruled {
      done += " In \(placement.keyspace), \(WriteProblem.list(placement.voters.map(\.id.name))) vote."
    }
    if !lost.isEmpty {
      done += " \(WriteProblem.list(lost)) \(lost.count == 1 ? "is" : "are") still to be replaced or brought back."
    }
    var lines = [done] + removed.map { "\($0) may be switched off. Its disk still holds the data: erase it." }
    if Set(file.nodes.map(\.client)) != Set(roster.members.map(\.node.clientAddress)) {
      lines.append(
        "Clients learn the new membership from any node, but still update your cluster file and their lists of nodes.")
    }
    return lines
  }
}
