import QuartetBase
import QuartetJSON

/// Compares items of prescriptions with a patient's allergies and other items.
struct MedicineCheck {
  struct MedicineItem {
    /// The name of the item in warnings.
    var name: String
    /// A MedicationRequest, or the MedicationDispense of a supply without a prescription.
    var json: JSONValue
    /// The medicine as a FHIR CodeableConcept. Nil if the item refers to a Medication that cannot be read.
    var medicine: JSONValue?
    var isCertain: Bool = true

    fileprivate var medication: ResourceID? { json["medicationReference"]?.referenced("Medication") }

    /// Whether it is still open, or was supplied so recently that the patient may be taking it.
    fileprivate func isCurrent(at now: Instant) -> Bool {
      json.isMedicine(takenSince: now.adding(seconds: -MedicineCheck.courseSeconds))
    }
  }

  /// The parts of a safety summary that the check needs, besides the allergies.
  static let sources: [SafetySummary.Source] = [.items, .dispenses]
  /// How long after a supply the patient may still be taking the medicine.
  private static let courseSeconds: Int64 = 7 * 86_400

  /// The items that are checked.
  var items: [MedicineItem]
  /// The patient's stored items that are open or were recently dispensed.
  var current: [MedicineItem]

  /// Returns a warning for every active allergy, in the order of the safety summary, whether or not it matches a
  /// prescribed item. A match by code or name only appends a hint to the same text. The lack of a match must not sound
  /// reassuring, because most medicines that are dangerous with an allergy have a different code and name.
  func warnings(of allergies: [RecordEntry]) -> [EncounterWarning] {
    var all: [(warning: EncounterWarning, hasHint: Bool)] = []
    for entry in allergies {
      guard let allergy = entry.activeAllergy else { continue }
      let names: String = items(matching: allergy).map(\.name).joined(separator: " and ")
      let hint: String = names.isEmpty ? "" : ". Hint: \(names) and the allergy have the same code or name"
      let text =
        "the patient has an active allergy: check every item against it, because Quartet cannot do this for you"
      let warning: EncounterWarning =
        entry.isCertain
        ? entry.warning(names.isEmpty ? .allergy : .allergyToItem, text + hint)
        : entry.warning(.possibleAllergy, RecordEntry.possibleAllergyText + hint)
      all.append((warning, !names.isEmpty))
    }
    let rest: Int = all.count - SafetySummary.namedMax
    guard rest > 0 else { return all.map(\.warning) }
    // There are too many warnings to list. Prefer those for allergies that match an item by code or name (`hasHint`),
    // because released clients rely on them.
    let named = (all.indices.filter { all[$0].hasHint } + all.indices.filter { !all[$0].hasHint }).dropLast(rest)
    return named.sorted().map { all[$0].warning } + [
      .allergiesUnchecked("\(rest) more active allergies are not listed here")
    ]
  }

  func items(matching allergy: R4.AllergyIntolerance) -> [MedicineItem] {
    items.filter { $0.medicine.map(allergy.matchesMedicine) == true }
  }

  var duplicateWarnings: [EncounterWarning] {
    items.enumerated().compactMap { place, item in
      let others = current.filter { other in !items.contains { $0.name == other.name } } + items[..<place]
      let same = others.filter { other in item.medicine.flatMap { other.medicine?.sharesCodeOrName(with: $0) } == true }
      guard !same.isEmpty else { return nil }
      let whose = same.contains(where: \.isCertain) ? "the patient" : "a record that may be this patient's"
      return EncounterWarning(
        .sameMedicine,
        "\(whose) has another open or recently dispensed item with the same medicine as \(item.name): "
          + "cancel one unless both are intended",
        about: same.filter { $0.json["id"] != nil }.prefix(SafetySummary.namedMax).map(\.name))
    }
  }
}

extension StoreContext {
  /// Returns the warnings for a listed item about the summary's allergies.
  func allergyWarnings(
    for item: MedicineCheck.MedicineItem, _ summary: SafetySummary, near home: Nation
  ) async -> [EncounterWarning] {
    let reader: CheckReader = CheckReader(self, home: home, clock)
    let check: MedicineCheck = await reader.medicineCheck(of: [item], summary, near: home)
    var warnings: [EncounterWarning] = check.warnings(of: summary.activeAllergies)
    warnings.append(gaps: reader.gaps)
    return warnings
  }
}

extension CheckReader {
  /// - Parameter found: a safety summary that was requested with ``MedicineCheck/sources``.
  func medicineCheck(of items: [MedicineCheck.MedicineItem], _ found: SafetySummary, near home: Nation) async
    -> MedicineCheck
  {
    let now: Instant =
      await read(.medicines) { await $0.now(orElse: $0.localTime(), of: home) ?? $0.localTime() }.value ?? .now
    let current: [MedicineCheck.MedicineItem] = found.items.map {
      MedicineCheck.MedicineItem(name: $0.reference, json: $0.resource.json, isCertain: $0.isCertain)
    }.filter { $0.isCurrent(at: now) }
    let ids = (items + current).compactMap(\.medication)
    let stored = await read(.medicines) { try await $0.bodies("Medication", ids, near: home) }.value ?? [:]
    func named(_ item: MedicineCheck.MedicineItem) -> MedicineCheck.MedicineItem {
      var item = item
      item.medicine = item.json.medicine ?? item.medication.flatMap { stored[$0]?["code"] }
      return item
    }
    return MedicineCheck(items: items.map(named), current: current.map(named))
  }
}

extension Check {
  static let medicines: Check = Check(
    subject: "medicines with the same code or name", advice: "check every item by hand")
}
