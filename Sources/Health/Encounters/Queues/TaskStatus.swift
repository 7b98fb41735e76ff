/// R4's Task.status, as far as dispatch and callbacks use it.
public enum TaskStatus: String, Hashable, Sendable, CaseIterable, Codable {
  case draft, requested, received, accepted, rejected, ready, cancelled
  case inProgress = "in-progress"
  case onHold = "on-hold"
  case failed, completed
  case enteredInError = "entered-in-error"

  /// True if the task is waiting for somebody to take it. Queues list only tasks with such a status.
  public var isQueued: Bool { self == .requested || self == .received }
  /// True if the task is waiting or in progress.
  public var isOpen: Bool {
    switch self {
    case .requested, .received, .accepted, .inProgress: true
    case .draft, .rejected, .ready, .cancelled, .onHold, .failed, .completed, .enteredInError: false
    }
  }
}
