import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetModel
import QuartetNetwork
import QuartetOperating
import QuartetRights
import QuartetSystem
import QuartetTopology
import QuartetWire

/// What `cluster init` checks and records for a new cluster with TLS, besides its bootstrap.
struct SecureSetUp {
  private let cluster: ClusterFile
  private let client: QuartetClient
  private let invocation: Invocation
  private let caller: Principal
  private let nodes: [NodeDescription]
  /// The goals that the nodes meet.
  private let goals: [SurvivalGoal]
  private let keys: IndexKeys?
  private var row: SetUpRow = SetUpRow()

  /// Returns nil unless the cluster has TLS and is new. Throws if it lacks a protection that the caller has not waived.
  init?(of cluster: ClusterFile, _ client: QuartetClient, _ invocation: Invocation) async throws {
    guard let files = cluster.tls, !invocation.has("--restored") else { return nil }
    var statuses: [NodeStatus] = []
    for node in cluster.nodes { statuses.append(try await client.status(from: node.mapNode)) }
    // An interrupted bootstrap may have no quorum yet, and then nothing can have been stored.
    let isFounded: Bool = 2 * statuses.count { !$0.cluster.isZero } > statuses.count
    if isFounded, try await !Self.isUnused(client, statuses) { return nil }

    self.cluster = cluster
    self.client = client
    self.invocation = invocation
    caller = try TLSCredentials(files).name.principal
    let topology: TopologyFile? = invocation.text("--topology").flatMap { try? TopologyFile(reading: $0) }
    nodes =
      topology?.cluster.nodes
      ?? statuses.compactMap { status in
        guard let id = NodeID(status.node), let nation = Nation(status.nation), let supplier = Supplier(status.supplier)
        else { return nil }
        return NodeDescription(id: id, nation: nation, supplier: supplier)
      }
    let wanted: [SurvivalGoal] = topology?.goals.flatMap { $0.isEmpty ? nil : $0 } ?? [SurvivalGoal(.supplier)]
    let description: ClusterDescription = ClusterDescription(nodes: nodes)
    try MembershipChange.checkLabels(of: description, for: wanted)
    goals = wanted.filter(description.electorate.survives)
    keys =
      IndexKeyFile.path(in: invocation) == nil
      ? nil : try IndexKeyFile(invocation, cluster: cluster, usesTLS: true).keys

    var risks: [String: String] = [:]
    for goal in wanted {
      risks.merge(description.electorate.shortfalls(of: goal).map { $0.risk(to: goal) }) { first, _ in first }
    }
    try MembershipRiskAssessment.requireAcceptance(of: risks, in: invocation.text("--accept-loss-of") ?? "")
    row.acceptedLosses = risks.keys.sorted()
    row.backupSuppliers = try invocation.integer("--backup-suppliers", in: 0...2) ?? row.backupSuppliers
    let writers: Int = Set(statuses.filter { $0.facts.backup != nil }.map(\.supplier)).count
    guard writers >= row.backupSuppliers else {
      throw CommandFailure(
        .notApplied, "noBackups",
        "no cluster was created, because \(writers == 0 ? "no node" : "only one supplier") writes backups. Give "
          + "'backups' to nodes of two suppliers in the topology, and start them with those settings. To proceed "
          + "anyway, add --backup-suppliers \(writers)")
    }
  }

  /// Whether a cluster has neither grants nor data, as after an `init` that was interrupted.
  private static func isUnused(_ client: QuartetClient, _ statuses: [NodeStatus]) async throws -> Bool {
    guard statuses.allSatisfy({ $0.cluster.isZero || $0.facts.lacksGrants }) else { return false }
    // A nation that is only bound to its keys has two rows.
    let query: RangeQuery = RangeQuery(range: .all, limit: 3, keysOnly: true)
    for nation in Nation.allCases {
      let rows: [KeyValue] = try await client.keyspace(nation).range(query).value.items
      guard rows.isEmpty || rows.count == 2 && rows[0].key == IndexKeys.sealKey else { return false }
    }
    return true
  }

  var lines: [String] {
    [
      "\(caller) is its administrator.",
      keys == nil
        ? "It stores no patient until you \(KeyBindings.bindingAdvice)." : "The nations are bound to the key file.",
    ]
  }

  /// Records everything in the bootstrapped cluster. The grant comes last, so that a repeat finds any step undone.
  func run(rulesBeside found: ClusterDiscovery.Found?, _ timeout: Interval) async throws {
    if let keys { _ = try await StoreContext(client, secrets: keys).allowingEachRead(timeout).sealIndexKeys() }
    let grant: ControlRows.Change = .grant(caller.description, roles: [Role.administrator.name])
    if let found { try MasterRules(beside: found, console: invocation.console).start(with: [grant]) }
    // The first elections may still be under way.
    let isPassing: (any Error) -> Bool = { ($0 as? OperatingError)?.kind == .unavailable }
    try await Polling.retry(until: Clock.now() + timeout, every: .milliseconds(100), if: isPassing) {
      try await recordLabels()
    }
    let editor = try await ControlEditor(client)
    let revision: Revision = try await editor.write([.goals(goals), .setUp(row), grant], as: caller)
    // A node that has not adopted this grant yet would refuse the next one as a first grant.
    _ = try? await editor.nodesBehind(revision)
  }

  private func recordLabels() async throws {
    guard nodes.contains(where: { !$0.labels.isEmpty }) else { return }
    let (change, _) = try await MembershipChange.plan(client, cluster, credentials: { nil }) {
      for node in nodes { try $0.roster.describe(node) }
    }
    try await change.watch(try await change.write(accepting: [])) { _ in }
  }
}
