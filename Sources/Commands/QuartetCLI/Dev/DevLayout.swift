import QuartetBase
import QuartetEncounters
import QuartetOperating
import QuartetSystem
import QuartetTopology

/// Where `quartet dev` keeps things.
struct DevLayout: Hashable, Sendable {
  /// From the root.
  let directory: String

  var clusterFile: String { "\(directory)/cluster.json" }
  var rulesFile: String { "\(directory)/cluster.rules.json" }
  var socket: String { "\(directory)/dev.sock" }
  func settings(_ node: String) -> String { "\(directory)/\(node).conf" }
  func log(_ node: String) -> String { "\(directory)/\(node).log" }
  func serveLog(_ node: String) -> String { "\(directory)/\(node).serve.log" }
  func data(_ node: String) -> String { "\(directory)/\(node)" }

  /// The words after the executable's name that run a node.
  func nodeWords(_ node: String, powerLoss: Bool, parent: Int32?) -> [String] {
    var words = ["node", "--config", settings(node)]
    if powerLoss { words.append("--power-loss-vfs") }
    if let parent { words += ["--with-parent", "\(parent)"] }
    return words
  }

  /// What the settings files that dev writes begin with; what has no such file beside it is not dev's to remove.
  static let mark = "# Settings of node "

  /// Whether dev wrote the node's settings. Those of `cluster settings` have the same mark, but name a machine's files.
  private func isOwn(_ node: String) -> Bool {
    let text: String = (try? LocalFiles.text(of: settings(node))) ?? ""
    return text.hasPrefix(Self.mark) && !text.contains("/etc/quartet/tls/")
  }

  /// Throws if starting these nodes would replace or remove a file that dev did not make, such as the cluster file of
  /// a production cluster.
  func requireOwnFiles(for nodes: [String]) throws(CommandFailure) {
    let file: ClusterFile? = try? ClusterFile(parsing: try LocalFiles.contents(of: clusterFile))
    // A copy of a cluster without TLS may have only its nodes' data.
    let isOwnNode: (String) -> Bool = { isOwn($0) || file?.tls == nil && LocalFiles.exists(data($0)) }
    let hasOwnCluster: Bool = file?.nodes.map(\.name).allSatisfy(isOwnNode) ?? nodes.contains(where: isOwn)
    let others: [String] =
      (hasOwnCluster ? [] : [clusterFile, rulesFile]) + nodes.filter { !isOwn($0) }.map(settings)
    guard let path = others.first(where: LocalFiles.exists) else { return }
    throw .usage("'quartet dev' did not make '\(path)', and leaves it alone: choose another directory with --data")
  }

  /// Removes what dev made, and nothing else.
  /// - Returns: the names of the nodes whose data is gone.
  func removeAll() throws(FileProblem) -> [String] {
    guard LocalFiles.exists(directory) else { return [] }
    var removed: [String] = []
    for name in try LocalFiles.names(in: directory) where name.hasSuffix(".conf") {
      let node = String(name.dropLast(5))
      guard NodeID(node) != nil, isOwn(node) else { continue }
      try LocalFiles.remove(data(node))
      try LocalFiles.remove(log(node))
      try LocalFiles.remove(serveLog(node))
      try LocalFiles.remove(settings(node))
      removed.append(node)
    }
    try LocalFiles.remove(clusterFile)
    try LocalFiles.remove(rulesFile)
    try LocalFiles.remove(ServeCommand.defaultStateDirectory(beside: clusterFile))
    try LocalFiles.remove(socket)
    return removed
  }
}

/// What one `quartet dev` is to start.
struct DevPlan: Sendable {
  var layout: DevLayout
  var topology: TopologyFile
  /// The topology file's local quorums and survival goals. It is nil if the file has neither.
  var placement: (rules: [HomeRule], goals: [SurvivalGoal]?)?
  var encounters: Int
  /// Whether the page waits for the last encounter. Scripts that ask for a count or for JSON rely on that.
  var loadsAllFirst: Bool
  var callsPerMinute: Int
  var isFresh: Bool
  var usesPowerLoss: Bool
  /// nil: plaintext.
  var certificates: DevCertificates?
  var backups: DevBackups
  /// For the encounters that are loaded.
  var indexKeys: IndexKeys
  /// The path of their file from the root. Nil for the development keys.
  var indexKeysFile: String?
  var encrypts: Bool

  private static let five: [(name: String, nation: Nation, supplier: String)] = [
    ("england-1", .england, "A"), ("england-2", .england, "A"), ("scotland-1", .scotland, "B"),
    ("wales-1", .wales, "B"), ("northern-ireland-1", .northernIreland, "C"),
  ]
  private static let seven: [(name: String, nation: Nation, supplier: String)] = [
    ("england-1", .england, "A"), ("england-2", .england, "B"), ("scotland-1", .scotland, "A"),
    ("scotland-2", .scotland, "C"), ("wales-1", .wales, "B"), ("wales-2", .wales, "D"),
    ("northern-ireland-1", .northernIreland, "C"),
  ]

