import QuartetAdministration
import QuartetEncounters
import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetClient
import QuartetOperating
import QuartetSystem
import QuartetTopology
import Synchronization
import QuartetWire

/// From started processes to a cluster that serves and has encounters in it.
struct DevStartup: Sendable {
  let plan: DevPlan
  let nodes: [ClusterFile.Node]
  let console: Console
  let dead: DeadNodes

  struct Summary: Sendable {
    var encounters: Int
    /// More than `encounters` while the rest is being loaded.
    var wanted: Int
    var keyspaces: [String]
    var took: Interval
    /// The secret of a token for a restored cluster with TLS.
    var token: String?
  }

  /// The nodes whose processes have ended: nobody waits for them.
  final class DeadNodes: Sendable {
    private let names = Mutex<[String]>([])
    func set(_ name: String, isDead: Bool) {
      names.withLock { names in
        names.removeAll { $0 == name }
        if isDead { names.append(name) }
      }
    }
    func contains(_ name: String) -> Bool { names.withLock { $0.contains(name) } }
  }

  private static let listenTimeout = Interval.seconds(30)
  private static let leaderTimeout = Interval.seconds(60)

  /// - Parameter ready: is called once, when the cluster can be used. The loading may go on after it.
  func run(ready: @escaping @Sendable (Summary) -> Void) async throws {
    let begun = Clock.now()
    try await waitUntilListening()
    let client = try QuartetClient(
      nodes: nodes.map(\.client),
      options: QuartetClient.Options(name: "quartet dev", timeout: .seconds(10), tls: plan.certificates?.person))
    defer { client.close() }
    try await found(client)
    let token = try await DevAccess(plan, console: console)?.grant(client, at: nodes, timeout: Self.leaderTimeout)
    let keyspaces = try await waitForLeaders(client)
    try await place(client)
    if plan.certificates != nil, plan.indexKeysFile != nil {
      _ = try await StoreContext(client, secrets: plan.indexKeys).allowingEachRead(Self.leaderTimeout).sealIndexKeys()
    }
    if plan.encrypts {
      _ = try await StoreContext(client, secrets: plan.indexKeys).allowingEachRead(.seconds(30)).encrypt()
      console.progress("the encounters are encrypted", isMilestone: true)
    }
    async let calls: Void = DevCalls(console: console).run(
      perMinute: plan.callsPerMinute, in: StoreContext(client, secrets: plan.indexKeys))
    try await load(client) { count in
      ready(Summary(encounters: count, wanted: plan.encounters, keyspaces: keyspaces, took: Clock.now() - begun, token: token))
    }
    await calls
  }

  private func waitUntilListening() async throws {
    var waiting = nodes
    try await Polling.wait(until: Clock.now() + Self.listenTimeout, every: .milliseconds(25)) {
      waiting.removeAll { node in
        dead.contains(node.name) || TCPProbe.answers(node.client, within: .milliseconds(100))
      }
      console.progress(
        "\(nodes.count - waiting.count) of \(nodes.count) nodes listening", isMilestone: waiting.isEmpty)
      return waiting.isEmpty
    }
    guard waiting.isEmpty else {
      throw CommandFailure(
        .unavailable, "notListening",
        "after \(Self.listenTimeout.milliseconds / 1_000) s these nodes are not listening: "
          + waiting.map(\.name).joined(separator: ", ") + "; their logs are in \(plan.layout.directory)")
    }
    if nodes.allSatisfy({ dead.contains($0.name) }) {
      throw CommandFailure(.unreachable, "noNode", "no node is running; the logs are in \(plan.layout.directory)")
    }
  }

  /// A cluster that was founded before needs nothing, even if not all of its nodes are up.
  private func found(_ client: QuartetClient) async throws {
    var unfounded: [String] = []
    for node in nodes where !dead.contains(node.name) {
      if try await client.identity(from: node.mapNode).genesis.isEmpty { unfounded.append(node.name) }
    }
    guard !unfounded.isEmpty else { return }
    let isFounded = nodes.contains { !dead.contains($0.name) && !unfounded.contains($0.name) }
    do {
      if let missing = nodes.first(where: { dead.contains($0.name) }) {
        throw CommandFailure(
          .unavailable, "nodeMissing", "the cluster cannot be bootstrapped without \(missing.name), which has exited; see its log")
      }
      var founder = ClusterFounder(nodes: nodes.map(\.mapNode), tls: plan.certificates?.person)
      founder.restoration = try await FoundingCheck.restoration(of: nodes, client)
      let genesis = try await founder.found()
      console.progress("cluster \(genesis.cluster) is bootstrapped", isMilestone: true)
    } catch {
      // A founding that was interrupted is completed above. A node that has lost its data since takes no part, and that is
      // no reason to stop those that have theirs.
      guard isFounded else { throw error }
      console.say("\(unfounded.joined(separator: ", ")) belongs to no cluster; the others keep running: \(CommandFailure(error).message)")
    }
  }

