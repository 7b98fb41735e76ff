import QuartetAdministration
import QuartetBase
import Glibc
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetTestSupport
import Synchronization
import Testing
import QuartetTopology
import QuartetWire

@testable import QuartetClient
@testable import QuartetServerSupport

/// Nodes as child processes, with everything that a scenario may do to them. The nodes end with the test's process,
/// whatever happens to that.
final class LabCluster: Sendable {
  struct Options: Sendable {
    /// What stands in each node's settings file besides its identity, as `table.knob`.
    var settings: [String: String] = [:]
    var usesPowerLoss = false
    /// Each node's disk fails as ``LabCluster/setFaults(_:_:)`` says.
    var usesFaultFiles = false
    /// Data directories elsewhere than under the cluster's own, by node.
    var data: [String: String] = [:]
    var environment: [String: String] = [:]
    /// Nodes, commands and ``LabCluster/client`` use the files of ``LabCluster/certificates``.
    var usesTLS = false
    /// False leaves the bootstrap to the test.
    var isFounded = true
    /// What the nodes run in place of the program under test.
    var program: String?
    /// The feature level at bootstrap, if it is not the highest that the nodes support.
    var level: UInt16?
    var nodes = LabCluster.table

    /// Logs are checkpointed and cut all the time, and who is away for long needs a snapshot.
    static let smallLogs = Options(
      settings: ["log.retention-entries": "1000", "storage.checkpoint-pages": "100", "storage.wal-cap": "1MiB"])

    var onThreeNodes: Options {
      var options = self
      options.nodes = LabCluster.threeNodes
      return options
    }

    /// The tables of the settings file.
    fileprivate var tables: String {
      // Only a full disk needs the reserve, and five nodes that each write 64 MiB of it start seconds later.
      let defaults = Lab.isLong ? [:] : ["storage.reserve": "1MiB"]
      var text = ""
      var table = ""
      let all = settings.merging(defaults) { own, _ in own }
      for (name, value) in all.sorted(by: { $0.key < $1.key }) {
        let parts = name.split(separator: ".", maxSplits: 1)
        if parts[0] != table { text += "\n[\(parts[0])]\n" }
        table = String(parts[0])
        text += "\(parts[1]) = \(value)\n"
      }
      return text
    }
  }

  struct Node: Sendable, Hashable {
    var name: String
    var nation: String
    var supplier: String
    var client: String
    var peer: String
    var http: String
    var mapNode: ClusterMap.Node {
      ClusterMap.Node(name: name, nation: nation, supplier: supplier, client: client, peer: peer, http: http)
    }
  }

  static let keyspaces = ["england", "scotland", "wales", "northern-ireland"]
  static let table: [(name: String, nation: String, supplier: String)] = [
    ("england-1", "england", "A"), ("england-2", "england", "A"), ("scotland-1", "scotland", "B"),
    ("wales-1", "wales", "B"), ("northern-ireland-1", "northern-ireland", "C"),
  ]

  /// For scenarios that lose at most one node at a time, and need no supplier with two.
  static let threeNodes: [(name: String, nation: String, supplier: String)] = [
    ("england-1", "england", "A"), ("scotland-1", "scotland", "B"), ("wales-1", "wales", "C"),
  ]

  let directory: String
  let nodes: [Node]
  let client: QuartetClient
  let certificates: LabCertificates?
  private let binary: String
  private let options: Mutex<Options>
  private let processes = Mutex<[String: LabProcess]>([:])
  private let strangers = Mutex<[LabProcess]>([])
  private let paused = Mutex<Set<String>>([])
  private let runs = Atomic<Int>(0)

  /// Starts a cluster, waits until it serves, and ends it when `body` has.
  static func with(_ options: Options = Options(), _ body: (LabCluster) async throws -> Void) async throws {
    let lab = try await started(options)
    defer { lab.destroy() }
    try await body(lab)
  }

  private static func started(_ options: Options) async throws -> LabCluster {
    let lab = try LabCluster(options)
    do {
      try lab.startAll()
      guard options.isFounded else { return lab }
      if options.usesTLS { try LabFiles.write(ApprovedRules().applying([]).bytes, to: lab.rulesFile) }
      let founder = ClusterFounder(nodes: lab.nodes.map(\.mapNode), timeout: .seconds(5), tls: lab.certificates?.person)
      if let level = options.level { try await lab.beginBootstrap(by: founder, at: level) }
      _ = try await founder.foundWhenListening()
      try await lab.untilServing()
      try await lab.untilLinked()
      return lab
    } catch {
      lab.destroy()
      throw error
    }
  }

