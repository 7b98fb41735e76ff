/// R4's Task.status, as far as dispatch and callbacks use it.
public enum TaskStatus: String, Hashable, Sendable, CaseIterable, Encodable {
  case draft, requested, received, accepted, rejected, ready, cancelled
  case inProgress = "in-progress"
  case onHold = "on-hold"
  case failed, completed
  case enteredInError = "entered-in-error"

  /// Whether it waits for somebody to take it: then, and only then, it has a row in its queue.
  public var isQueued: Bool { self == .requested || self == .received }
  /// Whether it is still to be done.
  public var isOpen: Bool {
    switch self {
    case .requested, .received, .accepted, .inProgress: true
    case .draft, .rejected, .ready, .cancelled, .onHold, .failed, .completed, .enteredInError: false
    }
  }
}
