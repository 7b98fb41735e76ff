import QuartetBase
import QuartetEncounters
import QuartetJSON
import Testing

@testable import QuartetServerSupport

/// A patient with a marker in every free text, such as `zqRhome` in the restricted patient's address.
struct MarkedPatient {
  enum Field: String, CaseIterable {
    case name, home, phone, note, complaint, scene, danger, answer, advice, finding, allergy, drug
    /// These fields are in an ended task of a second patient record, which has only the same name and date of birth.
    case refuge, assault, remark
  }

  let isRestricted: Bool
  var records: [String] = []
  var slot = ""

  var number: String { isRestricted ? "9434765919" : "9434765870" }
  var serial: UInt32 { isRestricted ? 1 : 2 }
  var details: JSONValue {
    get throws { try Sample.patient(number, family: self[.name], born: "196\(serial)-04-22") }
  }

  subscript(field: Field) -> String { "zq\(isRestricted ? "R" : "O")\(field)" }

  init(isRestricted: Bool, by desk: FHIRCaller) async throws {
    self.isRestricted = isRestricted
    let identifier: JSONValue = ["system": "urn:ward", "value": .string("\(serial)")]
    let patient = try await desk.create(
      details.with("identifier", .array(details.elements("identifier") + [identifier])).with(
        "address", [["text": .string(self[.home])]]
      )
      .with("meta", ["security": [["code": isRestricted ? "R" : "N"]]]))
    try await desk.does(
      "\(patient)/$recordAllergy", ["allergy": R4.AllergyIntolerance(to: nil, text: self[.allergy]).json])
    let opening = Sample.opening().with("newPatient", nil).with("patient", .string(patient))
      .with("encounter", Sample.encounter.with("identifier", [identifier]))
    let call = try await desk.does("Encounter/$openEncounter", opening).reference("encounter")
    try await desk.does("\(call)/$recordTriage", ["response": R4.QuestionnaireResponse([("Why?", self[.answer])]).json])
    try await desk.does(
      "\(call)/$setDisposition",
      ["disposition": Sample.outcome, "priority": "C2", "plan": R4.CarePlan(advice: self[.advice]).json])
    try await desk.does(
      "\(call)/$requestAmbulance", Sample.ambulance("C2").with("location", R4.Location(self[.scene]).json))
    let scene: JSONValue = [
      "resourceType": "Flag", "status": "active", "subject": ["display": "the scene"],
      "code": ["coding": [["system": .string(SceneSafety.system), "code": "U"]], "text": .string(self[.danger])],
    ]
    try await desk.does(
      "\(call)/$amendEncounter",
      ["complaint": .string(self[.complaint]), "note": .string(self[.note]), "scene": scene])
    _ = try await desk.create(Sample.observation(of: patient, in: call).with("valueString", .string(self[.finding])))
    let item = Sample.item.with("medicationCodeableConcept", ["text": .string(self[.drug])])
    try await desk.does("\(call)/$issuePrescription", Sample.prescription(serial).with("items", item))
    slot = try #require(try await desk.find("Slot?service=england/2000099999&status=free").first)
    try await desk.does("\(slot)/$bookAppointment", ["encounter": .string(call)])
    records = try await [patient, callOnSecondRecord(by: desk)]
  }

  private func callOnSecondRecord(by desk: FHIRCaller) async throws -> String {
    let record = try details.with("identifier", nil).with("address", nil)
      .with("telecom", [["system": "phone", "value": .string(self[.phone])]])
    let opened = try await desk.does(
      "Encounter/$openEncounter",
      Sample.opening().with("newPatient", record)
        .with("encounter", Sample.encounter.with("reasonCode", [["text": .string(self[.assault])]])))
    let task = try await desk.does(
      "\(opened.reference("encounter"))/$requestAmbulance",
      Sample.ambulance("C3").with("location", R4.Location(self[.refuge]).json)
    ).reference("task")
    try await desk.does("\(task)/$standDown", ["reason": .string(self[.remark])])
    let again = Sample.opening().with("newPatient", nil).with("patient", .string(try opened.reference("patient")))
    let call = try await desk.does("Encounter/$openEncounter", again).reference("encounter")
    try await desk.does("\(call)/$requestCallback", ["provider": "england/RX6", "priority": "callback-1h"])
    return try opened.reference("patient")
  }
}