  /// Gives one node a genesis record of this level, which the founder then takes to the others.
  private func beginBootstrap(by founder: ClusterFounder, at level: UInt16) async throws {
    var identities: [NodeIdentity] = []
    for node in nodes {
      identities.append(try await eventually("\(node.name) answers") { try? await self.client.identity(from: node.mapNode) })
    }
    _ = try await client.ask(.genesis(try founder.fresh(identities, level: level).encoded), from: nodes[0].mapNode)
  }

  // MARK: The shared cluster

  /// Runs `body` on a cluster that all scenarios share which do no harm to theirs: no node of it is ever stopped, paused or
  /// damaged. It is started when the first of them runs, and ends with the test's process.
  ///
  /// A scenario finds there what others have left, even one that failed half way. So its keys, patients and services are its
  /// own, and what a check of the whole store finds it compares with what was found before.
  static func shared(_ body: (LabCluster) async throws -> Void) async throws {
    let lab = try await common.value
    for node in lab.nodes where !lab.isRunning(node.name) {
      throw LabFailure("\(node.name) of the shared cluster has ended: \(lab.log(node.name).suffix(1_000))")
    }
    try await body(lab)
  }

  private static let common = Task {
    let lab = try await started(Options())
    ended.withLock { $0 = lab }
    atexit { LabCluster.ended.withLock { $0?.destroy() } }
    return lab
  }
  /// What the end of the process ends.
  private static let ended = Mutex<LabCluster?>(nil)

  private init(_ options: Options) throws {
    guard let binary = Lab.binary else { throw LabFailure("no binary") }
    self.binary = binary
    directory = try LabFiles.temporaryDirectory()
    certificates = options.usesTLS ? try LabCertificates(in: "\(directory)/tls") : nil
    var lines = ["data = \"\(directory)\"", "base-port = \(try Self.freeBasePort(nodes: options.nodes.count))"]
    for (name, nation, supplier) in options.nodes {
      lines += ["[[node]]", "name = \"\(name)\"", "nation = \"\(nation)\"", "supplier = \"\(supplier)\""]
    }
    let topology = try TopologyFile(parsing: lines.joined(separator: "\n") + "\n")
    for node in topology.cluster.nodes {
      guard var text = topology.nodeSettings(of: node.id) else { throw LabFailure("no settings of \(node.id)") }
      if let data = options.data[node.id.name] {
        text = text.replacing("data = \"\(directory)/\(node.id)\"", with: "data = \"\(data)\"")
      }
      if let files = try certificates?.issue(node.supplier.name, "node/\(node.nation)/\(node.id)") {
        text += LabCertificates.settings(files)
      }
      try LabFiles.write(text + options.tables, to: "\(directory)/\(node.id).conf")
    }
    nodes = topology.cluster.nodes.map {
      Node(
        name: $0.id.name, nation: $0.nation.description, supplier: $0.supplier.name, client: $0.clientAddress,
        peer: $0.peerAddress, http: $0.httpAddress)
    }
    client = try QuartetClient(
      nodes: nodes.map(\.client), options: QuartetClient.Options(name: "lab", timeout: .hangLimit, tls: certificates?.person))
    self.options = Mutex(options)
  }

  /// The clusters in `Stored` have their addresses from this port on.
  static let storedBasePort = 25_400

  /// A port below those that the system gives to outgoing connections, from which all ports of the nodes are free: a
  /// node that is down must find its own again.
  static func freeBasePort(nodes: Int) throws -> Int {
    for _ in 0..<200 {
      let base = Int.random(in: 1_000...2_500) * 10
      let ports = (0..<nodes).flatMap { position in (0..<3).map { base + 10 * position + $0 } }
      if ports.allSatisfy({ PlainSocket.isFree(UInt16($0)) }) { return base }
    }
    throw LabFailure("no free ports")
  }

  private func destroy() {
    client.close()
    for process in processes.withLock({ Array($0.values) }) { process.destroy() }
    for process in strangers.withLock({ $0 }) { process.destroy() }
    if Lab.environment("QUARTET_KEEP") == nil {
      try? LabFiles.remove(directory)
    } else {
      print("the cluster's files are kept in \(directory)")
    }
  }

  // MARK: Nodes

  func node(_ name: String) -> Node {
    guard let node = nodes.first(where: { $0.name == name }) else { preconditionFailure("no node \(name)") }
    return node
  }

  func data(_ name: String) -> String { options.withLock { $0.data[name] } ?? "\(directory)/\(name)" }
  func settings(_ name: String) -> String { "\(directory)/\(name).conf" }
  func log(_ name: String) -> String { LabFiles.text(of: "\(directory)/\(name).log") }
  func pid(_ name: String) -> Int32 { processes.withLock { $0[name]?.pid } ?? 0 }
  func isRunning(_ name: String) -> Bool { processes.withLock { $0[name] }.map { $0.exitCode == nil } ?? false }

