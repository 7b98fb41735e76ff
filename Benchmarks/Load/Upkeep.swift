import Glibc
import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetModel
import QuartetNetwork
import QuartetOperating
import QuartetSystem
import QuartetWire

/// Times maintenance on a large keyspace that is kept out of the page cache: replacing a node, verifying, backing up
/// and restoring. The cluster must have been started with backups.
struct Upkeep {
  private var cluster: QuartetCluster
  private let client: QuartetClient
  private let keyspace: String
  private var stateBytes: Double = 1
  private(set) var limits: [StrainReport.Limit] = []
  private(set) var figures: [(name: String, value: Double)] = []

  init(_ cluster: QuartetCluster, _ client: QuartetClient, keyspace: String) {
    self.cluster = cluster
    self.client = client
    self.keyspace = keyspace
  }

  mutating func fill(_ work: () async throws -> Void) async throws {
    try await onItsOwnThread { [cluster] in try cluster.setBackups(running: false) }
    let term = try await status().term
    let begun = Clock.now()
    try await work()
    figures.append(("filling, s", (Clock.now() - begun).seconds))
    let filled = try await status()
    limits.append(.init("changes of leader while filling", "terms", measured: Double(filled.term - term), limit: 0))
    figures.append(("millions of keys", Double(filled.liveKeys) / 1e6))
    _ = try await cluster.settledLeader(of: keyspace, client)
  }

  mutating func replaceNode() async throws {
    let node = try cluster.bystander(of: try await cluster.settledLeader(of: keyspace, client))
    figures.append(("a node's directory, MB", Double(System.blocks(under: "\(cluster.directory)/\(node.name)")) / 1e6))
    measureStateFile(of: node)
    try await timeWhileWriting("replacing a node", "while a node is replaced") { [cluster] in try cluster.replace(node)
    }
    try cluster.readAgain()
    let read = cluster.nodes.filter { $0.name == node.name }.map { ProcessTree.bytesRead(by: $0.pid) }
    addReadLimit("the new node's reads from disk", read, limit: 4)
  }

  mutating func verifyBackUpAndRestore() async throws {
    measureStateFile(of: cluster.nodes[0])
    let before: [Int64] = cluster.pids.map(ProcessTree.bytesRead)
    try await timeWhileWriting("verifying", "during a verify") { [cluster] in try cluster.command("cluster", "verify") }
    addReadLimit(
      "a node's reads from disk to verify", zip(cluster.pids.map(ProcessTree.bytesRead), before).map(-), limit: 2)
    try await time("backing up") { [cluster] in try cluster.setBackups(running: true) }
    let restore = try await time("restoring") { [cluster] in try cluster.measureRestore() }
    limits += restore
    let memory: Int64 = cluster.pids.map(ProcessTree.peakMemory).max() ?? 0
    limits.append(.init("peak memory of a node", "MB", measured: Double(memory) / 1e6, limit: 300))
    figures.append(("the state file, MB", stateBytes / 1e6))
  }

  private mutating func measureStateFile(of node: QuartetCluster.Node) {
    let directory: String = "\(cluster.directory)/\(node.name)"
    let names: [String] = System.names(in: directory).filter { $0.hasPrefix("state-") && $0.hasSuffix(".db") }
    stateBytes = Double(names.map { System.blocks(under: "\(directory)/\($0)") }.max() ?? 1)
  }

  private mutating func addReadLimit(_ name: String, _ bytes: [Int64], limit: Double) {
    let factor: Double = Double(bytes.max() ?? 0) / stateBytes
    guard factor >= 0.9 else {
      return System.say(
        "\(name) were not measured: the file stayed cached, or the kernel counts no reads. Try more --keys")
    }
    limits.append(.init(name, "times its state file", measured: factor, limit: limit))
  }

  /// Also records the longest wait of a client that writes throughout.
  private mutating func timeWhileWriting(
    _ name: String, _ period: String, _ work: @escaping @Sendable () throws -> Void
  ) async throws {
    let writer = Task.detached { [store = client.keyspace(keyspace)] in
      var longest = Interval.zero
      while !Task.isCancelled {
        let begun = Clock.now()
        do throws(QuartetError) {
          try await store.put("bench/replacing", [1], options: WriteOptions(timeout: .seconds(60)))
        } catch {
          guard error.code == .cancelled else { throw error }
        }
        longest = max(longest, Clock.now() - begun)
        try? await Task.sleep(nanoseconds: 10_000_000)
      }
      return longest
    }
    defer { writer.cancel() }
    try await time(name, work)
    writer.cancel()
    let longest = try await writer.value.seconds * 1e3
    limits.append(.init("longest wait of a write \(period)", "ms", measured: longest, limit: 500))
  }

  private func status() async throws -> NodeStatus.Group {
    let groups = try await client.status(at: cluster.addresses[0], timeout: .seconds(30)).groups
    guard let group = groups.first(where: { $0.keyspace == keyspace }) else {
      throw Problem("the node's status has no keyspace \(keyspace)")
    }
    return group
  }

  private mutating func time<Value: Sendable>(
    _ name: String, _ work: @escaping @Sendable () throws -> Value
  ) async throws -> Value {
    let storage = ColdStorage(directory: cluster.directory)
    let eviction = storage.evictContinuously()
    defer { eviction.cancel() }
    let before = storage.diskReads
    let begun = Clock.now()
    let value: Value = try await onItsOwnThread(work)
    let seconds = (Clock.now() - begun).seconds
    figures.append(("\(name), s", seconds))
    if let before, let after = storage.diskReads {
      figures.append(("\(name), MB read from disk", (after.bytes - before.bytes) / 1e6))
      figures.append(("\(name), thousands of disk reads", (after.requests - before.requests) / 1e3))
    }
    System.say("\(name): \(fixed(seconds, 1)) s")
    return value
  }
}

extension QuartetCluster {
  func command(_ words: String...) throws {
    let line = [try System.ownDirectory + "/quartet"] + words + ["--cluster", "\(directory)/cluster.json"]
    _ = try Children.all.output(line, log: "\(directory)/command.log")
  }

  /// Restarts the nodes with a short Raft log. Otherwise a small keyspace would be replayed from the log, and a
  /// replacement would measure no snapshot.
  func shortenLogs() throws {
    for node in nodes {
      let path: String = "\(directory)/\(node.name).conf"
      try System.write(try LocalFiles.text(of: path) + "\n[log]\nretention-bytes = 4MiB\n", to: path)
      try command("dev", "kill", node.name)
      try restart(node.name)
    }
  }

  /// Kills the node, empties its directory, and returns when it votes again.
  fileprivate func replace(_ node: Node) throws {
    guard Glibc.kill(node.pid, SIGKILL) == 0 else { throw Problem("\(node.name) cannot be killed: errno \(errno)") }
    // Rename the directory instead of deleting it, because freeing gigabytes would stall the disk that all nodes share.
    let path = "\(directory)/\(node.name)"
    guard rename(path, "\(path).lost") == 0 else { throw Problem("\(path) cannot be renamed: errno \(errno)") }
    try restart(node.name)
    try command("cluster", "replace", node.name)
  }
}
