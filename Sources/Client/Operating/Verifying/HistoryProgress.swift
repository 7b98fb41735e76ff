import QuartetBase
import Synchronization

/// Tracks nodes that verify their histories concurrently, and reports the progress of the slowest.
final class HistoryProgress: Sendable {
  private let checked: Mutex<[String: Revision]>
  private let onAdvance: @Sendable (Revision) -> Void

  init(of nodes: [String], onAdvance: @escaping @Sendable (Revision) -> Void) {
    checked = Mutex(nodes.reduce(into: [:]) { $0[$1] = .zero })
    self.onAdvance = onAdvance
  }

  /// - Parameter revision: how far the node has verified its history, or nil once it has stopped.
  func note(_ revision: Revision?, of node: String) {
    checked.withLock { checked in
      let before = checked.values.min() ?? .zero
      checked[node] = revision
      if let slowest = checked.values.min(), slowest > before { onAdvance(slowest) }
    }
  }
}
