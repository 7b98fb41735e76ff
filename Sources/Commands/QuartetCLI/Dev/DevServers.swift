import Glibc
import QuartetBase
import QuartetNetwork
import QuartetOperating
import QuartetSystem

/// Runs one `quartet serve` beside each node of `quartet dev`. The cluster works without them, so a failure only warns.
struct DevServers {
  private let plan: DevPlan
  private let console: Console
  /// The keys are the names of nodes.
  private var processes: [String: Int32] = [:]

  private static let portsAboveClient: UInt16 = 3

  init(_ plan: DevPlan, console: Console) {
    self.plan = plan
    self.console = console
  }

  /// Returns where the node's server can listen.
  func address(for node: ClusterFile.Node, among nodes: [ClusterFile.Node]) -> String? {
    guard let client = try? Address(parsing: node.client), client.isLoopback, client.port < .max - Self.portsAboveClient
    else { return nil }
    let address = "\(client.with(port: client.port + Self.portsAboveClient))"
    let isNodes = nodes.contains { [$0.client, $0.peer, $0.http].contains(address) }
    guard isNodes || TCPProbe.refusalToListen(address) != nil else { return address }
    console.say("\(address) is taken, so \(node.name) gets no 'quartet serve'")
    return nil
  }

  /// The cluster's file must have been written.
  mutating func start(beside nodes: [ClusterFile.Node], executable: String) throws {
    for node in nodes {
      guard let address = node.serve else { continue }
      var words = ["serve", "--listen", address, "--cluster", plan.layout.clusterFile, "--prefer-node", node.name]
      words += ["--with-parent", "\(getpid())"]
      if let path = plan.indexKeysFile { words += ["--index-keys", path] }
      if let files = plan.certificates?.server { words += ["--tls-certificate", files.certificate] }
      processes[node.name] = try ChildProcess.spawn(
        executable, words, log: plan.layout.serveLog(node.name), isDetached: false)
    }
  }

  mutating func reap() {
    for (name, pid) in processes {
      guard let end = ChildProcess.reap(pid) else { continue }
      processes[name] = nil
      console.say("the 'quartet serve' of \(name) \(end); see \(plan.layout.serveLog(name))")
    }
  }

  /// They keep no state, so nothing is gained by waiting for them.
  mutating func killAll() {
    for pid in processes.values { kill(pid, SIGKILL) }
    for pid in processes.values { _ = ChildProcess.wait(pid) }
    processes = [:]
  }
}
