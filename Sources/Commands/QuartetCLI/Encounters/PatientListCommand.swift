import QuartetBase
import QuartetEncounters
import QuartetJSON

/// `quartet patient list`: one kind of resource from a patient's whole record.
extension PatientCommands {
  private static let kinds: KeyValuePairs<String, String> = [
    "allergies": R4.AllergyIntolerance.type, "medicines": R4.MedicationRequest.type, "conditions": "Condition",
    "observations": "Observation", "procedures": "Procedure", "appointments": R4.Appointment.type,
  ]

  static let list: DeskCommand = DeskCommand(
    "list", "List a patient's allergies, medicines, conditions, observations or appointments",
    discussion: """
      It covers all four nations and all records that are certainly the patient's, and warns of other records that \
      might be. It leaves out what was entered in error. Medicines are prescription items, medication statements, \
      administrations and dispenses. Exit code 75 when a nation did not answer.
      """,
    arguments: [
      patient, ArgumentSpec("KIND", kinds.map(\.key).joined(separator: ", ") + ".", .one, .word(kinds.map(\.key))),
    ],
    options: DeskWords.asking,
    examples: [.init("quartet patient list ID medicines", "What was prescribed, stated, given or supplied.")],
    work: { desk in
      guard let type = kinds.first(where: { $0.key == desk.invocation.required(1) })?.value else {
        throw CommandFailure.usage("KIND takes \(kinds.map(\.key).joined(separator: ", "))")
      }
      return try await desk.listOfPatient(type)
    })
}

extension EncounterDesk {
  func listOfPatient(_ type: String) async throws -> ExitCode {
    let patient = try await subject(R4.Patient.type, "PATIENT")
    let timeout = try invocation.timeout()
    let found = try await despiteSilence { store in
      // Check that the patient exists. Otherwise a mistyped id would give an empty list, which reads as "no allergies".
      _ = try await store.within(timeout).read(R4.Patient.self, patient)
      if type == R4.MedicationRequest.type { return try await store.allowingEachRead(timeout).medicines(of: patient) }
      return try await store.allowingEachRead(timeout).record(of: patient, only: type)
    }
    try noteAccess(to: patient)
    let warnings = found.value.warnings
    gaps.note(warnings)
    for other in Set(warnings.compactMap(\.owner.value)) { try noteAccess(to: other) }
    let resources = found.value.resources.filter { !$0.json.isEnteredInError }
    if invocation.isJSON {
      console.json([
        "patient": .string("Patient/\(found.value.patient)"), "resources": .array(resources.map(\.json)),
        "doubtful": .array(found.value.doubtful.map { .string($0) }), "silent": found.silent.json,
        "warnings": .array(warnings.map(\.json)),
      ])
      return report(silent: found.silent)
    }
    var table = TextTable(["ID", "STATUS", "WHEN", "WHAT"])
    for resource in resources {
      let cells = [Self.status(of: resource.json), Self.time(of: resource.json), Self.words(of: resource.json)]
      table.add([resource.id.text] + cells.map { $0?.shortened(to: TextLimit.name) ?? "-" })
    }
    console.write(table.text)
    if resources.isEmpty, found.silent.isEmpty, !warnings.contains(where: { $0.code == .unchecked }) {
      let ofMedicines = SafetySummary.Part.medicines.nothingRecorded
      console.say(
        (type == R4.MedicationRequest.type ? ofMedicines : "No \(type) is recorded here.") + " Ask the patient.")
    }
    show(warnings)
    for name in found.value.doubtful where !warnings.contains(where: { $0.about.first == name }) {
      console.warn("\(name) may also belong to this patient")
    }
    return report(silent: found.silent)
  }

  private static func status(of resource: JSONValue) -> String? {
    if R4.AllergyIntolerance(json: resource)?.isActive == true {
      return resource["criticality"]?.string == "high" ? "active, high risk" : "active"
    }
    let codes = ["clinicalStatus", "verificationStatus"].compactMap { resource[$0]?["coding"]?[0]?["code"]?.string }
    guard let status = resource["status"]?.string else { return codes.joined(separator: ", ").unlessBlank }
    return ([resource.medicineKind, status].compactMap(\.self) + resource.medicineRemarks).joined(separator: ", ")
  }

  private static func time(of resource: JSONValue) -> String? {
    let members = ["start", "authoredOn", "effectiveDateTime", "performedDateTime", "recordedDate", "onsetDateTime"]
    guard let text = members.lazy.compactMap({ resource[$0]?.string }).first ?? resource.medicineTime else {
      return nil
    }
    return Instant(text)?.shown ?? text
  }

  private static func words(of resource: JSONValue) -> String? {
    let concept = resource["code"] ?? resource["medicationCodeableConcept"] ?? resource["reaction"]?[0]?["substance"]
    let coding = concept?["coding"]?[0]
    let medicine = resource["medicationReference"]
    let texts: [JSONValue?] = [
      concept?["text"], coding?["display"], coding?["code"], medicine?["display"], medicine?["reference"],
      resource["description"],
    ]
    return texts.lazy.compactMap { $0?.string }.first
  }
}
