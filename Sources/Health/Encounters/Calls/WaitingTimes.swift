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

extension R4.Task {
  /// Moves the start of the wait, and with it each deadline that follows from the priority. A callback's stated time
  /// stays.
  fileprivate mutating func restartClock(from old: Instant, to new: Instant) {
    let target: Int64? = input("priority")?["valueCodeableConcept"]?.statedPriority?.targetSeconds
    func moved(_ due: Instant) -> Instant {
      let followsStart: Bool = kind == .dispatch || target.map { old.adding(seconds: $0) } == due
      return followsStart ? due.adding(milliseconds: new.milliseconds - old.milliseconds) : due
    }
    if let originalDeadline {
      setOriginalDeadline(moved(originalDeadline))
      setClock(start: new, deadline: deadline)
    } else {
      setClock(start: new, deadline: deadline.map(moved))
    }
  }
}

extension CheckReader {
  /// Reads a call's own tasks, also those that have ended, because response times are measured from their waits.
  func tasksToMove(of call: ResourceID, in home: Nation) async -> [R4.Task] {
    await read(.waitsToMove) { try await $0.resources(R4.Task.self, of: call, in: home).map(\.resource) }.value ?? []
  }
}

extension Check {
  fileprivate static let waitsToMove: Check = Check(
    subject: "the tasks that wait from the call's start", advice: "look at their places in the queue")
}

extension DecisionView {
  /// How long after a task has ended its wait still counts for a reopened call.
  private static let reopeningSecondsMax: Int64 = 12 * 3_600

  /// Gives a new task the wait of the last one for the same work, if that ended without reaching the patient.
  /// - Parameter earlier: as read before the decision. One that was open then has ended since, or there would be no new one.
  mutating func keepWait(among earlier: [R4.Task], for task: inout R4.Task) throws(DecisionStop) {
    let own: [R4.Task] = earlier.filter { $0.isSameWork(as: task) && $0.need == task.need }
    var same: [R4.Task] = own.filter { $0.successor == nil }
    for var next in own.filter({ $0.successor != nil }) {
      for _ in 0..<SyncTask.handOversMax {
        guard let id = next.successor,
          case .row(let bytes?) = try elsewhere(id.home ?? home, Keys.body(R4.Task.type, id), mustAnswer: false),
          let json = try? JSONValue(parsing: bytes), let successor = R4.Task(json: json)
        else { break }
        next = successor
      }
      same.append(next)
    }
    guard !request.isFromPaper, let last = same.max(by: { $0.changed.orLatest < $1.changed.orLatest }),
      last.hasEndedInVain || last.status?.isOpen == true, !last.hasReachedPatient,
      last.encounter == task.encounter || at.seconds(since: last.changed ?? at) <= Self.reopeningSecondsMax
    else { return }
    task.takeWaitingTime(of: [last])
  }

  /// Moves the tasks' waiting times after their call's start was corrected.
  ///
  /// A task moves if it has waited since the old start, or would otherwise have waited before the call began. One that
  /// has the longer wait of a duplicate or an earlier call keeps it.
  mutating func moveWaits(of tasks: [R4.Task], from old: Instant, to new: Instant) throws(DecisionStop) {
    let moved: ClosedRange<Instant> =
      old.adding(seconds: -Self.clockSlackSeconds)...max(old.adding(seconds: Self.clockSlackSeconds), new)
    for case let id? in tasks.filter({ $0.clockStart.map(moved.contains) == true }).map(\.id) where old != new {
      guard let task = try loadUnlessDamaged(R4.Task.self, id), let start = task.resource.clockStart else { continue }
      var changed: R4.Task = task.resource
      changed.restartClock(from: start, to: min(new, now))
      try update(task, changed)
      guard let successor = changed.successor else { continue }
      guard new > start else {
        postponeOnce(.update(task: successor))
        continue
      }
      let text: String = "the task that another nation has taken over keeps its longer wait: tell that service"
      warnings.append(EncounterWarning(.notUpdated, text, about: ["\(R4.Task.type)/\(successor)"]))
    }
  }

  /// Gives each open task of a call the waiting time of the `unserved` tasks for the same work. The patient has rung
  /// again, so a callback that they had missed no longer waits for its next attempt.
  ///
  /// For a task that was handed over, the time is stored on the original task, from which ``SyncTask`` copies it.
  /// - Parameter only: if given, the id of the one task that changes.
  mutating func keepWaitingTimes(of unserved: [R4.Task], in call: ResourceID, only: String? = nil)
    throws(DecisionStop)
  {
    for entry in try sharedRow(from: try row(Keys.openWork(call))).entries where only == nil || only == entry.id {
      guard let id = ResourceID(entry.id, at: home), let task = try loadUnlessDamaged(R4.Task.self, id) else {
        continue
      }
      var changed: R4.Task = task.resource
      changed.takeWaitingTime(of: unserved.filter(changed.isSameWork))
      if let due = changed.deadline(ifPatientRingsAt: at) { changed.bringForward(to: due, at: at) }
      guard changed != task.resource else { continue }
      // A minimal request is of a role that may not write the callback queue.
      let isForbidden: Bool = request.isMinimal && changed.kind == .callback
      if isForbidden || changed.successor != nil { postponeOnce(.update(task: changed.successor ?? id)) }
      if !isForbidden { try update(task, changed) }
    }
  }
}
