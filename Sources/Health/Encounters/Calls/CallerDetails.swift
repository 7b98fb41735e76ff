import QuartetFHIR
import QuartetIdentifiers
import QuartetJSON

/// The patient details that a caller gave, normalised and limited in size. ``StoredContent`` deals with invalid ones.
struct CallerDetails {
  private(set) var patient: R4.Patient = R4.Patient(unknown: nil)
  private(set) var warnings: [EncounterWarning] = []

  /// The maximum number of identifiers, names or addresses kept. Each adds index rows, which must fit into the call's
  /// transaction.
  private static let elementsMax: Int = 4
  private static let memberBytesMax: Int = 8 << 10
  /// The Patient fields that are accepted from a caller. Other fields, such as `id` and `link`, are set only by
  /// operations.
  private static let storedMembers: Set<String> = [
    "meta", "language", "text", "extension", "identifier", "name", "telecom", "gender", "birthDate", "_birthDate",
    "deceasedBoolean", "deceasedDateTime", "address", "maritalStatus", "multipleBirthBoolean", "multipleBirthInteger",
    "contact", "communication", "generalPractitioner", "managingOrganization",
  ]

  init(_ stated: R4.Patient) {
    var unknownCount: Int = 0
    for member in stated.json.members ?? [] where patient.json[member.name] != member.value && member.value != "" {
      // A misspelt field is kept, so that the last step before the commit moves it and names it.
      let isUnknown: Bool = !ResourceValidator.defines(member.name, in: R4.Patient.type)
      if isUnknown { unknownCount += 1 }
      guard Self.storedMembers.contains(member.name) || isUnknown && unknownCount <= Self.elementsMax else {
        warn("a 'Patient' field was ignored, because fields such as 'id' and 'link' cannot be set on a new record")
        continue
      }
      let given = member.value.array ?? [member.value]
      let limit = ["identifier", "name", "address"].contains(member.name) ? Self.elementsMax : 4 * Self.elementsMax
      let kept = given.prefix(limit).compactMap { normalised($0, of: member.name) }.filter(Self.isStorable)
      if kept.count < given.count {
        let field: String = isUnknown ? "an unknown field" : "'Patient.\(member.name)'"
        warn("\(field) is malformed or too long, and was not stored in full: ask the caller again")
      }
      if let first = kept.first {
        patient.json.setMember(member.name, to: member.value.array == nil ? first : .array(kept))
      }
    }
  }

  var phones: [String] { patient.json.elements("contact").flatMap(\.phones) + patient.json.phones }

  private static func isStorable(_ value: JSONValue) -> Bool {
    value.serialized().count <= memberBytesMax && !value.localReferences.contains(where: \.mustExist)
      && value["url"]?.string?.hasPrefix(Vocabulary.extensionBase) != true
  }

  private mutating func normalised(_ value: JSONValue, of member: String) -> JSONValue? {
    switch member {
    case "birthDate":
      guard let (date, hadTime) = value.string.flatMap(BirthDateText.entered) else { return value }
      if hadTime { warnings.append(.birthDateHadTime) }
      return .string(date)
    case "gender":
      let word = value.string.map { codeText($0).lowercased() }
      let code: String? = ["male", "female", "other", "unknown"].first { $0 == word || String($0.prefix(1)) == word }
      return code.map { .string($0) } ?? value
    case "identifier" where value["system"]?.string.flatMap { PatientNumber.Scheme(system: $0) } != nil:
      // Derive the number's scheme (NHS, CHI or H&C) from its numeric range, because the person who rings may not know
      // which kind of number they have.
      guard let number = try? PatientNumber(value["value"]?.string ?? "") else {
        warn("the patient's number is not valid, and is kept as text only: ask the caller again")
        return value["value"].map { ["type": ["text": "invalid number, as it was given"], "value": $0] }
      }
      var identifier = value
      identifier.setMember("system", to: .string(number.scheme.system))
      identifier.setMember("value", to: .string(number.digits))
      return identifier
    default: return value
    }
  }

  /// Marks the patient's numbers as unverified, because only one record may hold a given number as verified.
  mutating func dropVerification() {
    guard patient.allNumbers.contains(where: \.isVerified) else { return }
    var identifiers = patient.json.elements("identifier")
    for place in identifiers.indices {
      identifiers[place].setExtension(Vocabulary.numberVerification, "valueCodeableConcept", nil)
    }
    patient.json.setMember("identifier", to: .array(identifiers))
    warn("the patient's number is stored as not verified, because another record may have it")
  }

  /// Returns a warning that lists the identifying details which the existing `record` lacks or contradicts.
  func warnings(beside record: R4.Patient, _ id: ResourceID) -> [EncounterWarning] {
    let labels = ["given name", "family name", "date of birth", "gender"]
    let new = zip(labels, zip(patient.spelled.fields, record.spelled.fields)).filter { _, fields in
      fields.0.map { Set($0.texts).isDisjoint(with: fields.1?.texts ?? []) } ?? false
    }.map(\.0)
    return new.isEmpty ? [] : [.keptBeside(new, of: id, in: "the call's")]
  }

  private mutating func warn(_ message: String) {
    let warning = EncounterWarning(.replaced, message)
    if !warnings.contains(warning) { warnings.append(warning) }
  }
}
