import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("A supplier's references, corrections and searches")
struct SupplierFeedTests {
  private let lab: SupplierLab
  private let unknownDoctor = Own.link("https://quartet.example/source/sender/a/service/ward/Practitioner/d1")
  private var ward: FHIRCaller { lab.ward }

  init() throws { lab = try SupplierLab() }

  @Test("An own id in an operation or a POST never leads another caller to its own resource")
  func references() async throws {
    #expect(try await lab.clinic.put(Own.doctor) == "201")
    #expect(try await ward.put(Own.patient) == "201")
    let allergy = Own.allergy().with("id", nil).with("recorder", Own.link("Practitioner/d1"))
    func recorder(_ answer: FHIRCaller.Answer) async throws -> JSONValue? {
      try await lab.clinic.get(answer.reference("resource"))["recorder"]
    }
    let id = Identifier.random()
    let first = try await ward.call("Patient/p1/$recordAllergy", ["allergy": allergy], as: id)
    #expect(try await recorder(first) == unknownDoctor && first.headers["x-warning"] == "unresolved")
    #expect(try await ward.get(ward.create(allergy))["recorder"] == unknownDoctor)

    #expect(try await ward.put(Own.doctor) == "201")
    let doctor = Own.link(try await ward.storedName("Practitioner/d1"))
    #expect(
      try await ward.call("Patient/p1/$recordAllergy", ["allergy": allergy], as: id).headers["x-repeat"] == "true")
    for text in ["Practitioner/d1", "Practitioner?identifier=urn:ward|d1"] {
      let given = allergy.with("recorder", Own.link(text)).with("code", ["text": .string(text)])
      #expect(try await recorder(ward.does("Patient/p1/$recordAllergy", ["allergy": given])) == doctor)
    }
    #expect(
      try await ward.put(ward.get("Patient/p1").with("generalPractitioner", [Own.link("Practitioner/d1")])) == "200")
    #expect(try await ward.get("Patient/p1")["generalPractitioner"] == [doctor])
    let opening = Sample.opening().with("newPatient", nil).with("patient", "Patient?identifier=urn:ward|p1")
    let opened = try await ward.does("Encounter/$openEncounter", opening)
    #expect(try await ward.storedName("Patient/p1") == opened.reference("patient"))
  }

  @Test("An amendment keeps a reference that somebody else stored")
  func othersReferences() async throws {
    for resource in [Own.patient, Own.doctor] { #expect(try await ward.put(resource) == "201") }
    let allergy = Own.allergy(id: "kept").with("patient", Own.link(try await ward.storedName("Patient/p1")))
      .with("recorder", Own.link("Practitioner/d1"))
    let agent = Agent(user: "u", role: "", organisation: "", software: "older")
    try await lab.store.perform(StoreResources(at: .england, [allergy]), as: Request(by: agent, at: .now))
    #expect(try await ward.put(ward.get("AllergyIntolerance/kept").with("criticality", "high")) == "200")
    #expect(try await ward.get("AllergyIntolerance/kept")["recorder"] == allergy["recorder"])
  }

  @Test("A write's unsupported condition is refused on every route")
  func conditions() async throws {
    let condition = "if-none-exist: identifier=urn:ward|d1"
    let entries = [Own.entry(Own.doctor)]
    let answers = try await [
      ward.send("PUT", "Practitioner/d1", Own.doctor, condition),
      ward.send("PUT", "Practitioner/d1", Own.doctor, "if-unmodified-since: Sat, 01 Jan 2000 00:00:00 GMT"),
      ward.send("PUT", "Practitioner/d1?identifier=urn:ward|d1", Own.doctor, "prefer: handling=lenient"),
      ward.send("POST", "Practitioner", Own.doctor, "if-none-match: *"), ward.transaction(entries, condition),
      ward.send("POST", "", Own.bundle(entries, type: "batch"), "if-match: W/\"1\""),
      ward.call("Encounter/$openEncounter", Sample.opening(), [condition]),
    ]
    #expect(answers.map(\.status) == answers.map { _ in 400 })
    #expect(try await ward.put(Own.doctor) == "201")
  }

  @Test("A temporary name contradicts no later name, and the other checks stay")
  func temporaryName() async throws {
    let name: JSONValue = [["use": "temp", "family": "Unknown", "given": ["Female"]]]
    let unknown = Own.nameless.with("name", name)
    let cases: [(before: JSONValue, after: JSONValue, answer: String)] = [
      (unknown, Own.patient, "200"), (Own.patient.with("name", name), Own.patient, "200"),
      (unknown.with("birthDate", "1960"), unknown.with("birthDate", "1961"), "200"),
      (unknown.with("birthDate", "1990"), Own.patient, "409 anothers-record"),
      (unknown.with("multipleBirthInteger", 1), Own.patient.with("multipleBirthInteger", 2), "409 anothers-record"),
      (Own.patient, Own.patient.with("name", name), "409 anothers-record"),
    ]
    for (place, (before, after, answer)) in cases.enumerated() {
      #expect(try await ward.put(before.with("id", .string("p\(place)"))) == "201")
      #expect(try await ward.put(after.with("id", .string("p\(place)"))) == answer, "case \(place)")
    }
    #expect(try await ward.put(Own.numbered.with("id", "baby").with("name", name)) == "201")
    #expect(try await lab.clinic.put(Own.numbered) == "200 facts-left-out")
  }

  @Test("A temporary name still tells twins apart who share a number by mistake")
  func twins() async throws {
    #expect(try await ward.put(Own.numbered.with("name", [["use": "temp", "given": ["Twin One"]]])) == "201")
    #expect(try await ward.put(Own.numbered.with("id", "p2")) == "409 anothers-record")
    #expect(try await ward.put(Own.numbered) == "200")
  }

  @Test("An operation's patient swallows no update, and a retry does not depend on what its identifier means")
  func operationsPatient() async throws {
    let opened = try await ward.does(
      "Encounter/$openEncounter", Sample.opening().with("newPatient", Own.patient.with("id", nil)))
    let search = "Patient?identifier=urn:ward|p1"
    #expect(try await ward.find(search) == [opened.reference("patient")])
    let registered = try await lab.clinic.does(
      "Patient/$registerPatient", ["nation": "england", "patient": Own.patient.with("id", nil)])
    #expect(try await lab.clinic.send("POST", search, Own.patient).json?.name == registered.reference("resource"))
    let opening = Sample.opening().with("newPatient", nil).with("patient", .string(search))
    let id = Identifier.random()
    #expect(try await ward.call("Encounter/$openEncounter", opening, as: id).status == 200)
    #expect(try await ward.put(Own.patient, at: search) == "201 possible-record")
    #expect(try await ward.call("Encounter/$openEncounter", opening, as: id).headers["x-repeat"] == "true")
    #expect(try await ward.put(Own.patient.with("id", "namesake")) == "201")
    #expect(try await ward.call("Encounter/$openEncounter", opening).status == 412)
    #expect(try await ward.call("Encounter/$openEncounter", opening, as: id).headers["x-repeat"] == "true")
    #expect(try await ward.call("Encounter/$openEncounter", opening.with("service", "wales/RT4"), as: id).status == 404)
  }

  @Test("An identifier that was mistyped in an operation stops naming the patient once it is corrected")
  func correctedIdentifier() async throws {
    let mistyped = Own.numbered.with("identifier", [Own.identifier("p7"), Own.numbered.elements("identifier")[1]])
    try await ward.does("Encounter/$openEncounter", Sample.opening().with("newPatient", mistyped.with("id", nil)))
    #expect(try await ward.find("Patient?identifier=urn:ward|p7").count == 1)
    #expect(try await ward.put(Own.numbered) == "200 facts-left-out")
    #expect(try await ward.find("Patient?identifier=urn:ward|p7") == [])
  }

  @Test("A late or repeated message does not undo the sender's own amendment")
  func lateMessage() async throws {
    func dead(in year: Int) -> JSONValue {
      Own.patient.with("deceasedBoolean", true).with("meta", ["lastUpdated": .string("\(year)-01-01T00:00:00Z")])
    }
    #expect(try await ward.put(dead(in: 2021)) == "201")
    #expect(try await ward.put(ward.get("Patient/p1").with("deceasedBoolean", false)) == "200 alert-changed")
    for year in [2020, 2021, 2022] { #expect(try await ward.put(dead(in: year)) == "200 older-version") }
    #expect(try await lab.load([dead(in: 2020)], replacing: true) == [])
    #expect(try await ward.get("Patient/p1")["deceasedBoolean"] == false)
    let repeated = dead(in: 2022).with("meta", ["lastUpdated": .string("\(Instant.now)")])
    #expect(try await ward.put(repeated) == "200 older-version")
    #expect(try await ward.put(repeated.with("maritalStatus", ["text": "single"])) == "200")
    #expect(try await ward.get("Patient/p1")["deceasedBoolean"] != true)
  }

  @Test("A delayed message with a new death is stored despite an amendment")
  func delayedAlert() async throws {
    #expect(try await ward.put(Own.patient) == "201")
    #expect(try await ward.put(ward.get("Patient/p1").with("gender", "other")) == "200")
    let dead = Own.patient.with("deceasedBoolean", true).with("meta", ["lastUpdated": "2021-01-01T00:00:00Z"])
    #expect(try await ward.put(dead) == "200")
    #expect(try await ward.get("Patient/p1")["deceasedBoolean"] == true)
  }

  @Test("A batch files nothing under a patient whom it has refused as another person")
  func strangerInBatch() async throws {
    #expect(try await ward.put(Own.patient) == "201")
    let stranger = Own.patient.with("name", [["family": "Bell"]]).with("birthDate", "1990-01-01")
    let subjects = [
      Own.link("Patient/p1"), Own.link("Patient?identifier=urn:ward|p1"), ["identifier": Own.identifier("p1")],
    ]
    let allergies = subjects.map { Own.allergy().with("patient", $0) }
    let batch = Own.bundle(([stranger] + allergies + [Own.doctor]).map { Own.entry($0) }, type: "batch")
    let entries = try await ward.send("POST", "", batch).json?.elements("entry")
    #expect(entries?.map { $0["response"]?["status"]?.string?.prefix(3) } == ["409", "409", "409", "409", "201"])
  }

  @Test("An omitted number stays with a warning, whose advice removes it")
  func omittedNumber() async throws {
    let search = "Patient?identifier=\(SupplierLab.number)"
    #expect(try await ward.put(Own.numbered) == "201")
    #expect(try await ward.put(Own.patient) == "200 number-kept")
    #expect(try await ward.find(search).count == 1)
    #expect(try await ward.put(ward.get("Patient/p1").with("identifier", Own.patient["identifier"])) == "200")
    #expect(try await ward.find(search) == [])
    #expect(try await ward.put(Own.patient) == "200")
  }

  @Test("A sender finds its patients and visits by its identifiers, however it stored them")
  func identifiers() async throws {
    #expect(try await ward.put(Own.patient) == "201")
    let opening = Sample.opening().with("newPatient", Own.nameless.with("id", nil))
      .with("encounter", Sample.encounter.with("identifier", [Own.identifier("c1")]))
    let opened = try await ward.does("Encounter/$openEncounter", opening)
    let own = try await ward.storedName("Patient/p1")
    #expect(try await ward.find("Encounter?identifier=urn:ward|c1") == [opened.reference("encounter")])
    #expect(try await ward.find("Patient?identifier=urn:ward|p1") == [own, opened.reference("patient")])
    #expect(try await ward.send("PUT", "Patient?identifier=urn:ward|p1", Own.patient).json?.name == own)

    #expect(try await ward.put(ward.get(own).with("identifier", [Own.identifier("p9")])) == "200")
    #expect(try await ward.find("Patient?identifier=urn:ward|p9") == [own])
    #expect(try await ward.find("Patient?identifier=urn:ward|p1") == [opened.reference("patient")])
    let foreign = try await lab.clinic.get("Patient?identifier=urn:ward|p9")
    #expect(foreign.entries == [] && foreign.text().contains("not-listed"))
    #expect(try await lab.faults() == [])
  }

  @Test("An identifier that a call's record shares with the sender's own blocks no allergy, and hides none")
  func sharedIdentifier() async throws {
    #expect(try await ward.put(Own.patient) == "201")
    let opening = Sample.opening().with("newPatient", Own.nameless.with("id", nil))
    let record = try await ward.does("Encounter/$openEncounter", opening).reference("patient")
    let allergy = Own.allergy().with("id", nil).with("patient", ["identifier": Own.identifier("p1")])
    #expect(try await ward.call("\(record)/$recordAllergy", ["allergy": allergy]).status == 200)
    let search = "AllergyIntolerance?patient=urn:ward|p1"
    #expect(try await ward.send("GET", search).verdict == "412 duplicate")
    try await ward.does("\(record)/$mergePatients", ["survivor": "Patient/p1"])
    #expect(try await ward.find(search).count == 1)
  }

  @Test("Any clinical type is found by its patient")
  func byPatient() async throws {
    #expect(try await ward.put(Own.patient) == "201")
    let subject = Own.link("Patient/p1")
    let resources = [
      Own.resource("Flag", "1").with("status", "active").with("code", ["text": "dog"]).with("subject", subject),
      Own.resource("MedicationStatement", "1").with("status", "active").with(
        "medicationCodeableConcept", ["text": "warfarin"]
      ).with("subject", subject),
      Own.resource("DocumentReference", "1").with("status", "current").with(
        "content", [["attachment": ["title": "letter"]]]
      ).with("subject", subject),
      Own.resource("EpisodeOfCare", "1").with("status", "active").with("patient", subject),
      Own.resource("Account", "1").with("status", "active").with("subject", [subject]),
    ]
    for resource in resources {
      let name = try await ward.create(resource)
      let type = name.prefix { $0 != "/" }
      #expect(try await ward.find("\(type)?patient=Patient/p1&status=active,current") == [name])
      #expect(try await ward.find("\(type)?patient.identifier=urn:ward|p1") == [name])
      #expect(try await ward.find("\(type)?patient=Patient/p1&status=inactive") == [])
    }
  }

  @Test("A 304 hides no warning, and the ETag of an answer with one still works in If-Match")
  func notModified() async throws {
    let call = try await ward.open()
    try await ward.does("\(call)/$moveEncounter", ["step": "attend"])
    let item = try await ward.does("\(call)/$issuePrescription", Sample.prescription(1)).reference(
      "resource", to: "MedicationRequest")
    #expect(try await ward.send("GET", item, nil, "if-none-match: W/\"1\"").status == 304)
    try await FHIRCaller.with(role: "call-handling", on: lab.store.context).does(
      "\(call)/$markEnteredInError", ["reason": "wrong"])
    let answer = try await ward.send("GET", item, nil, "if-none-match: W/\"1\"")
    #expect(answer.status == 200 && answer.text.contains("order-stands"))
    let tag = try #require(answer.headers["etag"])
    #expect(tag != "W/\"1\"")
    #expect(try await ward.call("\(item)/$cancelItem", ["reason": "wrong"], ["if-match: \(tag)"]).status == 200)
  }

  @Test("Unchanged staff of another nation fail no transaction, and changed staff are named")
  func staffElsewhere() async throws {
    let role = Own.resource("PractitionerRole", "r1").with("practitioner", Own.link("Practitioner/d1"))
    #expect(try await ward.put(role) == "201 unresolved")
    #expect(try await ward.put(Own.doctor.with("meta", ["lastUpdated": "2020-01-01T00:00:00Z"])) == "201")
    let welsh = Own.patient.with("meta", ["tag": [["system": .string(Vocabulary.homeTag), "code": "wales"]]])
    let resent = Own.doctor.with("meta", ["lastUpdated": "2021-01-01T00:00:00Z"])
    let changed = try await ward.transaction([resent.with("gender", "male"), welsh].map { Own.entry($0) })
    #expect(changed.status == 422 && changed.text.contains("entry 0 is for england"))
    #expect(try await ward.transaction([resent, role, welsh].map { Own.entry($0) }).status == 200)
    #expect(try await ward.storedName("Patient/p1").hasPrefix("Patient/w-"))
  }
}
