import QuartetBase
import QuartetBenchmarking
import Glibc
import QuartetCLI
import QuartetEncounters
import QuartetModel
import QuartetNetwork
import QuartetClient
import QuartetOperating
import QuartetSystem
import QuartetWire

/// A cluster that this run started through `quartet dev`, or one that was running.
struct QuartetCluster {
  typealias Node = ClusterFile.Node

  /// A node has a pid only if its process was found on this machine.
  var nodes: [Node]
  /// What clients show; nil of a cluster in plaintext.
  var tls: TLSFiles?
  /// `quartet dev`, when this run started it.
  private var dev: Int32?
  private var devArguments: [String] = []
  let directory: String
  /// The keys that the library uses for patients and calls.
  var keys = IndexKeys.development

  static let keyspaces = ["england", "scotland", "wales", "northern-ireland"]

  /// Starts a cluster with nothing in it, its data under `root`.
  /// - Parameter inOwnSession: Linux then shares the processors equally between the cluster and this process, however many
  ///   threads each has ("autogroup" in sched(7)).
  static func start(
    nodes count: Int, usesTLS: Bool = false, writesBackups: Bool = false, clockBehind: Interval = .zero,
    inOwnSession: Bool = false, under root: String
  ) async throws -> QuartetCluster {
    let directory = "\(root)/quartet-\(getpid())-\(Clock.now().nanoseconds % 1_000_000_000)"
    try LocalFiles.makeDirectory(directory)
    Children.all.beforeEnd(["rm", "-rf", "--", directory])
    BuildCheck.inspect(try program("quartet"))
    var words = ["dev", "--data", directory, "--encounters", "0"] + (usesTLS ? ["--tls", "--json"] : [])
    if writesBackups { words += ["--backup", "\(directory)/backups"] }
    if count == 3 {
      let topology = "\(directory)/three.topology"
      try System.write(threeNodes(directory), to: topology)
      words += ["--topology", topology]
    } else {
      words += ["--nodes", "\(count)"]
    }
    words += ["--base-port", "\(try Ports.free(count * 10))"]
    return try await launch(words, nodes: count, clockBehind: clockBehind, inOwnSession: inOwnSession, in: directory)
  }

  static func program(_ name: String) throws -> String {
    let path: String = try System.ownDirectory + "/" + name
    guard access(path, X_OK) == 0 else {
      throw Problem("\(path) is missing: build it with 'swift build -c release --product \(name)'")
    }
    return path
  }

  /// Stops all nodes, and starts them with another clock.
  mutating func restartAll(clockBehind: Interval) async throws {
    if let dev = dev.take() { try await onItsOwnThread { Children.all.stop(dev) } }
    self = try await Self.launch(devArguments, nodes: nodes.count, clockBehind: clockBehind, in: directory)
  }

  private static func launch(
    _ arguments: [String], nodes count: Int, clockBehind: Interval, inOwnSession: Bool = false, in directory: String
  ) async throws -> QuartetCluster {
    let clock: String = "QUARTET_CLOCK_AHEAD=\(-clockBehind.milliseconds / 1_000)"
    let command: [String] = try clockBehind == .zero ? [program("quartet")] : ["env", clock, program("quartet-drill")]
    let (dev, _) = try Children.all.start(command + arguments, log: "\(directory)/dev.log", inOwnSession: inOwnSession)
    do {
      var cluster = try await reading(
        "\(directory)/cluster.json", nodes: count, dev: dev, awaitsSummary: arguments.contains("--json"), directory)
      cluster.dev = dev
      cluster.devArguments = arguments
      return cluster
    } catch {
      Children.all.stop(dev)
      throw error
    }
  }

  private static func threeNodes(_ data: String) -> String {
    let places = [("england-1", "england", "A"), ("scotland-1", "scotland", "B"), ("wales-1", "wales", "C")]
    return "data = \"\(data)\"\nbase-port = 7400\n"
      + places.map { "\n[[node]]\nname = \"\($0.0)\"\nnation = \"\($0.1)\"\nsupplier = \"\($0.2)\"\n" }.joined()
  }

