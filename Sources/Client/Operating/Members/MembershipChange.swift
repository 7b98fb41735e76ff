import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetNetwork
import QuartetTopology
import QuartetWire

/// One change of members: planned from the rows and from what the nodes answer, judged, written, watched.
struct MembershipChange {
  let client: QuartetClient
  let record: ClusterRecord
  let before: Roster
  var roster: Roster
  var goals: [SurvivalGoal]

  /// - Parameter asksFirst: on a terminal, ask before a node is removed or a goal lowered.
  static func run(
    _ invocation: Invocation, asksFirst: Bool = false, plan: (inout MembershipChange) async throws -> Void
  ) async throws -> ExitCode {
    try await invocation.withClient { client, file in
      do {
        var change = try MembershipChange(client, try await ClusterRecord(client, file))
        try await plan(&change)
        try change.refuseNamesForOlderNodes()
        try await Newcomer.refuseRevoked(change.admitted.map(\.node), Set(change.record.rows.revoked.keys), invocation)
        return try await change.carryOut(invocation, file, asksFirst: asksFirst)
      } catch let error where error is Roster.Refusal || error is RowError || error is GroupGoal.Fault {
        throw CommandFailure.refused("\(error)")
      }
    }
  }

  init(_ client: QuartetClient, _ record: ClusterRecord) throws {
    self.client = client
    self.record = record
    let founded = Dictionary(uniqueKeysWithValues: record.genesis.groups.map { ($0.keyspace, $0.configuration) })
    // Not from the cluster file: this command may reach the nodes by other addresses than they reach each other.
    let told = record.view.nodes.compactMap(\.status).filter { $0.cluster == record.genesis.cluster }
    let known =
      told.flatMap { status in (status.detail?.members ?? []).filter { $0.name != status.node } }
      + record.view.nodes.map(\.file.mapNode) + record.genesis.nodes
    before = try Roster(record.rows, founded: founded) { id in
      known.first { $0.name == id.name }.map { ($0.client, $0.peer, $0.http) } ?? ("", "", "")
    }
    roster = before
    goals = record.rows.goals
  }

  /// The blank nodes that join.
  var admitted: [NodeRow] { roster.members.filter { before.nodes[$0.node.id]?.store != $0.store } }
  private var removed: [String] {
    before.members.filter { roster.nodes[$0.node.id]?.state != .member }.map(\.node.id.name)
  }

  // MARK: Plans

  mutating func replace(_ old: NodeID, by address: String?) async throws {
    if roster.nodes[old]?.state == .removed, let address { return try await add(at: address) }
    let row = try roster.member(old)
    let listed = record.view.nodes.first { $0.file.name == old.name }?.file.client ?? row.node.clientAddress
    let new = try await Newcomer(at: address ?? listed, client)
    guard new.node.id == old else {
      guard address != nil else {
        throw CommandFailure.refused(
          "at \(listed) answers \(new.node.id); if it is to replace \(old), add --by \(listed)")
      }
      guard roster.nodes[new.node.id]?.state != .member else {
        throw CommandFailure.refused("\(new.node.id) is a member already, so it cannot replace \(old)")
      }
      try admit(new, as: new.node)
      return try roster.remove(old)
    }
    // The command is being repeated.
    if new.store == row.store, !row.replaced.isEmpty, address == nil || address == listed,
      new.serves || !record.view.changes.isEmpty
    {
      return
    }
    let isAsBefore = new.node.clientAddress == row.node.clientAddress && new.matches(row.node)
    try admit(new, as: new.described(labels: isAsBefore ? row.node.labels : []))
  }

  mutating func add(at address: String) async throws {
    let new = try await Newcomer(at: address, client)
    guard let row = roster.nodes[new.node.id], row.state == .member else { return try admit(new, as: new.node) }
    guard row.store == new.store, row.node.clientAddress == address else {
      throw CommandFailure.refused(
        "the cluster has a node \(new.node.id): give the new one another name, or use 'quartet cluster replace'")
    }
  }

  mutating func remove(_ node: NodeID) throws {
    if roster.nodes[node]?.state != .removed { try roster.remove(node) }
  }

  mutating func apply(_ file: TopologyFile) async throws {
    for node in file.cluster.nodes {
      guard let row = roster.nodes[node.id], row.state == .member else {
        try admit(try await Newcomer(at: node.clientAddress, client), as: node)
        continue
      }
      // A member that is down keeps its place.
      let isMoved = node.clientAddress != row.node.clientAddress || node.peerAddress != row.node.peerAddress
      let new = try? await Newcomer(at: node.clientAddress, client)
      if let new, new.store != row.store {
        try admit(new, as: node)
      } else if isMoved, new?.node.peerAddress != node.peerAddress {
        throw CommandFailure.refused(
          "\(node.id) does not listen at the file's addresses: correct the file, or restart the node with them first")
      } else {
        try roster.describe(node)
      }
    }
    for row in roster.members where file.cluster.node(row.node.id) == nil { try roster.remove(row.node.id) }
    goals = file.goals ?? goals
  }

