import QuartetBase

// Checks invariant 19: a change that needs a second transaction has been completed. That transaction may still be in
// progress, so violations are reported as notes instead of faults.
extension RowCheck {
  /// Checks that an open task taken over from another nation has its call's current address and danger.
  mutating func checkCopiedFacts(_ name: ResourceName, _ task: CheckedFields) {
    guard task.kind == .dispatch, task.isOpenTask, task.intent == nil, task.origin != nil, let id = task.encounter,
      let call = facts(R4.Encounter.type, id)
    else { return }
    let places: [ResourceID] = task.focus.flatMap { facts(R4.ServiceRequest.type, $0) }?.places ?? []
    let taskPlace: ResourceID? = task.places.first ?? places.last
    let isElsewhere: Bool = !places.isEmpty && taskPlace != places.first
    let danger: SceneSafety? = call.scene?.isSafe == false ? call.scene : nil
    guard isElsewhere || danger != task.scene else { return }
    report(
      19,
      "the task's \(isElsewhere ? "address" : "danger") differs from the call's: "
        + "ring the service that has the task, and amend the call",
      name,
      ["\(R4.Encounter.type)/\(id)"], isNote: true)
  }

  /// The task `holder` can store upgrades and amendments that are meant for tasks in other nations. Reports each such
  /// change that has not reached its target, if the target is still open. If the target was handed over, its
  /// replacement is checked.
  mutating func checkRequestedChanges(_ holder: ResourceName, _ facts: CheckedFields) {
    for change in facts.requestedChanges {
      var next: ResourceID? = change.target
      for _ in 0..<SyncTask.handOversMax {
        guard let id = next, let task = self.facts(R4.Task.type, id),
          task.appliedChanges[holder.id].orEarliest < change.sequence
        else { break }
        next = task.successor
        let isMet: Bool = change.priority.map { task.rank.orLeastUrgent <= $0.rank } == true
        guard task.isOpenTask, !isMet else { continue }
        let kind: String = change.priority == nil ? "an amendment" : "an upgrade"
        report(
          19, "\(kind) of the call has not reached this task: ring the service that has the task",
          ["\(R4.Task.type)/\(id)", "\(holder)"],
          isNote: true)
      }
    }
  }

  /// Checks that a cancelled duplicate's deferred merge into the kept call has run. Skipped once the kept call has
  /// ended.
  mutating func checkJoin(_ record: RequestRecord) {
    guard record.defersDuplicateMerge, let duplicate = record.encounter,
      let kept = facts(R4.Encounter.type, duplicate)?.duplicateOf, let home = kept.home,
      facts(R4.Encounter.type, kept)?.status.flatMap({ EncounterStatus(rawValue: $0) })?.isTerminal == false
    else { return }
    let step: Request = Request(record.request, by: record.agent, at: record.at).step(MergeDuplicateCall.stepLabel)
    guard !rows.isThere(Keys.request(step.id), of: home) else { return }
    report(
      19,
      "the kept call may lack this duplicate's priority and danger: "
        + "to copy them, cancel the duplicate again, naming the same kept call",
      [duplicate, kept].map { "\(R4.Encounter.type)/\($0)" }, isNote: true)
  }
}

extension CheckedFields {
  fileprivate var isOpenTask: Bool { status.flatMap { TaskStatus(rawValue: $0) }?.isOpen == true }
}
