import Glibc
import QuartetBase
import QuartetBenchmarking
import QuartetJSON
import QuartetNetwork
import QuartetSystem

/// Carries out the steps of a fault on a cluster, and undoes them.
final class FaultInjector {
  private static let warmUp = Interval.seconds(1)
  /// The minimum lifetime of the expiring certificate in the first attempt. Quartet rereads its certificate once a
  /// second, and would not load one that has already expired.
  private static let certificateNotice = Interval.milliseconds(1_500)
  /// How long after the expiry to check for it. TLS implementations disagree on whether a certificate is valid during
  /// its last second.
  private static let expiryTolerance = Interval.seconds(1)

  /// When the fault is to begin.
  let start: Moment
  private let steps: [Fault.Step]
  private let cluster: FaultCluster
  private let leader: FaultTopology.Node
  private var tracers: [Int32] = []

  /// - Parameter slack: multiplies the time that the leader has to load an expiring certificate.
  init(_ steps: [Fault.Step], on cluster: FaultCluster, leader: FaultTopology.Node, slack: Int64) throws {
    self.steps = steps
    self.cluster = cluster
    self.leader = leader
    guard steps.contains(where: { $0.action == .expireLeaderCertificate }) else {
      start = Clock.now() + Self.warmUp
      return
    }
    // Round the expiry up, because a certificate's dates are whole seconds.
    let now = Clock.wall().milliseconds
    let expiry = ((now + Self.certificateNotice.milliseconds * slack) / 1_000 + 1) * 1_000
    start = Clock.now() + .milliseconds(expiry - now)
    try cluster.certificates.issue(to: leader, expiring: WallTime(milliseconds: expiry))
  }

  /// Performs each step of the fault at its scheduled time, and blocks until the last is done.
  func run() throws {
    for step in steps {
      System.block(until: start + step.offset)
      switch step.action {
      case .filter(let filter): try cluster.network.apply(filter)
      case .delaySyncs(let supplier, let delay): try delaySyncs(at: supplier, by: delay)
      case .expireLeaderCertificate: try confirmExpiry()
      case .restart(let node): try cluster.restart(node)
      }
    }
  }

  func heal() throws {
    stopTracers()
    try cluster.network.apply(.open)
    try cluster.certificates.issue(to: leader)
  }

  func stopTracers() {
    for pid in tracers { Children.all.stop(pid) }
    tracers = []
  }

  /// Delays the fsyncs of a supplier's nodes with strace. A preloaded library would not affect etcd, because Go makes
  /// its system calls directly.
  private func delaySyncs(at supplier: FaultTopology.Supplier, by delay: Interval) throws {
    let calls = "fsync,fdatasync"
    let injection = "inject=\(calls):delay_enter=\(delay.milliseconds)ms"
    let log = "\(cluster.files.data)/strace.log"
    for pid in supplier.nodes.compactMap({ cluster.pids[$0] }) {
      let words = ["strace", "-f", "-o", "/dev/null", "-e", "trace=\(calls)", "-e", injection, "-p", "\(pid)"]
      tracers.append(try Children.all.start(words, log: log, stopSignal: SIGKILL).pid)
      let isAttached = Polling.block(until: Clock.now() + .seconds(5), every: .milliseconds(5)) {
        System.text(log)?.contains("Process \(pid) attached") == true
      }
      guard isAttached else { throw Problem("strace cannot attach to a node: \(System.text(log) ?? "")") }
    }
  }

  /// Throws if the leader still answers after its certificate should have expired. A node that had kept its old
  /// certificate would otherwise get a good result without suffering the fault.
  private func confirmExpiry() throws {
    System.block(until: start + Self.expiryTolerance)
    let client = try cluster.makeClient()
    let answer = try? client.post("maintenance/status", [:], to: [leader], until: Clock.now() + .seconds(1))
    guard answer == nil else {
      throw FaultRun.MissedLeaderError(description: "\(leader.name) did not load the certificate before it expired")
    }
  }
}
