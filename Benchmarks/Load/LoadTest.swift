import QuartetBase
import QuartetBenchmarking
import QuartetCLI
import QuartetClient
import QuartetNetwork
import QuartetOperating
import QuartetWire

/// Runs one workload on one Quartet cluster: checks, set-up, measurement and clean-up. `quartet-bench run` measures one
/// time window, and `capacity` several.
///
/// All checks that can reject the test run before the first key or call is stored.
struct LoadTest: Sendable {
  /// The command-line options, updated with the cluster's actual node count, TLS setting and cluster file.
  private(set) var options: RunOptions
  let driver: any QuartetLoad
  /// The writes made during set-up, with times relative to ``origin``.
  private(set) var setUpEvents: [HistoryEvent] = []
  let origin: Moment = Clock.now()
  private let cluster: QuartetCluster
  /// This client watches the cluster, and carries no load.
  private let observer: QuartetClient
  private let survey: ClusterInventory
  private let fileSystem: String

  /// - Parameter access: nil starts a cluster for this test.
  static func perform<Result>(
    _ options: RunOptions, _ access: ClusterAccess?, _ body: (LoadTest) async throws -> Result
  ) async throws -> (Result, Leftovers) {
    if let command = options.faultCommand { try FaultShellCommand(command).checkSyntax() }
    var cluster: QuartetCluster
    if let access {
      cluster = QuartetCluster(access)
    } else {
      cluster = try await QuartetCluster.start(
        nodes: options.nodes, usesTLS: options.usesTLS, under: try Run.dataRoot(options).path)
    }
    defer { cluster.stop() }
    if options.usesRoles { try cluster.becomeService() }
    let observer: QuartetClient = try cluster.client(named: "quartet-bench", options)
    defer { observer.closeBeforeExit() }
    var test: LoadTest = try await LoadTest(options, cluster, observer, access)
    defer { test.close() }

    return try await Interruption.deferring {
      do {
        try await test.setUp()
        return (try await body(test), await test.cleanUp())
      } catch  where access != nil {
        let leftovers: Leftovers = await test.cleanUp()
        for line in leftovers.lines { System.say(line) }
        throw error
      }
    }
  }

  private init(_ given: RunOptions, _ found: QuartetCluster, _ observer: QuartetClient, _ access: ClusterAccess?)
    async throws
  {
    var (options, cluster): (RunOptions, QuartetCluster) = (given, found)
    if options.usesTLS, cluster.tls == nil {
      throw CommandFailure.usage(
        "--tls needs a certificate, and the cluster file names none: give --tls-certificate FILE")
    }
    let keyspaces = Array(QuartetCluster.keyspaces.prefix(Workload(options.workload) == nil ? 4 : options.keyspaces))
    if cluster.isOwn { try await cluster.waitUntilSettled(observer, keyspaces: keyspaces) }
    survey = try await ClusterInventory(observer)
    options.nodes = survey.members.count
    options.usesTLS = cluster.tls != nil
    options.cluster = access?.path
    if options.transport == .fhir { options.clients = options.connectionCount(of: .quartet) }

    if let access {
      try Self.checkProcesses(of: &cluster, survey, options)
      if options.isClinical {
        cluster.keys = try await ClinicalWorkloadCheck(options: options, cluster: cluster, client: observer).admit {
          try access.keys()
        }
      } else {
        for name in keyspaces {
          try await BenchKeys.requirePermission(in: observer.keyspace(name), cleans: options.cleans)
        }
      }
      if cluster.isDevelopment { try await cluster.waitForHomeLeaders(observer, keyspaces: keyspaces) }
    }
    fileSystem = cluster.pids.isEmpty ? "" : try System.durableFileSystem(of: cluster.directory)
    driver = try await Self.driver(options, cluster)
    self.options = options
    self.cluster = cluster
    self.observer = observer
  }

  /// Rejects `--kill` and `--syncs` unless all running members are processes on this machine. Only then can the
  /// benchmark kill them or measure their resource use.
  private static func checkProcesses(
    of cluster: inout QuartetCluster, _ survey: ClusterInventory, _ options: RunOptions
  )
    throws
  {
    let known: [String] = cluster.nodes.filter { $0.pid > 0 }.map(\.name) + survey.unreachable.map(\.name)
    if let pid = cluster.pids.first, survey.members.allSatisfy({ known.contains($0.name) }) {
      return BuildCheck.inspect("/proc/\(pid)/exe")
    }
    for position in cluster.nodes.indices { cluster.nodes[position].pid = 0 }
    if options.kill != nil {
      throw CommandFailure.usage(
        "--kill cannot reach this cluster's processes. Inject the fault yourself, for example with "
          + "--fault-command 'ssh NODE systemctl stop quartet'")
    }
    if options.countsSyncs { throw CommandFailure.usage("--syncs needs a cluster whose processes run on this machine") }
  }