  private mutating func admit(_ new: Newcomer, as node: NodeDescription) throws {
    guard new.matches(node) else {
      throw CommandFailure.refused(
        "at \(node.clientAddress) answers \(Self.text(new.node)), not \(Self.text(node)): correct the file or its settings"
      )
    }
    let voters = record.view.keyspaces.compactMap(\.leader?.group).flatMap { $0.voters + $0.outgoing }
    if roster.nodes[node.id]?.state == .removed, voters.contains(node.id.name) {
      throw CommandFailure.refused(
        "\(node.id) is being removed and still votes: keep it running until that has ended, or use another name")
    }
    if let row = roster.nodes[node.id], row.state == .member, new.store == row.store || isHeard(row) {
      guard record.view.revoked[node.id.name] == nil else {
        throw CommandFailure.refused(
          "at \(node.clientAddress) answers the revoked \(node.id) itself: start a blank node on another machine, "
            + "and give its address")
      }
      throw CommandFailure.refused(
        "\(node.id) still runs with its old store: stop it, and start the new node with an empty data directory")
    }
    guard new.isBlank else {
      throw CommandFailure.refused("\(node.id) holds data of a cluster: start it with an empty data directory")
    }
    try roster.admit(node, store: new.store)
  }

  /// Whether a store still takes part. One that only answers this command, such as a revoked one, does not.
  private func isHeard(_ row: NodeRow) -> Bool {
    let name = row.node.id.name
    return record.view.node(name)?.status?.store ?? row.store == row.store && record.view.isHeard(name)
  }

  // MARK: Carrying it out

  /// What changes, a line each.
  private var steps: [String] {
    var lines: [String] = []
    for (id, row) in roster.nodes.sorted(by: { $0.key < $1.key }) where before.nodes[id] != row {
      let old = before.nodes[id]
      if row.state != .member {
        lines.append("remove \(Self.text(row.node))")
      } else if old?.store == row.store {
        lines.append("record the addresses and labels of \(id), at \(row.node.clientAddress)")
      } else {
        let verb = old?.state == .member ? "replace the store of" : "add"
        lines.append("\(verb) \(Self.text(row.node)) at \(row.node.clientAddress)")
        if row.node.labels.isEmpty, before.members.contains(where: { !$0.node.labels.isEmpty }) {
          lines.append("leave \(id) without labels; 'quartet cluster apply' records them")
        }
      }
    }
    guard goals != record.rows.goals else { return lines }
    return lines + [goals.isEmpty ? "drop all goals" : "survive \(goals.map(\.description).joined(separator: "; "))"]
  }

  /// A node of protocol 2 cannot dial a host name, so it would never send to the member that has one.
  private func refuseNamesForOlderNodes() throws {
    let older = record.view.nodes.filter { node in
      node.status?.detail?.facts == nil && roster.members.contains { $0.store == node.status?.store }
    }
    let named = roster.members.map(\.node).filter { $0 != before.nodes[$0.id]?.node }
      .flatMap { [$0.peerAddress, $0.clientAddress] }.first { HostAndPort($0)?.isName == true }
    guard let named, !older.isEmpty else { return }
    throw CommandFailure.refused(
      "upgrade \(WriteProblem.list(older.map(\.name))) first: the program there cannot dial a host name such as \(named)"
    )
  }

  private static func text(_ node: NodeDescription) -> String {
    "\(node.id) (\(node.nation), supplier \(node.supplier))"
  }

  private func carryOut(_ invocation: Invocation, _ file: ClusterFile, asksFirst: Bool) async throws -> ExitCode {
    let verdict = try ChangeVerdict(self)
    let steps = steps
    if !invocation.isJSON {
      let plan =
        steps.isEmpty
        ? ["Nothing new: the cluster has these nodes and their present stores on record."] : steps.map { "Plan: \($0)" }
      for line in plan + verdict.lines { invocation.console.line(line) }
    }
    let losses = try verdict.accepted(invocation.text("--accept-loss-of") ?? "")
    var state = "planned"
    if !invocation.has("--plan") {
      if asksFirst {
        try Confirmation(removed: removed, goalsBefore: record.rows.goals, goalsAfter: goals).obtain(invocation.console)
      }
      var changes = steps.isEmpty && losses.isEmpty ? [] : try roster.changes(accepting: losses)
      if goals != record.rows.goals { changes.append(.goals(goals)) }
      let revision = changes.isEmpty ? .zero : try await record.write(changes, client)
      state = "recorded"
      if !invocation.has("--no-wait") {
        try await ChangeWatch(members: roster.members, revision: revision).run(client, record.view, invocation.console)
        state = "done"
      }
    }
    if invocation.isJSON {
      invocation.console.json([
        "state": .string(state), "steps": .array(steps.map { .string($0) }), "margin": .string(verdict.margin),
        "members": .array(roster.members.map { .string($0.node.id.name) }),
        "not_working": .array(verdict.lost.map { .string($0) }),
      ])
    } else if state == "recorded" {
      invocation.console.line("Recorded. 'quartet cluster status' shows how far the nodes are.")
    } else if state == "done" {
      for line in closingLines(file, lost: verdict.lost) { invocation.console.line(line) }
    }
    return .ok
  }

  private func closingLines(_ file: ClusterFile, lost: [String]) -> [String] {
    let working = roster.members.map(\.node.id.name).filter { !lost.contains($0) }
    var done = "Done: \(WriteProblem.list(working)) \(working.count == 1 ? "votes" : "vote") in every keyspace."
    if !lost.isEmpty {
      done += " \(WriteProblem.list(lost)) \(lost.count == 1 ? "is" : "are") still to be replaced or brought back."
    }
    var lines = [done] + removed.map { "\($0) may be switched off. Its disk still holds the data: erase it." }
    if Set(file.nodes.map(\.client)) != Set(roster.members.map(\.node.clientAddress)) {
      lines.append(
        "Clients learn of this from any node. Update your cluster file and their lists of nodes all the same.")
    }
    return lines
  }
}
