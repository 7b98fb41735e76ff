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
  static let emergency: JSONValue = R4.Encounter(.emergency).json["class"] ?? [:]
  static let disposition: JSONValue = ["system": .string(Vocabulary.pathwaysDisposition), "code": "Dx012"]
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

  /// The example values of required parameters, by name. An operation's own example overrides them.
  /// A parameter that has a fixed list of codes uses its first code by default.
  private static var usual: JSONValue {
    [
      "service": "england/RX6", "provider": "england/Y01", "nation": "england", "unit": "england/RX6/A1",
      "priority": "C2", "reason": "the caller has rung again", "holder": "desk 1", "lease": 1, "pharmacy": "FH542",
      "due": .string("\(Instant.now.adding(seconds: 86_400))"), "disposition": disposition, "allergy": allergy,
      "response": R4.QuestionnaireResponse([("Is the patient awake?", "yes")]).json,
    ]
  }

  static func example(of operation: FHIROperation) -> JSONValue {
    parameters(operation.example, for: operation.inputs)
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