  private static func driver(_ options: RunOptions, _ cluster: QuartetCluster) async throws -> any QuartetLoad {
    if let workload = Workload(options.workload) { return try await QuartetDriver(options, workload, cluster) }
    if options.transport == .fhir { return try await FHIRDriver(options, cluster) }
    if options.isWinter { return try await WinterDriver(options, cluster) }
    return try await CallsDriver(options, cluster)
  }

  private mutating func setUp() async throws {
    if options.isClinical, !cluster.isOwn { System.say("storing synthetic calls, which will stay in the cluster") }
    if options.isWinter { System.say("setting up \(grouped(Double(options.keys))) open encounters") }
    setUpEvents = try await Interruption.cancelling { [driver, origin] in try await driver.fill(since: origin) }
  }

  /// Runs the warm-up, and then measures the load for one period of time, at the rate that `options` sets.
  func window(_ options: RunOptions, from begun: Moment = Clock.now()) async throws -> (RunReport, [HistoryEvent]) {
    var paced: (any PacedLoad)? = driver as? any PacedLoad
    paced?.options = options
    let fhir: FHIRServers? = (driver as? FHIRDriver)?.servers
    let fault = FaultRunner(options: options, cluster: cluster, observer: observer, survey: survey, servers: fhir)
    async let caused: CausedFault? = fault.run(in: options.window(from: begun))

    var (report, events) = try await Run.window(options, cluster, paced ?? driver, from: begun)
    report.fault = try await caused
    report.version = survey.versions.joined(separator: " and ")
    report.unreachable = survey.unreachable.map(\.nameWithSupplier) + (fhir?.skipped ?? []).map(\.description)
    report.retries = fhir?.client.takeRetries() ?? 0
    report.machine.fileSystem = fileSystem
    if report.server.isMeasured { report.server.disk = cluster.diskBytes }
    return (report, events)
  }

  // MARK: Clean-up

  /// What would stay in the cluster without any clean-up.
  var leftovers: Leftovers {
    var leftovers = Leftovers()
    leftovers.calls = (driver as? any ClinicalWorkload)?.ledger.counts
    leftovers.calls?.stay = !cluster.isOwn
    if !options.isClinical, !cluster.isOwn { leftovers.keyPrefix = driver.prefix }
    return leftovers
  }

  private func cleanUp() async -> Leftovers {
    if let clinical = driver as? any ClinicalWorkload { return await closeAndCount(clinical) }
    var leftovers: Leftovers = leftovers
    guard options.cleans, let prefix = leftovers.keyPrefix else { return leftovers }
    System.say("removing this run's keys")
    do {
      leftovers.removedKeys = try await BenchKeys.remove(
        under: prefix, from: driver.keyspaceNames.map(observer.keyspace))
      leftovers.keyPrefix = nil
    } catch {
      leftovers.problems.append("the keys could not be removed: \(error)")
    }
    return leftovers
  }

  private func closeAndCount(_ load: any ClinicalWorkload) async -> Leftovers {
    var problems: [String] = []
    if !cluster.isOwn {
      // This cluster outlives the test, so close the synthetic ambulance calls. Left open, they would never be
      // archived.
      if !load.ledger.ids.isEmpty { System.say("closing the open calls, and checking that all calls were stored") }
      do { try await load.closeCalls() } catch { problems.append("not all calls could be closed: \(error)") }
    }
    var leftovers: Leftovers = leftovers
    do {
      let ids: [String] = load.ledger.ids
      var found: Int = 0
      for first in stride(from: 0, to: ids.count, by: 100) {
        found += try await load.count(Array(ids[first...].prefix(100)))
      }
      leftovers.calls?.found = found
    } catch {
      problems.append("the calls could not be read back: \(error)")
    }
    leftovers.problems = problems
    return leftovers
  }

  /// Closes the clients and waits for their sessions to end. An abandoned session would count against the caller's
  /// quota for an hour.
  private func close() {
    driver.close()
    for client in driver.clients { client.closeBeforeExit() }
  }
}
