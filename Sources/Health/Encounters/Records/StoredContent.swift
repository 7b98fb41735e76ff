import QuartetFHIR
package import QuartetJSON

/// A resource in the form in which it is stored, with the warnings about its content.
///
/// This is the last step before every commit, so its rules hold for every interface. It never refuses anything, and it
/// runs after the request's digest is taken, so a retry is recognised by what the caller sent.
package struct StoredContent: Sendable {
  /// Valid FHIR R4, unless R4 does not have its type.
  package private(set) var json: JSONValue
  /// They name no resource yet.
  package private(set) var warnings: [EncounterWarning] = []

  /// The most warnings of one kind about one resource. They are stored in the request's record, which has a size limit.
  private static let warningsMax: Int = 4

  package init(_ given: JSONValue) {
    json = given
    var report: ResourceValidator.Report = given.validationReport
    if !report.isValid {
      repair()
      report = json.validationReport
    }
    append(
      report.issues.filter { $0.severity == .warning }.map {
        EncounterWarning(.doubtfulCode, "\($0)", reportedAs: .init(code: $0.code, path: $0.path, reason: $0.reason))
      })
    warnings += EncounterWarning.ofContent(json)
  }

  private mutating func repair() {
    let patient: R4.Patient? = R4.Patient(json: json)
    if patient != nil, let text = json["birthDate"]?.string, let (date, hadTime) = BirthDateText.entered(text),
      date != text
    {
      json.setMember("birthDate", to: .string(date))
      if hadTime { warnings.append(.birthDateHadTime) }
    }
    let owner: ResourceID? = PatientReference(in: json)?.record
    let repair: ResourceRepair = ResourceRepair(json)
    var changes: [ResourceRepair.Change] = repair.changes
    json = repair.resource
    // A resource stays in its patient's record if only the field that names the patient is wrong.
    if let owner, PatientReference(in: json)?.record == nil, let path = json.restore(patient: owner) {
      changes.removeAll { $0 == .markedAbsent(path: path) }
    }
    if patient?.isDeceased == true, json["deceasedBoolean"] != false, R4.Patient(json: json)?.isDeceased == false {
      keepDeath(at: patient?.json["deceasedDateTime"]?.string ?? "")
    }
    append(changes.map(EncounterWarning.init))
  }

  /// Keeps a death whose time is malformed, if that names a year. Other texts, such as "N/A" or "0000-00-00", are how
  /// some systems say that there is no death.
  private mutating func keepDeath(at time: String) {
    guard time.contains(/19[1-9]\d|20\d\d/) else {
      if time.unlessBlank != nil { warnings.append(.noDeathRecorded) }
      return
    }
    json.setMember("_deceasedDateTime", to: nil)
    json.setMember("deceasedBoolean", to: true)
    warnings.append(EncounterWarning(.replaced, "the death is recorded without its time, which is invalid: correct it"))
  }

  private mutating func append(_ found: [EncounterWarning]) {
    warnings += found.prefix(Self.warningsMax)
    guard found.count > Self.warningsMax else { return }
    let text: String = "the resource has \(found.count - Self.warningsMax) more such faults"
    warnings.append(EncounterWarning(found[Self.warningsMax].code, text))
  }
}

extension DecisionView {
  mutating func warn(of content: StoredContent, in staged: Staged) {
    guard !content.warnings.isEmpty else { return }
    // Only a resource's sender can fix it, so an operation does not warn again of faults that it already had.
    var known: [EncounterWarning] = []
    if !sentWhole.contains(staged.id), let before = staged.before {
      known = StoredContent(StoredContent(before.body).json).warnings
    }
    for var warning in content.warnings where !known.contains(warning) {
      warning.about = ["\(staged.type)/\(staged.id)"]
      warnings.append(warning)
    }
  }
}

extension JSONValue {
  var validationReport: ResourceValidator.Report {
    var validator: ResourceValidator = ResourceValidator(takesUnknownTypes: true)
    validator.suggestsNames = false
    return validator.validate(self)
  }

  /// Names the patient in the type's field for that, or in an extension if it has none free.
  /// - Returns: the path of the field.
  fileprivate mutating func restore(patient: ResourceID) -> String? {
    let (type, reference): (String, JSONValue) = (resourceType ?? "", .reference(R4.Patient.type, patient))
    guard let member = PatientReference.members.first(where: { ResourceValidator.defines($0, in: type) }),
      self[member]?.references.isEmpty != false
    else {
      let holder: JSONValue = ["url": .string(ResourceRepair.extensionURL), "valueReference": reference]
      if ResourceValidator.defines("extension", in: type) {
        setMember("extension", to: .array(elements("extension") + [holder]))
      }
      return nil
    }
    setMember(member, to: reference)
    if !validationReport.isValid { setMember(member, to: [reference]) }
    return "\(type).\(member)"
  }
}

extension EncounterWarning {
  static let noDeathRecorded: EncounterWarning = EncounterWarning(
    .incomplete,
    "'deceased' has no valid value, so no death is recorded: if the patient has died, send 'deceasedBoolean: true'")
  static let birthDateHadTime: EncounterWarning = EncounterWarning(
    .replaced, "the date of birth had a time, so it may be off by a day: check it with the caller")

  fileprivate init(_ change: ResourceRepair.Change) {
    switch change {
    case .moved(path: "Patient.birthDate"):
      self.init(.replaced, "the date of birth was not understood, and is kept only as text: write it as 12/4/1961")
    case .moved(let path):
      self = .moved(path, because: "is not valid FHIR R4")
    case .markedAbsent(let path):
      self.init(.incomplete, "FHIR R4 requires '\(path)', so it is stored as unknown: add it")
    }
  }
}
