import QuartetFHIR
import QuartetJSON

extension EncounterWarning {
  /// How the import's report lists a warning about content. Its codes are older than the warnings' own.
  package struct ImportIssue: Sendable {
    package var code: String
    package var path: String
    package var reason: String
  }

  package static let noPatientText: String = "the resource is in no patient's record"

  init(_ code: Code, _ message: String, reportedAs issue: ImportIssue) {
    self.init(code, message)
    importIssue.value = issue
  }

  /// Returns the warnings that a valid resource would be missing from a record or list where staff look for it.
  static func ofContent(_ json: JSONValue) -> [EncounterWarning] {
    var warnings: [EncounterWarning] = []
    func warn(_ code: Code, _ importCode: String, _ text: String) {
      let issue: ImportIssue = ImportIssue(code: importCode, path: json.resourceType ?? "", reason: text)
      warnings.append(EncounterWarning(code, text, reportedAs: issue))
    }

    if let gap = ListingGap(ofStored: json) { warn(.notListed, "unlisted", gap.reason) }
    if let call = R4.Encounter(json: json), call.status?.isTerminal == true, json["serviceProvider"] != nil,
      call.service == nil
    {
      warn(.notListed, "unlisted", "the encounter is not among any service's calls: \(ListingGap.adviceOnService)")
    }
    if json.isInNoPatientRecord {
      let advice: String = "name the patient as Patient/ID, or by an NHS, CHI or H&C number"
      warn(.unresolved, "noPatient", "\(noPatientText): \(advice)")
    } else if json.lacksLinkToCall {
      let advice: String = "send it with a 'reference' to the Encounter, and one to the Patient"
      warn(.unresolved, "unlisted", "the resource is not a part of its call: \(advice)")
    }
    if json.lacksMedicine {
      let advice: String = "give 'medicationCodeableConcept', or refer to a stored or contained Medication"
      warn(.unresolved, "danglingReference", "no list or check can name the medicine: \(advice)")
    }
    if json.hasURNReference {
      warn(.unresolved, "danglingReference", "a 'urn:' reference matches no single entry, so it is stored unresolved")
    }
    if json.hasDeceasedWithoutValue { warnings.append(.noDeathRecorded) }
    return warnings
  }
}

extension JSONValue {
  /// Whether the resource is of a type that is about a patient, but leads to none. A Device usually belongs to a
  /// service, and so does not count.
  var isInNoPatientRecord: Bool {
    guard let type = resourceType, type != "Device", encounterReferred == nil,
      ResourceValidator.defines("subject", in: type) || ResourceValidator.defines("patient", in: type)
    else { return false }
    let subject: PatientReference? = PatientReference(in: self)
    return subject?.record == nil && subject?.number == nil
  }

  /// Whether the resource refers to its medicine in a form that Quartet cannot follow, such as another system's URL.
  fileprivate var lacksMedicine: Bool {
    self["medicationReference"].map { $0.referenced("Medication") == nil } == true && medicine == nil
  }

  /// Whether the resource names its encounter only by an identifier or a bare id. A document or medication record is found through
  /// its patient, so it needs that reference too.
  fileprivate var lacksLinkToCall: Bool {
    let stated: [JSONValue] =
      [self["encounter"], self["context"]].compactMap(\.self) + (self["context"]?.elements("encounter") ?? [])
    for encounter in stated {
      guard let text = encounter["reference"]?.string else {
        if encounter["identifier"] != nil { return true }
        continue
      }
      if ResourceID(text) != nil { return true }
    }
    return !contextEncounters.isEmpty && PatientReference(in: self)?.record == nil
  }

  fileprivate var hasURNReference: Bool {
    switch self {
    case .array(let elements): elements.contains(where: \.hasURNReference)
    case .object(let members):
      members.contains {
        $0.value.string?.hasPrefix("urn:") == true ? $0.name == "reference" : $0.value.hasURNReference
      }
    case .null, .bool, .number, .string: false
    }
  }

  /// Whether a Patient has only an extension for `deceased`, such as a data-absent reason. The sender may mean a death
  /// at an unknown time, or that it does not know whether the patient lives.
  fileprivate var hasDeceasedWithoutValue: Bool {
    let fields: [String] = ["deceasedBoolean", "deceasedDateTime"]
    return resourceType == R4.Patient.type && fields.allSatisfy { self[$0] == nil }
      && fields.contains { self["_" + $0] != nil }
  }
}
