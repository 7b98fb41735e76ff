public enum DispatchEvent: String, Hashable, Sendable, CaseIterable, Codable {
  case claim
  /// The dispatcher who claimed the task gives up the claim.
  case release
  case reprioritise
  /// A lead unit was allocated.
  case allocate
  /// A supporting unit was added or changed its status.
  case support
  /// The lead unit is on its way, on scene, conveying the patient, or at hospital.
  case progress
  /// The lead unit has finished, which completes the task.
  case clear
  /// A unit that was clear turns out to have reached the patient, which completes the requeued task.
  case missedArrival
  /// The lead unit cannot attend, so the task returns to the queue.
  case reject
  case standDown
  /// The task moves to another service's queue in the same nation.
  case reassign
  /// Another nation's service has taken over the task.
  case handOver
}

extension LifeCycles {
  /// The status changes of a dispatch task.
  public static let dispatch = LifeCycle<TaskStatus, DispatchEvent>([
    // `.received` is included because a task can be claimed again once its claim has expired.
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
    (from: [.requested, .received], event: .missedArrival, to: .completed),
    (from: [.received, .accepted, .inProgress], event: .reject, to: .requested),
    (from: [.requested, .received, .accepted, .inProgress], event: .standDown, to: .cancelled),
    (from: [.requested, .received], event: .reassign, to: .requested),
    (from: [.requested, .received], event: .handOver, to: .cancelled),
  ])
}

extension DecisionView {
  /// Throws unless `priority` is one of this nation's ambulance priorities.
  func requireAmbulance(_ priority: Priority) throws(DecisionStop) {
    try require(
      priority.isAmbulance(of: home), "priority",
      """
      '\(priority.code)' is not an ambulance priority of \(home): if no ambulance is needed, set a disposition and \
      stand down any open task
      """)
  }

  /// Loads a dispatch task, and returns it with the status that `event` leads to. For a task arriving from another
  /// nation, every event except a stand-down requires that the handover has committed.
  mutating func dispatch(
    _ id: ResourceID, _ event: DispatchEvent
  ) throws(DecisionStop) -> (loaded: Loaded<R4.Task>, status: TaskStatus) {
    var loaded = try task(id, .dispatch)
    if event != .standDown, let intent = loaded.resource.intent, intent.origin != id {
      loaded = try received(loaded, by: intent)
    }
    if let successor = loaded.resource.successor {
      let text = "the task was handed over to another nation: use the task that replaced it"
      throw .refused(
        EncounterError(.invalidTransition, text, about: [loaded.reference, "\(R4.Task.type)/\(successor)"]))
    }
    if event == .claim || event == .allocate, let lead = keyPart(loaded.resource.lead),
      [.accepted, .inProgress].contains(loaded.resource.status)
    {
      throw .refused(
        EncounterError(
          .invalidTransition,
          "\(lead) is already the task's lead unit: allocate any additional unit as support, or first reject the task for that unit",
          about: [loaded.reference]))
    }
    return (loaded, try next(LifeCycles.dispatch, loaded.resource.status, event, of: loaded.reference))
  }

  /// Changes a task's priority without restarting its waiting time. An upgrade keeps the old deadline if that is
  /// earlier.
  mutating func reprioritise(
    _ loaded: Loaded<R4.Task>, to priority: Priority, reason: String?
  ) throws(DecisionStop) -> VersionedID {
    let status = try next(LifeCycles.dispatch, loaded.resource.status, .reprioritise, of: loaded.reference)
    let isUpgrade = priority.rank <= loaded.resource.rank.orLeastUrgent
    let start = loaded.resource.clockStart ?? at
    let target = priority.targetSeconds.map { start.adding(seconds: $0) }
    var changed = loaded.resource
    changed.setPriority(priority, rank: priority.rank)
    let deadlines = [target, isUpgrade ? loaded.resource.deadline : nil].compactMap { $0 }
    changed.setClock(start: start, deadline: deadlines.min())
    if priority.rank != loaded.resource.rank {
      warnOfCrew(on: loaded)
      if isUpgrade, loaded.resource.isDowngraded { warnOnce(.downgradeUndone(of: loaded.reference)) }
      changed.isDowngraded = !isUpgrade
    }
    changed.setReason(reason)
    changed.setStatus(status, at: at)
    return try update(loaded, changed)
  }

  /// Sets the final status of an ending task's ServiceRequest. Does nothing if that request is stored in another
  /// nation, as it is after a handover.
  mutating func endRequest(of task: R4.Task, _ status: String) throws(DecisionStop) {
    guard let focus = task.focus, focus.isAtHome(in: home) else { return }
    // Ending the task also changes its index rows, so fetch them in the same round trip.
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

extension EncounterWarning {
  static func downgradeUndone(of task: String) -> EncounterWarning {
    let text: String =
      "the task had been downgraded, and this request has raised its priority again: "
      + "if the downgrade still holds, downgrade the task again"
    return EncounterWarning(.downgradeUndone, text, about: [task])
  }
}
