import QuartetBase
import QuartetBenchmarking
import Glibc
import QuartetModel
import QuartetNetwork
import QuartetOperating
import QuartetClient
import QuartetSystem
import QuartetWire

/// `quartet-bench strain`: one cluster, measured in turns without and with something that is wrong or busy.
struct StrainRun {
  private let options: RunOptions
  private let driver: QuartetDriver
  private var cluster: QuartetCluster
  private var report: StrainReport {
    didSet { if !report.quiet.isEmpty { Reporter.keep(report) } }
  }
  private let fileSystem: String

  /// In flight at once under overload: more than a cluster takes on.
  private static let overloadClients = 20_000

  static func measure(_ options: RunOptions) async throws -> StrainReport {
    guard let strain = Strain(rawValue: options.words[0]) else { preconditionFailure("the parser checks the scenario") }
    if [.archive, .archiveGrowth].contains(strain) { return try await ArchiveStrain.measure(strain, options) }
    if strain == .reconnect { return try await ReconnectStorm.measure(options) }
    if strain == .costlyRequests { return try await CostlyRequestStrain.measure(options) }
    if strain == .admission { return try await AdmissionStrain.measure(options) }
    let root = try Run.dataRoot(options)
    let cluster = try await QuartetCluster.start(
      nodes: options.nodes, usesTLS: strain == .stolenKey, writesBackups: [.backup, .upkeep].contains(strain),
      under: root.path)
    defer { cluster.stop() }
    // Calls have a driver of their own, which `measureLargeStore` makes.
    guard let workload = Workload(options.workload) ?? Workload("put") else { preconditionFailure("there is no workload put") }
    let driver = try await QuartetDriver(options, workload, cluster)
    defer { driver.close() }
    try await cluster.waitUntilSettled(driver.clients[0], keyspaces: driver.keyspaceNames)
    if ![.largeStore, .stolenKey, .recordedReads, .upkeep].contains(strain) { _ = try await driver.fill(since: Clock.now()) }
    var run = StrainRun(
      options: options, driver: driver, cluster: cluster, report: StrainReport(options: options, strain: strain),
      fileSystem: root.fileSystem)
    try await run.measure(strain)
    return run.report
  }

  private mutating func measure(_ strain: Strain) async throws {
    if strain == .largeStore { return try await measureLargeStore() }
    if strain == .oldQueue { return try await measureOldQueue() }
    if strain == .stolenKey { return try await measureStolenKey() }
    if strain == .recordedReads { return try await measureRecordedReads() }
    if strain == .upkeep { return try await measureUpkeep() }
    for round in 1...options.rounds {
      if strain == .backup { try await onItsOwnThread { [cluster] in try cluster.setBackups(running: false) } }
      report.quiet.append(try await window("quiet, \(round) of \(options.rounds)"))
      let name = "\(strain.text), \(round) of \(options.rounds)"
      switch strain {
      case .missingNode: try await withoutNode(name)
      case .stalledClients: try await besideStalledClients(name)
      case .compaction: try await besideCompaction(name)
      case .watchers: try await besideWatchers(name)
      case .overload: try await overloaded(name)
      case .backup:
        try await onItsOwnThread { [cluster] in try cluster.setBackups(running: true) }
        report.strained.append(try await window(name))
      case .largeStore, .oldQueue, .stolenKey, .recordedReads, .upkeep, .archive, .archiveGrowth, .reconnect, .costlyRequests, .admission:
        preconditionFailure("this scenario must be measured by its own function")
      }
    }
    if strain == .watchers { try await measureDelays() }
    if strain == .backup { report.limits = try await onItsOwnThread { [cluster] in try cluster.measureRestore() } }
  }

  private func window(_ name: String, _ options: RunOptions? = nil, _ driver: (any QuartetLoad)? = nil) async throws -> RunReport {
    let driver: any QuartetLoad = driver ?? self.driver
    var (report, _) = try await Run.window(options ?? self.options, cluster, driver, from: Clock.now())
    report.machine.fileSystem = fileSystem
    System.say("\(name): \(grouped(report.measures.throughput))/s, p99 \(duration(Int64(report.measures.p99 * 1e3)))")
    return report
  }

  private var keyspace: String { driver.keyspaceNames[0] }
  private var client: QuartetClient { driver.clients[0] }

  // MARK: Strains

  private mutating func withoutNode(_ name: String) async throws {
    let victim = try cluster.bystander(of: try await cluster.settledLeader(of: keyspace, client))
    guard kill(victim.pid, SIGKILL) == 0 else { throw Problem("\(victim.name) cannot be killed: errno \(errno)") }
    report.strained.append(try await window(name))
    try await restart(victim.name)
    _ = try await cluster.settledLeader(of: keyspace, client)
  }

