import QuartetJSON

extension DecisionView {
  /// Increases the priority of each open task of the encounter that is less urgent than the new triage, and warns of
  /// any task that cannot be changed.
  ///
  /// `rank` is the new queue rank: that of `priority`, or a more urgent one for a repeat caller. `kinds` lists the
  /// kinds of task that the user has permission to change.
  mutating func raiseTasks(of encounter: ResourceID, to priority: Priority, rank: Int, kinds: [R4.Task.Kind])
    throws(DecisionStop)
    -> [VersionedID]
  {
    guard let bytes = try row(Keys.openWork(encounter)) else { return [] }
    guard let entries = SharedRow(bytes)?.entries else {
      warnings.append(.notRaised("the list of the encounter's tasks is corrupt"))
      return []
    }
    for entry in entries where priority.isAmbulance {
      guard let successor = HandedOver(entry.value)?.successor, let id = ResourceID(entry.id, at: home) else {
        continue
      }
      try requestChange(of: successor, to: priority, reason: SetDisposition.raisingReason, on: id)
      postpone(.passOn(task: successor))
    }
    let ids = postponingBeyondLimit(
      entries.filter { HandedOver($0.value) == nil }.compactMap { ResourceID($0.id, at: home) })
    try need(ids.flatMap { [Keys.head(R4.Task.type, $0), Keys.body(R4.Task.type, $0)] })
    var raised: [VersionedID] = []
    for id in ids {
      guard let task = try loadUnlessDamaged(R4.Task.self, id), task.resource.status?.isOpen == true else { continue }
      let isCallback = task.resource.kind == .callback
      guard (task.resource.isTelephoneCall ? rank : priority.rank) < task.resource.rank.orLeastUrgent else { continue }
      if task.resource.label != nil {
        warnings.append(.notRaised("work with a label keeps its own priority", about: [task.reference]))
      } else if !kinds.contains(isCallback ? .callback : .dispatch) {
        warnings.append(.notRaised("you lack permission to change the task", about: [task.reference]))
      } else if isCallback {
        let deadline = priority.targetSeconds.map { at.adding(seconds: $0) }
        raised.append(try raiseCallback(task, to: priority, rank: rank, deadline: deadline))
      } else if priority.isAmbulance {
        raised.append(try reprioritise(task, to: priority, reason: SetDisposition.raisingReason))
      } else {
        warnings.append(.notRaised("'\(priority.code)' is not an ambulance priority", about: [task.reference]))
      }
    }
    if priority.isAmbulance, !entries.isEmpty, entries.allSatisfy({ $0.value.string == R4.Task.Kind.callback.rawValue })
    {
      warnings.append(
        EncounterWarning(
          .noAmbulance,
          "the call was triaged as needing an ambulance, but only a callback is open. "
            + "Triage does not dispatch an ambulance automatically: request one",
          about: ["\(R4.Encounter.type)/\(encounter)"]))
    }
    return raised
  }

  /// Warns if a task is less urgent than its encounter's triage. The task keeps its priority, since the caller chose
  /// it.
  mutating func warnIfBelowTriage(_ rank: Int, of encounter: R4.Encounter, task: ResourceID) {
    guard let triage = encounter.rank, triage < rank else { return }
    warnings.append(
      EncounterWarning(
        .belowTriage, "the requested priority is less urgent than the call's triage: check which priority is right",
        about: ["\(R4.Task.type)/\(task)"]))
  }
}

extension EncounterWarning {
  static func notRaised(_ reason: String, about: [String] = []) -> EncounterWarning {
    EncounterWarning(
      .notRaised, "a waiting task may be less urgent than this triage. Its priority was not raised, because \(reason)",
      about: about)
  }
}
