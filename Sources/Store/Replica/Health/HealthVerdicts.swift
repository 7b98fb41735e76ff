import QuartetBase
import QuartetWire

/// Decides from the reports of all nodes which of them are failing.
///
/// A node fails if it says that it is stalled, or if two suppliers cannot reach it. One supplier's word about another
/// node never counts: its own network may be at fault, or it may be compromised.
struct HealthVerdicts: Sendable {
  /// Reports of faults are repeated this often.
  static let repetition: Interval = .milliseconds(500)
  private static let reportLifetime: Interval = .seconds(2)

  private var reports: [NodeID: (report: HealthReport, supplier: String, at: Moment)] = [:]
  /// The nodes that are failing now, and since when.
  private(set) var failingSince: [NodeID: Moment] = [:]
  private(set) var lastFailed: [NodeID: Moment] = [:]

  func report(of node: NodeID) -> HealthReport { reports[node]?.report ?? HealthReport() }

  mutating func record(_ report: HealthReport, from node: NodeID, of supplier: String, at now: Moment) {
    reports[node] = report == HealthReport() ? nil : (report, supplier.lowercased(), now)
  }

  /// - Parameter probation: how long a failure is remembered.
  mutating func judge(probation: Interval, at now: Moment) {
    reports = reports.filter { now - $0.value.at < Self.reportLifetime }
    var reporters: [NodeID: Set<String>] = [:]
    for (report, supplier, _) in reports.values {
      for node in report.unreachable { reporters[node, default: []].insert(supplier) }
    }
    let failing = Set(reporters.filter { $0.value.count >= 2 }.keys).union(
      reports.filter(\.value.report.isStalled).keys)
    failingSince = failingSince.filter { failing.contains($0.key) }
    lastFailed = lastFailed.filter { now - $0.value < probation }
    for node in failing {
      failingSince[node] = failingSince[node] ?? now
      lastFailed[node] = now
    }
  }
}
