import QuartetBase
import QuartetJSON

extension R4.Task {
  /// Counts the task's waiting time from the earliest start among `others`, so that a patient keeps their place.
  ///
  /// An ambulance task is then due by its own priority's target. A callback is queued by when it is due, so it takes the
  /// earliest of those times too.
  mutating func takeWaitingTime(of others: [R4.Task]) {
    guard let own = clockStart else { return }
    if let start = others.compactMap(\.clockStart).min(), start < own {
      let target: Int64? =
        kind == .dispatch ? input("priority")?["valueCodeableConcept"]?.statedPriority?.targetSeconds : nil
      setClock(start: start, deadline: [deadline, target.map { start.adding(seconds: $0) }].compactMap(\.self).min())
    }
    if kind == .callback, let due = others.compactMap({ $0.originalDeadline ?? $0.deadline }).min() {
      bringForward(to: due, at: own)
    }
  }
}

extension DecisionView {
  /// Gives each open task of a call the waiting time of the `unserved` tasks for the same work. The patient has rung
  /// again, so a callback that they had missed no longer waits for its next attempt.
  ///
  /// For a task that was handed over, the time is stored on the original task, from which ``SyncTask`` copies it.
  /// - Parameter need: if given, only the task for this need changes.
  mutating func keepWaitingTimes(of unserved: [R4.Task], in call: ResourceID, for need: String? = nil)
    throws(DecisionStop)
  {
    for entry in try sharedRow(from: try row(Keys.openWork(call))).entries {
      guard let id = ResourceID(entry.id, at: home), let task = try loadUnlessDamaged(R4.Task.self, id) else {
        continue
      }
      var changed: R4.Task = task.resource
      changed.takeWaitingTime(of: unserved.filter(changed.isSameWork))
      if let due = changed.deadline(ifPatientRingsAt: at) { changed.bringForward(to: due, at: at) }
      guard changed != task.resource, need == nil || need == changed.need else { continue }
      // A minimal request is of a role that may not write the callback queue.
      let isForbidden: Bool = request.isMinimal && changed.kind == .callback
      if isForbidden || changed.successor != nil { postponeOnce(.update(task: changed.successor ?? id)) }
      if !isForbidden { try update(task, changed) }
    }
  }
}
