import QuartetBase
import QuartetWire

/// Decides from the reports of all nodes which of them are failing.
///
/// A node is failing if it reports so itself, or if nodes of two suppliers cannot reach it. One supplier's report is
/// not enough: its own network may be at fault, or it may be compromised. Reports against a majority of the nodes are
/// ignored too, because a bad firewall or route is far more likely than so many faulty nodes.
struct NodeFailureDetector: Sendable {
  /// Reports of faults are repeated this often.
  static let repetition: Interval = .milliseconds(500)
  private static let reportLifetime: Interval = .seconds(2)

  private var reports: [NodeID: (report: HealthReport, supplier: String, at: Moment)] = [:]
  /// The nodes that are failing now, and since when.
  private(set) var failingSince: [NodeID: Moment] = [:]
  private(set) var lastFailed: [NodeID: Moment] = [:]
  var full: NodesAtCapacity = NodesAtCapacity()
  /// When a majority of the nodes was first and last reported unreachable, which indicates a network fault. This stays
  /// set for one `reportLifetime` afterwards, because reports are withdrawn one by one, and the last few would
  /// otherwise mark healthy nodes as failing.
  private(set) var networkFault: (since: Moment, last: Moment)?

  var busyNodes: [NodeID] { reports.filter(\.value.report.isBusy).keys.sorted() }

  func report(of node: NodeID) -> HealthReport { reports[node]?.report ?? HealthReport() }

  mutating func record(_ report: HealthReport, from node: NodeID, of supplier: String, at now: Moment) {
    reports[node] = report == HealthReport() ? nil : (report, supplier.lowercased(), now)
  }

  /// Recomputes which nodes are failing.
  /// - Parameter linked: this node and its connected peers. Other nodes are down, so their failed probes do not
  ///   indicate a network fault.
  /// - Parameter nodeCount: the size of the cluster.
  /// - Parameter probation: how long a failure is remembered.
  mutating func judge(linked: Set<NodeID>, nodeCount: Int, probation: Interval, at now: Moment) {
    reports = reports.filter { now - $0.value.at < Self.reportLifetime }
    let selfReported = Set(reports.filter(\.value.report.isStalled).keys)
    full.update(full: reports.filter(\.value.report.isFull).keys, at: now)

    let suspects = unreachable(ignoring: [])
    // A node that can neither reach others nor be reached is itself at fault, so ignore its reports about others.
    // Otherwise two faulty nodes could mark every healthy node as failing, and none could take over.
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

  /// Returns the nodes that at least two suppliers report as unreachable. What a node in `ignored` reports about other
  /// nodes is skipped, but it can still report itself.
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
