public import QuartetBase

/// Everything that one node is told at its start (`quartet node --config`).
public struct NodeConfiguration: Hashable, Sendable {
  /// Timers of consensus.
  public struct Raft: Hashable, Sendable {
    public var heartbeat: Interval
    public var electionMin: Interval
    public var electionMax: Interval
    /// By how much two nodes' clocks may come apart during one lease.
    public var maxDrift: Interval
    /// Whether a leader's clock tells it that it still leads; otherwise it asks a majority for each linearizable read.
    public var trustsClock: Bool
    /// Leaders of keyspaces that are called like a nation are brought there.
    public var leadersByNation: Bool
    /// Where the leader of `system` is brought.
    public var systemLeader: Nation?
    public var leaderPatience: Interval
  }

  /// How much of the log is kept for followers that lag, beyond what must be.
  public struct Log: Hashable, Sendable {
    public var retentionBytes: Int
    public var retentionEntries: Int
  }

  public struct Storage: Hashable, Sendable {
    public var checkpointPages: Int
    public var walCapBytes: Int
    public var readerThreads: Int
    public var reserveBytes: Int
    public var lowSpaceBytes: Int
    public var powerLossVFS: Bool
    public var faultFile: String?
    /// The setting that asks for a drill; nil when none does.
    public var drillSetting: String? { powerLossVFS ? "power-loss-vfs" : faultFile == nil ? nil : "fault-file" }
    public var scrubPause: Interval
  }

  /// What is refused, and when a connection is given up.
  public struct Service: Hashable, Sendable {
    public var maxConnections: Int
    public var httpHeaderBytesMax: Int
    public var httpBodyBytesMax: Int
    public var httpIdle: Interval
    public var httpRequestMax: Interval
    /// The nation whose keyspace a plain `/v3` serves. It is nil if that path is refused.
    public var etcdKeyspace: Nation?
  }

  /// Paths of PEM files.
  public struct TLS: Hashable, Sendable {
    public var root: String
    public var certificate: String
    public var key: String
  }

  public struct Backup: Hashable, Sendable {
    public var directory: String
    /// The PEM file of the certificates that files are encrypted to, and those of nations that have their own.
    public var certificate: String
    public var nationCertificates: [Nation: String]
    public var interval: Interval
    public var baseInterval: Interval

    /// The PEM files for a keyspace. Every key opens `system`, because no nation can be restored without it.
    public func certificates(for keyspace: String) -> [String] {
      guard let nation = Nation(keyspace) else { return Set([certificate] + nationCertificates.values).sorted() }
      return [nationCertificates[nation] ?? certificate]
    }
  }

  public enum LogLevel: String, Hashable, Sendable, CaseIterable {
    case debug, info, warning, error
  }

  /// This node, with the addresses it listens at.
  public var node: NodeDescription
  /// Its own `[[node]]`, if the file has one.
  private var listed: NodeDescription?
  public var dataDirectory: String
  /// The other nodes, with the addresses they are reached at.
  public var peers: [NodeDescription]
  /// nil: plaintext, on loopback alone.
  public var tls: TLS?
  public var raft: Raft
  public var log: Log
  public var storage: Storage
  public var service: Service
  public var logLevel: LogLevel
  package var logsJSON: Bool
  /// It is nil if the node writes no backups.
  public var backup: Backup?
  /// How long earlier values are kept. It is nil if nothing is compacted by rule.
  public var history: Interval?

  /// All `[[node]]` tables.
  public var listedNodes: [NodeDescription] { (listed.map { [$0] } ?? []) + peers }

  /// This node as clients are told it. Its own `[[node]]` decides, because behind NAT the node listens at another
  /// address. If the node listens at one IP address, and either address is on loopback, that IP address decides.
  public var advertised: NodeDescription {
    var told = node
    for port in [\NodeDescription.clientAddress, \.peerAddress, \.httpAddress] {
      guard let listed, let own = HostAndPort(node[keyPath: port]), let other = HostAndPort(listed[keyPath: port]),
        own.isWildcard || own.isName || other.isName || !(own.isLoopback || other.isLoopback)
      else { continue }
      told[keyPath: port] = listed[keyPath: port]
    }
    return told
  }

  /// Reads a settings file; the error lists all that is wrong with it.
  public init(parsing text: String) throws(SettingsError) {
    try self.init(parsing: Array(text.utf8))
  }

