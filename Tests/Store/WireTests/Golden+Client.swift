import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetWire

extension Golden {
  static let requests: [Sample] = [
    request("hello", .hello(ClientHello(versions: 1...2, name: "dispatch desk"))),
    request(
      "changes",
      .changes(
        keyspace: "wales", ChangeQuery(range: KeyRange(prefix: "q/"), after: Revision(40), through: Revision(99)),
        .linearizable)),
    Sample("read-forwarded", ClientRequest(number: 1, body: .read(keyspace: "wales", forwardedRead)), version: 7),
    Sample("read-hinted", ClientRequest(number: 1, body: .read(keyspace: "wales", hintedRead)), version: 9),
    Sample("propose-timed", timedProposal, version: 8),
    request("backup", .backup(wantsBase: true)),
    request("cut", .cut(SupplierCut(supplier: "b", purpose: .drill))),
    request("propose", .propose(keyspace: "wales", command: [1, 2, 3])),
    request(
      "read-range",
      .read(
        keyspace: "wales",
        ReadRequest(
          consistency: .linearizable,
          query: .range(
            RangeQuery(
              range: KeyRange(prefix: Key("en/")), revision: Revision(44), limit: 100, keysOnly: true, reverse: true)
          )))),
    request(
      "read-history",
      .read(
        keyspace: "wales",
        ReadRequest(
          consistency: .stale(maxAge: .seconds(2), notBefore: Revision(40)),
          query: .history(Key("en/1"), before: Revision(99), limit: 10)))),
    request(
      "read-outcome",
      .read(keyspace: "wales", ReadRequest(consistency: .linearizable, query: .outcome(id)))),
    request(
      "read-sessionOutcome",
      .read(
        keyspace: "wales",
        ReadRequest(consistency: .linearizable, query: .sessionOutcome(session: 12, sequence: 3)))),
    request(
      "read-rows",
      .read(
        keyspace: "wales",
        ReadRequest(
          consistency: .linearizable, query: .rows([Key("en/1"), Key("pt/7")], revision: Revision(44))))),
    request("cluster", .cluster),
    request("status", .status),
    request("identity", .identity),
    request("genesis", .genesis(genesis.encoded)),
    request(
      "digest",
      .digest(
        keyspace: "wales", DigestQuery(revision: Revision(44), range: .all, limit: 1_000, perRow: true))),
    request("transfer", .transfer(keyspace: "wales", to: "wales-1")),
  ]

  private static func request(_ name: String, _ body: ClientRequest.Body) -> Sample {
    Sample(name, ClientRequest(number: 0x0102_0304_0506_0708, body: body))
  }

  private static let row = KeyValue(
    key: Key("en/1"), value: Value(Array("open".utf8)), createRevision: Revision(40), modRevision: Revision(44),
    version: 3)
  private static let bare = KeyValue(
    key: Key("en/2"), value: nil, createRevision: Revision(40), modRevision: Revision(45), version: 0)

  private static let stamp = Stamp(
    time: WallTime(milliseconds: 1_767_225_600_000), writer: ProvenWriter(name: "b/token/web", via: "a/node/wales-1"))
  private static let deletion = StateRow(
    revision: Revision(41), ordinal: 2, key: "q/1", value: nil, createRevision: .zero, version: 0, stamp: stamp)

  private static var changes: ChangePage {
    var page = ChangePage(through: Revision(44), compacted: Revision(9))
    page.rows = [deletion]
    page.compactions = [Compaction(revision: Revision(43), target: Revision(9), stamp: stamp)]
    return page
  }

