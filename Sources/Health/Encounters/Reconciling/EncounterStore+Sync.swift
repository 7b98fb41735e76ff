import QuartetBase
import QuartetClient

// Keeps an ambulance task up to date when its call is stored in another nation. Operations run `SyncTask` after
// changing a call, and before a claim, allocation or stand-down.
extension StoreContext {
  /// Synchronises a task or, if it was handed over, its latest successor. Returns nil if that task has ended.
  func sync(_ first: ResourceID, as request: Request) async throws(EncounterError)
    -> Performed<SyncTask.Outcome>?
  {
    var task: ResourceID = first
    for _ in 0..<SyncTask.handOversMax {
      var step: Request = request.step("sync \(task)").within(clock)
      // A change that is entered from a paper form is backdated to the time on the form. Do not backdate the task's
      // update: record it at the current time.
      step.isFromPaper = false
      let performed = try await perform(SyncTask(task), as: step)
      if performed.result.isOpen { return performed }
      guard let successor = performed.result.successor else { return nil }
      task = successor
    }
    throw .damaged("the task's chain of handovers is too long or circular", ["\(R4.Task.type)/\(task)"])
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
    // Wait for a quarter of the request's deadline, but at most 200 ms, so that dispatch is not held up. The 200 ms cap
    // does not apply if the deadline is far above the default, because such a caller prefers to wait.
    let patience: Interval =
      request.deadline > AbsenceWatch.timeoutMax * 6
      ? request.deadline / 4 : min(request.deadline / 4, .milliseconds(200))
    var own: Request = request
    own.id = .random()
    own.isNew = true
    let hasNews: Bool? = await withTaskGroup(of: Bool?.self) { [own] group in
      group.addTask {
        await unlessFailed { try await within(patience * 3).sync(task, as: own)?.result.hasNews ?? false }
      }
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

extension CheckReader {
  /// Completes the steps `passOn`, as far as their tasks can be synchronised.
  ///
  /// - Parameters:
  ///   - priority: the requested priority. The warning is kept if the task is still less urgent. This happens after an
  ///     interrupted request of an earlier release, which stored no ``PendingTaskChange``.
  ///   - hasChanged: whether the request changed something that the crew must be told about.
  ///   - warnsIfEnded: whether the caller relies on the task still being open.
  func passOnTasks<Result>(
    of performed: inout Performed<Result>, priority: Priority?, hasChanged: Bool = true, warnsIfEnded: Bool = false,
    _ request: Request
  ) async -> [SyncTask.Outcome] {
    let steps: [TaskStep] = performed.tasksToPassOn.map { ($0, .passOn(task: $0)) }
    return await sync(steps, &performed, priority, hasChanged: hasChanged, warnsIfEnded: warnsIfEnded, request)
  }

  /// The same for the steps `update`.
  func updateTasks<Result>(
    of performed: inout Performed<Result>, priority: Priority?, _ request: Request
  ) async {
    let others: [ResourceID] = await updateOwnTasks(of: &performed, priority: priority, request)
    let steps: [TaskStep] = others.map { ($0, .update(task: $0)) }
    _ = await sync(steps, &performed, priority, hasChanged: true, warnsIfEnded: false, request)
  }

  private typealias TaskStep = (task: ResourceID, step: PendingStep)

  private func sync<Result>(
    _ steps: [TaskStep], _ performed: inout Performed<Result>, _ priority: Priority?, hasChanged: Bool,
    warnsIfEnded: Bool, _ request: Request
  ) async -> [SyncTask.Outcome] {
    var request: Request = request
    request.isNew = false
    var outcomes: [SyncTask.Outcome] = []
    for (task, step) in steps {
      if let nation = task.home, await isAway(nation) { continue }
      let synced: Performed<SyncTask.Outcome>?
      do {
        synced = try await write { [request] in try await $0.within(clock.rest / 2).sync(task, as: request) }
      } catch { continue }
      guard let outcome = synced?.result else {
        performed.complete(step)
        let text =
          "the task that was handed over to another nation has ended, so no ambulance is coming: "
          + "request a new ambulance"
        if warnsIfEnded {
          performed.warnings.append(EncounterWarning(.notPassedOn, text, about: ["\(R4.Task.type)/\(task)"]))
        }
        continue
      }
      if outcome.undidDowngrade { performed.warnings.append(.downgradeUndone(of: outcome.task.reference)) }
      if let priority, priority.rank < outcome.rank.orLeastUrgent { continue }
      performed.complete(step)
      outcomes.append(outcome)
      // Decide whether to warn the caller to tell the crew. If `SyncTask` found nothing to write, a server may have
      // updated the task in the background, which notifies nobody. In that case, warn if the caller's own request made
      // a change (`hasChanged`).
      let isNews: Bool = outcome.wasWritten ? outcome.hasNews : hasChanged
      let tellCrew: EncounterWarning = .tellCrew(of: outcome.task.reference)
      if outcome.hasCrew, isNews, !performed.warnings.contains(tellCrew) { performed.warnings.append(tellCrew) }
    }
    return outcomes
  }
}
