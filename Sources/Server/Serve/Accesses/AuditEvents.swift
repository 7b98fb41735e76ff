import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetRights
import QuartetWire
import Synchronization

extension Search.Question {
  /// Returns the entries of `AuditEvent?patient=`, the latest first.
  func auditEvents() async throws -> [JSONValue] {
    // Every desk may read the rows, because it writes them. Who has looked is still not every desk's business.
    let everything = AccessRules.Act.read(.range(RangeQuery(range: .all)))
    for nation in Nation.allCases {
      if let refusal = reader.ledger.pass?.refusal(of: everything, in: "\(nation)") { throw refusal }
    }
    var patient = try? value { Notation.reference($0, to: R4.Patient.type, base: reader.base) }
    if patient?.text != Access.everybody { patient = try await reference(to: R4.Patient.type) }
    guard let patient else { return [] }
    // The list holds nothing of the record, so it is neither guarded nor a read of it.
    reader.ledger.facts.withLock { $0.disclosure.asked = nil }
    return try await store.accesses(to: patient, limit: limit, timeout: timeout).map {
      ["fullUrl": .string("urn:uuid:\($0.request)"), "resource": $0.auditEvent, "search": ["mode": "match"]]
    }
  }
}

extension RecordedAccess {
  fileprivate var auditEvent: JSONValue {
    let emergency: JSONValue? = breakGlass.map {
      [
        "coding": [["system": "http://terminology.hl7.org/CodeSystem/v3-ActReason", "code": "BTG"]],
        "text": .string($0),
      ]
    }
    let purposes = [purpose.map { JSONValue.object(present: ["text": .string($0)]) }, emergency].compactMap(\.self)
    func filled(_ text: String) -> JSONValue? { text.isEmpty ? nil : .string(text) }
    let user = JSONValue.object(present: [
      "role": filled(agent.role).map { [["text": $0]] },
      "who": filled(agent.user).map { ["identifier": ["value": $0]] },
      "requestor": true,
    ])
    let others = [("organisation", agent.organisation), ("software", agent.software)].compactMap { kind, name in
      filled(name).map { name -> JSONValue in
        ["type": ["text": .string(kind)], "who": ["identifier": ["value": name]], "requestor": false]
      }
    }
    let person: [JSONValue] =
      patient.text == Access.everybody ? [] : [["what": ["reference": .string("\(R4.Patient.type)/\(patient)")]]]
    return .object(present: [
      "resourceType": "AuditEvent", "id": .string("\(request)"),
      "type": [
        "system": "http://dicom.nema.org/resources/ontology/DCM", "code": "110110", "display": "Patient Record",
      ],
      "subtype": [.coding("operation", operation)], "action": isRead ? "R" : "E", "recorded": .string("\(at)"),
      "outcome": "0", "outcomeDesc": isUnchecked ? "It could not be checked whether the record is restricted." : nil,
      "purposeOfEvent": .list(purposes), "agent": .array([user] + others),
      "source": ["site": .string("\(nation)"), "observer": ["display": "Quartet"]],
      "entity": .list(person + subjects.map { ["description": .string($0)] }),
    ])
  }
}
