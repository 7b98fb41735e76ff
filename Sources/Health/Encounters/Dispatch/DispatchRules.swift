public enum DispatchEvent: String, Hashable, Sendable, CaseIterable, Encodable {
  case claim
  /// The claimant gives it back.
  case release
  case reprioritise
  /// A lead unit was allocated.
  case allocate
  /// A further unit, or a status of a unit that is not the lead.
  case support
  /// The lead unit is on its way, there, conveying, or at hospital.
  case progress
  /// The lead unit is clear: done.
  case clear
  /// The lead unit cannot: back into the queue.
  case reject
  case standDown
  /// To another queue of the same nation.
  case reassign
  /// Another nation's service has taken it over.
  case handOver
}

extension LifeCycles {
  /// The status changes of a dispatch task.
  public static let dispatch = LifeCycle<TaskStatus, DispatchEvent>([
    // A claim whose lease has run out is claimed anew.
    (from: [.requested, .received], event: .claim, to: .received),
    (from: [.received], event: .release, to: .requested),
    (from: [.requested], event: .reprioritise, to: .requested),
    (from: [.received], event: .reprioritise, to: .received),
    (from: [.accepted], event: .reprioritise, to: .accepted),
    (from: [.inProgress], event: .reprioritise, to: .inProgress),
    (from: [.received], event: .allocate, to: .accepted),
    (from: [.accepted], event: .support, to: .accepted), (from: [.inProgress], event: .support, to: .inProgress),
    (from: [.accepted, .inProgress], event: .progress, to: .inProgress),
    (from: [.accepted, .inProgress], event: .clear, to: .completed),
    (from: [.received, .accepted, .inProgress], event: .reject, to: .requested),
    (from: [.requested, .received, .accepted, .inProgress], event: .standDown, to: .cancelled),
    (from: [.requested, .received], event: .reassign, to: .requested),
    (from: [.requested, .received], event: .handOver, to: .cancelled),
  ])
}

extension DecisionView {
  /// Refuses what no ambulance is sent for: the task would stand in a queue where it has no place.
  func requireAmbulance(_ priority: Priority) throws(DecisionStop) {
    try require(
      priority.isAmbulance(of: home), "priority",
      """
      '\(priority.code)' is no ambulance priority of \(home): who needs no ambulance is given a disposition instead, and \
      what was sent is stood down
      """)
  }

  /// A task of dispatch and the status that `event` leads to. One that another nation hands over has to have arrived,
  /// unless it is stood down.
  mutating func dispatch(
    _ id: ResourceID, _ event: DispatchEvent
  ) throws(DecisionStop) -> (loaded: Loaded<R4.Task>, status: TaskStatus) {
    var loaded = try task(id, .dispatch)
    if event != .standDown, let intent = loaded.resource.intent, intent.origin != id {
      loaded = try received(loaded, by: intent)
    }
    if let successor = loaded.resource.successor {
      let text = "the task was handed over to another nation: use the one that took its place"
      throw .refused(
        EncounterError(.invalidTransition, text, about: [loaded.reference, "\(R4.Task.type)/\(successor)"]))
    }
    if event == .claim || event == .allocate, let lead = keyPart(loaded.resource.lead),
      [.accepted, .inProgress].contains(loaded.resource.status)
    {
      throw .refused(
        EncounterError(
          .invalidTransition, "\(lead) leads the task: send a further unit as support", about: [loaded.reference]))
    }
    return (loaded, try next(LifeCycles.dispatch, loaded.resource.status, event, of: loaded.reference))
  }

  /// Another priority in the same place of time: the clock stays, and so does the earlier deadline.
  mutating func reprioritise(
    _ loaded: Loaded<R4.Task>, to priority: Priority, reason: String?
  ) throws(DecisionStop) -> VersionedID {
    let status = try next(LifeCycles.dispatch, loaded.resource.status, .reprioritise, of: loaded.reference)
    let isUpgrade = priority.rank <= (loaded.resource.rank ?? 9)
    let start = loaded.resource.clockStart ?? at
    let target = priority.targetSeconds.map { start.adding(seconds: $0) }
    var changed = loaded.resource
    changed.setPriority(priority, rank: priority.rank)
    let deadlines = [target, isUpgrade ? loaded.resource.deadline : nil].compactMap { $0 }
    changed.setClock(start: start, deadline: deadlines.min())
    if priority.rank != loaded.resource.rank { warnOfCrew(on: loaded) }
    changed.setReason(reason)
    changed.setStatus(status, at: at)
    return try update(loaded, changed)
  }

  /// The request that a task serves ends with it. Of a task taken over from another nation it is at home there.
  mutating func endRequest(of task: R4.Task, _ status: String) throws(DecisionStop) {
    guard let focus = task.focus, (focus.home ?? home) == home else { return }
    // The task's index rows end with it, so they come with the same round trip.
    var keys = [Keys.head(R4.ServiceRequest.type, focus), Keys.body(R4.ServiceRequest.type, focus)]
    if let id = task.id {
      let entries = IndexEntries(home: home, secrets: secrets).of(R4.Task.type, id, task.json)
      keys += entries.flatMap { $0.read(by: "\(R4.Task.type)/\(id)", home: home) }
    }
    try need(keys)
    guard let request = try loadUnlessDamaged(R4.ServiceRequest.self, focus) else { return }
    var changed = request.resource
    changed.setStatus(status)
    try update(request, changed)
  }
}