  static let replies: [Sample] = [
    reply("changes", .changes(changes, nil)),
    reply("undone", .failed(undone)),
    reply("over-rate", .failed(overRate)),
    reply("cut", .cut(supplier: "b", keys: [digest])),
    reply("read-history-stamped", .read(ReadResult(value: .history([HistoryItem(deletion)], more: false), staleness: nil))),
    reply("hello", .hello(version: 1)),
    reply("applied", .applied(result: [4, 5, 6], logTime: LogTime(nanoseconds: 5_000_000_000))),
    reply(
      "read-range",
      .read(
        ReadResult(
          value: .range(RangeResult(items: [row, bare], more: true, count: 7)),
          staleness: Staleness(age: .milliseconds(40))))),
    reply(
      "read-history",
      .read(
        ReadResult(
          value: .history(
            [HistoryItem(item: bare, isDeletion: true), HistoryItem(item: row, isDeletion: false)], more: false),
          staleness: nil))),
    reply(
      "read-outcome",
      .read(
        ReadResult(
          value: .outcome(
            .applied(
              revision: Revision(44), succeeded: true, logTime: LogTime(nanoseconds: 5), result: [4, 5, 6])),
          staleness: nil))),
    reply("read-notRemembered", .read(ReadResult(value: .outcome(.notRemembered), staleness: nil))),
    reply(
      "cluster",
      .cluster(
        ClusterMap(
          cluster: id, nodes: nodes,
          keyspaces: [ClusterMap.Keyspace(name: "wales", group: GroupID(2), leader: "wales-1", term: 7)]))),
    reply("cluster", .cluster(ClusterMap(cluster: id, nodes: nodes, keyspaces: [])), version: 6, busy: ["wales-1"]),
    reply("status", .status(withSettings(statusWithCallers)), version: 8),
    reply("status-full", .status(withSettings(withFaults(withSnapshots(statusWithCertificates)))), version: 8),
    reply("identity", .identity(identity)),
    reply("done", .done),
    reply("done", .done, version: 2, time: WallTime(milliseconds: 1_767_225_600_000)),
    reply(
      "digest",
      .digest(
        DigestResult(
          setHash: digest, rows: 2, next: Key("en/3"), members: [DigestResult.Member(key: digest, member: .zero)],
          damaged: [digest], error: "page 7 is malformed"))),
    reply(
      "failed",
      .failed(
        Failure(
          code: .notLeader, outcome: .notApplied, message: "wales-1 leads this keyspace: ask there",
          leader: "wales-1"))),
  ]

  private static func reply(
    _ name: String, _ body: ClientReply.Body, version: Int = 1, time: WallTime? = nil, busy: [String] = []
  ) -> Sample {
    let header = ReplyHeader(
      keyspace: "wales", revision: Revision(44), node: "wales-1", nation: "wales", cluster: id, term: 7, time: time)
    var reply = ClientReply(number: 0x0102_0304_0506_0708, header: header, body: body)
    reply.busyNodes = busy
    return Sample(name, reply, version: version)
  }

  private static let undone = Failure(code: .undone, outcome: .notApplied, message: "undone")
  private static let overRate = Failure(code: .overRate, outcome: .notApplied, message: "share")

  static var statusWithCallers: NodeStatus {
    var use = CallerUse(keyspace: "wales", name: "b/service/booking")
    use.used = ResourceAmounts([.bytes: 70_000, .sessions: 3, .leases: 4, .watchers: 5, .remembered: 6])
    use.share = ResourceAmounts([.bytes: ResourceAmounts.unbounded, .sessions: 3])
    (use.refusals, use.met) = (7, [.sessions])
    var status = statusWithFacts
    status.facts.callers = [use]
    return status
  }

  static var statusWithCertificates: NodeStatus {
    let (from, until) = (WallTime(milliseconds: 1_767_225_600_000), WallTime(milliseconds: 1_775_001_600_000))
    let chain = [true, false].map { CertificateReport.Part(keyHash: digest, from: from, until: until, isRevoked: $0) }
    let holder = CertificateReport.Holder(name: "b/service/booking", chain: chain, lastSeen: from, isGone: true)
    var status = statusWithCallers
    status.facts.certificates = CertificateReport(holders: [holder], overflowed: ["b/person/"])
    return status
  }

  private static var timedProposal: ClientRequest {
    var request = ClientRequest(number: 1, body: .propose(keyspace: "wales", command: [1, 2, 3]))
    request.timeLeft = .milliseconds(4_990)
    return request
  }

  private static var hintedRead: ReadRequest {
    var read = ReadRequest(
      consistency: .stale(maxAge: .seconds(5), notBefore: .zero), query: .range(RangeQuery(range: .all, limit: 100)))
    (read.confirmedRevision, read.machine, read.skipsCount) = (Revision(17), 0xB007, true)
    return read
  }

