import Glibc
import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetModel
import QuartetNetwork
import QuartetOperating
import QuartetSystem
import QuartetWire

/// Times maintenance on a large keyspace: replacing a node, verifying, backing up and restoring. The cluster must have
/// been started with backups.
struct Upkeep {
  private let cluster: QuartetCluster
  private let client: QuartetClient
  private let keyspace: String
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
    try await time("filling", work)
    let filled = try await status()
    limits.append(.init("changes of leader while filling", "terms", measured: Double(filled.term - term), limit: 0))
    figures.append(("millions of keys", Double(filled.liveKeys) / 1e6))
    _ = try await cluster.settledLeader(of: keyspace, client)
  }

  /// Times the replacement of a node, and records the longest wait of a client that writes throughout.
  mutating func replaceNode() async throws {
    let node = try cluster.bystander(of: try await cluster.settledLeader(of: keyspace, client))
    figures.append(("a node's directory, MB", Double(System.blocks(under: "\(cluster.directory)/\(node.name)")) / 1e6))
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
    try await time("replacing a node") { [cluster] in try await onItsOwnThread { try cluster.replace(node) } }
    writer.cancel()
    let longest = try await writer.value.seconds * 1e3
    limits.append(.init("longest wait of a write while a node is replaced", "ms", measured: longest, limit: 500))
  }

  mutating func verifyBackUpAndRestore() async throws {
    try await time("verifying") { [cluster] in try await onItsOwnThread { try cluster.command("cluster", "verify") } }
    try await time("backing up") { [cluster] in try await onItsOwnThread { try cluster.setBackups(running: true) } }
    var restore: [StrainReport.Limit] = []
    try await time("restoring") { [cluster] in restore = try await onItsOwnThread { try cluster.measureRestore() } }
    limits += restore
  }

  private func status() async throws -> NodeStatus.Group {
    let groups = try await client.status(at: cluster.addresses[0], timeout: .seconds(30)).groups
    guard let group = groups.first(where: { $0.keyspace == keyspace }) else {
      throw Problem("the node's status has no keyspace \(keyspace)")
    }
    return group
  }

  private mutating func time(_ name: String, _ work: () async throws -> Void) async throws {
    let begun = Clock.now()
    try await work()
    let seconds = (Clock.now() - begun).seconds
    figures.append(("\(name), s", seconds))
    System.say("\(name): \(fixed(seconds, 1)) s")
  }
}

extension QuartetCluster {
  func command(_ words: String...) throws {
    let line = [try System.ownDirectory + "/quartet"] + words + ["--cluster", "\(directory)/cluster.json"]
    _ = try Children.all.output(line, log: "\(directory)/command.log")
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
