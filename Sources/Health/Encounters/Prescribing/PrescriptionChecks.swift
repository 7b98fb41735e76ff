import QuartetBase
import QuartetJSON

// A prescription is checked when it is issued and dispensed, when its call is linked, and when an allergy is recorded.
// Each search takes half the time at most, because the operation itself must still have some when a nation is slow.

extension IssuePrescription: Advised {
  func advice<Store>(from store: EncounterStore<Store>, _ clock: Deadline) async -> Advice {
    guard let home else { return Advice() }
    let clock = Deadline(clock.rest / 2)
    let found = await store.allergies(in: encounter, with: R4.MedicationRequest.type, timeout: clock.rest)
    let named = items.enumerated().map { MedicineCheck.Item(name: "items[\($0)]", resource: $1) }
    return await store.advice(on: named, found, near: home, clock)
  }
}

extension RecordDispense: Advised {
  func advice<Store>(from store: EncounterStore<Store>, _ clock: Deadline) async -> Advice {
    let (type, clock) = (R4.MedicationRequest.type, Deadline(clock.rest / 2))
    guard let home, let json = try? await store.bodies(type, [item], near: home, clock)[item],
      let resource = R4.MedicationRequest(json: json)
    else { return Advice(warnings: [.allergiesUnchecked("the item could not be read in time")]) }
    let found = await store.allergies(near: home, with: type, clock) {
      let standing = await store.standings(of: [(json, home)], clock)[0]
      return (standing.subject ?? json["subject"])?.referenced(R4.Patient.type).map { .init(patient: $0) }
    }
    return await store.advice(
      on: [MedicineCheck.Item(name: "\(type)/\(item)", resource: resource)], found, near: home, clock)
  }
}

extension RecordAllergy: Advised {
  func advice<Store>(from store: EncounterStore<Store>, _ clock: Deadline) async -> Advice {
    await store.advice(onRecording: [allergy.json], of: patient, near: home, clock)
  }
}

extension ReviseFinding: Advised {
  func advice<Store>(from store: EncounterStore<Store>, _ clock: Deadline) async -> Advice {
    await store.advice(onRecording: [resolved], of: nil, near: home, clock)
  }
}

extension SaveResources: Advised {
  func advice<Store>(from store: EncounterStore<Store>, _ clock: Deadline) async -> Advice {
    let patient = entries.compactMap(\.existing).first { $0.type == R4.Patient.type }?.id
    return await store.advice(
      onRecording: entries.filter { $0.existing == nil }.map(\.resolved), of: patient, near: home, clock)
  }
}

extension EncounterStore {
  fileprivate func advice(on items: [MedicineCheck.Item], _ found: FoundAllergies, near home: Nation, _ clock: Deadline)
    async -> Advice
  {
    let check = await medicineCheck(of: items, found, near: home, clock)
    return Advice(
      patient: found.patient, warnings: check.warnings(of: found.entries) + check.duplicateWarnings + found.warnings)
  }

  /// Returns the gravest result of checking a listed item against its patient's allergies.
  func allergyWarning(of item: R4.MedicationRequest, _ id: ResourceID, _ clock: Deadline) async -> EncounterWarning? {
    let (home, name) = (id.home ?? .england, "\(R4.MedicationRequest.type)/\(id)")
    let found = await allergies(near: home, with: R4.AllergyIntolerance.type, clock) {
      item.patient.map { .init(patient: $0) }
    }
    let check = await medicineCheck(of: [MedicineCheck.Item(name: name, resource: item)], found, near: home, clock)
    let all = check.warnings(of: found.entries) + found.warnings.filter { $0.code == .unchecked }
    return all.first.map { EncounterWarning($0.code, $0.message, about: [name] + $0.about) }
  }

  /// Checks the patient's current items against the active allergies among these resources.
  fileprivate func advice(
    onRecording resources: [JSONValue], of patient: ResourceID?, near home: Nation?, _ clock: Deadline
  )
    async -> Advice
  {
    let allergies = resources.compactMap { R4.AllergyIntolerance(json: $0) }.filter(\.isActive)
    guard let home, let first = allergies.first, let patient = patient ?? first.patient else { return Advice() }
    let clock = Deadline(clock.rest / 2)
    let found = await self.allergies(near: home, with: R4.MedicationRequest.type, clock) { .init(patient: patient) }
    var check = await medicineCheck(of: [], found, near: home, clock)
    check.items = check.current
    let matching = Set(allergies.flatMap(check.items(matching:)).map(\.name))
    var warnings: [EncounterWarning] = []
    if !matching.isEmpty {
      let text =
        "this very medicine is prescribed on a record that is or may be the patient's: stop the item, and tell the patient"
      warnings.append(
        EncounterWarning(.allergyToItem, text, about: Array(matching.sorted().prefix(FoundAllergies.namedMax))))
    }
    warnings += Self.warnings(ofItems: check.items.map(\.name).filter { !matching.contains($0) }, found)
    if found.warnings.contains(where: { $0.code == .unchecked }) {
      warnings.append(
        EncounterWarning(.unchecked, "not all prescriptions could be checked against it: ask the patient"))
    }
    return Advice(warnings: warnings)
  }

  /// Checks all current items of a call's patient, because a link brings both items and allergies.
  func recheckPrescriptions(in encounter: ResourceID, at time: Instant, _ clock: Deadline) async -> [EncounterWarning] {
    guard let home = encounter.home else { return [] }
    let found = await allergies(in: encounter, with: R4.MedicationRequest.type, timeout: clock.rest)
    var check = await medicineCheck(of: [], found, near: home, clock)
    var warnings = found.warnings.filter { $0.code == .unchecked }
    check.items = check.current
    if !found.entries.isEmpty, !(check.items.isEmpty && found.unreadable.isEmpty) {
      warnings += check.warnings(of: found.entries) + Self.warnings(ofItems: check.items.map(\.name), found)
    }
    check.items.removeAll { $0.resource.encounter != encounter }
    let open = check.items.filter { $0.resource.status == .active }
    return warnings + check.duplicateWarnings
      + open.compactMap { $0.resource.validityWarning(at: time, about: $0.name) }
  }

  private static func warnings(ofItems names: [String], _ found: FoundAllergies) -> [EncounterWarning] {
    let groups = [
      (names, "these items are open or were given out lately, and Quartet knows no drug classes"),
      (found.unreadable, "the patient has had prescriptions, which your roles may not read"),
    ]
    return groups.filter { !$0.0.isEmpty }.map { about, text in
      EncounterWarning(
        .openPrescription, "\(text): have a prescriber check them against the allergies",
        about: Array(about.prefix(FoundAllergies.namedMax)))
    }
  }
}