  /// Does what `cluster apply` does for `ruled-at-home`, `survives` and labels, unless the cluster has them already.
  private func place(_ client: QuartetClient) async throws {
    guard let (wantedRules, wantedGoals) = plan.placement else { return }
    let rows: ControlRows = try await ControlEditor(client).rows
    let rules: [HomeRule] = wantedRules.isEmpty ? rows.homeRules : wantedRules
    let goals: [SurvivalGoal] = wantedGoals ?? rows.goals
    let relabelled: [NodeDescription] = plan.topology.cluster.nodes.filter { node in
      guard let row = rows.nodes[node.id] else { return !node.labels.isEmpty }
      return row.state == .member && row.node.labels != node.labels
    }
    guard rows.homeRules != rules || rows.goals != goals || !relabelled.isEmpty else { return }
    let credentials = { [plan] in try plan.certificates.map { try TLSCredentials($0.person) } }
    let (change, verdict) = try await MembershipChange.plan(client, ClusterFile(nodes: nodes), credentials: credentials) {
      $0.roster.goals = goals
      $0.roster.homeRules = rules
      for node in relabelled { try $0.roster.describe(node) }
    }
    // A goal that the nodes do not meet is recorded all the same, so that status shows it. Only new voters carry a risk.
    let accepted: [NamedLoss] = rows.homeRules == rules ? [] : try verdict.accepted("")
    try await change.watch(try await change.write(accepting: accepted)) { _ in }
    if !rules.isEmpty {
      console.progress("nations with a local quorum: \(rules.map(\.word).joined(separator: ", "))", isMilestone: true)
    }
    for goal in goals where !plan.topology.cluster.electorate.survives(goal) {
      console.warn("these nodes do not meet the goal '\(goal.word)'")
    }
  }

  private func waitForLeaders(_ client: QuartetClient) async throws -> [String] {
    let deadline = Clock.now() + Self.leaderTimeout
    let names = ClusterFounder.keyspaces.map(\.name)
    for (position, name) in names.enumerated() {
      do {
        try await Polling.retry(until: deadline, every: .milliseconds(50), if: { _ in !Task.isCancelled }) {
          let query = RangeQuery(range: .all, limit: 1, keysOnly: true)
          _ = try await client.keyspace(name).range(query, options: ReadOptions(timeout: .seconds(5)))
        }
      } catch let error as QuartetError where !Task.isCancelled {
        // The error's own message gives the time of the last attempt alone.
        let last = CommandFailure(error)
        throw CommandFailure(
          last.exit, last.code,
          "after \(Self.leaderTimeout.milliseconds / 1_000) s the keyspace \(name) does not answer; the nodes' logs "
            + "are in \(plan.layout.directory). The last attempt failed with: \(last.message)")
      }
      console.progress(
        "\(position + 1) of \(names.count) keyspaces have a leader and answer", isMilestone: position + 1 == names.count
      )
    }
    return names
  }

  /// - Parameter enough: is called once, with a count of encounters with which the cluster can be announced.
  private func load(_ client: QuartetClient, enough: @escaping @Sendable (Int) -> Void) async throws {
    let wanted = plan.encounters
    let isTold = Atomic(false)
    let loader = EncounterLoader(client: client, indexKeys: plan.indexKeys) { count in
      // After the page, a line that is redrawn would run into the messages about nodes.
      guard count == wanted || !isTold.load(ordering: .relaxed) else { return }
      console.progress("\(count) of \(wanted) encounters loaded", isMilestone: count == wanted)
      guard !plan.loadsAllFirst, count >= DevTour.encountersNeeded else { return }
      if !isTold.exchange(true, ordering: .relaxed) { enough(count) }
    }
    let there = try await loader.loaded()
    if there < wanted {
      try await loader.load(from: there, to: wanted)
    } else if there > 0 {
      console.progress("\(there) encounters are already loaded", isMilestone: true)
    }
    if !isTold.load(ordering: .relaxed) { enough(max(there, wanted)) }
  }
}
