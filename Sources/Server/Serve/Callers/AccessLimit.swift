import QuartetAdministration
import QuartetHTTP
import QuartetRights
import Synchronization

/// Holds a server's rules file, which limits what the cluster's rules can allow, and reports where they exceed it.
final class AccessLimit: Sendable {
  // This is a class so that it is cheap to copy, which every request does.
  final class File: Sendable {
    let serial: Int
    let metadata: ControlRows
    let rules: AccessRules
    let isolated: [String]

    init(_ approved: ApprovedRules) {
      serial = approved.serial
      metadata = approved.metadata
      rules = metadata.accessAtServe
      isolated = metadata.isolatedSuppliers
    }
  }

  private let current: Mutex<File>
  /// This has its own lock, so that requests do not wait for a comparison.
  private let comparison: Mutex<(cluster: ControlRows?, excess: [String])> = Mutex((nil, []))

  init(_ approved: ApprovedRules) { current = Mutex(File(approved)) }

  var file: File { current.withLock { $0 } }

  func reload(_ approved: ApprovedRules) {
    let file: File = File(approved)
    current.withLock { $0 = file }
    compare(with: nil)
  }

  /// - Parameter cluster: the cluster's new rules, or nil if they are unchanged.
  func compare(with cluster: ControlRows?) {
    comparison.withLock { last in
      guard let cluster = cluster ?? last.cluster else { return }
      let open: [String] = cluster.grants.isEmpty ? ["full access for every certificate, because it has no grants"] : []
      last = (cluster, open + cluster.access(beyond: file.metadata))
    }
  }

  var warning: String? {
    let excess: [String] = comparison.withLock { $0.excess }
    guard let first = excess.first else { return nil }
    let others: String = excess.count == 1 ? "" : ", and \(excess.count - 1) more"
    return "the cluster allows more than this server's rules file: \(first)\(others). "
      + "See 'The cluster allows more than the rules file' in RECOVERY.md"
  }

  func writeMetrics(to text: inout PrometheusText) {
    text.single("serve_rules_serial", .gauge, "The serial number of the rules file in use.", file.serial)
    let count: Int = comparison.withLock { $0.excess.count }
    text.single("serve_rules_unapproved", .gauge, "Access rules of the cluster that exceed the rules file.", count)
  }
}
