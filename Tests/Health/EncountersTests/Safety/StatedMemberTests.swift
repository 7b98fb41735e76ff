import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetTesting
import Testing

@testable import QuartetEncounters

@Suite("An operation never replaces in silence what the caller stated")
struct StatedMemberTests {
  private let ward = Ward()
  private let answers = R4.QuestionnaireResponse([("Awake?", "yes")])

  @Test("Another patient is refused by the member's name, however it is named")
  func anotherPatient() async throws {
    let (own, other) = (try await ward.register(.england, "9434765919"), try await ward.register(.wales, "9434765870"))
    let call = try await ward.call(of: own)
    let contained = R4.Patient(number("9434765870"), isVerified: false).with(["id": "p"]).json
    let namings: [JSONValue] = [
      .patient(other), .patient(number: "9434765870"), ["reference": "https://fhir.example/fhir/R4/Patient/\(other)"],
      JSONValue.patient(number: "9434765870").completed(by: .patient(own)), ["reference": "#p"],
      ["reference": "Group/1"],
      ["reference": "Patient/nobody"], ["reference": .string(other.text)],
      ["reference": "Patient/\(other)?_format=json"],
      ["reference": "Patient?identifier=https://fhir.nhs.uk/Id/nhs-number%7C9434765870"],
      ["reference": "Patient?name=x"],
      ["identifier": ["value": "943 476 5870"]], ["reference": "https://register.example/Patient/9434765870"],
    ]
    for subject in namings {
      let members: JSONValue = ["contained": [contained], "subject": subject]
      #expect(
        try await ward.refusal(of: ward.prescribing(Ward.item.with(members), for: call)).path == "items[0].subject")
      #expect(
        try await ward.refusal(of: RecordTriage(call, answers.with(members))).path == "QuestionnaireResponse.subject")
      let plan = R4.CarePlan(advice: "rest").with(members)
      let disposing = SetDisposition(call, Ward.triage, priority: Priority(.selfCare), advice: plan)
      #expect(try await ward.refusal(of: disposing).path == "CarePlan.subject")
    }
    let slot = try await ward.slot()
    #expect(try await ward.refusal(of: BookAppointment(slot, for: call, patient: other)).path == "patient")
    let appointment = R4.Appointment().with(["participant": [["actor": .patient(other), "status": "accepted"]]])
    #expect(
      try await ward.refusal(of: BookAppointment(slot, for: call, appointment)).path
        == "Appointment.participant[0].actor")
    let hidden = R4.Appointment().with(["supportingInformation": [.reference("Encounter", call)]])
    #expect(try await ward.refusal(of: BookAppointment(slot, for: nil, patient: other, hidden)).path == "patient")
    let record = R4.Patient(unknown: nil).with(["id": .string(other.text)])
    #expect(try await ward.refusal(of: ward.amending(own, to: record)).path == "Patient.id")
    let unknown = try await ward.openCall().encounter.id
    let byNumber = Ward.item.with(["subject": .patient(number: "9434765870")])
    #expect(try await ward.refusal(of: ward.prescribing(byNumber, for: unknown)).path == "items[0].subject")
    let unregistered = Ward.item.with(["subject": .patient(number: "9990000018")])
    #expect(try await ward.perform(ward.prescribing(unregistered, for: unknown)).codes == [.contradiction])
  }

  @Test("Another encounter, number or pharmacy is refused, and so is an order that must not be carried out")
  func contradictions() async throws {
    let (call, other) = (try await ward.openCall().encounter.id, try await ward.openCall().encounter.id)
    let items: [(String, JSONValue)] = [
      ("encounter", ["encounter": .reference("Encounter", other)]),
      ("groupIdentifier", ["groupIdentifier": .identifier(Vocabulary.paperFormNumber, "7")]),
      ("identifier", ["identifier": [.identifier(Vocabulary.prescriptionNumber, "24F5DA-A83008-7EFE6Z")]]),
      ("dispenseRequest.performer", ["dispenseRequest": ["performer": .organisation("FB002")]]),
      (
        "dispenseRequest.performer",
        ["dispenseRequest": ["performer": ["reference": "https://ods.example/Organization/FB002"]]]
      ),
      ("encounter", ["encounter": ["reference": .string(other.text)]]),
      ("doNotPerform", ["doNotPerform": true]), ("status", ["status": "on-hold"]), ("intent", ["intent": "proposal"]),
    ]
    for (member, members) in items {
      let refusal = try await ward.refusal(of: ward.prescribing(Ward.item, Ward.item.with(members), for: call))
      #expect(refusal.path == "items[1].\(member)" && refusal.message.contains(member))
    }
    let slot = try await ward.slot()
    let bookings: [JSONValue] = [["status": "cancelled"], ["supportingInformation": [.reference("Encounter", other)]]]
    for members in bookings {
      let refusal = try await ward.refusal(of: BookAppointment(slot, for: call, R4.Appointment().with(members)))
      #expect(refusal.path == "Appointment.\(members.members![0].name)")
    }
  }

  @Test("A default contradicts nothing, nor does a merged record, and a booking lists its patient once")
  func noContradiction() async throws {
    let old = try await ward.run(RegisterPatient(at: .wales, R4.Patient(number("9434765870"), isVerified: false))).id
    let new = try await ward.register(.england, "9434765919")
    let earlier = try await ward.call(of: old)
    try await ward.store.merge(MergePatients(old, into: new), as: ward.request())
    let stated = R4.Encounter(.virtual).with(["status": "in-progress", "subject": .patient(old)])
    let opened = try await ward.perform(OpenEncounter(at: Ward.service111, for: .patient(new), stated))
    let later = opened.result.encounter.id
    #expect(opened.codes == [])
    #expect(try await ward.encounter(later).status == .inProgress)
    for (call, subject) in [
      (earlier, JSONValue.patient(new)), (later, .patient(old)), (later, .patient(number: "9434765870")),
    ] {
      #expect(
        try await ward.perform(ward.prescribing(Ward.item.with(["subject": subject]), for: call)).codes.allSatisfy {
          $0 == .sameMedicine
        })
    }
    let finding: JSONValue = [
      "resourceType": "Condition", "subject": .patient(new), "encounter": .reference("Encounter", earlier),
    ]
    try await ward.run(SaveResources(at: .england, [.init(finding)]))
    let appointment = R4.Appointment().with(["participant": [["actor": .patient(new), "status": "tentative"]]])
    let booked = try await ward.perform(BookAppointment(ward.slot(), for: earlier, patient: new, appointment))
    #expect(try await ward.body(booked.result)["participant"] == appointment.json["participant"] && booked.codes == [])
  }

  @Test("The right patient may be named by an address with the number, but not without end")
  func otherSpellings() async throws {
    let patient = try await ward.register(.england, "9434765919")
    let call = try await ward.call(of: patient)
    for text in ["https://register.example/Patient/9434765919", "Patient?identifier=x|9434765919", patient.text] {
      let item = Ward.item.with(["subject": ["reference": .string(text)]])
      #expect(
        try await ward.perform(ward.prescribing(item, for: call)).codes.filter { $0 != .sameMedicine } == [.replaced])
    }
    let crowd = (0..<9).map { place -> JSONValue in ["actor": ["type": "Patient", "display": "\(place)"]] }
    let booking = BookAppointment(
      try await ward.slot(), for: call, R4.Appointment().with(["participant": .array(crowd)]))
    #expect(try await ward.refusal(of: booking).path == "Appointment.participant[8]")
    let many = (0..<33).map { place -> JSONValue in ["a": .integer(place)] }
    let filled = JSONValue.array(many.map { $0.completed(by: ["b": 1]) })
    #expect(filled.covers(.array(Array(many.prefix(32)))) && !filled.covers(.array(many)))
  }

  @Test("Warnings name the members that opening a call replaces, and its start is kept")
  func opening() async throws {
    let own = try await ward.register()
    let stated = R4.Encounter(.virtual).with([
      "status": "finished", "serviceProvider": .organisation("RX6"),
      "period": ["start": "2020-01-01T00:00:00Z"],
    ])
    let opened = try await ward.perform(OpenEncounter(at: Ward.service111, for: .patient(own), stated))
    let named = opened.warnings.filter { $0.code == .replaced }.map { $0.message.split(separator: "'")[0] }
    #expect(named == ["Encounter.status", "Encounter.serviceProvider.identifier.value"])
    #expect(try await ward.encounter(opened.result.encounter.id).start == instant("2020-01-01T00:00:00Z"))
  }

  @Test("A request that 0.3.0 carried out gets its old answer, though it would be refused now")
  func oldAnswer() async throws {
    let call = try await ward.openCall().encounter.id
    var issuing = ward.prescribing(for: call)
    let id = Identifier.random()
    let first = try await ward.perform(issuing, id: id)
    issuing.items = [Ward.item.with(["doNotPerform": true])]
    let row = try #require(ward.rows("rq/\(id.hex)").first?.value)
    var record = try #require(RequestRecord(row.bytes, request: id, home: .england))
    record.arguments = ArgumentDigest.of(issuing)
    ward.keyspace(.england).damage([.put(key: Keys.request(id), value: Value(record.bytes), wantsPrevious: false)])
    let again = try await ward.perform(issuing, id: id)
    #expect(again.isRepeat && again.result == first.result && again.warnings.isEmpty)
  }

  // MARK: Property test

  /// Returns true if `stored` has every value of `given` at the same path. This is a simpler version of the library's
  /// comparison.
  private static func has(_ stored: JSONValue?, _ given: JSONValue) -> Bool {
    if let members = given.members { return members.allSatisfy { has(stored?[$0.name], $0.value) } }
    guard let elements = given.array else { return stored == given }
    return elements.allSatisfy { element in stored?.array?.contains { has($0, element) } == true }
  }

  /// Returns test values for every field that an operation sets. They match the request, contradict it, or use another
  /// format.
  private func oddValues(_ patient: ResourceID, _ call: ResourceID) async throws -> [(String, [JSONValue])] {
    let stranger = try await ward.openCall()
    let words: JSONValue = ["display": "in words"]
    let patients: [JSONValue] = [
      .patient(patient), .patient(stranger.patient), words, words.completed(by: .patient(patient)),
      ["reference": "urn:uuid:1"], .patient(number: "9434765919"), ["reference": "Patient/\(patient)/_history/1"],
    ]
    let calls: [JSONValue] = [.reference("Encounter", call), .reference("Encounter", stranger.encounter.id), words]
    let places: [JSONValue] = [
      .organisation("fa001"), .organisation("X26"), words, ["reference": "https://ods.example/1"],
    ]
    let times: [JSONValue] = [
      "2026-01-10T08:59:00Z", "2026-01-10T11:00:00+01:00", "2026-01-10", "1999", "2031-05-01T00:00:00Z",
    ]
    let identifiers: [JSONValue] = [
      .identifier("urn:supplier", "17"), .identifier(Vocabulary.paperFormNumber, "other"), ["value": "17"],
      .identifier(Vocabulary.prescriptionItem, "other/3"),
    ]
    let statuses = ["draft", "active", "planned", "booked", "proposed", "finished", "cancelled", "unknown"]
    return [
      ("subject", patients), ("patient", patients), ("encounter", calls), ("supportingInformation", calls.map { [$0] }),
      ("participant", patients.map { [["actor": $0, "status": "needs-action", "required": "optional"]] }),
      ("status", statuses.map { .string($0) }), ("intent", ["order", "original-order", "plan"]),
      ("serviceProvider", places), ("dispenseRequest", places.map { ["performer": $0, "numberOfRepeatsAllowed": 2] }),
      ("groupIdentifier", identifiers), ("identifier", identifiers.map { [$0] }), ("slot", [[words]]),
      ("period", times.map { ["start": $0, "end": "2032-01-01"] }), ("id", ["mine"]), ("active", [true, false]),
      ("priority", [.priority(Priority(.selfCare), rank: 9)]), ("language", ["cy"]), ("doNotPerform", [true, false]),
      (
        "extension",
        [[["url": "urn:mine", "valueString": "x"]], [["url": .string(Vocabulary.outcome), "valueString": "x"]]]
      ),
      ("statusHistory", [[["status": "planned", "period": ["start": "2026-01-09"]]]]),
      ("clinicalStatus", [["text": "unsure"]]), ("meta", [["tag": [["code": "x"]]]]), ("note", [[["text": "x"]]]),
    ] + ["authoredOn", "authored", "created", "start", "end", "recordedDate"].map { ($0, times) }
  }

  @Test(
    "What is stored equals what was given, or a refusal or warning names the member",
    arguments: 1...12 as ClosedRange<UInt64>)
  func oddMembers(seed: UInt64) async throws {
    var random = SplitMix64(seed: seed)
    let patient = try await ward.register(.wales, "9434765919")
    let call = try await ward.call(of: patient)
    let pool = try await oddValues(patient, call)
    var tally = (stored: 0, warned: 0, refused: 0)

    func judge<Resource: R4Resource, Work: EncounterOperation>(
      _ plain: Resource, _ make: (Resource) async throws -> Work
    ) async throws {
      var given = plain
      for _ in 0...random.below(3) {
        let (member, values) = pool[random.below(pool.count)]
        given.json.setMember(member, to: values[random.below(values.count)])
      }
      let odd = (given.json.members ?? []).filter { plain.json[$0.name] != $0.value }
      let id = Identifier.random()
      let warnings: [EncounterWarning]
      do {
        warnings = try await ward.perform(make(given), id: id).warnings
      } catch let refusal as EncounterError {
        tally.refused += 1
        #expect(
          odd.contains { refusal.path?.contains(".\($0.name)") == true },
          "\(Work.name): \(refusal) of \(given.json.text())")
        #expect(
          ["\(Resource.type).id", "Encounter.subject", "Encounter.period.start"].contains(refusal.path)
            || !(Work.self == OpenEncounter.self || Work.self == RequestAmbulance.self))
        return
      }
      let record = try #require(RequestRecord(ward.rows("rq/\(id.hex)")[0].value!.bytes, request: id, home: .england))
      let stored = try await ward.body(try #require(record.writes.first { $0.type == Resource.type }))
      for member in given.json.members ?? [] {
        let isKept = Self.has(stored[member.name], member.value)
        let isNamed = warnings.contains { $0.code == .replaced && $0.message.contains(".\(member.name)") }
        if isKept { tally.stored += 1 } else { tally.warned += 1 }
        #expect(isKept || isNamed, "\(Work.name) has lost \(member.name) of \(given.json.text())")
      }
    }

    for _ in 0..<6 {
      try await judge(R4.Encounter(.virtual)) { OpenEncounter(at: Ward.service111, for: .patient(patient), $0) }
      try await judge(R4.Patient(unknown: nil)) {
        OpenEncounter(at: Ward.service111, for: .new($0), R4.Encounter(.virtual))
      }
      try await judge(R4.Patient(unknown: nil)) { RegisterPatient(at: .england, $0) }
      try await judge(R4.Patient(unknown: nil)) { try await ward.amending(ward.register(), to: $0) }
      try await judge(answers) { RecordTriage(call, $0) }
      try await judge(answers) {
        RecordTriage(call, $0, replacing: try await ward.run(RecordTriage(call, answers)).made["response"]?.id)
      }
      try await judge(R4.CarePlan(advice: "rest")) {
        SetDisposition(call, Ward.triage, priority: Priority(.routine), advice: $0)
      }
      try await judge(R4.Location("the pier")) {
        RequestAmbulance(
          for: call, from: Ward.ambulance, priority(.england, "C2"), at: $0, need: Identifier.random().hex)
      }
      try await judge(R4.Schedule(dosService: "2000099999", "Clinic")) {
        PublishSlots(at: .england, of: .new($0), [SlotTimes(Ward.morning, Ward.morning.hours(1))])
      }
      try await judge(R4.Appointment()) { BookAppointment(try await ward.slot(), for: call, $0) }
      try await judge(Ward.item) { ward.prescribing($0, for: call) }
      try await judge(R4.AllergyIntolerance(to: nil, text: "nuts")) { RecordAllergy($0, of: patient, in: call) }
    }
    #expect(tally.stored > 0 && tally.warned > 0 && tally.refused > 0)
    #expect(try await ward.store.check().faults.filter { !$0.isNote } == [])
  }
}
