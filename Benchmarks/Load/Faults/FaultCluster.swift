import Glibc
import QuartetBase
import QuartetBenchmarking
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetSystem

/// The five-node Quartet or etcd cluster of one run of `quartet-bench faults`.
final class FaultCluster {
  private static let patience = Interval.seconds(30)
  /// Pages are small because etcd sends responses over 2 KB with chunked encoding, which ``HTTPAnswer`` cannot parse.
  private static let keysPerPage = 15

  let files: FaultRunDirectories
  let network: FaultNetwork
  let certificates: FaultCertificates
  private(set) var pids: [FaultTopology.Node: Int32] = [:]
  let target: any FaultTarget

  /// Sets up the network and certificates. This permanently moves the calling thread into the clients' network
  /// namespace.
  init(for subject: FaultCase, quartet: String, _ files: FaultRunDirectories) throws {
    self.files = files
    network = try FaultNetwork(files)
    certificates = try FaultCertificates(in: files.data)
    if subject.system.isQuartet {
      let keyspace = subject.supplier.keyspace
      target = QuartetFaultTarget(program: quartet, keyspace: keyspace, files: files, certificates: certificates)
    } else {
      let isTuned = subject.system == .etcdTuned
      target = EtcdFaultTarget(usesQuartetTimeouts: isTuned, files: files, certificates: certificates)
    }
  }

  func makeClient() throws -> RetryingHTTPClient {
    try RetryingHTTPClient(certificates.probe, basePath: target.basePath)
  }

  /// Starts the nodes and makes `leader` the leader. It then sends one write through each node, to warm the cluster up.
  func start(ledBy leader: FaultTopology.Node) throws {
    for node in FaultTopology.nodes {
      try launch(node)
      let hasStarted = Polling.block(until: Clock.now() + Self.patience, every: .milliseconds(10)) {
        target.mayStartNext(after: node)
      }
      guard hasStarted else { throw Problem("\(node.name) did not start; rerun with --logs DIR to keep its log") }
    }
    try target.bootstrap()
    try moveLeadership(to: leader)
    let client = try makeClient()
    let put: JSONValue = ["key": .base64(Array("ready".utf8)), "value": .base64([1])]
    for node in FaultTopology.nodes {
      try client.post("kv/put", put, to: [node], until: Clock.now() + Self.patience)
    }
  }

  func restart(_ node: FaultTopology.Node) throws {
    if let pid = pids[node] { Children.all.stop(pid) }
    try launch(node)
  }

  func stop() {
    for pid in pids.values { Children.all.stop(pid) }
    pids = [:]
  }

  func isLeader(_ node: FaultTopology.Node) throws -> Bool {
    let status = try makeClient().post("maintenance/status", [:], to: [node], until: Clock.now() + Self.patience).body
    guard let leader = status["leader"] else { return false }
    return leader == status["header"]?["member_id"]
  }

  /// The version of every key in a range, by linearizable reads.
  func versions(in range: KeyRange) throws -> [Key: UInt64] {
    let client = try makeClient()
    var versions: [Key: UInt64] = [:]
    var nodes = FaultTopology.nodes
    var start = range.start
    while true {
      let query: JSONValue = [
        "key": .base64(start.bytes),
        "range_end": .base64(range.end?.bytes ?? [0]),
        "limit": .protobuf(Self.keysPerPage),
        "keys_only": true,
      ]
      let page = try client.post("kv/range", query, to: nodes, until: Clock.now() + Self.patience)
      for row in page.body["kvs"]?.array ?? [] {
        guard let key = row["key"]?.base64Bytes else { throw Problem("\(page.node.name) sent a row without a key") }
        versions[Key(key)] = row["version"]?.protobufUInt64
        start = Key(key).successor
      }
      guard page.body["more"]?.bool == true else { return versions }
      nodes = FaultTopology.rotation(from: page.node)
    }
  }

  private func launch(_ node: FaultTopology.Node) throws {
    let words = network.command(try target.prepare(node), on: node)
    // Stop nodes with SIGKILL, because a graceful stop would wait for peers that the fault has made unreachable.
    pids[node] = try Children.all.start(words, log: "\(files.logs)/\(node.name).log", stopSignal: SIGKILL).pid
  }

  private func moveLeadership(to successor: FaultTopology.Node) throws {
    var obstacle = "there is no leader"
    let hasMoved = Polling.block(until: Clock.now() + Self.patience, every: .milliseconds(50)) {
      do {
        guard let leader = try FaultTopology.rotation(from: successor).first(where: isLeader) else { return false }
        if leader == successor { return true }
        obstacle = "\(leader.name) is still the leader"
        try target.transferLeadership(from: leader, to: successor)
      } catch {
        obstacle = "\(error)"
      }
      return false
    }
    guard hasMoved else { throw Problem("\(successor.name) did not become the leader: \(obstacle)") }
  }
}
