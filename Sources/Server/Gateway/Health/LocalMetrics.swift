import QuartetHTTP
import Synchronization

/// Metrics that a node's threads hand straight to its gateway. They are not part of the node's status, so adding one
/// changes no wire format.
package final class LocalMetrics: Sendable {
  private let hasNetworkFault: Atomic<Bool> = Atomic(false)

  package init() {}

  package func setNetworkFault(_ isPresent: Bool) { hasNetworkFault.store(isPresent, ordering: .relaxed) }

  func write(to text: inout PrometheusText) {
    text.single(
      "client_ports_blocked", .gauge, "1 while most nodes fail their peers' probes of the client port.",
      hasNetworkFault.load(ordering: .relaxed) ? 1 : 0)
  }
}