  /// What the nodes started from now on find in their environment.
  func setEnvironment(_ environment: [String: String]) { options.withLock { $0.environment = environment } }

  func setProgram(_ program: String?) { options.withLock { $0.program = program } }

  func start(_ name: String) throws {
    guard !isRunning(name) else { throw LabFailure("\(name) runs already") }
    let faults = options.withLock { $0.usesFaultFiles } ? ["--fault-file", faultFile(name)] : []
    let process = try spawn(settings: settings(name), log: "\(directory)/\(name).log", more: faults)
    processes.withLock { $0[name] = process }
    paused.withLock { _ = $0.remove(name) }
    try publish()
  }

  /// A process that is none of the cluster's own nodes, with settings of its own.
  func startStranger(settings: String, log: String) throws -> LabProcess {
    let process = try spawn(settings: settings, log: log)
    strangers.withLock { $0.append(process) }
    return process
  }

  private func faultFile(_ name: String) -> String { "\(directory)/\(name).faults" }

  /// What a node's disk does from about now on; empty: nothing bad. The file comes whole.
  func setFaults(_ name: String, _ text: String) throws {
    let path = faultFile(name)
    try LabFiles.write(text, to: path + ".new")
    guard rename(path + ".new", path) == 0 else { throw LabFailure("the fault file of \(name) cannot be put in place") }
  }

  private func spawn(settings: String, log: String, more: [String] = []) throws -> LabProcess {
    let options = options.withLock { $0 }
    let isDrill = options.usesPowerLoss || options.usesFaultFiles
    var words = [isDrill ? binary + "-drill" : options.program ?? binary, "node", "--config", settings, "--with-parent", "\(getpid())"] + more
    if options.usesPowerLoss { words.append("--power-loss-vfs") }
    return try LabProcess(words, output: log, errors: log, environment: options.environment)
  }

  func startAll() throws { for node in nodes where !isRunning(node.name) { try start(node.name) } }

  private func process(_ name: String) throws -> LabProcess {
    guard let process = processes.withLock({ $0[name] }) else { throw LabFailure("\(name) was never started") }
    return process
  }

  /// kill -9; returns when the process is gone.
  func kill(_ names: String...) async throws { try await kill(names) }
  func kill(_ names: [String]) async throws {
    let victims = try names.map { try process($0) }
    for victim in victims { victim.signal(SIGKILL) }
    for victim in victims { _ = try await victim.end() }
    try publish()
  }

  /// The graceful stop; returns its exit code.
  @discardableResult
  func stop(_ name: String) async throws -> Int32 {
    let victim = try process(name)
    victim.signal(SIGTERM)
    let code = try await victim.end()
    try publish()
    return code
  }

  /// Waits for a process that ends by itself; returns its exit code.
  func end(of name: String) async throws -> Int32 {
    let code = try await process(name).end()
    try publish()
    return code
  }

  func pause(_ name: String) throws {
    try process(name).signal(SIGSTOP)
    paused.withLock { _ = $0.insert(name) }
  }
  func resume(_ name: String) throws {
    try process(name).signal(SIGCONT)
    paused.withLock { _ = $0.remove(name) }
  }

  // MARK: What the cluster says

  var clusterFile: String { "\(directory)/cluster.json" }

  var rulesFile: String { "\(directory)/cluster.rules.json" }

  private func publish() throws {
    let list = nodes.map { node -> JSONValue in
      [
        "name": .string(node.name), "nation": .string(node.nation), "supplier": .string(node.supplier),
        "pid": .integer(isRunning(node.name) ? pid(node.name) : 0), "client": .string(node.client),
        "peer": .string(node.peer), "http": .string(node.http),
      ]
    }
    var document: JSONValue = ["nodes": .array(list)]
    if certificates != nil {
      document.setMember("tls", to: ["certificate": "tls/operator.pem"])
      document.setMember("development_keys", to: true)
    }
    if let refused = (try? JSONValue(parsing: Array(LabFiles.text(of: clusterFile).utf8)))?["refused"] {
      document.setMember("refused", to: refused)
    }
    try LabFiles.write(document.serialized(.pretty), to: clusterFile)
  }

  /// One attempt, for use in a wait. A slow node gives nil too, so an assertion uses ``awaitStatus(_:)``.
  func status(_ name: String) async -> NodeStatus? {
    try? await client.status(at: node(name).client, timeout: .seconds(1))
  }

