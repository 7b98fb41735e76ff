import Glibc
import Synchronization

/// Tells a service's developer of likely mistakes that a released call cannot refuse. Each kind is told once.
final class UsageWarnings: Sendable {
  enum Kind: Sendable {
    case lockOfData
  }

  private let told: Mutex<Set<Kind>> = Mutex([])
  private let output: @Sendable (String) -> Void

  init(output: @escaping @Sendable (String) -> Void = { line in _ = write(STDERR_FILENO, line, line.utf8.count) }) {
    self.output = output
  }

  func warn(_ kind: Kind, _ message: @autoclosure () -> String) {
    if told.withLock({ $0.insert(kind).inserted }) { output("QuartetClient: warning: \(message())\n") }
  }
}
