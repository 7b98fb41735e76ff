import Glibc
import QuartetBase
import QuartetNetwork
import QuartetOperating
import QuartetSystem

/// Runs one `quartet serve` beside each node of `quartet dev`. The cluster works without them, so a failure only warns.
struct DevServers {
  private let plan: DevPlan
  private let console: Console
  /// The process id of each running server, by node name.
  private var processes: [String: Int32] = [:]

  private static let portsAboveClient: UInt16 = 3

  init(_ plan: DevPlan, console: Console) {
    self.plan = plan
    self.console = console
  }

  /// Returns the listen address for a node's server, or nil if the node is not on loopback or the port is unavailable.
  func address(for node: ClusterFile.Node, among nodes: [ClusterFile.Node]) -> String? {
    guard let client = try? Address(parsing: node.client), client.isLoopback, client.port < .max - Self.portsAboveClient
    else { return nil }
    let address = "\(client.with(port: client.port + Self.portsAboveClient))"
    let isNodes = nodes.contains { [$0.client, $0.peer, $0.http].contains(address) }
    guard isNodes || TCPProbe.refusalToListen(address) != nil else { return address }
    console.say("\(address) is in use, so 'quartet serve' is not started for \(node.name)")
    return nil
  }

  /// Starts each server that is not running, or only the server of the node `name`. The cluster file must exist.
  mutating func start(beside nodes: [ClusterFile.Node], only name: String? = nil, executable: String) throws {
    for node in nodes {
      guard let address = node.serve, processes[node.name] == nil, name == nil || name == node.name else { continue }
      var words = ["serve", "--listen", address, "--cluster", plan.layout.clusterFile, "--prefer-node", node.name]
      words += ["--with-parent", "\(getpid())"]
      for other in nodes {
        if let address = other.serve { words += ["--other-server", "\(other.supplier)=http://\(address)"] }
      }
      if let path = plan.indexKeysFile { words += ["--index-keys", path] }
      if let files = plan.certificates?.server { words += ["--tls-certificate", files.certificate] }
      processes[node.name] = try ChildProcess.spawn(
        executable, words, log: plan.layout.serveLog(node.name), isDetached: false)
    }
  }

  /// Kills the servers that a `quartet dev` runs beside these nodes, and waits until they are gone.
  static func kill(beside nodes: [ClusterFile.Node], of layout: DevLayout, timeout: Interval) {
    for node in nodes {
      let words = ["--cluster", layout.clusterFile, "--prefer-node", node.name, "--with-parent"]
      guard let pid = node.servePID, ProcessTable.hasWords(words, pid) else { continue }
      Glibc.kill(pid, SIGKILL)
      _ = Polling.block(until: Clock.now() + timeout, every: .milliseconds(5)) { !ProcessTable.hasWords(words, pid) }
    }
  }

  func pid(beside node: String) -> Int32? { processes[node] }

  mutating func reap() {
    for (name, pid) in processes {
      guard let end = ChildProcess.reap(pid) else { continue }
      processes[name] = nil
      let fate =
        plan.layout.wasKilledOnPurpose(pid) ? "was stopped by 'dev kill'" : "\(end); see \(plan.layout.serveLog(name))"
      console.say("the 'quartet serve' of \(name) \(fate)")
    }
  }

  /// Kills all servers with SIGKILL. Their access log entries stay on disk for the next start.
  mutating func killAll() {
    for pid in processes.values { Glibc.kill(pid, SIGKILL) }
    for pid in processes.values { _ = ChildProcess.wait(pid) }
    processes = [:]
  }
}
