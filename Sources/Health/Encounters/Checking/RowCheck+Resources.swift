import QuartetBase

// Checks the current version of each resource.
extension RowCheck {
  mutating func checkResource(_ name: ResourceName) {
    found.resources += 1
    found.versions += 1
    guard let body = rows.body(name, of: nation) else {
      return report(
        5, "the resource is not valid JSON, or its type or id does not match the key it is stored under", name)
    }
    let row = rows.head(name, of: nation)
    let head = row?.head
    // Report only a missing head row here. `checkHead` reports one that cannot be parsed.
    if row == nil { report(5, "the resource's version row is missing", name) }
    if let head {
      checkVersion(name, head, body.facts)
      if !head.isImported { checkConditions(name, body.facts) }
    }
    checkReferences(name, body, isImported: head?.isImported ?? false)
    let needsFiling = head?.isImported == true || !body.facts.isFoundByEncounter
    checkEntries(body.entries.filter { needsFiling || !$0.key.isPatientFiling }, owner: "\(name)")
    if found.plainRows.contains(where: \.key.isFiling) {
      report(
        15,
        "the index of patients' records is incomplete, because an earlier release did not maintain it: "
          + "run 'quartet encounters rebuild'",
        ["index/\(nation)"], isNote: true)
    }
    checkOwner(name, body.facts)
    checkLink(name, body.facts)
    if !body.content.isValid {
      let text: String =
        "an earlier release stored this resource, and it is not valid FHIR R4: its next change or an export repairs it"
      report(5, text, name, isNote: true)
    }
    if let gap = body.content.gap { report(gap.isUrgent ? 4 : 15, gap.reason, name, isNote: !gap.isUrgent) }
    switch name.type {
    case R4.Task.type:
      checkWorkElsewhere(name, body.facts)
      checkCopiedFacts(name, body.facts)
      checkRequestedChanges(name, body.facts)
    case R4.Patient.type:
      checkMerged(name, body.facts)
      if body.facts.alerts.contains(.beingErased) {
        report(
          5, "the patient's erasure has begun and not ended: run 'quartet patient erase' again, or see ERASURE.md", name
        )
      }
    case R4.Slot.type: if head?.isImported == false { checkSlot(name, body.facts) }
    default: break
    }
    if let head { checkWorkflowRules(name, head, body.facts) }
    if let head { checkBorders(name, head, body.facts) }
  }

  // MARK: Requirements of each status (invariants 6, 7 and 8)

  private mutating func checkConditions(_ name: ResourceName, _ facts: CheckedFields) {
    switch name.type {
    case R4.Encounter.type: checkEncounter(name, facts)
    case R4.Task.type: checkTask(name, facts)
    default: break
    }
  }

  private mutating func checkEncounter(_ name: ResourceName, _ facts: CheckedFields) {
    let status = facts.status.flatMap { EncounterStatus(rawValue: $0) }
    if status == .triaged, !facts.hasDisposition { report(6, "the encounter is triaged, but has no disposition", name) }
    if status == .finished, !facts.hasOutcome { report(6, "the encounter is finished, but has no outcome", name) }
    if facts.isRepeatCaller, let rank = facts.rank, rank > Priority.clinicianCallbackRank {
      report(8, "a repeat caller's encounter must be at least as urgent as a clinician's callback, but is not", name)
    }
  }

  private mutating func checkTask(_ name: ResourceName, _ facts: CheckedFields) {
    guard let kind = facts.kind, let status = facts.status.flatMap({ TaskStatus(rawValue: $0) }) else { return }
    if status == .received, facts.lease?.isHeld != true {
      report(7, "the task is marked as claimed, but has no claim", name)
    }
    guard status.isOpen, let id = facts.encounter else { return }
    let encounter = ResourceName(type: R4.Encounter.type, id: id)
    // `checkWorkElsewhere` handles tasks whose encounter is in another nation.
    guard id.isAtHome(in: nation), let owner = rows.body(encounter, of: nation)?.facts else { return }
    if owner.status.flatMap({ EncounterStatus(rawValue: $0) })?.isTerminal == true {
      report(6, "the task is open, but its encounter has ended", name, ["\(encounter)"])
    }
    if kind == .callback, facts.label == nil, owner.isRepeatCaller, let rank = facts.rank,
      rank > Priority.clinicianCallbackRank
    {
      report(8, "the callback's priority is too low for a repeat caller", name)
    }
  }

  // MARK: References (invariant 11)

