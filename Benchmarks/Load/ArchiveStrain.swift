import Glibc
import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetNetwork
import QuartetOperating
import QuartetSystem

/// Runs the benchmark scenarios `strain archive` and `strain archive-growth`.
///
/// Only old calls are archived. So the cluster starts with its clock set back, and is restarted with a later clock to
/// age the calls.
struct ArchiveStrain {
  private typealias Job = (end: Moment, seconds: Double, peakMemory: Int64)

  /// The age of calls when they are archived: one day more than the minimum of `quartet archive run --after`.
  private static let ageSeconds: Int64 = 8 * 86_400
  private static let callsPerPatient: Int = 4
  private static let loaders: Int = 64

  private var cluster: QuartetCluster
  private var clockBehind: Interval
  private var report: StrainReport {
    didSet { if !report.quiet.isEmpty { Reporter.keep(report) } }
  }
  private var patients: [ResourceID] = []

  private var options: RunOptions { report.options }
  private var key: String { "\(cluster.directory)/archive.key" }
  private var copies: [String] { ["a", "b"].map { "\(cluster.directory)/archive-\($0)" } }

  static func measure(_ strain: Strain, _ options: RunOptions) async throws -> StrainReport {
    let root: (path: String, fileSystem: String) = try Run.dataRoot(options)
    let behind: Interval = .seconds(ageSeconds * Int64(strain == .archive ? 1 : options.rounds))
    var run: ArchiveStrain = ArchiveStrain(
      cluster: try await QuartetCluster.start(nodes: options.nodes, clockBehind: behind, under: root.path),
      clockBehind: behind, report: StrainReport(options: options, strain: strain))
    defer { run.cluster.stop() }
    (run.report.options.workload, run.report.options.clients) = ("calls", 4)
    try await run.prepare()
    if strain == .archive { try await run.measureJob(on: root.fileSystem) } else { try await run.measureGrowth() }
    return run.report
  }

  private mutating func measureJob(on fileSystem: String) async throws {
    try await addOldCalls()
    let desks: CallsDriver = try await CallsDriver(options, cluster)
    defer { desks.close() }
    try await cluster.waitUntilSettled(desks.clients[0], keyspaces: desks.keyspaceNames)
    try await waitUntilIdle()
    report.quiet = try await windows(of: desks, on: fileSystem)
    System.say("archiving")
    let running: Task<Job, any Error> = Task { [self] in try await archive() }
    report.strained = try await windows(of: desks, on: fileSystem)
    let job: Job = try await running.value
    let late: Int = report.strained.count { $0.recorder.window.end > job.end }
    let calls: Double = Double(options.keys)
    report.limits = [
      .init("archiving one call", "ms", measured: job.seconds * 1e3 / calls, limit: 33.3),
      .init("ended after the job, for want of --keys", "windows", measured: Double(late), limit: 0),
    ]
    report.figures = [
      ("calls archived a second", calls / job.seconds), ("peak memory of the job, MB", Double(job.peakMemory) / 1e6),
      ("one copy of the archive, bytes per call", Double(System.blocks(under: copies[0])) / calls),
    ]
  }

  private mutating func measureGrowth() async throws {
    var sizes: [Int64] = []
    for round in 1...options.rounds {
      sizes.append(try await addOldCalls())
      _ = try await archive(["--rate", "10000"])
      System.say("round \(round) of \(options.rounds): the state file had \(grouped(Double(sizes[round - 1]))) bytes")
    }
    let (first, last): (Int, Int) = (options.rounds / 2, options.rounds)
    let growth: Double = Double(sizes[last - 1] - sizes[first - 1]) / Double((last - first) * options.keys)
    report.limits = [
      .init("growth of the state file from round \(first) to \(last)", "bytes per call", measured: growth, limit: 3_000)
    ]
    report.figures = [
      ("growth in the second round, bytes per call", Double(sizes[1] - sizes[0]) / Double(options.keys))
    ]
  }

