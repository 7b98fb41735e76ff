import QuartetBase
import Glibc
import QuartetJSON
import QuartetNetwork
import QuartetOperating
import QuartetSystem

/// `quartet dev restart` and `stop`: through the `quartet dev` that runs, or, when none does, on its nodes themselves.
/// `quartet dev kill` always signals the nodes itself.
struct DevRemote {
  private let invocation: Invocation
  private let cluster: ClusterDiscovery.Found
  private let layout: DevLayout

  init(_ invocation: Invocation) throws {
    self.invocation = invocation
    if let data = invocation.text("--data") {
      let path = try LocalFiles.absolute(data) + "/cluster.json"
      cluster = try ClusterDiscovery(option: path, variable: nil, workingDirectory: "/").find()
    } else {
      cluster = try invocation.findCluster()
    }
    layout = DevLayout(directory: LocalFiles.directory(of: try LocalFiles.absolute(cluster.path)))
  }

  private static let grace = Interval.seconds(10)

  /// The node that the command line names, or the nodes of its supplier.
  private func namedNodes() throws(CommandFailure) -> [ClusterFile.Node] {
    let nodes = cluster.cluster.nodes
    switch (invocation.argument(1), invocation.text("--supplier")) {
    case (let name?, nil):
      if let node = cluster.cluster.node(name) { return [node] }
      if let supplier = nodes.first(where: { $0.supplier.lowercased() == name.lowercased() })?.supplier {
        throw CommandFailure(.notApplied, "unknownNode", "there is no node '\(name)'; for the supplier, write --supplier \(supplier)")
      }
      let names = nodes.map(\.name).joined(separator: ", ")
      throw CommandFailure(.notApplied, "unknownNode", "there is no node '\(name)'; there are \(names)")
    case (nil, let supplier?):
      let own = nodes.filter { $0.supplier.lowercased() == supplier.lowercased() }
      guard own.isEmpty else { return own }
      let names = Set(nodes.map(\.supplier)).sorted().joined(separator: ", ")
      throw CommandFailure(.notApplied, "unknownSupplier", "there is no supplier '\(supplier)'; there are \(names)")
    default: throw .usage("give NODE or --supplier NAME")
    }
  }

  /// Ends nodes as a crash would. It signals only processes that run with this directory's settings.
  func killNodes() throws -> ExitCode {
    let nodes = try namedNodes()
    try requireSettings(of: nodes)
    let running = nodes.filter { ProcessTable.isNode($0.pid, configuration: layout.settings($0.name)) }
    layout.noteKilling(running.map(\.pid) + (invocation.has("--supplier") ? nodes.compactMap(\.servePID) : []))
    for node in running { kill(node.pid, SIGKILL) }
    if invocation.has("--supplier") { DevServers.kill(beside: nodes, of: layout, timeout: Self.grace) }
    for node in running
    where !NodeWait.untilGone(node.pid, configuration: layout.settings(node.name), timeout: Self.grace) {
      throw CommandFailure(.unavailable, "notStopped", "node \(node.name), process \(node.pid), cannot be stopped")
    }
    if !DevSocket.isAnswering(layout.socket) { try publish { nodes.contains($0) ? 0 : nil } }
    if invocation.isJSON {
      invocation.console.json(["killed": .array(running.map { .string($0.name) })])
    } else {
      for node in nodes { invocation.console.line("node \(node.name) \(running.contains(node) ? "was killed" : "is not running")") }
    }
    return .ok
  }

  func restart() throws -> ExitCode {
    var started: [JSONValue] = []
    for node in try namedNodes() {
      let pid: Int32
      do {
        pid = try restart(node)
      } catch where !started.isEmpty {
        let failure = CommandFailure(error)
        let names = started.compactMap { $0["node"]?.string }.joined(separator: ", ")
        throw CommandFailure(.partly, failure.code, "\(failure.message); restarted so far: \(names)", outcome: .applied)
      }
      started.append(["node": .string(node.name), "pid": .integer(pid)])
      if !invocation.isJSON { invocation.console.line("node \(node.name) runs, process \(pid)") }
    }
    if invocation.isJSON { invocation.console.json(invocation.has("--supplier") ? ["nodes": .array(started)] : started[0]) }
    return .ok
  }

