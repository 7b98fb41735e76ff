import QuartetBase
import QuartetJSON
import Testing
import QuartetTopology
import QuartetWire

@testable import QuartetCLI
@testable import QuartetOperating

/// Five nodes as the reference topology has them, in a state that a test chooses.
struct MadeUpCluster {
  static let names = ["england-1", "england-2", "scotland-1", "wales-1", "northern-ireland-1"]
  static let nations = ["england", "england", "scotland", "wales", "northern-ireland"]
  static let suppliers = ["A", "A", "B", "B", "C"]

  var down: Set<String> = []
  /// How long leaders have not heard of those.
  var silence = Interval.seconds(75)
  var notServing: [String: String] = [:]
  var lowOnSpace: Set<String> = []
  /// By node: the keyspace in which its replica is out of service.
  var sick: [String: String] = [:]
  var lag: [String: UInt64] = [:]
  var leaders = ["england": "england-1", "wales": "wales-1"]
  /// By keyspace: why its replicas say that it takes no writes.
  var refusals: [String: String] = [:]
  /// What every node warns of.
  var warnings: [String] = []

  var view: ClusterView {
    ClusterView(
      nodes: Self.names.enumerated().map { position, name in
        let file = ClusterFile.Node(
          name: name, nation: Self.nations[position], supplier: Self.suppliers[position], pid: 100,
          client: "127.0.0.1:\(7400 + 10 * position)", peer: "127.0.0.1:\(7401 + 10 * position)",
          http: "127.0.0.1:\(7402 + 10 * position)")
        return down.contains(name)
          ? NodeAnswer(file: file, status: nil, failure: "connection refused")
          : NodeAnswer(file: file, status: status(position))
      })
  }

  private func status(_ position: Int) -> NodeStatus {
    let name = Self.names[position]
    var status = NodeStatus(
      node: name, nation: Self.nations[position], supplier: Self.suppliers[position], version: "0.1.0",
      store: Identifier(high: 1, low: UInt64(position)), cluster: Identifier(high: 7, low: 7), bootCount: 3,
      pid: UInt32(100 + position), uptime: .seconds(95), memory: 80 << 20, diskFree: 50 << 30, diskUsed: 12 << 20, isLowOnSpace: lowOnSpace.contains(name),
      fsyncAge: .zero, fsyncWorst: .milliseconds(12), sqliteVersion: "3.40.1", hasWALResetFix: false,
      notServing: notServing[name] ?? sick[name].map { "\($0): this replica is out of service" } ?? "",
      peers: Self.names.filter { $0 != name }.map {
        NodeStatus.Peer(node: $0, isConnected: !down.contains($0), refusal: "", roundTrip: .microseconds(150))
      },
      groups: ["wales", "england"].map { group($0, name, position) }, detail: detail)
    status.facts.isDiskFull = notServing[name] == "no disk space left"
    status.facts.replicas = status.groups.map { group in
      NodeStatus.ReplicaFacts(
        group: group.group, serves: notServing[name] == nil && sick[name] != group.keyspace, hasLostEntries: false,
        configurationIndex: 0, heard: group.followers.map(\.node))
    }
    return status
  }

  private var term: UInt64 { Term(era: 1).rawValue + 4 }

  private var detail: NodeStatus.Detail {
    NodeStatus.Detail(
      warnings: warnings,
      groups: [("wales", 4), ("england", 2)].map {
        NodeStatus.GroupDetail(group: GroupID($1), writeRefusal: refusals[$0] ?? "", remembered: 12)
      })
  }