  /// Reads a settings file; the error lists all that is wrong with it.
  public init(parsing bytes: [UInt8]) throws(SettingsError) {
    let document = SettingsDocument(parsing: bytes)
    if document.isOfTopology {
      let mend = "leave it as it is, and give the node's own settings instead"
      throw SettingsError([SettingsProblem(line: 0, .relation(what: "this is the topology file of a cluster", mend: mend))])
    }
    let settings = try Self.schema.check(document)
    self.init(settings)
    let problems = relationProblems(settings) + nodeProblems(settings)
    guard problems.isEmpty else { throw SettingsError(problems) }
  }

  private init(_ settings: CheckedSettings) {
    let own = settings[""]
    let listen = settings["listen"]
    node = NodeDescription(
      id: own.nodeName("name"), nation: own.nation("nation"), supplier: own.supplier("supplier"),
      labels: own.labels("labels"), clientAddress: listen.text("client"), peerAddress: listen.text("peer"),
      httpAddress: listen.text("http"))
    dataDirectory = own.text("data")
    peers = settings.all("node").map(NodeDescription.init).filter { [node] in $0.id != node.id }
    listed = settings.all("node").map(NodeDescription.init).first { [node] in $0.id == node.id }
    let files = Self.tlsKeys.compactMap(settings["tls"].optionalText)
    tls = files.count == 3 ? TLS(root: files[0], certificate: files[1], key: files[2]) : nil
    let raft = settings["raft"]
    self.raft = Raft(
      heartbeat: raft.duration("heartbeat"), electionMin: raft.duration("election-min"),
      electionMax: raft.duration("election-max"),
      maxDrift: raft.optionalDuration("max-drift") ?? raft.duration("election-min") / 6,
      trustsClock: raft.text("reads-confirmed-by") == "lease",
      leadersByNation: raft.text("leader-preference") == "nation",
      systemLeader: raft.optionalText("system-leader").flatMap { Nation(typed: $0) },
      leaderPatience: raft.duration("leader-patience"))
    let log = settings["log"]
    self.log = Log(retentionBytes: log.size("retention-bytes"), retentionEntries: log.integer("retention-entries"))
    let storage = settings["storage"]
    self.storage = Storage(
      checkpointPages: storage.integer("checkpoint-pages"), walCapBytes: storage.size("wal-cap"),
      readerThreads: storage.integer("reader-threads"), reserveBytes: storage.size("reserve"),
      lowSpaceBytes: storage.size("low-space"),
      powerLossVFS: storage.boolean("power-loss-vfs"), faultFile: storage.optionalText("fault-file"),
      scrubPause: storage.duration("scrub-pause"))
    let service = settings["service"]
    self.service = Service(
      maxConnections: service.integer("max-connections"), httpHeaderBytesMax: service.size("http-header-max"),
      httpBodyBytesMax: service.size("http-body-max"), httpIdle: service.duration("http-idle"),
      httpRequestMax: service.duration("http-request-max"),
      etcdKeyspace: service.optionalText("etcd-keyspace").flatMap { Nation(typed: $0) })
    logLevel = LogLevel(rawValue: settings["diagnostics"].text("log-level")) ?? .info
    logsJSON = settings["diagnostics"].text("log-format") == "json"
    let backup = settings["backup"]
    if let directory = backup.optionalText("directory"), let certificate = backup.optionalText("certificate") {
      let own = Nation.allCases.compactMap { nation in backup.optionalText("\(nation)-certificate").map { (nation, $0) } }
      self.backup = Backup(
        directory: directory, certificate: certificate, nationCertificates: Dictionary(uniqueKeysWithValues: own),
        interval: backup.duration("interval"), baseInterval: backup.duration("base-interval"))
    }
    history = settings["retention"].optionalDuration("history")
  }