  private func restart(_ node: ClusterFile.Node) throws -> Int32 {
    // Longer than a node may take to stop and to listen again.
    guard let answer = DevSocket.ask(.restart(node: node.name), at: layout.socket, seconds: 60) else {
      return try restartAlone(node)
    }
    if let failure = answer.failure { throw CommandFailure(.unavailable, "notRestarted", failure) }
    return answer.pid
  }

  private func requireSettings(of nodes: [ClusterFile.Node]) throws(CommandFailure) {
    guard let settings = nodes.map({ layout.settings($0.name) }).first(where: { !LocalFiles.exists($0) }) else { return }
    throw CommandFailure(
      .notApplied, "noSettings",
      "'\(settings)' is missing: '\(cluster.path)' was not written by 'quartet dev', so start and stop the node as you did before")
  }

  /// No `quartet dev` runs: the node is on its own from now on.
  private func restartAlone(_ node: ClusterFile.Node) throws -> Int32 {
    try requireSettings(of: [node])
    try end([node])
    var node = node
    // Whether unsynced data lives in memory was asked of the dev that is gone; a node alone keeps to its settings.
    node.pid = try ChildProcess.spawn(
      try ProcessTable.ownExecutable(), layout.nodeWords(node.name, powerLoss: false, parent: nil),
      log: layout.log(node.name), isDetached: true)
    guard NodeWait.untilListening(node, timeout: .seconds(30)) else {
      throw CommandFailure(
        .unavailable, "notListening", "node \(node.name) is not listening; see \(layout.log(node.name))")
    }
    try publish { $0.name == node.name ? node.pid : nil }
    return node.pid
  }

  func stop() throws -> ExitCode {
    if let answer = DevSocket.ask(.stop, at: layout.socket, seconds: 30) {
      if let failure = answer.failure { throw CommandFailure(.unavailable, "notStopped", failure) }
      try waitForEnd()
    } else {
      let running = cluster.cluster.nodes.filter {
        ProcessTable.isNode($0.pid, configuration: layout.settings($0.name))
      }
      guard !running.isEmpty else {
        // One that was killed could not say so in the file.
        if LocalFiles.exists(layout.clusterFile) { try publish { LocalFiles.exists(layout.settings($0.name)) ? 0 : nil } }
        throw CommandFailure(.unreachable, "notRunning", "no cluster is running in '\(layout.directory)'"
          + ". 'quartet dev' starts one; for a cluster elsewhere, add --cluster DIR/cluster.json")
      }
      try end(running)
      try publish { node in running.contains { $0.name == node.name } ? 0 : nil }
    }
    if invocation.isJSON {
      invocation.console.json(["stopped": true])
    } else {
      invocation.console.line("stopped")
    }
    return .ok
  }

  /// The dev takes its socket away last.
  private func waitForEnd() throws(CommandFailure) {
    let deadline = Clock.now() + Self.grace + .seconds(5)
    let hasEnded = Polling.block(until: deadline, every: .milliseconds(20)) { !DevSocket.isAnswering(layout.socket) }
    guard hasEnded else {
      throw CommandFailure(.unavailable, "notStopped", "'quartet dev' was asked to stop, but is still running")
    }
  }

  private func end(_ nodes: [ClusterFile.Node]) throws(CommandFailure) {
    let running = nodes.filter { ProcessTable.isNode($0.pid, configuration: layout.settings($0.name)) }
    for node in running { ChildProcess.stop(node.pid) }
    for node in running {
      let settings = layout.settings(node.name)
      if NodeWait.untilGone(node.pid, configuration: settings, timeout: Self.grace) { continue }
      invocation.console.say("node \(node.name) did not stop in \(Self.grace.milliseconds / 1_000) s and was killed")
      kill(node.pid, SIGKILL)
      guard NodeWait.untilGone(node.pid, configuration: settings, timeout: .seconds(5)) else {
        throw CommandFailure(.unavailable, "notStopped", "node \(node.name), process \(node.pid), cannot be stopped")
      }
    }
  }

  /// - Parameter pid: the new one of a node, or nil to leave it.
  private func publish(_ pid: (ClusterFile.Node) -> Int32?) throws {
    var file = try ClusterFile(parsing: try LocalFiles.contents(of: layout.clusterFile, limit: 4 << 20))
    for position in file.nodes.indices {
      if let pid = pid(file.nodes[position]) { file.nodes[position].pid = pid }
    }
    try file.write(to: layout.clusterFile)
  }
}