  private mutating func restart(_ node: String) async throws {
    let cluster = cluster
    try await onItsOwnThread { try cluster.restart(node) }
    try self.cluster.readAgain()
  }

  private mutating func besideStalledClients(_ name: String) async throws {
    let stalled = try StalledClients(
      cluster.addresses, each: 4, keyspace: keyspace, range: KeyRange(prefix: Key(driver.prefix)))
    defer { stalled.end() }
    report.strained.append(try await window(name))
  }

  private mutating func besideCompaction(_ name: String) async throws {
    let store = client.keyspace(keyspace)
    let compacting = Task.detached {
      while !Task.isCancelled {
        // A key that is not there has a revision all the same: the store's.
        let newest = try await store.get(Key("bench/none")).revision
        if newest > Revision(1_000) { _ = try await store.compact(Revision(newest.rawValue - 1_000)) }
        try await Task.sleep(nanoseconds: 200_000_000)
      }
    }
    report.strained.append(try await window(name))
    compacting.cancel()
    // What went wrong with it says that there was no strain.
    do { try await compacting.value } catch is CancellationError {} catch let error as QuartetError {
      guard error.code == .cancelled else { throw error }
    }
  }

  private mutating func besideWatchers(_ name: String) async throws {
    let watching = try await cluster.connect(1, options)[0]
    defer { watching.close() }
    let task = Watchers.watch((0..<Watchers.count).map(driver.key), in: watching.keyspace(keyspace))
    report.strained.append(try await window(name))
    task.cancel()
    try await task.value
  }

  private mutating func measureDelays() async throws {
    let watching = try await cluster.connect(1, options)[0]
    defer { watching.close() }
    let (desks, writer) = (watching.keyspace(keyspace), client.keyspace(keyspace))
    let one = try await Watchers.delays(of: 1, in: desks, writer: writer, puts: 200, every: .milliseconds(10))
    let many = try await Watchers.delays(of: Watchers.count, in: desks, writer: writer, puts: 20, every: .milliseconds(600))
    let killed = try await Watchers.delays(of: Watchers.count, in: desks, writer: writer, puts: 1, every: .seconds(1)) {
      [cluster, keyspace, client] in _ = try await cluster.kill(.leader, keyspace: keyspace, client)
    }
    report.limits = [
      .init("p99 from a put to one watcher", "ms", measured: Double(one.percentile(99)) / 1e6, limit: 50),
      .init("p99 from a put to 1,000 watchers of its key", "ms", measured: Double(many.percentile(99)) / 1e6, limit: 50),
      .init("from the kill of a leader until they have the next put", "ms", measured: Double(killed.max) / 1e6, limit: 1_500),
    ]
  }

  private mutating func overloaded(_ name: String) async throws {
    guard let best = report.quiet.map(\.measures.throughput).max(), best > 0 else { throw Problem("no operation succeeded in the baseline runs") }
    var options = options
    options.rate = best * 3
    options.clients = max(options.clients, Self.overloadClients)
    var driver = try await QuartetDriver(options, driver.workload, cluster)
    defer { driver.close() }
    driver.forgetsBacklog = true
    // The driver is not to take the processor from those that it measures.
    System.setNiceness(10)
    defer { System.setNiceness(0) }
    report.strained.append(try await window(name, options, driver))
  }

  private mutating func measureOldQueue() async throws {
    (report.options.workload, report.options.clients) = ("list a queue", 1)
    let new = try await QueueDriver(client, code: "RX6", passed: 0)
    let old = try await QueueDriver(client, code: "RX7", passed: 100_000)
    for round in 1...options.rounds {
      report.quiet.append(try await window("new, \(round) of \(options.rounds)", report.options, new))
      report.strained.append(try await window("old, \(round) of \(options.rounds)", report.options, old))
    }
  }

  private mutating func measureRecordedReads() async throws {
    report.options.workload = "open a call"
    report.options.transport = .fhir
    report.options.encrypts = true
    report.options.keys = 200
    let server = try await FHIRDriver(report.options, cluster)
    defer { server.close() }
    try await cluster.waitUntilSettled(client, keyspaces: server.keyspaceNames)
    _ = try await server.fill(since: Clock.now())
    let known = ReadersDriver(server, readerCount: options.clients, isRecorded: false)
    let new = ReadersDriver(server, readerCount: options.clients, isRecorded: true)
    for round in 1...options.rounds {
      report.quiet.append(try await window("on record already, \(round) of \(options.rounds)", report.options, known))
      report.strained.append(try await window("each recorded, \(round) of \(options.rounds)", report.options, new))
    }
  }

