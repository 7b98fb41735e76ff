import QuartetBase
import QuartetBenchmarking
import QuartetModel
import QuartetNetwork

/// A single run of `quartet-bench faults`. It starts a new cluster and a writing client, injects the fault, removes it,
/// and checks for lost or duplicated writes.
struct FaultRun {
  /// Thrown if the fault would miss the leader. On a busy machine, leadership can move during the warm-up, and the
  /// leader can be too slow to load an expiring certificate.
  struct MissedLeaderError: Error, CustomStringConvertible {
    let description: String
  }

  /// How long before the fault to check who leads. The leader cannot be queried once its certificate has expired.
  private static let checkLead = Interval.milliseconds(200)

  let subject: FaultCase
  let options: FaultOptions
  let quartet: String
  let files: FaultRunDirectories
  /// Multiplies the times before the fault. It doubles with each attempt, and does not affect the measured pause.
  let slack: Int64

  private var leader: FaultTopology.Node { subject.supplier.nodes[0] }

  /// Runs the measurement. This blocks, and leaves the calling thread in another network namespace.
  func measure() throws -> FaultReport.Run {
    let cluster = try FaultCluster(for: subject, quartet: quartet, files)
    defer { cluster.stop() }
    try cluster.start(ledBy: leader)

    let steps = subject.fault.steps(at: subject.supplier, lasting: options.duration)
    let injector = try FaultInjector(steps, on: cluster, leader: leader, slack: slack)
    defer { injector.stopTracers() }
    let probe = try startProbe(on: cluster)
    defer { probe.stop() }

    System.block(until: injector.start - Self.checkLead * slack)
    guard (try? cluster.isLeader(leader)) == true else {
      throw MissedLeaderError(description: "\(leader.name) did not confirm its leadership before the fault began")
    }
    try injector.run()
    System.block(until: injector.start + options.duration)
    let record = try probe.finish()
    let times = record.acknowledged.map(\.time)
    guard !times.isEmpty else { throw Problem("the test client could not write even before the fault") }
    let pause = Pause(acknowledgements: times, faultBegan: injector.start, gaveUp: record.gaveUp)

    // Remove the fault before reading the keys back, because a cluster that cannot write may not serve reads either.
    try injector.heal()
    let versions = try cluster.versions(in: KeyRange(prefix: Key(FaultProbe.prefix)))
    let audit = WriteAudit(acknowledged: record.acknowledged.map(\.key), storedVersions: versions)
    return FaultReport.Run(subject, pause: pause, audit: audit)
  }

  private func startProbe(on cluster: FaultCluster) throws -> FaultProbe {
    let tls = cluster.certificates.probe
    let basePath = cluster.target.basePath
    let reuses = !subject.fault.needsNewConnections
    return try FaultProbe(patience: options.patience) {
      if subject.system == .quartetLibrary {
        return try LibraryProbeWriter(keyspace: subject.supplier.keyspace, tls: tls, reusesConnections: reuses)
      }
      let client = try RetryingHTTPClient(tls, basePath: basePath, reusesConnections: reuses)
      return HTTPProbeWriter(client, startingAt: leader)
    }
  }
}
