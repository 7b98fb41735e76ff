import Foundation
import QuartetEncounters

struct CallCentre {
  let store: EncounterStore<Keyspace>
  let accesses: AccessLog<Keyspace>
  let agent = Agent(user: "555086689106", role: "call handler", organisation: "X26", software: "example 1")
  let show: @Sendable (String) -> Void

  init(_ quartet: QuartetClient, show: @escaping @Sendable (String) -> Void) {
    store = EncounterStore(quartet, secrets: .development)  // for real patients, see "Index keys"
    accesses = AccessLog(store)
    self.show = show
  }

  @discardableResult
  func run<Work: EncounterOperation>(_ work: Work, id: Identifier = .random()) async throws -> Work.Result {
    let done = try await store.perform(work, as: Request(id, by: agent, at: .now))
    for warning in done.warnings { show("\(warning.code.name): \(warning.message)") }
    return done.result
  }
}

extension CallCentre {
  func takeCall(number: PatientNumber? = nil) async throws -> ResourceID {
    let details = Demographics(given: "Test", family: "Example", birthDate: "1961-04-12", gender: "female")
    let patient = number.map { R4.Patient($0, isVerified: false, details) } ?? R4.Patient(details)
    let opened = try await run(TakeCall(at: Service(.england, "X26")!, about: patient, R4.Encounter(.virtual)))
    if opened.repeatCaller.answer == .yes { show("repeat caller") }

    let call = opened.encounter.id
    try await run(AmendEncounter(call, complaint: "fall at home", note: "the door is open", scene: .danger("a dog")))
    return call
  }
}

extension CallCentre {
  func showSafety(of call: ResourceID) async throws {
    let safety = try await store.safetySummary(of: call)
    show(safety.allergyStatus.text)
    for allergy in safety.allergies { show("allergy (\(allergy.status)): \(allergy.text)") }
    for gap in safety.gaps { show(gap.description) }
    for alert in safety.alerts { show("alert: \(alert)") }
    if let danger = safety.danger { show("danger at the scene: \(danger)") }
    for entry in safety.flags + safety.medicines + safety.calls {
      show(entry.text + (entry.danger.map { " (danger: \($0))" } ?? ""))
    }
    for record in safety.records {
      accesses.note(Access(to: .patient(record, near: .england), by: agent, shown: "safety summary"))
    }
  }
}

extension CallCentre {
  func dispatch(for call: ResourceID) async throws {
    let service = Service(.england, "Z17K2")!
    let address = R4.Location("1 High Street", postcode: "M1 1AE")
    let task = try await run(RequestAmbulance(for: call, from: service, Priority(.england, "C2")!, at: address)).task!

    let unit = QuartetEncounters.Unit("A1", of: service)!  // Foundation has a Unit too
    let claim = try await run(ClaimTask(task, holder: "dispatcher 1"))
    try await run(AllocateUnit(unit, to: task, lease: claim.lease))
    for status in [UnitStatus.mobile, .onScene, .clear] {
      try await run(UpdateUnitStatus(unit, on: task, status))
    }
  }
}

struct PendingPrescription: Codable {
  var request: Identifier = .random()
  var operation: IssuePrescription
}

extension CallCentre {
  func writePrescription(for call: ResourceID, number: String, to file: URL) throws {
    let medicine = Coding(system: "https://dmd.nhs.uk", code: "322236009", display: "Paracetamol 500mg tablets")
    var item = R4.MedicationRequest(medicine, dosage: "one or two, up to four times a day")
    item.setQuantity(JSONNumber(32), unit: "tablet")
    item.setPrescriber("the duty doctor")
    let issue = IssuePrescription(for: call, number: number, .electronic, [item], to: "FH542")
    try JSONEncoder().encode(PendingPrescription(operation: issue)).write(to: file, options: .atomic)
  }

  /// Returns the prescription's items. Call it again with the same file until it returns or is refused.
  func prescribe(from file: URL) async throws -> [VersionedID] {
    let pending = try JSONDecoder().decode(PendingPrescription.self, from: Data(contentsOf: file))
    return try await run(pending.operation, id: pending.request).resources.filter { $0.type == "MedicationRequest" }
  }
}

extension CallCentre {
  func identify(_ call: ResourceID, as number: PatientNumber) async throws {
    let found = try await store.findPatients(number).patients
    guard found.count == 1 else { return show("\(found.count) records were found: choose or register one") }
    try await run(LinkPatient(encounter: call, patient: found[0].patient, reason: "identified by the crew"))
    try await showSafety(of: call)
  }

  /// Makes the record of a patient who has none, with an allergy.
  func register(_ number: PatientNumber, allergicTo substance: String) async throws -> ResourceID {
    let patient = try await run(RegisterPatient(at: .england, R4.Patient(number, isVerified: true))).id
    try await run(RecordAllergy(R4.AllergyIntolerance(to: nil, text: substance), of: patient))
    return patient
  }
}

func handleCall(nodes: [String], file: URL, show: @escaping @Sendable (String) -> Void) async throws -> [VersionedID] {
  let quartet = try QuartetClient(nodes: nodes)  // such as ["127.0.0.1:7400", "127.0.0.1:7420", "127.0.0.1:7440"]
  defer { quartet.close() }
  let centre = CallCentre(quartet, show: show)

  let call = try await centre.takeCall()
  try await centre.showSafety(of: call)
  try await centre.dispatch(for: call)

  try centre.writePrescription(for: call, number: "24F5DA-A83008-7EFE6Z", to: file)
  let items = try await centre.prescribe(from: file)

  try await centre.identify(call, as: PatientNumber("999 123 4004"))
  let outcome = Coding(system: "http://snomed.info/sct", code: "182992009", display: "Treatment completed")
  try await centre.run(CloseEncounter(call, outcome: outcome, message: .send(to: ["A83008"])))
  try await centre.accesses.flush(timeout: .seconds(5))
  return items
}