  private mutating func prepare() async throws {
    for copy in copies { try LocalFiles.makeDirectory(copy) }
    try LocalFiles.replace(key, with: PrivateKey().pem)
    chmod(key, 0o600)
    let desks: CallsDriver = try await CallsDriver(options, cluster)
    defer { desks.close() }
    try await cluster.waitUntilSettled(desks.clients[0], keyspaces: desks.keyspaceNames)
    try await cluster.sealIfOwn(desks.clients[0], encrypts: options.encrypts)
    patients = try await load(max(1, options.keys / Self.callsPerPatient)) { desk, _ in try await desk.registerPatient()
    }
  }

  /// Stores calls, ages them by restarting the cluster with a later clock, and compacts the keyspaces. Returns the size
  /// of one state file before the compaction.
  @discardableResult
  private mutating func addOldCalls() async throws -> Int64 {
    System.say("storing \(grouped(Double(options.keys))) calls")
    _ = try await load(options.keys) { [patients] desk, number in
      try await desk.workOnCall(of: patients[number % patients.count], sendsMessage: false)
    }
    clockBehind = clockBehind - .seconds(Self.ageSeconds)
    try await cluster.restartAll(clockBehind: clockBehind)
    // Stopping the nodes checkpointed SQLite's write-ahead log, so the state file holds all the data.
    let node: String = "\(cluster.directory)/\(cluster.nodes[0].name)"
    guard let file = System.names(in: node).first(where: { $0.hasPrefix("state-england-") && $0.hasSuffix(".db") })
    else { throw Problem("\(node) has no state file") }
    let size: Int64 = System.blocks(under: "\(node)/\(file)")
    for keyspace in QuartetCluster.keyspaces {
      try await onItsOwnThread { [cluster] in
        try cluster.command("kv", "compact", "newest", "--keyspace", keyspace, "--timeout", "60s")
      }
    }
    return size
  }

  private func load<Item: Sendable>(
    _ count: Int, _ work: @escaping @Sendable (AmbulanceCallWorker, Int) async throws -> Item
  ) async throws -> [Item] {
    let driver: CallsDriver = try await CallsDriver(options, cluster)
    defer { driver.close() }
    return try await withThrowingTaskGroup(of: [Item].self) { group in
      for first in 0..<Self.loaders {
        let desk: AmbulanceCallWorker = AmbulanceCallWorker(
          driver.clients[0], of: driver.service, clockBehind: clockBehind
        ) { _ in }
        group.addTask {
          var items: [Item] = []
          for number in stride(from: first, to: count, by: Self.loaders) { items.append(try await work(desk, number)) }
          return items
        }
      }
      return try await group.reduce([], +)
    }
  }

  /// Waits until the nodes use little CPU. They delete compacted rows in the background, which would slow the baseline
  /// measurements.
  private func waitUntilIdle() async throws {
    var before: Int64?
    let isIdle: Bool? = try await Polling.first(until: Clock.now() + .seconds(600), every: .seconds(1)) {
      let used: Int64 = ProcessTree.uses(of: cluster.pids).values.reduce(0) { $0 + $1.cpuMicroseconds }
      defer { before = used }
      return before.flatMap { used - $0 < 300_000 ? true : nil }
    }
    guard isIdle != nil else { throw Problem("the nodes did not become idle after the compaction") }
  }

  private func windows(of desks: CallsDriver, on fileSystem: String) async throws -> [RunReport] {
    var reports: [RunReport] = []
    for round in 0..<options.rounds {
      reports.append(try await Run.window(options, cluster, desks, from: Clock.now()).report)
      reports[round].machine.fileSystem = fileSystem
    }
    return reports
  }

  private func archive(_ more: [String] = []) async throws -> Job {
    let log: String = "\(cluster.directory)/archive.log"
    unlink(log)
    let command: [String] = [try QuartetCluster.program("quartet"), "archive", "run", "--yes"] + copies + more
    let settings: [String] = ["--key", key, "--after", "7d", "--cluster", "\(cluster.directory)/cluster.json"]
    let begun: Moment = Clock.now()
    let job: MeasuredCommand = try await onItsOwnThread { try MeasuredCommand(command + settings, log: log) }
    let calls: Int64 = job.report["calls"]?.int64 ?? 0
    guard calls == Int64(options.keys) else { throw Problem("the job archived \(calls) of \(options.keys) calls") }
    return (Clock.now(), (Clock.now() - begun).seconds, job.peakMemory)
  }
}
