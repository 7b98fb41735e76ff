import QuartetBase
import QuartetJSON

// Workflow rules for dispatch, callbacks, prescribing and booking. Releases before 0.3.0 did not enforce them, so
// violations are reported as notes instead of faults.
extension RowCheck {
  mutating func checkWorkflowRules(_ name: ResourceName, _ head: ResourceHead, _ facts: CheckedFields) {
    switch name.type {
    case R4.Task.type:
      checkSpellings(name, facts)
      checkOneCallback(name, facts)
    case R4.MedicationRequest.type:
      checkOnePharmacy(name, head)
      if facts.status == PrescriptionStatus.active.rawValue { checkEncounterNotInError(name, facts) }
    case R4.Appointment.type:
      if facts.status == AppointmentStatus.booked.rawValue { checkEncounterNotInError(name, facts) }
    case R4.Slot.type: if !head.isImported { checkOverlap(name, facts) }
    default: checkMarked(name, facts)
    }
  }

  private mutating func checkMarked(_ name: ResourceName, _ facts: CheckedFields) {
    guard let id = facts.unmarkedPartOf else { return }
    let encounter = ResourceName(type: R4.Encounter.type, id: id)
    guard rows.head(encounter, of: id.home ?? nation)?.head?.isHidden == true else { return }
    report(
      17,
      "the encounter is marked as entered in error, but this resource is not: "
        + "mark the encounter again, which also marks its resources", name,
      ["\(encounter)"], isNote: true)
  }

  /// Reports other slots of the same schedule that start during this one. Only its first 24 hours are examined.
  private mutating func checkOverlap(_ name: ResourceName, _ facts: CheckedFields) {
    guard let offer = facts.offer else { return }
    // List the slots by key prefix. A key holds the start as 15 digits of milliseconds, so each 8-digit prefix covers
    // 10,000 seconds.
    let last = min(offer.end, offer.start.adding(seconds: 86_400)).milliseconds / 10_000_000
    for block in stride(from: offer.start.milliseconds / 10_000_000, through: last, by: 1) {
      for key in rows.keys(Keys.slots(offer.service, beginning: padded(block, 8)), of: nation) {
        guard let start = key.part(fromEnd: 1).flatMap({ Instant(sortText: $0) }), start < offer.end,
          let id = key.lastPart.flatMap({ ResourceID($0, at: nation) }), (offer.start, name.id) < (start, id),
          self.facts(name.type, id)?.offer?.schedule == offer.schedule
        else { continue }
        report(
          2, "the slot overlaps another slot of its schedule: withdraw one", name, ["\(name.type)/\(id)"], isNote: true)
      }
    }
  }

  private mutating func checkSpellings(_ name: ResourceName, _ facts: CheckedFields) {
    for unit in facts.units {
      for spelling in unit.spellings where spelling < unit.callsign {
        guard let holder = rows.bytes(Keys.task(ofUnit: spelling, service: unit.service.code), of: nation) else {
          continue
        }
        report(
          1, "the task's unit '\(unit.callsign)' is also allocated under the callsign '\(spelling)'", name,
          [String(decoding: holder, as: UTF8.self)],
          isNote: true)
      }
    }
  }

  private mutating func checkOneCallback(_ name: ResourceName, _ facts: CheckedFields) {
    guard facts.kind == .callback, facts.status.flatMap({ TaskStatus(rawValue: $0) })?.isOpen == true,
      let encounter = facts.encounter,
      let row = rows.bytes(Keys.openWork(encounter), of: nation).flatMap({ SharedRow($0) })
    else { return }
    for other in row.entries where other.value.string == R4.Task.Kind.callback.rawValue && other.id < name.id.text {
      guard let id = ResourceID(other.id, at: nation), self.facts(R4.Task.type, id)?.label == facts.label else {
        continue
      }
      return report(
        4, "this callback's encounter has another open callback", name, ["\(R4.Task.type)/\(id)"], isNote: true)
    }
  }

  /// Reports an item that several pharmacies have dispensed. Each dispense also writes a version of the item, so the
  /// dispenses are found through the requests in the item's history.
  private mutating func checkOnePharmacy(_ name: ResourceName, _ head: ResourceHead) {
    guard head.version > 2 else { return }
    var pharmacies: Set<String> = []
    for request in requests(thatWrote: name).dropFirst() {
      let dispense = ResourceID(home: nation, request: request, role: "dispense")
      if let pharmacy = facts(R4.MedicationDispense.type, dispense)?.pharmacy { pharmacies.insert(pharmacy) }
    }
    if pharmacies.count > 1 { report(16, "more than one pharmacy has dispensed the item", name, isNote: true) }
  }

  private mutating func checkEncounterNotInError(_ name: ResourceName, _ facts: CheckedFields) {
    guard let id = facts.encounter else { return }
    let encounter = ResourceName(type: R4.Encounter.type, id: id)
    guard rows.body(encounter, of: id.home ?? nation)?.facts.status == EncounterStatus.enteredInError.rawValue else {
      return
    }
    report(
      17, "the order is still open, though its encounter was entered in error: cancel it", name, ["\(encounter)"],
      isNote: true)
  }
}
