import QuartetBase
import QuartetJSON

/// Raises the open tasks of a call to the priority of its duplicate.
struct RaiseCall: EncounterOperation {
  static let name = "raiseCall"
  var encounter: ResourceID
  var priority: Priority
  /// Whether the duplicate's caller was promised a callback. It only adds a warning, so it is no argument.
  var isOfCallback: Bool = false

  private enum CodingKeys: CodingKey { case encounter, priority }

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
    if isOfCallback,
      try !view.openWork(encounter).contains(where: { $0.value.string == R4.Task.Kind.callback.rawValue })
    {
      let text = "the duplicate had a callback, and none is open for this call: request one if it is needed"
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
        let isOfCallback = !isAmbulance && tasks.contains { $0.kind == .callback }
        let raising = RaiseCall(encounter: kept, priority: priority, isOfCallback: isOfCallback)
        warnings += try await perform(raising, as: step).warnings
      }
      return warnings
    } catch {
      return [doubt]
    }
  }
}

extension EncounterStore {
  /// Gives the kept call a duplicate's danger, and the rest as a note. Nobody knows which of two addresses or
  /// patients is right, so a person decides that.
  func compare(_ kept: ResourceID, withDuplicate duplicate: ResourceID, _ request: Request, _ clock: Deadline) async
    -> [EncounterWarning]
  {
    let about = ["\(R4.Encounter.type)/\(duplicate)"]
    guard let own = try? await facts(of: duplicate, near: nil, clock),
      let other = try? await facts(of: kept, near: duplicate.home, clock)
    else {
      return [
        EncounterWarning(
          .notMoved, "the two calls could not be compared: check that the kept one lacks nothing", about: about)
      ]
    }
    var warnings: [EncounterWarning] = []
    var isDangerLeft = false
    if let scene = own.call.scene, !scene.isSafe {
      let step = request.step("copy danger").within(Deadline(clock.rest / 2))
      let amended = try? await perform(AmendEncounter(other.id, scene: scene), as: step)
      (warnings, isDangerLeft) = (amended?.warnings ?? [], amended == nil)
    }
    let isNoted = await note(own, on: other, request, Deadline(clock.rest / 2))
    let lacking = [
      ("danger at the scene", isDangerLeft),
      ("address", own.place != nil && own.place.map(codeText) != other.place.map(codeText)),
      ("complaint", !["", other.call.json.complaint].contains(own.call.json.complaint)),
      ("telephone", own.call.telephone != nil && own.call.telephone != other.call.telephone),
      ("notes", !own.call.notes.isEmpty),
    ].filter(\.1).map(\.0)
    if !lacking.isEmpty {
      let remark = isNoted && !isDangerLeft ? ", except in a note" : ""
      let text =
        "the kept call lacks this one's \(lacking.joined(separator: ", "))\(remark): amend it with what is right"
      warnings.append(EncounterWarning(.notMoved, text, about: about))
    }
    guard let patient = own.patient, patient.key != other.patient?.key else { return warnings }
    let found = await allergies(in: duplicate, with: R4.AllergyIntolerance.type, timeout: clock.rest / 2)
    guard patient.identity.isKnown || !found.entries.isEmpty || !found.warnings.isEmpty else { return warnings }
    let text =
      "this call has another patient record than the kept one: link the kept call to it if that is its patient"
    return warnings + [
      EncounterWarning(
        .notMoved, text,
        about: ["\(R4.Patient.type)/\(patient.id)"] + found.entries.filter(\.isCertain).map(\.reference))
    ]
  }

  private typealias CallFacts = (
    id: ResourceID, call: R4.Encounter, place: String?, patient: RecordReader<Store>.Record?
  )

  /// A restricted patient's details must not reach a call that anybody may read.
  private func note(_ duplicate: CallFacts, on kept: CallFacts, _ request: Request, _ clock: Deadline) async -> Bool {
    let isSamePatient = duplicate.patient?.key == kept.patient?.key
    if !isSamePatient {
      let subject = Access.Subject.encounter(duplicate.id, near: .england)
      guard await restrictions(of: [subject], timeout: clock.rest / 2)[subject] == .unrestricted else { return false }
    }
    let contact = duplicate.patient?.resource.json["contact"]?[0]?["telecom"]?[0]?["value"]?.string
    // The text must not depend on the kept call, or a repeat would write what the first run had left out.
    let texts =
      [duplicate.call.json.complaint, duplicate.place, duplicate.call.telephone ?? contact]
      + duplicate.call.notes.map(\.text)
    let said = texts.compactMap { $0?.unlessBlank }.joined(separator: "; ")
    var amendment = AmendEncounter(
      kept.id,
      note: said.unlessBlank.map { "From a duplicate call: " + $0.shortened(to: AmendEncounter.textBytesMax - 100) })
    amendment.duplicatePatient = isSamePatient ? nil : duplicate.patient?.id
    var step = request.step("note duplicate").within(clock)
    step.isNew = false
    return (try? await perform(amendment, as: step)) != nil
  }

  private func facts(of id: ResourceID, near nation: Nation?, _ clock: Deadline) async throws(EncounterError)
    -> CallFacts
  {
    var reader = RecordReader(self) { clock.rest / 2 }
    reader.takesLastKnown = true
    guard let stored = try await reader.find(R4.Encounter.type, id, near: nation),
      let call = R4.Encounter(json: stored.json)
    else { throw .notFound(R4.Encounter.type, id) }
    var place: String?
    if let latest = call.latestPlace(among: await requests(of: stored.id, clock)) {
      place = try await reader.find(R4.Location.type, latest, near: stored.nation)?.json.placeText
    }
    guard let owner = try await reader.owner(of: stored) else { return (stored.id, call, place, nil) }
    return (stored.id, call, place, try await reader.patient(owner.id, near: owner.home))
  }
}