  private mutating func measureStolenKey() async throws {
    (report.options.workload, report.options.clients) = ("calls", 4)
    let key = try cluster.becomeControlRoom()
    report.options.usesTLS = true
    let calls = try await CallsDriver(report.options, cluster)
    defer { calls.close() }
    _ = try await calls.fill(since: Clock.now())
    let thief = try await StolenKey(cluster, tls: key)
    defer { thief.close() }
    var hasMetBodies = true
    for round in 1...options.rounds {
      report.quiet.append(try await window("quiet, \(round) of \(options.rounds)", report.options, calls))
      let bodies = try UnfinishedBodies(at: cluster.httpAddresses, as: key)
      defer { bodies.end() }
      let isMet = try await Polling.first(until: Clock.now() + .seconds(20), every: .milliseconds(50)) {
        bodies.hasMetShare ? true : nil
      }
      if isMet == nil { hasMetBodies = false }
      let flood = thief.flood()
      report.strained.append(try await window("flooded, \(round) of \(options.rounds)", report.options, calls))
      flood.cancel()
      await flood.value
    }
    let (failed, notMet) = (report.failures.reduce(0) { $0 + $1.count }, try await StolenKey.sharesNotMet(cluster, client))
    report.limits = [
      .init("failed", "operations of the desks", measured: Double(failed), limit: 0),
      .init("not met", "shares of the key", measured: Double(notMet + (hasMetBodies ? 0 : 1)), limit: 0),
    ]
  }

  // MARK: A large store

  private static let restartMax = 5.0
  private static let memoryMax = 200.0

  private mutating func measureUpkeep() async throws {
    report.options.workload = "calls"
    try await onItsOwnThread { [cluster] in try cluster.shortenLogs() }
    try cluster.readAgain()
    let calls = try await CallsDriver(report.options, cluster)
    defer { calls.close() }
    try await cluster.waitUntilSettled(client, keyspaces: calls.keyspaceNames)
    _ = try await calls.fill(since: Clock.now())
    var upkeep = Upkeep(cluster, client, keyspace: keyspace)
    try await upkeep.fill { [options] in try await calls.runCalls(untilKeyCount: options.keys) }
    report.quiet.append(try await window("before", report.options, calls))
    try await upkeep.replaceNode()
    try cluster.readAgain()
    report.strained.append(try await window("after", report.options, calls))
    try await upkeep.verifyBackUpAndRestore()
    report.limits = upkeep.limits
    report.figures = upkeep.figures
  }

  private mutating func measureLargeStore() async throws {
    let calls = options.workload == "calls" ? try await CallsDriver(options, cluster) : nil
    defer { calls?.close() }
    if let calls { try await cluster.waitUntilSettled(client, keyspaces: calls.keyspaceNames) }
    _ = try await calls?.fill(since: Clock.now())
    let call = try await client.keyspace(keyspace).page(RangeQuery(range: .all)).value.items
    for round in 1...options.rounds { report.quiet.append(try await window("empty, \(round) of \(options.rounds)", nil, calls)) }
    System.say("putting \(grouped(Double(options.keys))) keys")
    if let calls { try await calls.add(options.keys, copiesOf: call) } else { _ = try await driver.fillAll(since: Clock.now()) }
    _ = try await cluster.settledLeader(of: keyspace, client)
    for round in 1...options.rounds { report.strained.append(try await window("full, \(round) of \(options.rounds)", nil, calls)) }
    let leader = try await cluster.settledLeader(of: keyspace, client)
    let node = try cluster.bystander(of: leader)
    guard kill(node.pid, SIGKILL) == 0 else { throw Problem("\(node.name) cannot be killed: errno \(errno)") }
    let begun = Clock.now()
    try await restart(node.name)
    while let status = try? await client.status(at: node.client, timeout: .seconds(2)), !status.notServing.isEmpty {
      try await Task.sleep(nanoseconds: 10_000_000)
    }
    let memory = report.strained.map(\.server.largestNodeMemory).max() ?? 0
    report.limits = [
      StrainReport.Limit(
        "restart of a node until it serves", "s", measured: (Clock.now() - begun).seconds, limit: Self.restartMax),
      StrainReport.Limit("memory of the largest node", "MB", measured: Double(memory) / 1e6, limit: Self.memoryMax),
    ]
  }
}