  private func group(_ keyspace: String, _ name: String, _ position: Int) -> NodeStatus.Group {
    let isLeader = leaders[keyspace] == name
    return NodeStatus.Group(
      keyspace: keyspace, group: GroupID(keyspace == "england" ? 2 : 4), replica: ReplicaID(UInt64(position + 1)),
      role: isLeader ? "leader" : sick[name] == keyspace ? "quarantined" : "follower", leader: leaders[keyspace] ?? "", term: term, commit: 120_000,
      applied: 120_000 - (lag[name] ?? 0), lastIndex: 120_000, firstIndex: 2, durableIndex: 120_000, base: 0,
      compacted: 0,
      liveKeys: 6_000, sessions: 1, chainHead: Digest(of: [1]), setHash: Digest(of: [2]),
      lastContact: .milliseconds(20),
      followers: isLeader
        ? Self.names.filter { $0 != name }.map {
          NodeStatus.Follower(
            node: $0, match: 120_000 - (lag[$0] ?? 0), lag: lag[$0] ?? 0,
            lastContact: down.contains($0) ? silence : .milliseconds(20), fsyncAge: .zero,
            state: down.contains($0) ? "probe" : "replicate")
        } : [],
      lag: lag[name] ?? 0, voters: Self.names, outgoing: [])
  }
}

@Suite struct StatusTests {
  @Test("A whole cluster: who leads, what may be lost, nothing to look at")
  func whole() throws {
    try expectGolden(MadeUpCluster().view.text, "status-whole.txt")
  }

  @Test("With a node down it is shown as such with how long, and the margin is narrower")
  func oneDown() throws {
    let view = MadeUpCluster(down: ["scotland-1"]).view
    try expectGolden(view.text, "status-one-down.txt")
    try expectGolden(view.json.text(.pretty) + "\n", "status-one-down.json")
  }

  @Test("An upgrade is not finished while a node is silent or lacks the newest level")
  func commonLevel() throws {
    var nodes = MadeUpCluster().view.nodes
    #expect(throws: Never.self) { try FeatureLevel.common(to: nodes) }
    nodes[3].status?.detail.featureLevel -= 1
    let older = #expect(throws: OperatingError.self) { try FeatureLevel.common(to: nodes) }
    #expect(older?.message == "upgrade wales-1 first")
    nodes[3].status = nil
    let silent = #expect(throws: OperatingError.self) { try FeatureLevel.common(to: nodes) }
    #expect(silent?.message.contains("no answer") == true)
  }

  @Test("The margin counts what is healthy and caught up now")
  func margin() {
    #expect(MadeUpCluster().view.keyspaces.map(\.margin.nodes) == [2, 2])
    #expect(MadeUpCluster(down: ["scotland-1"]).view.keyspaces.map(\.margin.nodes) == [1, 1])
    #expect(MadeUpCluster(lag: ["scotland-1": 90_000]).view.keyspaces.map(\.margin.nodes) == [1, 1])
    #expect(MadeUpCluster(notServing: ["scotland-1": "replaced"]).view.keyspaces.map(\.margin.nodes) == [1, 1])
    #expect(MadeUpCluster(lag: ["scotland-1": 12]).view.keyspaces.map(\.margin.nodes) == [2, 2])
  }

  @Test("A replica that is out of service counts as lost in its own keyspace, and in no other")
  func oneSickReplica() {
    let view = MadeUpCluster(sick: ["scotland-1": "wales"]).view
    #expect(view.keyspaces.map { "\($0.name) \($0.margin.nodes)" }.sorted() == ["england 2", "wales 1"])
  }

  @Test("A keyspace without a leader takes no writes, and the cluster's line says which")
  func noLeader() {
    let view = MadeUpCluster(leaders: ["wales": "wales-1"]).view
    #expect(!view.writesPossible)
    #expect(view.marginLine.contains("in england"))
    #expect(view.warnings == ["england has no leader"])
  }

  @Test("A node that does not serve is named with its reason")
  func notServing() {
    let view = MadeUpCluster(notServing: ["wales-1": "damaged, not voting"]).view
    #expect(view.warnings == ["wales-1 does not serve: damaged, not voting"])
    #expect(view.text.contains("not serving"))
  }

  @Test("A node that is low on disk space is named with what is left")
  func lowOnSpace() {
    let view = MadeUpCluster(lowOnSpace: ["wales-1"]).view
    #expect(view.warnings == ["wales-1 is low on disk space: 50 GiB are free"])
  }

