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

extension EncounterStore {
  /// Fills in the substance names of allergy warnings that were replayed from a request record. The allergies are read
  /// again, with the permissions of the caller who is retrying the request.
  func readSubstances(of warnings: inout [EncounterWarning], near nation: Nation, _ clock: Deadline) async {
    let places = warnings.indices.filter { warnings[$0].substance != nil && warnings[$0].owner.value == nil }
    guard !places.isEmpty else { return }
    let clock = Deadline(clock.rest / 2)
    var reader = RecordReader(self) { clock.rest }
    reader.takesLastKnown = true
    for place in places {
      guard let name = warnings[place].about.first.flatMap({ LocalReference($0) }),
        let allergy = try? await reader.find(R4.AllergyIntolerance.type, name.id, near: nation),
        let owner = try? await reader.owner(of: allergy)
      else { continue }
      warnings[place].name(substanceOf: allergy.json, on: owner.id)
    }
  }
}