  private mutating func checkReferences(_ name: ResourceName, _ body: ParsedResource, isImported: Bool) {
    for reference in body.content.references where reference.mustExist || isImported {
      let homes = reference.id.home.map { [$0] } ?? ([nation] + Nation.allCases.filter { $0 != nation })
      let head = Keys.head(reference.type, reference.id)
      // Stop at the first cache miss, so that another nation is read only once the target is known to be absent from
      // this one.
      var isThere = false
      for home in homes where !isThere {
        isThere = rows.isThere(head, of: home)
        if !rows.isComplete { break }
      }
      guard !isThere else { continue }
      let target = "\(reference.type)/\(reference.id)"
      let departure = rows.isComplete ? departure(of: reference, from: homes) : nil
      report(
        11, "a reference points to a resource that \(departure ?? "does not exist")", name, [target],
        isNote: isImported || departure != nil)
    }
  }

  // MARK: Slots (invariant 2)

  private mutating func checkSlot(_ name: ResourceName, _ facts: CheckedFields) {
    let key = Keys.holder(ofSlot: name.id)
    let holder = rows.bytes(key, of: nation).flatMap { LocalReference(String(decoding: $0, as: UTF8.self)) }
    let isHeld = holder.map { holds(ResourceName(type: $0.type, id: $0.id), key) } ?? false
    let isBusy = facts.status == SlotStatus.busy.rawValue
    if isBusy, !isHeld {
      found.idle[key] = CheckFault(
        rule: 2, nation: nation, "the slot is busy without an appointment", about: ["\(name)"])
    } else if !isBusy, isHeld, let holder {
      report(2, "the slot has an appointment, but is not busy", name, ["\(holder.type)/\(holder.id)"])
    }
  }

  // MARK: Tasks for encounters of other nations (invariants 4 and 6)

  /// Reports an open task taken over from another nation whose encounter has ended, or has another open task for the
  /// same need. It is only a note if the handover never completed, since a process may have died midway.
  private mutating func checkWorkElsewhere(_ name: ResourceName, _ facts: CheckedFields) {
    guard facts.kind != nil, facts.intent == nil, facts.status.flatMap({ TaskStatus(rawValue: $0) })?.isOpen == true,
      let encounter = facts.encounter, let home = encounter.home, home != nation
    else { return }
    let owner = ResourceName(type: R4.Encounter.type, id: encounter)
    let status = rows.body(owner, of: home)?.facts.status.flatMap { EncounterStatus(rawValue: $0) }
    if status?.isTerminal == true {
      report(6, "the task is open, but its encounter has ended", name, ["\(owner)"], isNote: !isHandedOver(name.id))
    }
    guard let need = keyPart(facts.need) else { return }
    let key = Keys.task(ofNeed: need, encounter: encounter)
    guard let other = rows.bytes(key, of: home).flatMap({ LocalReference(String(decoding: $0, as: UTF8.self)) }),
      let task = rows.body(ResourceName(type: other.type, id: other.id), of: home),
      task.entries.contains(where: { $0.key == key })
    else { return }
    // The other task was either requested directly, or created by a handover back to the call's nation (it then has an
    // `origin`). That handover may be unfinished, so the second case is only a note and not a fault.
    let isAskedAnew = task.facts.origin == nil
    report(
      4, "the task is open, but another nation's service has a task for the same need", name,
      ["\(other.type)/\(other.id)"],
      isNote: !isAskedAnew || !isHandedOver(name.id))
  }

  /// Returns true if every handover that led to this task completed, so that each earlier task names the next as its
  /// successor.
  private mutating func isHandedOver(_ task: ResourceID) -> Bool {
    var task = task
    for _ in 0..<32 {
      guard let origin = facts(R4.Task.type, task)?.origin else { return true }
      guard facts(R4.Task.type, origin)?.successor == task else { return false }
      task = origin
    }
    return false
  }

  // MARK: Merged records (invariant 10)

  /// Reports Patient records that were merged into each other in a cycle, which leaves a person without an active
  /// record. A merged record stays merged, so the cycle is real even if its records are read from different nations at
  /// different times.
  private mutating func checkMerged(_ name: ResourceName, _ facts: CheckedFields) {
    var circle = [name.id]
    var next = facts.successor
    while let id = next, !circle.contains(id) {
      // Report a cycle only once, from the record with the lowest id.
      if id < name.id { return }
      circle.append(id)
      next = self.facts(name.type, id)?.successor
    }
    guard next == name.id, circle.count > 1 else { return }
    report(
      10, "records were merged into each other: none of them is active", circle.map { "\(name.type)/\($0)" })
  }
}