  init(_ invocation: Invocation) throws {
    encounters = try invocation.integer("--encounters", in: 0...10_000_000) ?? (invocation.has("--restored") ? 0 : 1_000)
    loadsAllFirst = invocation.isJSON || invocation.has("--encounters")
    callsPerMinute = try invocation.integer("--calls", in: 0...1_000) ?? 0
    isFresh = invocation.has("--fresh")
    usesPowerLoss = invocation.has("--power-loss-vfs")
    let basePort = try invocation.integer("--base-port", in: 1...65_000 as ClosedRange<Int>)
    let nodes = try invocation.choice("--nodes", of: ["5", "7"], default: "5")
    if let notation = invocation.text("--data").flatMap(TypedText.shellNotation) {
      throw CommandFailure.usage("--data has \(notation), which the shell has not expanded: write the full path")
    }
    let data = try invocation.text("--data").map { (path) throws(FileProblem) in try LocalFiles.absolute(path) }
    let description: ClusterDescription
    let directory: String
    var etcdKeyspace: String?
    if invocation.has("--etcd-keyspace") {
      etcdKeyspace = try invocation.choice("--etcd-keyspace", of: Nation.allCases.map(\.description), default: "")
    }
    if let path = invocation.text("--topology") {
      if invocation.has("--nodes") { throw CommandFailure.usage("--nodes and --topology cannot be used together") }
      let given = try Self.read(path)
      description = given.cluster
      let rules: [HomeRule] = given.homeRules ?? []
      try MembershipChange.checkLabels(of: description, for: given.goals ?? [])
      if !rules.isEmpty || given.goals != nil { placement = (rules, given.goals) }
      etcdKeyspace = etcdKeyspace ?? given.etcdKeyspace?.description
      directory = try data ?? LocalFiles.absolute(given.dataDirectory)
    } else {
      let table = nodes == "5" ? Self.five : Self.seven
      description = ClusterDescription(
        nodes: table.compactMap { name, nation, supplier in
          guard let id = NodeID(name), let supplier = Supplier(supplier) else { return nil }
          return NodeDescription(id: id, nation: nation, supplier: supplier)
        })
      directory = try data ?? LocalFiles.absolute(".quartet")
    }
    layout = DevLayout(directory: directory)
    backups = try DevBackups(invocation, layout)
    // Data that has had TLS never runs without it.
    let earlier = isFresh ? nil : try? ClusterFile(parsing: try LocalFiles.contents(of: layout.clusterFile))
    let usesTLS = try invocation.has("--tls") || earlier?.tls != nil || backups.restoredHasHadTLS
    certificates = usesTLS ? DevCertificates(layout) : nil
    let keyFile = try IndexKeyFile(invocation, isSecret: usesTLS)
    indexKeys = keyFile.keys
    indexKeysFile = try keyFile.path.map(LocalFiles.absolute)
    encrypts = invocation.has("--encrypt")
    if encrypts, indexKeys.data.newestKeyID == nil {
      throw CommandFailure.usage("--encrypt needs a key in the key file's 'data'; see 'quartet help index-keys'")
    }
    let text = Self.text(
      description, data: directory, basePort: invocation.has("--topology") ? basePort : basePort ?? 7_400,
      etcdKeyspace: etcdKeyspace)
    do {
      topology = try TopologyFile(parsing: text)
    } catch {
      throw CommandFailure.badData("the nodes' topology is invalid: \(error)")
    }
  }

  private static func read(_ path: String) throws -> TopologyFile {
    do {
      return try TopologyFile(parsing: try LocalFiles.contents(of: path, limit: 4 << 20))
    } catch let error as SettingsError {
      throw CommandFailure.badData("'\(path)':\n\(error)")
    }
  }

  /// The topology with this data directory, and with addresses from this port where one is given.
  static func text(_ cluster: ClusterDescription, data: String, basePort: Int?, etcdKeyspace: String?) -> String {
    func line(_ key: String, _ value: String) -> String { "\(key) = \(SettingsValue.text(value))" }
    var lines = [line("data", data)]
    if let basePort { lines.append("base-port = \(basePort)") }
    if let etcdKeyspace { lines.append(line("etcd-keyspace", etcdKeyspace)) }
    for node in cluster.nodes {
      lines += ["", "[[node]]", line("name", node.id.name), line("nation", node.nation.description)]
      lines.append(line("supplier", node.supplier.name))
      if !node.labels.isEmpty { lines.append(line("labels", node.labels.map(\.description).joined(separator: ", "))) }
      guard basePort == nil else { continue }
      lines += [
        line("client", node.clientAddress), line("peer", node.peerAddress), line("http", node.httpAddress),
      ]
    }
    return lines.joined(separator: "\n") + "\n"
  }
}
