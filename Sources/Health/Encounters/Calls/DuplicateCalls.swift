import QuartetBase
import QuartetJSON

/// Raises the open tasks of a call to the priority of its duplicate.
struct RaiseCall: EncounterOperation {
  static let name = "raiseCall"
  var encounter: ResourceID
  var priority: Priority

  var home: Nation? { encounter.home }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    let call = try view.require(R4.Encounter.self, encounter)
    view.note(encounter: encounter, patient: call.resource.patient)
    if priority.isAmbulance,
      try !view.openWork(encounter).contains(where: { $0.value.string == R4.Task.Kind.dispatch.rawValue }),
      try view.workElsewhere(encounter).isEmpty
    {
      let text =
        "the duplicate was \(priority.code), and no ambulance task is open for this call: request one if it is needed"
      view.warnings.append(EncounterWarning(.belowTriage, text, about: [call.reference]))
    }
    return Written(try view.spread(CallChange(priority: priority), in: encounter))
  }
}

extension RaiseCall: FollowedUp, Reducible {
  func followUp<Store>(
    in store: EncounterStore<Store>, _ request: Request, _ clock: Deadline, _ performed: inout Performed<Written>
  ) async {
    await store.spread(priority, place: nil, request, clock, warnings: &performed.warnings)
  }
}

extension EncounterStore {
  /// A duplicate's tasks are stood down before it is cancelled, so no decision can see their priorities.
  func raise(_ kept: ResourceID, toDuplicate duplicate: ResourceID, _ request: Request, _ clock: Deadline) async
    -> [EncounterWarning]
  {
    let doubt = EncounterWarning(
      .belowTriage, "the duplicate may have been more urgent than the call that is kept: compare their priorities",
      about: ["\(R4.Encounter.type)/\(kept)"])
    let parts = await callParts(of: duplicate, types: [R4.Task.type], clock)
    let tasks = parts.read.compactMap { R4.Task(json: $0.json) }.filter { $0.status == .cancelled }
    let isWhole =
      parts.unread.isEmpty
      && !([duplicate] + tasks.compactMap(\.successor)).contains { $0.home.map(parts.silent.contains) == true }
    do throws(EncounterError) {
      let triage = try await read(R4.Encounter.self, duplicate, timeout: clock.rest).resource.triage
      let priorities = (tasks.map { $0.input("priority")?["valueCodeableConcept"]?.statedPriority } + [triage])
        .compactMap(\.self)
      let kept = try await locate(R4.Encounter.type, kept, near: duplicate.home, timeout: clock.rest)
      var warnings = isWhole ? [] : [doubt]
      // A callback's priority cannot raise an ambulance, so the most urgent of each sort counts.
      for isAmbulance in [true, false] {
        guard let priority = priorities.filter({ $0.isAmbulance == isAmbulance }).min(by: { $0.rank < $1.rank }) else {
          continue
        }
        var step = request.step("raise to \(priority.code)").within(Deadline(clock.rest / 2))
        step.isNew = false
        warnings += try await perform(RaiseCall(encounter: kept, priority: priority), as: step).warnings
      }
      return warnings
    } catch {
      return [doubt]
    }
  }
}