  /// Values that are right alone and wrong together.
  private func relationProblems(_ settings: CheckedSettings) -> [SettingsProblem] {
    var problems: [SettingsProblem] = []
    func require(_ holds: Bool, _ table: String, _ key: String, _ what: String, _ mend: String) {
      guard !holds else { return }
      problems.append(SettingsProblem(line: settings[table].line(of: key), .relation(what: what, mend: mend)))
    }
    func shown(_ interval: Interval) -> String { SettingsValue.duration(interval).description }
    let least = raft.heartbeat * 3
    require(
      raft.electionMin >= least, "raft", "election-min",
      "election-min is under three heartbeats, so two lost packets would start an election",
      "write at least \(shown(least))")
    let most = raft.electionMin * 3 / 2
    require(
      raft.electionMax >= most, "raft", "election-max",
      "election-max is under one and a half times election-min, so elections would often end in split votes",
      "write at least \(shown(most))")
    // chrony's default for the rate at which a clock is set right is 83,333 ppm.
    let slewed = raft.electionMin / 6
    require(
      raft.maxDrift >= slewed, "raft", "max-drift",
      "max-drift is under a sixth of election-min, so a leader lease could expire too late while a clock is being adjusted",
      "write at least \(shown(slewed))")
    let drift = raft.electionMin / 4
    require(
      raft.maxDrift <= drift, "raft", "max-drift",
      "max-drift is over a quarter of election-min, so leader leases would be too short for reads",
      "write at most \(shown(drift))")
    let cap = 2 * storage.checkpointPages * Self.pageBytes
    require(
      storage.walCapBytes >= cap, "storage", "wal-cap", "wal-cap is under twice the size set by checkpoint-pages, so reads would be cancelled",
      "write at least \(SettingsValue.size(Int64(cap)))")
    require(
      service.httpIdle <= service.httpRequestMax, "service", "http-idle",
      "http-idle must not exceed http-request-max", "write at most \(shown(service.httpRequestMax))")
    let paths = ["directory", "certificate"] + Nation.allCases.map { "\($0)-certificate" }
    if let given = paths.first(where: { settings["backup"].optionalText($0) != nil }) {
      require(backup != nil, "backup", given, "[backup] needs directory and certificate", "give both")
    }
    let lacking = Self.tlsKeys.filter { settings["tls"].optionalText($0) == nil }
    require(
      lacking.isEmpty || lacking == Self.tlsKeys, "tls", lacking.first ?? "", "[tls] needs root, certificate and key",
      "add \(lacking.joined(separator: " and "))")
    for key in ["client", "peer"] where lacking == Self.tlsKeys {
      let address = HostAndPort(settings["listen"].text(key))
      require(
        address?.isLoopback == true || address?.isName == true, "listen", key,
        "the \(key) address is not on loopback, and there is no [tls] table",
        "add [tls] with the files of 'quartet cert node', or listen at 127.0.0.1")
    }
    for (first, second) in [("client", "peer"), ("client", "http"), ("peer", "http")] {
      let (one, other) = (settings["listen"].text(first), settings["listen"].text(second))
      // Without the node's own [[node]] table, the check of the list of nodes reports equal addresses.
      guard listed != nil || one != other, let address = HostAndPort(one) else { continue }
      require(
        HostAndPort(other)?.conflicts(with: address) != true, "listen", second,
        "port \(address.port) is used twice, by \(first) and \(second)", "give each listener its own port")
    }
    return problems
  }

  private static let tlsKeys = ["root", "certificate", "key"]

  /// SQLite's page size, for the relation of checkpoints and WAL.
  private static let pageBytes = 4_096

  /// The list of nodes as a whole.
  private func nodeProblems(_ settings: CheckedSettings) -> [SettingsProblem] {
    let tables = settings.all("node")
    var problems: [SettingsProblem] = []
    for table in tables where table.nodeName("name") == node.id {
      let listed = NodeDescription(table)
      guard listed.nation != node.nation || listed.supplier != node.supplier || listed.labels != node.labels else {
        continue
      }
      problems.append(
        SettingsProblem(
          line: table.line,
          .relation(
            what: "the nation, supplier or labels in this node's own [[node]] table differ from the top-level settings",
            mend: "make them match, or remove this table")))
    }
    let isListed = isListed(tables)
    problems += ClusterDescription(nodes: (isListed ? [] : [node]) + tables.map(NodeDescription.init))
      .problems(atLines: (isListed ? [] : [settings["listen"].line]) + tables.map(\.line))
    return problems
  }

  private func isListed(_ tables: [CheckedSettings.Table]) -> Bool {
    tables.contains { $0.nodeName("name") == node.id }
  }
}

extension NodeDescription {
  /// A `[[node]]` of a node's configuration.
  init(_ table: CheckedSettings.Table) {
    self.init(
      id: table.nodeName("name"), nation: table.nation("nation"), supplier: table.supplier("supplier"),
      labels: table.labels("labels"), clientAddress: table.text("client"), peerAddress: table.text("peer"),
      httpAddress: table.text("http"))
  }
}
