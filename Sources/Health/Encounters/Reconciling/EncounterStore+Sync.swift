import QuartetBase
import QuartetClient

// Operations run `SyncTask` after changing a call, and before a claim, allocation or stand-down.
//
// A transaction cannot update a task in another nation, so it stores a warning that the task may be out of date. A
// follow-up step synchronises the task, and then removes the warning from the result. If the caller crashes in between
// and retries, the stored result still has the warning, so it never reports an update that has not happened.
extension EncounterStore {
  /// Synchronises a task or, if it was handed over, its latest successor. Returns nil if that task has ended.
  func sync(_ first: ResourceID, as request: Request, _ clock: Deadline) async throws(EncounterError)
    -> Performed<SyncTask.Outcome>?
  {
    var task: ResourceID = first
    for _ in 0..<SyncTask.handOversMax {
      var step: Request = request.step("sync \(task)").within(clock)
      // Record the task's update at the current time, even if the call's change was entered from a paper form.
      step.isFromPaper = false
      let performed = try await perform(SyncTask(task), as: step)
      if performed.result.isOpen { return performed }
      guard let successor = performed.result.successor else { return nil }
      task = successor
    }
    throw .damaged("the task's chain of handovers is too long or circular", ["\(R4.Task.type)/\(task)"])
  }

  /// For each warning with this code, synchronises the task that it refers to, and removes the warning on success.
  ///
  /// - Parameters:
  ///   - priority: the requested priority. The warning is kept if the task is still less urgent. This happens after an
  ///     interrupted request of an earlier release, which stored no ``RequestedChange``.
  ///   - hasChanged: whether the request changed something that the crew must be told about.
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
        let text =
          "the task that was handed over to another nation has ended, so no ambulance is coming: "
          + "request a new ambulance"
        if warnsIfEnded { warnings.append(EncounterWarning(.notPassedOn, text, about: warning.about)) }
        continue
      }
      if let priority, priority.rank < outcome.rank ?? .max { continue }
      warnings.removeAll { $0 == warning }
      outcomes.append(outcome)
      // If this run wrote nothing, a server may already have applied the change in the background without notifying
      // anybody. The caller must then still be warned to tell the crew.
      let isNews: Bool = outcome.wasWritten ? outcome.hasNews : hasChanged
      let tellCrew: EncounterWarning = .tellCrew(of: outcome.task.reference)
      if outcome.hasCrew, isNews, !warnings.contains(tellCrew) { warnings.append(tellCrew) }
    }
    return outcomes
  }

  /// Synchronises a handed-over task when a dispatcher acts on it. The timeout is short, and a failure only produces a
  /// warning, because dispatch must not wait for another nation.
  func syncForDispatch(_ task: ResourceID, ofCallIn nation: Nation?, _ request: Request) async -> [EncounterWarning] {
    let about: [String] = ["\(R4.Task.type)/\(task)"]
    let unchecked = EncounterWarning(
      .unchecked,
      "the call is stored in another nation and could not be read in time. "
        + "The task's address, danger and priority may be out of date: "
        + "ring the service that took the call", about: about)
    if let nation, contacts.finding(of: rawStore(of: nation).name) == .away { return [unchecked] }
    // Wait at most 200 ms, unless the caller has shown that it prefers to wait by setting a deadline far above the
    // default.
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
      .notPassedOn,
      "a service in another nation has the task, "
        + "and may not have received the new priority or location yet: ring that service",
      about: ["\(R4.Task.type)/\(task)"])
  }
}
