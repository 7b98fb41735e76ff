import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

// A prescriber is warned of every active allergy on the patient's whole record.

extension IssuePrescription: Advised {
  func advice<Store>(from store: EncounterStore<Store>, _ clock: Deadline) async -> Advice {
    // The prescription itself must still have time when a nation is slow.
    let clock = Deadline(clock.rest / 2)
    let found = await store.allergies(in: encounter, timeout: clock.rest)
    var advice = Advice(patient: found.patient, warnings: found.warnings)
    guard let home, !found.active.isEmpty else { return advice }
    let medicines = await medicines(in: store.without(found.silent), near: home, clock)
    advice.warnings = warnings(of: found.active, medicines) + advice.warnings
    return advice
  }

  /// Returns each item's medicine as a CodeableConcept. It is nil where the item refers to one that cannot be read.
  private func medicines<Store>(in store: EncounterStore<Store>, near home: Nation, _ clock: Deadline) async
    -> [JSONValue?]
  {
    let type = "Medication"
    let ids = items.compactMap { $0.referenced("medicationReference", type) }
    let stored = try? await store.bodies(type, ids, near: home, clock)
    return items.map { item in
      if let concept = item.json["medicationCodeableConcept"] { return concept }
      if let id = item.referenced("medicationReference", type) { return stored?[id]?["code"] }
      let reference = item.json["medicationReference"]?["reference"]?.string
      return item.json["contained"]?.array?.first { "#\($0["id"]?.string ?? "")" == reference }?["code"]
    }
  }

  /// Those that match an item come first.
  private func warnings(of allergies: [R4.AllergyIntolerance], _ medicines: [JSONValue?]) -> [EncounterWarning] {
    var matching: [EncounterWarning] = []
    var others: [EncounterWarning] = []
    for allergy in allergies {
      let about = allergy.id.map { ["\(R4.AllergyIntolerance.type)/\($0)"] } ?? []
      let places = medicines.indices.filter { medicines[$0].map(allergy.isTo) == true }
      if places.isEmpty {
        let text =
          "the patient has an active allergy, and Quartet knows no drug classes: read it, as with "
          + "'quartet allergy list', and check it against the items"
        others.append(EncounterWarning(.allergy, text, about: about))
      } else {
        let names = places.map { "items[\($0)]" }.joined(separator: " and ")
        let text =
          "the patient is recorded as allergic to this very medicine: \(names) and the allergy have the same code or "
          + "name. The prescription is issued: cancel the item unless that is meant"
        matching.append(EncounterWarning(.allergyToItem, text, about: about))
      }
    }
    var warnings = Array((matching + others).prefix(FoundAllergies.namedMax))
    if allergies.count > warnings.count {
      warnings.append(.allergiesUnchecked("\(allergies.count - warnings.count) more are active than are named here"))
    }
    return warnings
  }
}

extension EncounterWarning {
  static func allergiesUnchecked(_ reason: String) -> EncounterWarning {
    EncounterWarning(.unchecked, "not all allergies were checked, because \(reason): ask the patient")
  }
}
