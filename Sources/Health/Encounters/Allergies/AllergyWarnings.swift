import QuartetBase
import QuartetJSON

extension RecordEntry {
  var activeAllergy: R4.AllergyIntolerance? {
    R4.AllergyIntolerance(json: resource.json).flatMap { $0.isActive ? $0 : nil }
  }

  /// A `possible-allergy` warning about this resource, or nil if the resource is not an active allergy.
  var possibleAllergyWarning: EncounterWarning? {
    activeAllergy == nil ? nil : warning(.possibleAllergy, Self.possibleAllergyText)
  }

  static let possibleAllergyText: String =
    "another record that may be this patient's has an active allergy: ask the patient. "
    + "If the record is theirs, link the call to it or merge the records"

  /// Returns a warning of this allergy that names its substance.
  func warning(_ code: EncounterWarning.Code, _ message: String) -> EncounterWarning {
    let record = code == .possibleAllergy ? ["\(R4.Patient.type)/\(owner)"] : []
    var warning = EncounterWarning(
      code, message, about: [reference] + record)
    warning.name(substanceOf: resource.json, on: owner)
    return warning
  }
}

extension EncounterWarning {
  static func allergiesUnchecked(_ reason: String) -> EncounterWarning {
    EncounterWarning(.unchecked, "not all allergies were checked, because \(reason): ask the patient")
  }

  mutating func name(substanceOf allergy: JSONValue, on record: ResourceID?) {
    substance = allergy.allergyText.shortened(to: TextLimit.name)
    owner.value = record
  }
}

extension CheckReader {
  /// Fills in the substance names of allergy warnings that were replayed from a request record. The allergies are read
  /// again, with the permissions of the caller who is retrying the request.
  func readSubstances(of warnings: inout [EncounterWarning], near nation: Nation) async {
    for place in warnings.indices where warnings[place].substance != nil && warnings[place].owner.value == nil {
      guard let name = warnings[place].about.first.flatMap({ LocalReference($0) }) else { continue }
      let found: CheckResult<(json: JSONValue, owner: ResourceID)?> = await read(.substances) { store in
        var reader = RecordReader(store)
        guard let allergy = try await reader.find(R4.AllergyIntolerance.type, name.id, near: nation),
          let owner = try await reader.owner(of: allergy)
        else { return nil }
        return (allergy.json, owner.id)
      }
      if case let (json, owner)?? = found.value { warnings[place].name(substanceOf: json, on: owner) }
    }
  }
}

extension Check {
  static let substances: Check = Check(
    subject: "the allergies' substances", advice: "read the patient's allergies", isBrief: true,
    ownCodes: [.allergy, .allergyToItem, .possibleAllergy])
}