  /// - Parameter awaitsSummary: whether to wait for the JSON that ends the set-up. With TLS, `quartet dev` writes grants
  ///   after its ports have opened, and the benchmark's own grants would conflict with them.
  private static func reading(
    _ path: String, nodes count: Int, dev: Int32, awaitsSummary: Bool, _ directory: String
  ) async throws -> QuartetCluster {
    let deadline = Clock.now() + .seconds(60)
    while Clock.now() < deadline {
      if !awaitsSummary || System.text("\(directory)/dev.log")?.contains(#""cluster_file""#) == true,
        let cluster = try? QuartetCluster(ownFile: path), cluster.nodes.count == count,
        cluster.nodes.allSatisfy({ $0.pid > 0 && ($0.serve == nil || $0.servePID != nil) }),
        (cluster.addresses + cluster.nodes.compactMap(\.serve)).allSatisfy({ TCPProbe.dial([$0], within: .seconds(1), loopbackOnly: true).0 })
      {
        return cluster
      }
      var status: Int32 = 0
      if waitpid(dev, &status, WNOHANG) == dev { break }
      try await Task.sleep(nanoseconds: 50_000_000)
    }
    let log = (System.text("\(directory)/dev.log") ?? "").split(separator: "\n").suffix(5).joined(separator: "\n")
    throw Problem("the cluster did not start:\n\(log)")
  }

  /// Describes a running cluster. Its file may be old or from another machine, so each pid is checked.
  init(_ access: ClusterAccess) {
    tls = access.tls
    nodes = access.file.nodes
    for position in nodes.indices {
      if nodes[position].localSettings == nil { nodes[position].pid = 0 }
      if !ProcessTable.hasWords(["--listen", nodes[position].serve ?? ""], nodes[position].servePID ?? 0) { nodes[position].servePID = nil }
    }
    directory = LocalFiles.directory(of: nodes.compactMap(\.localSettings).first ?? access.path)
  }

  private init(ownFile path: String) throws {
    let file = try ClusterFile(parsing: try LocalFiles.contents(of: path))
    tls = file.tls?.relative(toFile: path)
    nodes = file.nodes
    directory = LocalFiles.directory(of: path)
  }

  var isOwn: Bool { dev != nil }
  /// Whether `quartet dev` runs it on this machine.
  var isDevelopment: Bool { isOwn || !pids.isEmpty && LocalFiles.exists("\(directory)/dev.sock") }

  /// Starts a dead node again; returns when it runs. Blocks.
  func restart(_ node: String) throws {
    let words = [try System.ownDirectory + "/quartet", "dev", "restart", node, "--data", directory]
    _ = try Children.all.output(words, log: "\(directory)/restart.log")
  }

  /// Processes of nodes that were started again are others.
  mutating func readAgain() throws {
    nodes = try QuartetCluster(ownFile: "\(directory)/cluster.json").nodes
  }

  func stop() {
    guard let dev else { return }
    Children.all.stop(dev)
    removeTree(directory)
  }

  var pids: [Int32] { nodes.map(\.pid).filter { $0 > 0 } }
  var fhirServerPids: [Int32] { nodes.compactMap(\.servePID) }
  var addresses: [String] { nodes.map(\.client) }

  var httpAddresses: [String] {
    get throws {
      if let node = nodes.first(where: { $0.http.isEmpty }) { throw Problem("\(node.name) has no HTTP port") }
      return nodes.map(\.http)
    }
  }

  var diskBytes: Int64 {
    nodes.reduce(0) { $0 + System.blocks(under: "\(directory)/\($1.name)") }
  }

  /// Waits until each keyspace answers a read and, as leaders move to their nation some seconds after the start, until
  /// they have; a run would otherwise measure that.
  func waitUntilSettled(_ client: QuartetClient, keyspaces: [String]) async throws {
    let deadline = Clock.now() + .seconds(60)
    for name in keyspaces {
      try await Polling.retry(until: deadline, every: .milliseconds(100)) {
        _ = try await client.keyspace(name).get(Key("bench/ready"), options: ReadOptions(timeout: .seconds(5)))
      }
    }
    try await waitForHomeLeaders(client, keyspaces: keyspaces)
  }

  func waitForHomeLeaders(_ client: QuartetClient, keyspaces: [String]) async throws {
    try await Polling.wait(until: Clock.now() + .seconds(20), every: .milliseconds(200)) {
      let map = try await client.cluster()
      let away = keyspaces.filter { name in
        guard nodes.contains(where: { $0.nation == name && $0.pid > 0 }) else { return false }
        let leader = map.keyspaces.first { $0.name == name }?.leader
        return nodes.first { $0.name == leader }?.nation != name
      }
      return away.isEmpty
    }
  }

  /// A node that runs and does not lead.
  func bystander(of leader: String) throws -> Node {
    guard let other = nodes.last(where: { $0.name != leader && $0.pid > 0 }) else {
      throw Problem("the cluster has no node other than the leader")
    }
    return other
  }

  /// Kills with -9 what `kind` means for the keyspace's leader, and says what that was.
  func kill(_ kind: KillKind, keyspace: String, _ client: QuartetClient) async throws -> String {
    let map = try await client.cluster()
    guard let leader = map.keyspaces.first(where: { $0.name == keyspace })?.leader,
      let node = nodes.first(where: { $0.name == leader })
    else { throw Problem("\(keyspace) has no leader, so no node was killed") }
    let victims: [Node]
    let what: String
    switch kind {
    case .leader: (victims, what) = ([node], "the leader of \(keyspace), \(node.name)")
    case .node:
      let other = try bystander(of: leader)
      (victims, what) = ([other], "\(other.name), which does not lead \(keyspace)")
    case .supplier: (victims, what) = (nodes.filter { $0.supplier == node.supplier }, "supplier \(node.supplier)")
    case .nation: (victims, what) = (nodes.filter { $0.nation == node.nation }, "nation \(node.nation)")
    }
    let killed = victims.filter { $0.localSettings != nil && Glibc.kill($0.pid, SIGKILL) == 0 }.map(\.name)
    guard !killed.isEmpty else { throw Problem("no process of \(what) was found") }
    return victims.count == 1 ? what : "\(what): \(killed.joined(separator: ", "))"
  }
}

extension ClusterFile.Node {
  /// The path of the node's settings, if its pid is a process here that this user may inspect and that serves its address.
  var localSettings: String? {
    guard pid > 0, let words = System.text("/proc/\(pid)/cmdline")?.split(separator: "\0"), words.contains("node"),
      let path = words.drop(while: { $0 != "--config" }).dropFirst().first,
      let home = try? System.absolute("/proc/\(pid)/\(path.hasPrefix("/") ? "root" : "cwd")"),
      let settings = try? System.absolute("\(home)/\(path)"), System.text(settings)?.contains(client) == true
    else { return nil }
    return settings
  }
}

/// Removes a directory that this run made.
func removeTree(_ path: String) {
  guard let (pid, _) = try? Children.all.start(["rm", "-rf", "--", path], log: "/dev/null") else { return }
  Children.all.wait(pid)
}
