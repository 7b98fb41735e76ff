import QuartetBase
import Synchronization

/// Follows the slowest of the nodes that check their histories at the same time.
final class HistoryProgress: Sendable {
  private let checked: Mutex<[String: Revision]>
  private let onAdvance: @Sendable (Revision) -> Void

  init(of nodes: [String], onAdvance: @escaping @Sendable (Revision) -> Void) {
    checked = Mutex(nodes.reduce(into: [:]) { $0[$1] = .zero })
    self.onAdvance = onAdvance
  }

  /// - Parameter revision: it is nil when the node has ended.
  func note(_ revision: Revision?, of node: String) {
    checked.withLock { checked in
      let before = checked.values.min() ?? .zero
      checked[node] = revision
      if let slowest = checked.values.min(), slowest > before { onAdvance(slowest) }
    }
  }
}