  @Test("A snapshot and a full backup show their progress and the time left")
  func longPhases() throws {
    var nodes = MadeUpCluster(sick: ["wales-1": "england"]).view.nodes
    #expect(ClusterView(nodes: nodes).problem(of: nodes[3]) == "not serving")
    var facts = try #require(nodes[3].status).facts
    for index in facts.replicas.indices { facts.replicas[index].serves = facts.replicas[index].group != GroupID(2) }
    facts.snapshots = [.init(group: GroupID(2), phase: .verifying, progress: .init(percent: 42, timeLeft: .seconds(600)))]
    nodes[3].status?.facts = facts
    let view = ClusterView(nodes: nodes)
    #expect(view.nextStep == "Next: wait for wales-1 to catch up.")
    let line = "england: wales-1 is verifying a snapshot: 42 %, about 10m left"
    #expect(view.text.contains(line) && view.snapshotsFirst(["system: waits", line]).first == line)
    #expect(view.json.text(.pretty).contains("\"time_left_ms\": 600000"))
    var leaderFacts = try #require(nodes[0].status).facts
    leaderFacts.stalledNodes = ["wales-1"]
    nodes[0].status?.facts = leaderFacts
    #expect(ClusterView(nodes: nodes).nextStep?.hasPrefix("Next: find what holds up wales-1") == true)

    var meters: [String: ProgressMeter] = [:]
    let lines = try [(0, 30_000), (20, 60_000)].map { (seconds: Int64, copied: UInt64) in
      var backup = BackupStatus()
      backup.keyspaces = [.init(name: "england")]
      backup.keyspaces[0].copied = Revision(copied)
      nodes[3].status?.facts.backup = backup
      return ImmediateBackup.copyText(of: try #require(nodes[3].status), &meters, at: .zero + .seconds(seconds))
    }
    #expect(lines == ["england: 25 %", "england: 50 %, about 40s left"])
  }

  @Test("A cluster of which no node answers is shown, not an error")
  func allDown() {
    let view = MadeUpCluster(down: Set(MadeUpCluster.names)).view
    #expect(view.keyspaces.isEmpty)
    #expect(!view.writesPossible)
    #expect(view.warnings.count == 5)
    #expect(view.text.contains("unreachable"))
  }

  // MARK: The first line

  private func expect(
    _ cluster: MadeUpCluster, _ line: String, _ exit: ExitCode, sourceLocation: SourceLocation = #_sourceLocation
  ) {
    let view = cluster.view
    #expect(view.text.contains("\n\n\(line)\n"), sourceLocation: sourceLocation)
    #expect(view.exit == exit, sourceLocation: sourceLocation)
    #expect(view.json["writes_possible"] == .bool(exit == .ok), sourceLocation: sourceLocation)
    #expect(view.json["summary"]?.string == line, sourceLocation: sourceLocation)
    // Nothing may be lost where nothing can be written.
    for keyspace in view.keyspaces where keyspace.problem != nil {
      #expect(keyspace.margin.nodes == 0 && keyspace.margin.suppliers.isEmpty, sourceLocation: sourceLocation)
    }
  }

  @Test("A cluster that takes writes says so, also with a minority down, full or behind")
  func takesWrites() {
    let line = "All 2 keyspaces take writes."
    expect(MadeUpCluster(), line, .ok)
    expect(MadeUpCluster(), line, .ok)
    expect(MadeUpCluster(down: ["scotland-1", "northern-ireland-1"]), line, .ok)
    expect(MadeUpCluster(lowOnSpace: ["scotland-1", "northern-ireland-1"]), line, .ok)
    expect(MadeUpCluster(lag: ["scotland-1": 90_000, "england-2": 90_000, "northern-ireland-1": 90_000]), line, .ok)
  }

  @Test("With three of five disks full every write is refused, and nothing may be lost")
  func fullDisks() {
    let full: Set = ["england-2", "scotland-1", "wales-1"]
    let line = """
      No keyspace takes writes: england-2, scotland-1 and wales-1 are low on disk space: free space there, or add disks. \
      Reads and deletes still work. Revert any unwanted writes before you compact: see 'Full disks' in RECOVERY.md.
      """
    expect(MadeUpCluster(lowOnSpace: full), line, .unavailable)
    let none = """
      No keyspace takes writes: the disks of england-2, scotland-1 and wales-1 are full: free space there, or add disks. \
      Stale reads still work.
      """
    expect(
      MadeUpCluster(notServing: Dictionary(uniqueKeysWithValues: full.map { ($0, "no disk space left") })), none, .unavailable)
    #expect(MadeUpCluster(lowOnSpace: full).view.marginLine == "nothing, while writes are refused")
    // A node that is nearly full is no help when another one goes.
    #expect(MadeUpCluster(lowOnSpace: ["wales-1"]).view.keyspaces.map(\.margin.nodes) == [1, 1])
  }

  @Test("With three of five nodes down the first line counts those that are left, whether or not one still leads")
  func majorityDown() {
    let down: Set = ["england-2", "scotland-1", "northern-ireland-1"]
    let line = """
      No keyspace takes writes: 2 of 5 voters are available, 3 are needed: bring back 1 of england-2, scotland-1 and \
      northern-ireland-1. Stale reads still work. If the nodes are lost for good, see \
      'Quorum loss' in RECOVERY.md.
      """
    expect(MadeUpCluster(down: down, leaders: [:]), line, .unavailable)
    expect(MadeUpCluster(down: down), line, .unavailable)
    // They have just gone, and a leader has yet to notice.
    expect(MadeUpCluster(down: down, silence: .milliseconds(700)), line, .unavailable)
  }

  @Test("One keyspace that takes no writes is enough for the exit code, and is named with its reason")
  func oneKeyspace() {
    expect(
      MadeUpCluster(leaders: ["wales": "wales-1"]),
      "england takes no writes: it has no leader, although enough voters are running. Check the status for disk and network "
        + "warnings, and see 'Writes are refused' in RECOVERY.md. "
        + "Stale reads still work. The other keyspace takes writes.", .unavailable)
    expect(
      MadeUpCluster(refusals: ["wales": "a majority of the replicas is out of service"]),
      "wales takes no writes: a majority of the replicas is out of service. The other keyspace takes writes.", .unavailable)
  }

  @Test("No node, and nodes of no cluster, are two things")
  func nothing() {
    expect(
      MadeUpCluster(down: Set(MadeUpCluster.names)), "No node answers: from here nothing can be read or written.",
      .unreachable)
    var nodes = MadeUpCluster().view.nodes
    for place in nodes.indices { nodes[place].status?.groups = [] }
    let view = ClusterView(nodes: nodes)
    #expect(view.exit == .unavailable)
    #expect(view.summary.contains("quartet cluster init"))
  }

  @Test("A caller that the nodes refuse is not told that the cluster is down")
  func refusedCaller() {
    var nodes = MadeUpCluster(down: Set(MadeUpCluster.names)).view.nodes
    nodes[1].isUnauthorised = true
    nodes[1].failure = "it has no role"
    #expect(ClusterView(nodes: nodes).summary == "No node reports its status to this caller: it has no role.")
  }

  @Test("A server learns of keyspaces without room, and not of an election")
  func lackOfRoom() {
    let low = MadeUpCluster(lowOnSpace: ["england-1", "england-2", "wales-1"]).view
    #expect(low.lackOfRoom["wales"]?.contains("low on disk space") == true)
    #expect(MadeUpCluster(leaders: [:]).view.lackOfRoom.isEmpty)
  }

  @Test("Voters that are down do not count as having room")
  func roomOfDeadVoters() {
    #expect(MadeUpCluster(down: ["england-2"], lowOnSpace: ["wales-1"]).view.writesPossible)
    let view = MadeUpCluster(down: ["england-2", "scotland-1"], lowOnSpace: ["wales-1"]).view
    #expect(view.keyspaces[0].problem == .noRoom(["wales-1"]))
  }

  @Test("What all nodes warn of is said once")
  func warnedOnce() {
    let view = MadeUpCluster(refusals: [:], warnings: ["the memory is half full"]).view
    #expect(
      view.warnings == ["england-1, england-2, scotland-1, wales-1 and northern-ireland-1: the memory is half full"])
  }
}
