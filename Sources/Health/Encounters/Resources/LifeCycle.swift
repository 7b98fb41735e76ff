/// Which status may follow which, as data: whatever is not in the table is refused.
public struct LifeCycle<State: Hashable & Sendable, Event: Hashable & Sendable>: Sendable {
  public struct Step: Hashable, Sendable {
    public var from: State
    public var event: Event
    public var to: State
  }

  /// Invariant: no two steps have the same `from` and `event`.
  public let steps: [Step]

  init(_ steps: [(from: [State], event: Event, to: State)]) {
    self.steps = steps.flatMap { step in step.from.map { Step(from: $0, event: step.event, to: step.to) } }
    for (place, step) in self.steps.enumerated() {
      precondition(
        !self.steps[..<place].contains { $0.from == step.from && $0.event == step.event },
        "two steps from \(step.from) by \(step.event)")
    }
  }

  /// Where `event` leads; nil when it must not happen in `state`.
  public func next(_ state: State, _ event: Event) -> State? {
    steps.first { $0.from == state && $0.event == event }?.to
  }

  /// Whether some event leads from one to the other, or nothing changed.
  public func allows(_ from: State, to: State) -> Bool {
    from == to || steps.contains { $0.from == from && $0.to == to }
  }
}

/// Which event may happen in which status, and where it leads (FHIR R4's codes). Each feature adds its own table.
public enum LifeCycles {}
