import QuartetBase
import QuartetBenchmarking
import Glibc
import QuartetModel
import QuartetNetwork
import QuartetOperating
import QuartetClient
import QuartetSystem
import Synchronization
import QuartetWire

/// A Quartet of its own under puts into one keyspace.
final class QuartetSubject: FailoverSubject {
  let fileSystem: String
  private let options: RunOptions
  private let cluster: Mutex<QuartetCluster>
  private let driver: QuartetDriver
  private let load: FailoverLoad
  private let running = Mutex<Task<Void, any Error>?>(nil)

  init(_ options: RunOptions) async throws {
    guard let workload = Workload(options.workload) else { preconditionFailure("the workload's name was not validated") }
    let root = try Run.dataRoot(options)
    fileSystem = root.fileSystem
    self.options = options
    let cluster = try await QuartetCluster.start(nodes: options.nodes, usesTLS: options.usesTLS, under: root.path)
    self.cluster = Mutex(cluster)
    do {
      driver = try await QuartetDriver(options, workload, cluster)
    } catch {
      cluster.stop()
      throw error
    }
    load = FailoverLoad(driver)
  }

  private var nodes: [QuartetCluster.Node] { cluster.withLock { $0.nodes } }
  private var keyspace: String { driver.keyspaceNames[0] }
  private var client: QuartetClient { driver.clients[0] }

  func start() async throws {
    try await cluster.withLock { $0 }.waitUntilSettled(client, keyspaces: driver.keyspaceNames)
    let load = load
    running.withLock { $0 = Task.detached { try await load.run() } }
  }

  func settle() async throws -> String {
    try await cluster.withLock { $0 }.settledLeader(of: keyspace, client)
  }

  // MARK: What is done to it

  func kill(_ node: String) async throws -> Moment {
    guard let pid = nodes.first(where: { $0.name == node })?.pid, pid > 0 else {
      throw Problem("\(node) is not running, so it cannot be killed")
    }
    let moment = Clock.now()
    guard Glibc.kill(pid, SIGKILL) == 0 else { throw Problem("\(node) cannot be killed: errno \(errno)") }
    return moment
  }

  func restart(_ node: String) async throws {
    let cluster = cluster.withLock { $0 }
    try await onItsOwnThread { try cluster.restart(node) }
    try self.cluster.withLock { try $0.readAgain() }
  }

  /// To a node that may keep it, where there is one: a leader away from its nation would soon go home.
  func transfer(from node: String) async throws -> String {
    let nation = nodes.first { $0.name == node }?.nation
    let others = nodes.filter { $0.name != node }
    guard let target = (others.first { $0.nation == nation } ?? others.first)?.name else {
      throw Problem("there is no other node to transfer leadership to")
    }
    try await handOver(to: target)
    let leads = try await Polling.wait(until: Clock.now() + .seconds(10), every: .milliseconds(5)) {
      let status = try? await client.status(of: target, timeout: .seconds(2))
      return status?.groups.first(where: { $0.keyspace == keyspace })?.role == "leader"
    }
    guard leads else { throw Problem("\(target) did not become the leader of \(keyspace) within 10 s") }
    return target
  }

  private func handOver(to target: String) async throws {
    // A node that has just been started again still takes in what it missed.
    func isCatchingUp(_ error: any Error) -> Bool { (error as? QuartetError)?.code == .invalidArgument }
    try await Polling.retry(until: Clock.now() + .seconds(60), every: .milliseconds(100), if: isCatchingUp) {
      try await client.transferLeadership(of: keyspace, to: target, timeout: .seconds(10))
    }
  }

  func progress() async throws -> LoadProgress { load.progress }
  func takeSamples() -> [FailoverSample]? { load.takeSamples() }

  func finish(_ report: inout FailoverReport) async throws -> [FailoverSample] {
    load.end()
    try await running.withLock { $0 }?.value
    report.version = (try? await client.status(at: nodes[0].client))?.version ?? ""
    if let path = options.history {
      var events = load.takeEvents()
      events.sort { ($0.start, $0.client) < ($1.start, $1.client) }
      try Run.writeHistory(events, to: path)
      report.check = HistoryCheck(events, final: try await driver.finalRows())
    }
    return load.takeSamples()
  }

  func stop() {
    load.end()
    driver.close()
    cluster.withLock { $0 }.stop()
  }
}
