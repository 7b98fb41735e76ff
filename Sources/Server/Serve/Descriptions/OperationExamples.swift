import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON

/// An example request for each operation. Each works once its placeholder ids and lease number are replaced with real
/// ones. The NHS numbers are from the test range.
enum OperationExamples {
  static let patient: JSONValue = [
    "resourceType": "Patient", "gender": "female", "birthDate": "1961-04-02",
    "identifier": [["system": .string(PatientNumber.Scheme.nhs.system), "value": "9990000018"]],
  ]
  private static let subject: JSONValue = ["reference": "Patient/ID"]
  private static let emergency: JSONValue = R4.Encounter(.emergency).json["class"] ?? [:]
  private static let disposition: JSONValue = ["system": .string(Vocabulary.pathwaysDisposition), "code": "Dx012"]
  private static let allergy = R4.AllergyIntolerance(to: nil, text: "penicillin").json

  /// Example bodies for a POST of a resource, by resource type.
  static let resources: [String: JSONValue] = [
    "Patient": patient,
    "Encounter": [
      "resourceType": "Encounter", "status": "finished", "class": emergency, "subject": subject,
      "period": ["start": "2026-01-10T09:30:00Z", "end": "2026-01-10T10:15:00Z"],
    ],
    "Observation": [
      "resourceType": "Observation", "status": "final", "code": ["text": "pulse"], "subject": subject,
      "valueQuantity": ["value": 72, "unit": "/min"],
    ],
    "Condition": ["resourceType": "Condition", "code": ["text": "asthma"], "subject": subject],
    "Procedure": ["resourceType": "Procedure", "status": "completed", "code": ["text": "ECG"], "subject": subject],
    "AllergyIntolerance": ["resourceType": "AllergyIntolerance", "code": ["text": "penicillin"], "patient": subject],
  ]

  /// The example values of required parameters, by name. The table `own` below overrides them for individual
  /// operations. A parameter that has a fixed list of codes uses its first code by default.
  private static let usual: JSONValue = [
    "service": "england/RX6", "provider": "england/Y01", "nation": "england", "unit": "england/RX6/A1",
    "priority": "C2", "reason": "the caller has rung again", "holder": "desk 1", "lease": 1, "pharmacy": "FH542",
    "due": "2099-01-10T09:30:00Z", "disposition": disposition, "allergy": allergy,
    "response": R4.QuestionnaireResponse([("Is the patient awake?", "yes")]).json,
  ]

  private static let own: [String: JSONValue] = [
    "openEncounter": [
      "newPatient": ["resourceType": "Patient", "gender": "female"],
      "encounter": ["resourceType": "Encounter", "class": emergency, "reasonCode": [["text": "chest pain"]]],
    ],
    "takeCall": ["details": patient, "encounter": ["resourceType": "Encounter", "class": emergency]],
    "amendEncounter": [
      "complaint": "now short of breath",
      "scene": [
        "resourceType": "Flag", "status": "active", "subject": ["display": "the scene"],
        "code": ["coding": [["system": .string(SceneSafety.system), "code": "U"]], "text": "a loose dog"],
      ],
    ],
    "requestAmbulance": ["location": R4.Location("by the bandstand").json],
    "correctEncounter": ["reason": "the wrong name was chosen", "clinician": "the duty doctor"],
    "recordSupply": [
      "supply": R4.MedicationDispense(of: Coding(system: "https://dmd.nhs.uk", code: "322236009")).json,
      "encounter": ["reference": "Encounter/ID"],
    ],
    "moveEncounter": ["step": "attend"],
    "closeEncounter": ["outcome": disposition, "sendTo": "A83008"],
    "registerPatient": ["patient": patient],
    "amendPatient": ["patient": .object((patient.members ?? []) + [JSONMember("meta", ["versionId": "1"])])],
    "correctNumber": ["number": .string("\(PatientNumber.Scheme.nhs.system)|9990000026"), "isVerified": true],
    "allocateUnit": ["lease": 1],
    "updateUnitStatus": ["status": "mobile"],
    "upgradePriority": ["priority": "C1"],
    "downgradePriority": ["priority": "C3"],
    "mutualAid": ["service": "wales/RT4"],
    "requestCallback": ["priority": "callback-1h"],
    "completeCallback": ["outcome": "advice was given"],
    "moveCallback": ["provider": "england/Y02"],
    "publishSlots": [
      "newSchedule": R4.Schedule(dosService: "2000099999", "Walk-in centre").json,
      "times": ["start": "2099-01-10T09:30:00Z", "end": "2099-01-10T09:45:00Z"],
    ],
    "bookAppointment": ["encounter": ["reference": "Encounter/ID"]],
    "issuePrescription": [
      "number": .text(try? PrescriptionNumber(first: 1, organisation: "A83008", last: 7).text) ?? "",
      "form": "electronic", "pharmacy": "FH542",
      "items": R4.MedicationRequest(Coding(system: "https://dmd.nhs.uk", code: "322236009"), dosage: "one a day").json,
    ],
  ]

  static func example(of operation: FHIROperation) -> JSONValue {
    parameters(own[operation.name] ?? [:], for: operation.inputs)
  }

  static func parameters(_ values: JSONValue, for inputs: [OperationParameter]) -> JSONValue {
    let parameters = inputs.filter { $0.min > 0 || values[$0.name] != nil }.compactMap { input -> JSONValue? in
      let reference: JSONValue? =
        input.type == "Reference" ? input.documentation.map { ["reference": .string($0)] } : .none
      let candidates: [JSONValue?] = [values[input.name], reference, usual[input.name], .text(input.codes.first)]
      return candidates.compactMap(\.self).first.map {
        .object([JSONMember("name", .string(input.name)), JSONMember(input.member, $0)])
      }
    }
    return .object(present: ["resourceType": "Parameters", "parameter": .list(parameters)])
  }
}
