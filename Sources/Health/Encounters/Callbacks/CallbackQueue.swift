public enum CallbackEvent: String, Hashable, Sendable, CaseIterable, Encodable {
  case claim
  /// No answer: to be tried again later.
  case putBack
  case complete
  case cancel
}

extension LifeCycles {
  /// The status changes of a callback.
  public static let callback = LifeCycle<TaskStatus, CallbackEvent>([
    (from: [.requested, .received], event: .claim, to: .received),
    (from: [.received], event: .putBack, to: .requested),
    (from: [.received], event: .complete, to: .completed),
    (from: [.requested, .received], event: .cancel, to: .cancelled),
  ])
}

extension DecisionView {
  mutating func callback(
    _ id: ResourceID, _ event: CallbackEvent
  ) throws(DecisionStop) -> (loaded: Loaded<R4.Task>, status: TaskStatus) {
    let loaded = try task(id, .callback)
    return (loaded, try next(LifeCycles.callback, loaded.resource.status, event, of: loaded.reference))
  }
}

extension EncounterStore {
  /// Callbacks that wait: most urgent first, then soonest due.
  public func callbackQueue(
    of provider: Service, limit: Int = 500, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [QueueItem] {
    try await queue(Keys.callbacks(provider.nation, provider.code), of: provider.nation, limit, timeout)
  }
}
