import QuartetBase
import QuartetJSON

/// Compares items of prescriptions with a patient's allergies and other items.
struct MedicineCheck {
  struct Item {
    /// How a warning calls it.
    var name: String
    var resource: R4.MedicationRequest
    /// A CodeableConcept. It is nil if the item refers to a medicine that cannot be read.
    var medicine: JSONValue?
    var isCertain: Bool = true
  }

  /// The items that are checked.
  var items: [Item]
  /// The patient's stored items that are open, or were given out lately.
  var current: [Item]

  /// The allergies that match an item come first.
  func warnings(of allergies: [RecordEntry]) -> [EncounterWarning] {
    var matching: [EncounterWarning] = []
    var others: [EncounterWarning] = []
    for entry in allergies {
      guard let allergy = entry.activeAllergy else { continue }
      let names = items(matching: allergy).map(\.name).joined(separator: " and ")
      let match = "allergic to this very medicine: \(names) and the allergy have the same code or name"
      switch (entry.isCertain, names.isEmpty) {
      case (true, false):
        let text = "the patient is recorded as \(match). Unless that is meant, stop the item and tell the patient"
        matching.append(entry.warning(.allergyToItem, text))
      case (false, false):
        let text = "another record that may be this patient's says \(match). Ask the patient"
        matching.append(entry.warning(.possibleAllergy, text))
      case (true, true):
        let text = "the patient has an active allergy, and Quartet knows no drug classes: check it against the items"
        others.append(entry.warning(.allergy, text))
      case (false, true): others += [entry.possibleAllergyWarning].compactMap(\.self)
      }
    }
    let all = matching + others
    let rest = all.count - FoundAllergies.namedMax
    guard rest > 0 else { return all }
    return all.dropLast(rest) + [.allergiesUnchecked("\(rest) more are active than are named here")]
  }

  func items(matching allergy: R4.AllergyIntolerance) -> [Item] {
    items.filter { $0.medicine.map(allergy.isTo) == true }
  }

  var duplicateWarnings: [EncounterWarning] {
    items.enumerated().compactMap { place, item in
      let others = current.filter { other in !items.contains { $0.name == other.name } } + items[..<place]
      let same = others.filter { other in item.medicine.flatMap { other.medicine?.sharesCodeOrName(with: $0) } == true }
      guard !same.isEmpty else { return nil }
      let whose = same.contains(where: \.isCertain) ? "the patient" : "a record that may be this patient's"
      return EncounterWarning(
        .sameMedicine,
        "\(whose) has the medicine of \(item.name) in another item, which is open or was given out lately: "
          + "cancel one unless both are meant",
        about: same.filter { $0.resource.id != nil }.prefix(FoundAllergies.namedMax).map(\.name))
    }
  }
}

extension EncounterStore {
  /// - Parameter found: it must have been searched with the patient's items.
  func medicineCheck(of items: [MedicineCheck.Item], _ found: FoundAllergies, near home: Nation, _ clock: Deadline)
    async -> MedicineCheck
  {
    let now = await now(orElse: self.clock(), of: home, within: clock) ?? self.clock()
    let current = found.others.compactMap { entry -> MedicineCheck.Item? in
      guard let item = R4.MedicationRequest(json: entry.resource.json), item.isCurrent(at: now) else { return nil }
      return MedicineCheck.Item(name: entry.reference, resource: item, isCertain: entry.isCertain)
    }
    let ids = (items + current).compactMap(\.resource.medication)
    let stored = (try? await without(found.silent).bodies("Medication", ids, near: home, clock)) ?? [:]
    func named(_ item: MedicineCheck.Item) -> MedicineCheck.Item {
      var item = item
      item.medicine = item.resource.medicine ?? item.resource.medication.flatMap { stored[$0]?["code"] }
      return item
    }
    return MedicineCheck(items: items.map(named), current: current.map(named))
  }
}
