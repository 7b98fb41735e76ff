import QuartetBase
import QuartetBenchmarking
import Glibc
import QuartetCLI
import QuartetJSON
import QuartetNetwork
import QuartetClient
import QuartetSystem
import Synchronization
import QuartetWire

/// One run from start to report.
enum Run {
  /// - Parameter soFar: gets the figures before the history check and the clean-up, which may be interrupted or fail.
  static func measure(
    _ options: RunOptions, _ access: ClusterAccess? = nil, soFar: (RunReport) -> Void = { _ in }
  ) async throws -> RunReport {
    switch options.target {
    case .quartet: try await quartet(options, access, soFar)
    case .etcd: try await etcd(options)
    case .postgres: try await postgres(options)
    }
  }

  /// Where clusters keep their data; made, and looked at: it must be a disk.
  static func dataRoot(_ options: RunOptions) throws -> (path: String, fileSystem: String) {
    try dataRoot(at: options.data)
  }

  static func dataRoot(at chosen: String?) throws -> (path: String, fileSystem: String) {
    let path = chosen ?? ".quartet-bench"
    try LocalFiles.makeDirectory(path)
    return (try System.absolute(path), try System.durableFileSystem(of: path))
  }

  private static func quartet(_ options: RunOptions, _ access: ClusterAccess?, _ soFar: (RunReport) -> Void) async throws -> RunReport {
    var (report, leftovers) = try await LoadTest.perform(options, access) { test in
      let begun = Clock.now()
      var (report, seen) = try await test.window(test.options, from: begun)
      var unfinished = report
      (unfinished.leftovers, unfinished.isInterrupted) = (test.leftovers, true)
      soFar(unfinished)
      if let path = options.history {
        // Times of the filling count from an earlier moment.
        var events = test.setUpEvents + seen.map { $0.shifted(by: (begun - test.origin).nanoseconds) }
        events.sort { ($0.start, $0.client) < ($1.start, $1.client) }
        try writeHistory(events, to: path)
        report.check = HistoryCheck(events, final: try await test.driver.finalRows())
      }
      return report
    }
    report.leftovers = leftovers
    return report
  }

  static func capacity(_ options: RunOptions, _ access: ClusterAccess?) async throws -> CapacityReport {
    var (report, leftovers) = try await LoadTest.perform(options, access) { test in
      var report = CapacityReport(test.options)
      while let next = report.nextStep {
        do {
          let (step, _) = try await test.window(next)
          report.steps.append(step)
          System.say(
            "\(step.loadSummary): p99 \(step.recorder.allLatencies.text(atPercentile: 99)), "
              + "\(step.recorder.failed()) failures: \(step.verdict)")
        } catch is CancellationError where !report.steps.isEmpty {}
        report.isInterrupted = Interruption.isRequested
        var unfinished = report
        (unfinished.leftovers, unfinished.isInterrupted) = (test.leftovers, true)
        Reporter.keep(unfinished)
      }
      return report
    }
    report.leftovers = leftovers
    return report
  }

  /// Loads a cluster for one window, after warming up, and measures it. Times of the events count from `begun`.
  /// - Throws: `CancellationError` after a signal during the warm-up.
  static func window(
    _ options: RunOptions, _ cluster: QuartetCluster, _ driver: any QuartetLoad, from begun: Moment
  ) async throws -> (report: RunReport, events: [HistoryEvent]) {
    let window = options.window(from: begun)
    let shards = (0..<QuartetDriver.shardCount).map { _ in Shard(window) }
    let watch = Task.detached { try await watchWindow(options, cluster, driver, shards, window) }
    try await Interruption.cancelling { try await driver.run(shards, window, from: begun) }
    var report = try await watch.value
    report.waits = driver.waits
    var events: [HistoryEvent] = []
    for shard in shards {
      shard.state.withLock { state in
        report.recorder.add(state.recorder)
        events += state.events
      }
    }
    return (report, events)
  }

  /// Sits beside the load: reads the meters where the window begins and ends, and tells how it goes.
  private static func watchWindow(
    _ options: RunOptions, _ cluster: QuartetCluster, _ driver: any QuartetLoad, _ shards: [Shard],
    _ window: Recorder.Window
  ) async throws -> RunReport {
    var report = RunReport(options: options, connections: driver.connections, recorder: Recorder(window))
    var meter = try Meter(options, servers: cluster.pids, fhirServers: options.transport == .fhir ? cluster.fhirServerPids : [])
    var progress = Progress()
    func successesSoFar() -> Int { shards.reduce(0) { $0 + $1.state.withLock { $0.successes } } }
    try await Interruption.sleep(until: window.start)
    guard !Interruption.isRequested else {
      for shard in shards { shard.endWindow(at: Clock.now()) }
      throw CancellationError()
    }
    try meter.begin()
    var before = successesSoFar()
    var second = window.start
    while second < window.end {
      second = min(second + .seconds(1), window.end)
      try await Interruption.sleep(until: second)
      if Interruption.isRequested {
        let now = Clock.now()
        for shard in shards { shard.endWindow(at: now) }
        report.recorder.endWindow(at: now)
        report.isInterrupted = true
        break
      }
      meter.look()
      let successes = successesSoFar()
      progress.show(
        "\(options.workload) \((second - window.start).milliseconds / 1_000) of \(options.seconds) s: "
          + "\(grouped(Double(successes - before)))/s")
      before = successes
    }
    try meter.end(into: &report)
    progress.clear()
    return report
  }

  static func sleep(until moment: Moment) async throws {
    let left = moment - Clock.now()
    if left > .zero { try await Task.sleep(nanoseconds: UInt64(left.nanoseconds)) }
  }

  static func writeHistory(_ events: [HistoryEvent], to path: String) throws {
    guard let file = fopen(path, "we") else { throw Problem("cannot write \(path): errno \(errno)") }
    var isWritten = true
    for event in events {
      let line = event.json.serialized(.compact) + [0x0A]
      isWritten = isWritten && fwrite(line, 1, line.count, file) == line.count
    }
    guard fclose(file) == 0, isWritten else { throw Problem("cannot write \(path)") }
  }
}

extension HistoryEvent {
  func shifted(by nanoseconds: Int64) -> HistoryEvent {
    var event = self
    event.start += nanoseconds
    event.end += nanoseconds
    return event
  }
}
