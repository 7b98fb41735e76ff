import QuartetBase
import QuartetJSON

// A prescription is checked when it is issued or dispensed, when its call is linked to a patient, and when an allergy
// is recorded.

extension IssuePrescription: StagedOperation {
  func advice(_ reader: CheckReader) async -> (any Advice)? {
    guard let home else { return nil }
    let named = items.enumerated().map { MedicineCheck.MedicineItem(name: "items[\($0)]", json: $1.json) }
    return await reader.advice(on: named, about: .call(encounter), near: home)
  }

  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Written>) async {
    await reader.readSubstances(of: &performed.warnings, near: performed.nation)
  }
}

extension RecordDispense: StagedOperation {
  func fallback(after error: EncounterError, of request: Request) -> (operation: Self, request: Request)? {
    minimal(request, if: error.code == .unauthorised)
  }

  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Written>) async {
    await reader.readSubstances(of: &performed.warnings, near: performed.nation)
    await reader.finishLink(after: &performed, request)
  }

  func advice(_ reader: CheckReader) async -> (any Advice)? {
    guard let home else { return nil }
    let type: String = R4.MedicationRequest.type
    let found: CheckResult<(R4.MedicationRequest, SafetySummarySubject)?> = await reader.read(.allergies) {
      store in
      guard let json = try await store.bodies(type, [item], near: home)[item],
        let resource = R4.MedicationRequest(json: json)
      else { return nil }
      return (resource, await store.subject(ofOrder: json, in: home))
    }
    guard case let (resource, subject)?? = found.value else {
      return AllergyAdvice(warnings: [.allergiesUnchecked("the item could not be read in time")], status: .unread)
    }
    let named = MedicineCheck.MedicineItem(name: "\(type)/\(item)", json: resource.json)
    return await reader.advice(on: [named], about: subject, near: home)
  }
}

extension RecordDispense.Supply: StagedOperation {
  func advice(_ reader: CheckReader) async -> (any Advice)? {
    guard let home else { return nil }
    let named: MedicineCheck.MedicineItem = MedicineCheck.MedicineItem(name: "the supply", json: supply.json)
    let subject: SafetySummarySubject =
      encounter.map { .call($0) } ?? SafetySummarySubject(home: home, patient: patient)
    return await reader.advice(on: [named], about: subject, near: home)
  }

  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<VersionedID>)
    async
  {
    await reader.readSubstances(of: &performed.warnings, near: performed.nation)
  }
}

extension RecordAllergy: StagedOperation {
  func advice(_ reader: CheckReader) async -> (any Advice)? {
    await reader.advice(onRecording: [allergy.json], of: patient, near: home)
  }
}

extension ReviseFinding: StagedOperation {
  func advice(_ reader: CheckReader) async -> (any Advice)? {
    await reader.advice(onRecording: [resolved], of: nil, near: home)
  }
}

extension SaveResources {
  func advice(_ reader: CheckReader) async -> (any Advice)? {
    let patient = entries.compactMap(\.existing).first { $0.type == R4.Patient.type }?.id
    return await reader.advice(
      onRecording: entries.filter { $0.existing == nil }.map(\.resolved), of: patient, near: home)
  }
}

extension CheckReader {
  fileprivate func advice(
    on items: [MedicineCheck.MedicineItem], about subject: SafetySummarySubject, near home: Nation
  )
    async -> AllergyAdvice
  {
    let found = await safetySummary(about: subject, adding: MedicineCheck.sources, for: .allergies)
    let check = await medicineCheck(of: items, found, near: home)
    var warnings: [EncounterWarning] =
      check.warnings(of: found.activeAllergies) + check.duplicateWarnings + found.warnings
    if !found.unreadableItems.isEmpty {
      let text: String = "not all of the patient's medicines were compared, because \(SafetySummary.lackOfRole)"
      warnings.append(EncounterWarning(.unchecked, text))
    }
    return AllergyAdvice(patient: found.patient, warnings: warnings, status: found.allergyStatus)
  }

  /// Checks the patient's current items against the active allergies among these resources.
  fileprivate func advice(onRecording resources: [JSONValue], of patient: ResourceID?, near home: Nation?) async
    -> [EncounterWarning]
  {
    let allergies = resources.compactMap { R4.AllergyIntolerance(json: $0) }.filter(\.isActive)
    guard let home, let first = allergies.first, let patient = patient ?? first.patient else { return [] }
    let found = await safetySummary(
      about: SafetySummarySubject(home: home, patient: patient), adding: MedicineCheck.sources, for: .allergies)
    var check = await medicineCheck(of: [], found, near: home)
    check.items = check.current
    let matching = Set(allergies.flatMap(check.items(matching:)).map(\.name))
    var warnings: [EncounterWarning] = []
    if !matching.isEmpty {
      let text =
        "\(Self.currentItemsText): \(Self.checkAdvice). Hint: the items have the same code or name as the allergy"
      warnings.append(
        EncounterWarning(.allergyToItem, text, about: Array(matching.sorted().prefix(SafetySummary.namedMax))))
    }
    warnings += Self.warnings(ofItems: check.items.map(\.name).filter { !matching.contains($0) }, found)
    if found.warnings.contains(where: { $0.code == .unchecked }) {
      warnings.append(
        EncounterWarning(.unchecked, "not all prescriptions could be checked against this allergy: ask the patient"))
    }
    return warnings
  }

  /// Rechecks all current items of a call's patient after the call was linked, because the link can add both items and
  /// allergies to that patient.
  func recheckPrescriptions(in encounter: ResourceID, at time: Instant) async -> [EncounterWarning] {
    guard let home = encounter.home else { return [] }
    let found = await safetySummary(about: .call(encounter), adding: MedicineCheck.sources, for: .allergies)
    var check = await medicineCheck(of: [], found, near: home)
    var warnings = found.warnings.filter { $0.code == .unchecked }
    check.items = check.current
    if !found.activeAllergies.isEmpty, !(check.items.isEmpty && found.unreadableItems.isEmpty) {
      warnings += check.warnings(of: found.activeAllergies) + Self.warnings(ofItems: check.items.map(\.name), found)
    }
    check.items.removeAll { $0.json.encounterReferred != encounter }
    let open = check.items.filter { $0.json["status"] == "active" }
    return warnings + check.duplicateWarnings
      + open.compactMap { R4.MedicationRequest(json: $0.json)?.validityWarning(at: time, about: $0.name) }
  }

  private static var currentItemsText: String { "these items are open or were recently dispensed" }
  private static var checkAdvice: String {
    "have a prescriber check them against the patient's allergies, because Quartet cannot do this for you"
  }

  private static func warnings(ofItems names: [String], _ found: SafetySummary) -> [EncounterWarning] {
    let groups = [
      (names, currentItemsText),
      (found.unreadableItems, "the patient has prescriptions that you lack permission to read"),
    ]
    return groups.filter { !$0.0.isEmpty }.map { about, text in
      EncounterWarning(
        .openPrescription, "\(text): \(checkAdvice)",
        about: Array(about.prefix(SafetySummary.namedMax)))
    }
  }
}

extension Check {
  static let allergies: Check = Check(
    subject: "allergies and other prescriptions", advice: "ask the patient", ownCodes: [.unchecked])
}
