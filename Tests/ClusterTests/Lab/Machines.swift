import Glibc
import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetNetwork
import QuartetTestSupport
import QuartetTopology

@testable import QuartetServerSupport

/// The machines of `Tests/EndToEnd/Machines/net`, operated by the commands of `cluster/MACHINES.md`.
struct Machines: Sendable {
  let directory: String
  let nodes: [NodeDescription]

  private static let net = Lab.package + "/Tests/EndToEnd/Machines/net"

  static func requireNamespaces() throws {
    guard getuid() == 0, access("/dev/net/tun", W_OK) == 0, (try? LabFiles.run("unshare", "-nm", "true")) != nil else {
      throw Missing("the right to make network namespaces", remedy: "run Tests/run as root, with /dev/net/tun")
    }
  }

  /// Makes the machines with package, certificates and settings. No node runs yet.
  /// - Parameter isPrepared: false leaves the machines empty.
  static func with(isPrepared: Bool = true, _ body: (Machines) async throws -> Void) async throws {
    try requireNamespaces()
    let topology = Lab.package + "/cluster/seven-machines.topology"
    let machines = Machines(
      directory: try LabFiles.temporaryDirectory(),
      nodes: try TopologyFile(parsing: LabFiles.bytes(of: topology)).cluster.nodes)
    defer {
      try? LabFiles.run(net, "down", machines.directory)
      if Lab.environment("QUARTET_KEEP") == nil { try? LabFiles.remove(machines.directory) }
    }
    try await machines.network("up")
    try await machines.network("run", [Lab.package + "/Tests/EndToEnd/Machines/equip", Lab.binary ?? ""])
    // Only the long parts have Prometheus.
    try await machines.shell("sed -i /^monitor/d nodes.topology")
    for heading in isPrepared ? ["Make certificates", "Make the keys", "Prepare a machine"] : [] {
      try await machines.manual(heading)
    }
    try await body(machines)
  }

  var names: [String] { nodes.map(\.id.name) }

  func start() async throws {
    try await manual("Start a node")
    try await manual("Bootstrap the cluster")
    try await addServices()
  }

  /// Creates the test's own services, which write directly to the nodes.
  func addServices() async throws {
    try await shell(
      """
      for service in calls dispatch; do quartet cert service $service --authority pki/care; done
      quartet cert service booking --authority pki/b
      quartet role set probe 'write:*:probe'
      quartet grant care/service/calls call-handling care/service/calls probe care/service/dispatch dispatch \\
        b/service/booking booking
      """)
  }

  @discardableResult
  func network(_ verb: String, _ words: [String] = []) async throws -> String {
    let name = "\(directory)/run-\(UInt64.random(in: 0...UInt64.max))"
    let process = try LabProcess([Self.net, verb, directory] + words, output: name + ".out", errors: name + ".err")
    defer { process.destroy() }
    guard (try? await process.end()) == 0 else {
      throw LabFailure(
        "\(verb) \(words) failed: \(LabFiles.text(of: name + ".err"))\(LabFiles.text(of: name + ".out"))")
    }
    return LabFiles.text(of: name + ".out")
  }

  /// Runs on the administrator's machine, and returns what was printed.
  @discardableResult
  func shell(_ script: String) async throws -> String {
    try await network("run", ["bash", "-euo", "pipefail", "-c", script])
  }

  /// Runs the commands under a heading of the manual, for `node` if it is given.
  @discardableResult
  func manual(_ heading: String, of page: String = "MACHINES", node: String? = nil, block: Int = 0) async throws
    -> String
  {
    let lines = try Lab.commands(under: heading, of: page, block: block).map { line in
      guard let node else { return line }
      if line.hasPrefix("node=") { return "node=\(node)" }
      return ["quartet-deploy prepare", "quartet-deploy start"].contains(line) ? "\(line) \(node)" : line
    }
    return try await shell(lines.joined(separator: "\n"))
  }

  /// Waits until status says that writes go on, and that exactly these nodes are unreachable and all others serve.
  @discardableResult
  func untilStatus(lacking lost: [String] = []) async throws -> JSONValue {
    try await eventually("status lacks \(lost)", every: .milliseconds(300)) {
      let status = try JSONValue(parsing: Array(try await shell("quartet cluster status --json || true").utf8))
      let isTrue = (status["nodes"]?.array ?? []).allSatisfy { node in
        lost.contains(node["name"]?.string ?? "") ? node["reachable"] == .bool(false) : node["serving"] == .bool(true)
      }
      return isTrue && status["writes_possible"] == .bool(true) ? status : nil
    }
  }

  /// Returns a service's client in a machine's network namespace. Its threads inherit that from the thread that starts
  /// them.
  func client(on machine: String) async throws -> QuartetClient {
    try await onThread {
      typealias Enter = @convention(c) (Int32, Int32) -> Int32
      let network = open("/run/netns/\(directory.split(separator: "/").last ?? "")-\(machine)", O_RDONLY | O_CLOEXEC)
      defer { close(network) }
      guard let symbol = dlsym(nil, "setns"), unsafeBitCast(symbol, to: Enter.self)(network, 0) == 0 else {
        throw LabFailure("cannot enter the network of \(machine): errno \(errno)")
      }
      var options = QuartetClient.Options(name: "desk on \(machine)", preferredNode: machine)
      options.tls = TLSFiles(certificate: "\(directory)/pki/care/calls/service.pem")
      return try QuartetClient(nodes: nodes.map(\.clientAddress), options: options)
    }
  }
}