  private static var forwardedRead: ReadRequest {
    var read = ReadRequest(consistency: .linearizable, query: .range(RangeQuery(range: .all)))
    read.forwardedFor = "a/service/report"
    return read
  }

  private static func withFaults(_ status: NodeStatus) -> NodeStatus {
    var status = status
    status.facts.lacksFiles = true
    status.facts.stalledNodes = ["england-1"]
    return status
  }

  private static func withSettings(_ status: NodeStatus) -> NodeStatus {
    var status = status
    var backup = BackupStatus()
    backup.keyspaces = [BackupStatus.Keyspace(name: "wales"), BackupStatus.Keyspace(name: "system")]
    backup.keyspaces[0].keys = [digest]
    status.facts.backup = backup
    status.facts.settings = SharedSettings(history: .seconds(60), others: [.init("raft.heartbeat", "50ms")])
    return status
  }

  private static func withSnapshots(_ status: NodeStatus) -> NodeStatus {
    var status = status
    status.facts.snapshots = [
      SnapshotStatus(group: GroupID(2), phase: .verifying, progress: .init(percent: 42, timeLeft: .seconds(90))),
      SnapshotStatus(group: GroupID(3), phase: .preparing, progress: .init(percent: 0, timeLeft: nil)),
    ]
    return status
  }

  private static var detailedStatus: NodeStatus {
    var status = status
    status.detail = NodeStatus.Detail(
      warnings: ["no room for the reserve"],
      groups: [NodeStatus.GroupDetail(group: GroupID(2), writeRefusal: "no leader is known", remembered: 2_500_000)])
    status.detail.featureLevel = 1
    return status
  }

  private static var statusWithFacts: NodeStatus {
    var facts = NodeStatus.Facts()
    facts.isDiskFull = true
    facts.diskFullIn = .seconds(364 * 24 * 3_600)
    facts.rows = ControlCopy(revision: Revision(7), rows: [.init(key: Key("c/goals"), value: [0x7B, 0x7D])])
    facts.replicas = [
      .init(group: GroupID(2), serves: true, hasLostEntries: false, configurationIndex: 12, heard: ["england-1"])
    ]
    facts.backup = BackupStatus()
    facts.backup?.keyspaces = [BackupStatus.Keyspace(name: "wales")]
    facts.backup?.problem = "no space left"
    facts.restored = Golden.restoredGenesis.restoration?.starts ?? []
    facts.tlsFailures = [.init(node: "scotland-1", cause: .revokedAuthority)]
    var status = detailedStatus
    status.facts = facts
    return status
  }

  static let status = NodeStatus(
    node: "wales-1", nation: "wales", supplier: "borders", version: "0.1.0", store: otherID, cluster: id, bootCount: 9,
    pid: 4_321, uptime: .seconds(86_400), memory: 1 << 27, diskFree: 1 << 36, diskUsed: 1 << 30, isLowOnSpace: true,
    fsyncAge: .microseconds(100), fsyncWorst: .milliseconds(9), sqliteVersion: "3.40.1", hasWALResetFix: false,
    notServing: "",
    peers: [
      NodeStatus.Peer(node: "england-1", isConnected: true, refusal: "", roundTrip: .milliseconds(8))
    ],
    groups: [
      NodeStatus.Group(
        keyspace: "wales", group: GroupID(2), replica: ReplicaID(3), role: "leader", leader: "wales-1", term: 7,
        commit: 44, applied: 43, lastIndex: 45, firstIndex: 2, durableIndex: 44, base: 0, compacted: 10, liveKeys: 5,
        sessions: 1, chainHead: digest, setHash: digest, lastContact: .milliseconds(12),
        followers: [
          NodeStatus.Follower(
            node: "england-1", match: 44, lag: 1, lastContact: .milliseconds(12), fsyncAge: .zero, state: "replicate")
        ], lag: 1, voters: ["england-1", "wales-1"], outgoing: [], quarantine: "one row", received: 4_096,
        receiving: 1 << 30, rebuilds: 2, scrubs: 77, preferred: ["england-1"], notHome: "it was away")
    ])
}
