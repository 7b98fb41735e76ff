import QuartetBase
import QuartetEncounters
import QuartetJSON

@testable import QuartetServerSupport

/// A resource as another system might send it, with up to two mistakes.
struct SloppyFact {
  enum Mistake: CaseIterable {
    case missingField, misspeltSystem, otherDateSpelling, wrongCheckDigit, blankText, unknownField, wrongKind
    case danglingURN, deceasedWithoutValue, bareID, reusedID
  }

  private(set) var json: JSONValue
  private(set) var mistakes: [Mistake] = []
  /// Whether the field that names the patient or the encounter is no longer right.
  private(set) var misnamesOwner = false

  var type: String { json["resourceType"]!.string! }

  init(seed: UInt64, patient: ResourceID, call: ResourceID) {
    var random = SplitMix64(seed: seed)
    let samples = Self.samples(patient: patient, call: call)
    let sample = samples[random.below(samples.count)]
    json = sample
    for _ in 0..<[0, 1, 1, 1, 2, 2][random.below(6)] {
      let kinds = Mistake.allCases + [.missingField, .missingField]
      mistakes.append(kinds[random.below(kinds.count)])
      make(mistakes.last!, &random)
    }
    misnamesOwner = ["subject", "patient", "encounter"].contains { json[$0] != sample[$0] }
  }

  private static func samples(patient: ResourceID, call: ResourceID) -> [JSONValue] {
    let subject: JSONValue = ["reference": .string("Patient/\(patient)")]
    let encounter: JSONValue = ["reference": .string("Encounter/\(call)")]
    let time: JSONValue = "2026-01-10T09:00:00Z"
    func snomed(_ code: JSONValue, _ text: JSONValue) -> JSONValue {
      ["coding": [["system": "http://snomed.info/sct", "code": code, "display": text]], "text": text]
    }
    let allergyStatus: JSONValue = "http://terminology.hl7.org/CodeSystem/allergyintolerance-clinical"
    return [
      [
        "resourceType": "Patient", "identifier": [["system": .string(Sample.nhs), "value": "9434765870"]],
        "name": [["family": "Pryce", "given": ["Megan"], "period": ["start": "2001-05-01", "end": "2020-05-01"]]],
        "gender": "female", "birthDate": "1985-07-12", "generalPractitioner": [["display": "Dr Rao"]],
        "communication": [["language": ["text": "Welsh"], "preferred": true]],
      ],
      [
        "resourceType": "AllergyIntolerance", "patient": subject, "code": snomed("764146007", "Penicillin"),
        "clinicalStatus": ["coding": [["system": allergyStatus, "code": "active"]]], "onsetDateTime": time,
        "reaction": [["manifestation": [snomed("39579001", "Anaphylaxis")]]], "note": [["text": "wears a bracelet"]],
        "asserter": ["display": "the patient"],
      ],
      [
        "resourceType": "Observation", "status": "final", "code": snomed("364075005", "Heart rate"), "subject": subject,
        "effectiveDateTime": time, "valueQuantity": ["value": 72, "unit": "/min"], "performer": [["display": "crew"]],
      ],
      [
        "resourceType": "Flag", "status": "active", "code": ["text": "Needs an interpreter"], "subject": subject,
        "period": ["start": "2025-03-01"], "author": ["display": "the practice"],
      ],
      [
        "resourceType": "MedicationStatement", "status": "active", "subject": subject, "dateAsserted": time,
        "medicationCodeableConcept": snomed("372756006", "Warfarin"), "informationSource": ["display": "a carer"],
      ],
      [
        "resourceType": "QuestionnaireResponse", "status": "completed", "subject": subject, "encounter": encounter,
        "author": ["display": "a nurse"],
        "item": [["linkId": "1", "text": "Breathing?", "answer": [["valueDate": "2026-01-09"]]]],
      ],
      [
        "resourceType": "CarePlan", "status": "active", "intent": "plan", "subject": subject, "encounter": encounter,
        "description": "Ring back if worse", "period": ["start": "2026-01-10", "end": "2026-01-12"],
      ],
      [
        "resourceType": "Location", "description": "by the bandstand", "position": ["latitude": 53, "longitude": 1],
        "address": ["line": ["Park Row"], "postalCode": "ZZ99 1ZZ"], "managingOrganization": ["display": "the council"],
      ],
    ]
  }

  private mutating func make(_ mistake: Mistake, _ random: inout SplitMix64) {
    func pick(_ values: JSONValue...) -> JSONValue { values[random.below(values.count)] }
    switch mistake {
    case .missingField: change(where: { _, _ in true }, &random) { _ in .none }
    case .misspeltSystem:
      let spelling = random.below(3)
      change(where: { name, _ in name == "system" }, &random) { old in
        old.string.map { .string([$0.replacing("https:", with: "http:"), $0.dropLast() + "x", $0 + " "][spelling]) }
      }
    case .otherDateSpelling:
      let date = pick("12/07/1985", "19850712", "1985-07-11T23:00:00.000Z", "1985-07-12 09:00", "1985", "2030-01-01")
      change(where: { $1.string?.wholeMatch(of: /\d{4}-\d\d-\d\d.*/) != nil }, &random) { _ in date }
    case .wrongCheckDigit:
      change(where: { $1.string?.wholeMatch(of: /\d{8,}/) != nil }, &random) { .string($0.string!.dropLast() + "2") }
    case .blankText:
      let blank = pick("", " ")
      change(where: { $1.string != nil }, &random) { _ in blank }
    case .unknownField: json.setMember("localNotes", to: "seen twice")
    case .wrongKind: change(where: { _, _ in true }, &random) { $0.array?.first ?? [$0] }
    case .danglingURN:
      change(where: { $1.members?.map(\.name) == ["display"] }, &random) {
        $0.with("reference", "urn:uuid:c757873d-ec9a-4326-a141-556f43239520")
      }
    case .deceasedWithoutValue where type == "Patient":
      let url: JSONValue = "http://hl7.org/fhir/StructureDefinition/data-absent-reason"
      json.setMember("_deceasedDateTime", to: ["extension": [["url": url, "valueCode": "unknown"]]])
    case .bareID:
      change(where: { $1.string?.hasPrefix("Patient/") == true }, &random) { .string(String($0.string!.dropFirst(8))) }
    case .deceasedWithoutValue, .reusedID: break
    }
  }

  /// Replaces or removes one of the members, at any depth, for which `isCandidate` holds.
  private mutating func change(
    where isCandidate: (String, JSONValue) -> Bool, _ random: inout SplitMix64, _ replacement: (JSONValue) -> JSONValue?
  ) {
    var (seen, chosen) = (0, -1)
    func visit(_ value: JSONValue) -> JSONValue {
      if let elements = value.array { return .array(elements.map(visit)) }
      guard let members = value.members else { return value }
      return .object(
        members.compactMap { member in
          if member.name != "resourceType", isCandidate(member.name, member.value) {
            seen += 1
            if seen - 1 == chosen { return replacement(member.value).map { JSONMember(member.name, $0) } }
          }
          return JSONMember(member.name, visit(member.value))
        })
    }
    _ = visit(json)
    guard seen > 0 else { return }
    (chosen, seen) = (random.below(seen), 0)
    json = visit(json)
  }
}
