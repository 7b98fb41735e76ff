import QuartetBase
import QuartetWire

/// Decides from the reports of all nodes which of them are failing.
///
/// A node fails if it says so itself, or if two suppliers cannot reach it. One supplier's word about another node never
/// counts: its own network may be at fault, or it may be compromised. Nor do verdicts that condemn a majority of the
/// nodes, because a firewall or route between them is then far more likely than so many faulty nodes.
struct HealthVerdicts: Sendable {
  /// Reports of faults are repeated this often.
  static let repetition: Interval = .milliseconds(500)
  private static let reportLifetime: Interval = .seconds(2)

  private var reports: [NodeID: (report: HealthReport, supplier: String, at: Moment)] = [:]
  /// The nodes that are failing now, and since when.
  private(set) var failingSince: [NodeID: Moment] = [:]
  private(set) var lastFailed: [NodeID: Moment] = [:]
  var full: FullNodes = FullNodes()
  /// When a majority was first and last condemned. It outlasts the fault by a report's lifetime, because reports are
  /// withdrawn one by one, and the last few would otherwise condemn a minority.
  private(set) var networkFault: (since: Moment, last: Moment)?

  var busyNodes: [NodeID] { reports.filter(\.value.report.isBusy).keys.sorted() }

  func report(of node: NodeID) -> HealthReport { reports[node]?.report ?? HealthReport() }

  mutating func record(_ report: HealthReport, from node: NodeID, of supplier: String, at now: Moment) {
    reports[node] = report == HealthReport() ? nil : (report, supplier.lowercased(), now)
  }

  /// - Parameters:
  ///   - linked: this node, and the peers that it has a link to. The others are down, which is no fault of the probes.
  ///   - nodeCount: the size of the cluster.
  ///   - probation: how long a failure is remembered.
  mutating func judge(linked: Set<NodeID>, nodeCount: Int, probation: Interval, at now: Moment) {
    reports = reports.filter { now - $0.value.at < Self.reportLifetime }
    let selfReported = Set(reports.filter(\.value.report.isStalled).keys)
    full.update(full: reports.filter(\.value.report.isFull).keys, at: now)

    let suspects = unreachable(ignoring: [])
    // A node that neither reaches others nor is reached has the fault itself. If its word counted, one more faulty
    // node would be enough to condemn every healthy one, and nobody could take over.
    let partitioned = suspects.filter { report(of: $0).unreachable.contains($0) }
    let condemned = unreachable(ignoring: partitioned)

    let running = linked.subtracting(selfReported)
    func isMajority(_ nodes: Set<NodeID>) -> Bool { nodes.intersection(running).count * 2 > nodeCount }
    if isMajority(condemned) || (isMajority(suspects) && condemned.isDisjoint(with: linked)) {
      networkFault = (networkFault?.since ?? now, now)
    } else if let fault = networkFault, now - fault.last >= Self.reportLifetime {
      networkFault = nil
    }

    let failing = selfReported.union(networkFault == nil ? condemned : [])
    failingSince = failingSince.filter { failing.contains($0.key) }
    lastFailed = lastFailed.filter { now - $0.value < probation }
    for node in failing {
      failingSince[node] = failingSince[node] ?? now
      lastFailed[node] = now
    }
  }

  /// The nodes that two suppliers report. The `ignored` nodes count only against themselves.
  private func unreachable(ignoring ignored: Set<NodeID>) -> Set<NodeID> {
    var suppliers: [NodeID: Set<String>] = [:]
    for (sender, (report, supplier, _)) in reports {
      for node in report.unreachable where node == sender || !ignored.contains(sender) {
        suppliers[node, default: []].insert(supplier)
      }
    }
    return Set(suppliers.filter { $0.value.count >= 2 }.keys)
  }
}
