import QuartetBase
import QuartetClient

// Operations run `SyncTask` after a change of a call, and before a claim, allocation or stand-down.
//
// A decision that cannot change another nation's task records a warning that names it. The step after the transaction
// removes that warning once the task is up to date. So a caller that dies in between, and repeats its request, is never
// told more than is true.
extension EncounterStore {
  /// Synchronises a task, or the one that has taken its place. Returns nil if that has ended.
  func sync(_ first: ResourceID, as request: Request, _ clock: Deadline) async throws(EncounterError)
    -> Performed<SyncTask.Outcome>?
  {
    var task: ResourceID = first
    for _ in 0..<SyncTask.handOversMax {
      var step: Request = request.step("sync \(task)").within(clock)
      // The task changes now, even if the call's change was copied from a paper form.
      step.isFromPaper = false
      let performed = try await perform(SyncTask(task), as: step)
      if performed.result.isOpen { return performed }
      guard let successor = performed.result.successor else { return nil }
      task = successor
    }
    throw .damaged("a task was handed over too often", ["\(R4.Task.type)/\(task)"])
  }

  /// Synchronises each task that a warning with this code names, and removes that warning.
  ///
  /// - Parameters:
  ///   - priority: the one that was requested. The warning stays if the task is less urgent, as it is after an
  ///     interrupted request of an earlier release, which stored no ``RequestedChange``.
  ///   - hasChanged: whether the request changed something that a crew must hear of.
  ///   - warnsIfEnded: whether the caller relies on the task still being open.
  @discardableResult
  func syncTasks(
    namedBy code: EncounterWarning.Code, in warnings: inout [EncounterWarning], priority: Priority?,
    hasChanged: Bool = true, warnsIfEnded: Bool = false, _ request: Request, _ clock: Deadline
  ) async -> [SyncTask.Outcome] {
    var request: Request = request
    request.isNew = false
    var outcomes: [SyncTask.Outcome] = []
    for warning in warnings where warning.code == code {
      guard let task = warning.about.first.flatMap({ LocalReference($0) })?.id else { continue }
      if let nation = task.home, await isAway(nation, before: clock.rest) { continue }
      let synced: Performed<SyncTask.Outcome>?
      do { synced = try await sync(task, as: request, Deadline(clock.rest / 2)) } catch { continue }
      guard let outcome = synced?.result else {
        warnings.removeAll { $0 == warning }
        let text = "the other nation's task has ended, so no ambulance comes for this request: ask for one anew"
        if warnsIfEnded { warnings.append(EncounterWarning(.notPassedOn, text, about: warning.about)) }
        continue
      }
      if let priority, priority.rank < outcome.rank ?? .max { continue }
      warnings.removeAll { $0 == warning }
      outcomes.append(outcome)
      // If nothing was left to write, a server has applied the change first, and has told nobody.
      let isNews: Bool = outcome.wasWritten ? outcome.hasNews : hasChanged
      let tellCrew: EncounterWarning = .tellCrew(of: outcome.task.reference)
      if outcome.hasCrew, isNews, !warnings.contains(tellCrew) { warnings.append(tellCrew) }
    }
    return outcomes
  }

  /// Synchronises a handed-over task for the dispatcher who acts on it. It never fails, and it waits only
  /// briefly, because the patient must not wait for another nation.
  func syncForDispatch(_ task: ResourceID, ofCallIn nation: Nation?, _ request: Request) async -> [EncounterWarning] {
    let about: [String] = ["\(R4.Task.type)/\(task)"]
    let unchecked = EncounterWarning(
      .unchecked,
      "the call's nation could not be read in time, so the task may lack a new address, danger or priority: "
        + "ring the service that took the call", about: about)
    if let nation, contacts.finding(of: rawStore(of: nation).name) == .away { return [unchecked] }
    // A caller that allows far more than the default deadline prefers to wait.
    let patience: Interval =
      request.deadline > AbsenceWatch.timeoutMax * 6
      ? request.deadline / 4 : min(request.deadline / 4, .milliseconds(200))
    var own: Request = request
    own.id = .random()
    own.isNew = true
    let hasNews: Bool? = await withTaskGroup(of: Bool?.self) { [own] group in
      group.addTask { try? await sync(task, as: own, Deadline(patience * 3))?.result.hasNews ?? false }
      group.addTask {
        try? await Swift.Task.sleep(nanoseconds: UInt64(max(patience.nanoseconds, 0)))
        return nil
      }
      defer { group.cancelAll() }
      return await group.next() ?? nil
    }
    guard let hasNews else { return [unchecked] }
    let text = "the call was changed in another nation: read the task's address, danger and priority again"
    return hasNews ? [EncounterWarning(.taskChanged, text, about: about)] : []
  }
}

extension EncounterWarning {
  static func notPassedOn(to task: ResourceID) -> EncounterWarning {
    EncounterWarning(
      .notPassedOn, "another nation's service has the task, and may not have this priority or place yet: ring it",
      about: ["\(R4.Task.type)/\(task)"])
  }
}