  func awaitStatus(_ name: String) async throws -> NodeStatus {
    try await client.status(at: node(name).client)
  }

  /// Who leads a keyspace by its own word, with the term. Paused nodes are not asked: each would take its whole second.
  func leader(of keyspace: String) async -> (node: String, term: UInt64)? {
    var found: (node: String, term: UInt64)?
    let paused = paused.withLock { $0 }
    for node in nodes where isRunning(node.name) && !paused.contains(node.name) {
      guard let group = await status(node.name)?.groups.first(where: { $0.keyspace == keyspace }),
        group.role == "leader", group.term > found?.term ?? 0
      else { continue }
      found = (node.name, group.term)
    }
    return found
  }

  func someLeader(of keyspace: String) async throws -> (node: String, term: UInt64) {
    try await eventually("a leader of \(keyspace)") { await self.leader(of: keyspace) }
  }

  /// Waits until a nation's keyspace is led from that nation. Any other leader will transfer by itself.
  func homeLeader(of keyspace: String) async throws -> (node: String, term: UInt64) {
    try await eventually("a leader of \(keyspace) in that nation") {
      await self.leader(of: keyspace).flatMap { self.node($0.node).nation == keyspace ? $0 : nil }
    }
  }

  /// Waits until every keyspace answers a linearizable read.
  func untilServing() async throws {
    for keyspace in Self.keyspaces {
      _ = try await eventually("\(keyspace) answers") {
        try? await self.client.keyspace(keyspace).get(Key("?"), options: ReadOptions(timeout: .seconds(2)))
      }
    }
  }

  /// A node dials a peer that started late only after its backoff. Until then, status and plans leave one of them out.
  private func untilLinked() async throws {
    for node in nodes {
      _ = try await eventually("\(node.name) has a link to every peer") { () -> Bool? in
        await self.status(node.name)?.peers.count(where: \.isConnected) == self.nodes.count - 1 ? true : nil
      }
    }
  }

  /// Waits until every running node serves and has applied what its leaders had at the call.
  func untilCaughtUp() async throws {
    try await withThrowingTaskGroup(of: Void.self) { group in
      for node in nodes where isRunning(node.name) {
        group.addTask { try await self.untilCaughtUp(node.name) }
      }
      try await group.waitForAll()
    }
  }

  private func untilCaughtUp(_ name: String) async throws {
    for keyspace in Self.keyspaces + ["system"] {
      // A follower that nobody reads lets entries gather before it applies them; one that is asked applies them at once.
      _ = try await eventually("\(name) has applied what is committed of \(keyspace)") {
        try? await self.client.keyspace(keyspace).get(Key("?"), options: ReadOptions(timeout: .seconds(2), node: name))
      }
    }
    _ = try await eventually("\(name) serves") { () -> Bool? in
      await self.status(name)?.notServing == "" ? true : nil
    }
  }

  /// Puts so many rows, sixteen at a time.
  func put(
    _ count: Int, in keyspace: String, _ row: @escaping @Sendable (Int) -> (key: Key, value: [UInt8])
  ) async throws {
    try await withThrowingTaskGroup(of: Void.self) { group in
      for worker in 0..<16 {
        group.addTask {
          for number in stride(from: worker, to: count, by: 16) {
            let (key, value) = row(number)
            _ = try await self.client.keyspace(keyspace).put(key, value)
          }
        }
      }
      try await group.waitForAll()
    }
  }

  // MARK: The command

  struct CommandResult: Sendable {
    var code: Int32
    var output: [UInt8]
    var errors: String
    var text: String { String(decoding: output, as: UTF8.self) }
  }

  /// `quartet …` with this cluster's file.
  func quartet(_ words: String...) async throws -> CommandResult {
    try await quartet(words: words)
  }

  func quartet(words: [String]) async throws -> CommandResult {
    let number = runs.add(1, ordering: .relaxed).newValue
    let output = "\(directory)/run-\(number).out"
    let errors = "\(directory)/run-\(number).err"
    let process = try LabProcess(
      [binary] + words, output: output, errors: errors, environment: ["QUARTET_CLUSTER": clusterFile])
    strangers.withLock { $0.append(process) }
    let code = try await process.end()
    return CommandResult(code: code, output: LabFiles.bytes(of: output), errors: LabFiles.text(of: errors))
  }
}

extension ClusterFounder {
  /// Founds as soon as all nodes answer.
  func foundWhenListening() async throws -> Genesis {
    try await eventually("the founding", every: .milliseconds(50)) {
      do throws(QuartetError) {
        return try await found()
      } catch {
        if error.code == .invalidArgument { throw error }
        return nil
      }
    }
  }
}
