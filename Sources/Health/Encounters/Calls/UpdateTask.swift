import QuartetBase

/// Applies a call's change to a task for which the request's own transaction had no room.
///
/// The address and the danger are read from the call, so that this cannot undo a later change.
struct UpdateTask: EncounterOperation, StagedOperation {
  static let name: String = "updateTask"
  static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  static let isReconciling: Bool = true

  var task: ResourceID
  /// Nil for an amendment of the call.
  var priority: Priority?

  var home: Nation? { task.home }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    let loaded: Loaded<R4.Task> = try view.require(R4.Task.self, task)
    guard let id = loaded.resource.encounter, id.home == view.home else {
      throw .refused(EncounterError(.conflict, "the task's call is in another nation", about: [loaded.reference]))
    }
    let call: Loaded<R4.Encounter> = try view.require(R4.Encounter.self, id)
    view.note(encounter: id, patient: loaded.resource.patient)
    var change = CallChange(priority: priority, isAmendment: priority == nil, scene: call.resource.scene)
    if let place = try view.place(of: call), let location = try view.loadUnlessDamaged(R4.Location.self, place) {
      change.place = (place, location.resource)
    }
    return Written(try view.apply(change, to: loaded).map { [$0] } ?? [])
  }
}

extension DecisionView {
  /// Returns the tasks that fit into this transaction, and leaves the others to the follow-up. The latest ones come first,
  /// because ``place(of:requests:)`` takes the call's address from them.
  mutating func postponingBeyondLimit(_ tasks: [ResourceID]) -> [ResourceID] {
    for task in tasks.dropLast(CallChange.tasksMax) { postponeOnce(.update(task: task)) }
    return tasks.suffix(CallChange.tasksMax)
  }
}

extension CheckReader {
  /// Runs ``UpdateTask`` for each step `update` of the operation's own nation.
  /// - Returns: the steps that are left to ``SyncTask``.
  func updateOwnTasks<Result>(of performed: inout Performed<Result>, priority: Priority?, _ request: Request) async
    -> [ResourceID]
  {
    let tasks: [ResourceID] = performed.pendingSteps.compactMap { if case .update(let task) = $0 { task } else { nil } }
    let own: Set<ResourceID> = Set(tasks.filter { $0.home == performed.nation })
    guard !own.isEmpty else { return tasks }
    let results: [ResourceID: Swift.Result<[EncounterWarning], EncounterError>] = await own.results { task in
      var step: Request = request.step("update \(task)").within(clock)
      step.isNew = false
      do throws(EncounterError) {
        return .success(try await perform(UpdateTask(task: task, priority: priority), as: step).warnings)
      } catch {
        return .failure(error)
      }
    }
    return tasks.filter { task in
      switch results[task] {
      case nil: return true
      case .failure(let error): return error.code == .conflict
      case .success(let warnings):
        performed.complete(.update(task: task))
        performed.warnings += warnings.filter { PendingStep(stored: $0) == nil }
        return false
      }
    }
  }
}
