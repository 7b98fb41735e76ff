import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetNetwork
import QuartetTopology
import QuartetWire

/// Waits until every keyspace has completed a recorded membership change, and reports the progress meanwhile.
struct MembershipChangeWatcher {
  let members: [NodeRow]
  let voters: [NodeRow]
  /// The revision at which the change was written to the cluster metadata.
  let revision: Revision
  /// The desired voters of each keyspace that has a local quorum.
  var placed: [String: Set<String>] = [:]
  /// The keyspaces not to wait for, because a partition keeps the change from reaching them.
  var skipped: [String] = []

  private func wanted(in keyspace: String) -> Set<String> { placed[keyspace] ?? Set(voters.map(\.node.id.name)) }

  func run(_ client: QuartetClient, _ first: ClusterView, say: (String) -> Void) async throws {
    _ = try await watch(client, first, say: say) { _ in false }
  }

  /// Waits until the `leaving` nodes no longer vote. It does not wait for the whole desired membership, because that
  /// can include an earlier, unfinished change that may never complete.
  /// - Returns: what the leaders still wait for.
  func run(
    _ client: QuartetClient, _ first: ClusterView, untilGone leaving: Set<String>, say: (String) -> Void
  ) async throws -> [String] {
    try await watch(client, first, say: say) { waitsOnlyForOthers(than: leaving, in: $0) }.changes
  }

  func waitsOnlyForOthers(than leaving: Set<String>, in view: ClusterView) -> Bool {
    let keyspaces = view.keyspaces.filter { !skipped.contains($0.name) }
    return keyspaces.contains { $0.voters != wanted(in: $0.name) }
      && keyspaces.allSatisfy { $0.leader != nil && $0.voters.isDisjoint(with: leaving) }
  }

  private func watch(
    _ client: QuartetClient, _ first: ClusterView, say: (String) -> Void, until isEnough: (ClusterView) -> Bool
  ) async throws -> ClusterView {
    var view = first
    var pace = ProgressThrottle(at: Clock.now())
    while true {
      view = await ClusterView.ask(client, ClusterFile(nodes: view.nodes.map(\.file)))
      let lines = waits(view)
      if lines.isEmpty || isEnough(view) { return view }
      for line in pace.report(waits: lines, causes: view.revocationWarnings, at: Clock.now()) { say(line) }
      if view.changes.isEmpty, view.writesPossible { try await checkStillWanted(client, view) }
      try await Task.sleep(nanoseconds: 200_000_000)
    }
  }

  private func waits(_ view: ClusterView) -> [String] {
    guard !view.keyspaces.isEmpty else { return ["no node answers"] }
    let lines = view.byKeyspace { keyspace in
      if skipped.contains(keyspace.name) { return "" }
      guard let leader = keyspace.leader else { return "there is no leader" }
      if !keyspace.change.isEmpty { return keyspace.snapshotText ?? keyspace.change }
      let known = leader.status.detail.controlRevision
      return known >= revision && Set(leader.group.voters) == wanted(in: keyspace.name)
        ? "" : "the leader has not begun the change"
    }
    guard lines.isEmpty else { return view.snapshotsFirst(lines) }
    // Also wait for each new voter to learn of its promotion, which happens shortly after the leader knows.
    return view.nodes.filter { node in
      let own = node.status?.groups.filter {
        wanted(in: $0.keyspace).contains(node.name) && !skipped.contains($0.keyspace)
      }
      return voters.contains { $0.store == node.status?.store } && view.isHeard(node.name)
        && own?.allSatisfy { $0.voters.contains(node.name) } == false
    }.map { "\($0.file.name) has not yet received its promotion to voter" }
  }

  private func checkStillWanted(_ client: QuartetClient, _ view: ClusterView) async throws {
    guard let rows = try? await ClusterRecord(client, ClusterFile(nodes: view.nodes.map(\.file))).rows,
      Set(rows.nodes.values.filter { $0.state == .member }.map(\.store)) != Set(members.map(\.store))
    else { return }
    throw OperatingError(
      .partly, "superseded", "a later membership change has superseded this one; see 'quartet cluster status'",
      outcome: .applied)
  }
}
