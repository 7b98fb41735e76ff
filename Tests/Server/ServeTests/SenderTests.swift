import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("Writes with a sender's own ids and identifiers")
struct SenderTests {
  private let keyspaces = Nation.allCases.map { MemoryKeyspace("\($0)") }
  private let number = "9434765919"
  private let doctor: JSONValue = ["resourceType": "Practitioner", "name": [["family": "Price"]]]

  private var store: EncounterStore<MemoryKeyspace> { EncounterStore { keyspaces[Int($0.rawValue) - 1] } }
  private var ward: FHIRCaller { get throws { try .with(role: "records", named: "ward", on: store.context) } }
  private var clinic: FHIRCaller { get throws { try .with(role: "records", named: "clinic", on: store.context) } }
  private var patient: JSONValue { get throws { try Sample.patient(number) } }
  private var stranger: JSONValue {
    get throws { try Sample.patient("9434765870", family: "Bell", born: "1990-01-01") }
  }

  private func put(_ resource: JSONValue, _ id: String, ifMatch: String? = nil) -> JSONValue {
    let named = resource.with("id", .string(id))
    return [
      "resource": named,
      "request": .object(present: ["method": "PUT", "url": .text(named.name), "ifMatch": .text(ifMatch)]),
    ]
  }

  private func post(_ resource: JSONValue, unless value: String? = nil) -> JSONValue {
    let condition = JSONValue.text(value.map { "identifier=urn:ward|\($0)" })
    return [
      "resource": value.map { identified(resource, $0) } ?? resource,
      "request": .object(present: ["method": "POST", "url": resource["resourceType"], "ifNoneExist": condition]),
    ]
  }

  private func identified(_ resource: JSONValue, _ value: String) -> JSONValue {
    resource.with(
      "identifier", .array(resource.elements("identifier") + [["system": "urn:ward", "value": .string(value)]]))
  }

  private func inWales(_ resource: JSONValue) -> JSONValue {
    resource.with("meta", ["tag": [["system": .string(Vocabulary.homeTag), "code": "wales"]]])
  }

  private func visit(_ status: JSONValue) -> JSONValue {
    Sample.encounter.with("status", status).with("subject", ["reference": "Patient/1"])
  }

  /// Returns each entry's name, and its status with the version.
  @discardableResult
  private func stored(_ answer: FHIRCaller.Answer, at place: SourceLocation = #_sourceLocation) throws
    -> (names: [String], results: [String])
  {
    try #require(answer.status == 200, "\(answer.text)", sourceLocation: place)
    let responses = (answer.json?.elements("entry") ?? []).compactMap { $0["response"] }
    let locations = responses.map { ($0["location"]?.string ?? "").split(separator: "/_history/") }
    return (
      locations.map { String($0[0]) },
      zip(responses, locations).map { "\(($0["status"]?.string ?? "").prefix(3)) v\($1[1])" }
    )
  }

  private func expectSoundStore(at place: SourceLocation = #_sourceLocation) async throws {
    let faults = try await store.check().faults.filter { !$0.isNote }
    #expect(faults.isEmpty, "\(faults)", sourceLocation: place)
  }

  @Test("A transaction of PUTs is stored, repeated, sent again and corrected, and its ids work everywhere")
  func ownIDs() async throws {
    let pulse = Sample.observation(of: "Patient/1", in: "Encounter/1").with(
      "performer", [["reference": "Practitioner/1"]])
    let entries = try [put(pulse, "1"), put(visit("in-progress"), "1"), put(patient, "1"), put(doctor, "1")]
    let id = "x-request-id: \(Identifier.random())"
    let first = try await stored(ward.transaction(entries, id))
    #expect(Set(first.results) == ["201 v1"])
    #expect(try await Set(stored(ward.transaction(entries)).results) == ["200 v1"])
    #expect(try await R4.Encounter(json: ward.get("Encounter/1"))?.repeatCaller != nil)
    let corrected = [put(pulse.with("status", "amended"), "1"), put(visit("finished"), "1")]
    #expect(try await stored(ward.transaction(corrected)).results == ["200 v2", "200 v2"])
    #expect(try await stored(ward.transaction(entries, id)) == first)
    #expect(try await ward.transaction(corrected, id).verdict == "409 request-reused")
    #expect(try await ward.get("Observation/1")["status"] == "amended")

    let later = try await ward.create(pulse)
    #expect(try await ward.get(later)["performer"]?[0]?["reference"]?.string == first.names[3])
    for query in ["patient=1", "encounter=Encounter/1", "patient=1&encounter=1"] {
      #expect(try await Set(ward.find("Observation?\(query)")) == [first.names[0], later], "\(query)")
    }
    #expect(try await ward.find("Patient?_id=1") == [first.names[2]])
    #expect(try await ward.send("DELETE", "Encounter/1").status == 200)
    #expect(try await ward.find("Observation?patient=1").isEmpty)
    try await expectSoundStore()
  }

  @Test("Two senders' ids never meet, whatever the body says, and nobody replaces what another has sent")
  func ownership() async throws {
    let names = try await stored(ward.transaction([put(patient, "1"), put(doctor, "1")])).names
    #expect(try await clinic.send("GET", "Patient/1").status == 404)
    let borrowed = "https://quartet.example/source/sender/a/service/ward"
    let pulse = put(Sample.observation(of: "\(borrowed)/Patient/1"), "1")
    #expect(try await clinic.transaction([pulse]).verdict == "422 not-found")
    let posing = try put(stranger, "1").with("fullUrl", .string("\(borrowed)/Patient/1"))
    #expect(try await stored(clinic.transaction([posing])).names != [names[0]])

    let renamed = try await ward.get(names[1]).with("name", [["family": "Rees"]])
    #expect(try await clinic.send("PUT", names[1], renamed).verdict == "409 not-owner")
    #expect(try await ward.send("PUT", names[1], renamed.with("meta", nil)).status == 428)
    #expect(try await ward.send("PUT", names[1], renamed).status == 200)
    #expect(try await ward.send("PUT", names[1], renamed).status == 412)
    #expect(try await ward.send("PUT", "Practitioner/1", doctor.with("id", "1"), "if-none-match: *").status == 412)
    #expect(try await ward.send("PUT", "Practitioner/2", doctor.with("id", "2"), "if-match: W/\"1\"").status == 404)
    let byStoredID = try put(patient.with("deceasedBoolean", true), String(names[0].dropFirst(8)), ifMatch: "1")
    #expect(try await clinic.transaction([byStoredID]).verdict == "409 not-owner")
  }

  @Test("A known patient is used and gains a death, but is never merged or relieved of an alert")
  func patients() async throws {
    let dead = try patient.with("deceasedBoolean", true)
    let name = try await stored(ward.transaction([put(patient, "1")])).names[0]
    for _ in 0..<2 {
      let answer = try await clinic.transaction([put(dead, "7"), post(Sample.observation(of: "Patient/7"))])
      #expect(try stored(answer).results == ["200 v2", "201 v1"])
    }
    #expect(
      try await clinic.send("PUT", "Patient?identifier=\(Sample.nhs)|\(number)", dead).json?["deceasedBoolean"] == true)
    #expect(try await ward.find("Observation?patient=\(name)").count == 2)
    let twin = try Sample.patient(number, family: "Bell", born: "1990-01-01")
    #expect(try await clinic.transaction([put(twin, "8")]).verdict == "409 anothers-record")
    #expect(try await ward.transaction([put(stranger, "1")]).verdict == "409 anothers-record")
    for kind: JSONValue in ["replaces", "replaced-by"] {
      let merging = try stranger.with("link", [["type": kind, "other": ["reference": .string(name)]]])
      #expect(try await clinic.transaction([put(merging, "9")]).verdict == "422 invalid")
    }
    try await stored(ward.transaction([put(dead, "1")]))
    let alive = try await ward.transaction([put(patient.with("deceasedBoolean", false), "1")])
    #expect(try await ward.get(name)["deceasedBoolean"] == true && alive.text.contains("alert-changed"))
    try await expectSoundStore()
  }

  @Test("What a desk has corrected or merged stays when the sender sends its old state again")
  func laterChanges() async throws {
    let entries = try [put(patient.with("identifier", nil), "1"), put(Sample.observation(of: "Patient/1"), "1")]
    let names = try await stored(ward.transaction(entries)).names
    let phone: JSONValue = [["system": "phone", "value": "01632 960001"]]
    #expect(try await clinic.send("PUT", names[0], clinic.get(names[0]).with("telecom", phone)).status == 200)
    #expect(try await stored(ward.transaction(entries)).results == ["200 v2", "200 v1"])
    #expect(try await ward.send("PUT", names[0], ward.get(names[0]).with("address", nil)).status == 200)
    #expect(try await stored(ward.transaction(entries)).results == ["200 v3", "200 v1"])
    let survivor = try await clinic.create(patient)
    try await clinic.does("\(names[0])/$mergePatients", ["survivor": .string(survivor)])
    #expect(try await stored(ward.transaction(entries)).names == [survivor, names[1]])
    _ = try await ward.create(Sample.observation(of: "Patient/1"))
    #expect(try await clinic.find("Observation?patient=\(survivor)").count == 2)
    #expect(try await clinic.send("PUT", names[1], clinic.get(names[1]).with("status", "cancelled")).status == 200)
    #expect(try await ward.transaction(entries).text.contains("older-version"))
    let amended = put(Sample.observation(of: "Patient/1").with("status", "amended"), "1")
    #expect(try await ward.transaction([amended]).verdict == "409 not-owner")
    #expect(try await ward.get(names[1])["status"] == "cancelled")
    try await expectSoundStore()
  }

  @Test("A condition finds what the sender has stored with that identifier, in whichever way")
  func conditions() async throws {
    let local = try patient.with("identifier", nil)
    let names = try await [ward.create(identified(local, "p")), ward.create(identified(doctor, "d"))]
    let entries = [post(local, unless: "p"), post(doctor, unless: "d")]
    #expect(try await stored(ward.transaction(entries)) == (names, ["200 v1", "200 v1"]))
    #expect(try await stored(clinic.transaction(entries)).results == ["201 v1", "201 v1"])
    let pulse = Sample.observation(of: "Patient?identifier=urn:ward|p")
    for name in try await [ward.create(pulse), stored(ward.transaction([put(pulse, "1")])).names[0]] {
      #expect(try await ward.get(name)["subject"]?["reference"]?.string == names[0])
    }
    let (path, changed) = ("Practitioner?identifier=urn:ward|d", identified(doctor, "d").with("gender", "male"))
    let second = try await ward.create(identified(doctor, "d"))
    #expect(try await ward.send("PUT", path, changed).verdict == "412 duplicate")
    #expect(try await ward.send("PUT", second, ward.get(second).with("active", false)).status == 200)
    #expect(try await ward.send("PUT", path, changed).json?.name == names[1])
    #expect(try await ward.get(names[1])["gender"] == "male")
  }

  @Test("A refused entry leaves nothing behind, and the refusal says what to do")
  func refusals() async throws {
    let pulse = Sample.observation(of: "Patient/1")
    try await stored(
      ward.transaction([
        put(patient, "1"), put(stranger, "2"), put(visit("finished"), "1"), put(identified(pulse, "o"), "1"),
      ]))
    try await stored(ward.transaction([put(inWales(["resourceType": "Patient"]), "3")]))
    let misfiled = Sample.observation(of: "Patient/2")
    let allergy: JSONValue = [
      "resourceType": "AllergyIntolerance", "code": ["text": "nuts"], "patient": ["display": "x"],
    ]
    let refused: [(entries: [JSONValue], advice: String)] = [
      ([post(["resourceType": "Task", "status": "requested"])], "$requestCallback"),
      (
        [post(["resourceType": "ServiceRequest", "status": "active", "code": ["text": "Ambulance"]])],
        "$requestAmbulance"
      ),
      ([post(["resourceType": "MedicationRequest", "status": "on-hold"])], "$issuePrescription"),
      ([post(["resourceType": "MedicationDispense", "status": "completed"])], "$recordDispense"),
      ([post(["resourceType": "Appointment", "status": "booked"])], "$bookAppointment"),
      ([post(["resourceType": "Slot", "status": "free"])], "$publishSlots"),
      ([post(["resourceType": "Binary", "contentType": "text/plain"])], "securityContext"),
      ([post(["resourceType": "AuditEvent"])], "only be read"),
      ([post(Sample.observation(of: "Patient/2", in: "Encounter/1"))], "another patient"),
      ([put(misfiled, "1")], "another patient"), ([post(misfiled, unless: "o")], "another patient"),
      ([post(allergy)], "no patient's record"), ([put(visit("in-progress"), "1")], "cannot return to an open status"),
      ([post(pulse), post(Sample.observation(of: "Patient/3"))], "one for each nation"),
      (Array(repeating: post(pulse), count: 50), "divide it"),
    ]
    let before = keyspaces.map(\.rows)
    for (entries, advice) in refused {
      let answer = try await ward.transaction([post(doctor)] + entries)
      #expect((400..<500).contains(answer.status) && answer.text.contains(advice), "\(advice): \(answer.text)")
    }
    #expect(keyspaces.map(\.rows) == before)
  }

  @Test("Unchanged staff of one nation may come with another nation's patient")
  func nations() async throws {
    try await stored(ward.transaction([put(doctor, "1")]))
    try await stored(ward.transaction([put(inWales(patient), "1")]))
    let entries = try [
      put(doctor, "1"), post(patient.with("id", "p")), post(Sample.observation(of: "Patient/p")), post(doctor),
    ]
    let homes = try await stored(ward.transaction(entries)).names.map { $0.split(separator: "/")[1].prefix(1) }
    #expect(homes == ["e", "w", "w", "w"])
  }

  @Test("The caller's roles apply to each type, and a desk may use its own ids")
  func roles() async throws {
    let pulse = Sample.observation(of: try await ward.create(patient))
    let desk = try FHIRCaller.with(role: "dispatch", on: store.context)
    #expect(try await stored(desk.transaction([put(pulse, "1")])).results == ["201 v1"])
    for entry in try [post(doctor), put(stranger, "1")] {
      #expect(try await desk.transaction([put(pulse, "2"), entry]).verdict == "403 unauthorised")
    }
    #expect(try await FHIRCaller.with(role: "auditor", on: store.context).transaction([put(pulse, "1")]).status == 403)
  }

  @Test("Dangling references give warnings, and a transaction without room for its identifiers is refused")
  func warnings() async throws {
    let pulse = Sample.observation(of: try await ward.create(patient))
    let dangling = pulse.with("performer", [["reference": "urn:uuid:0c3151bd-1cbf-4d64-b04d-cd9187a4c6e0"]])
    #expect(try await ward.send("POST", "Observation", dangling).headers["x-warning"] == "unresolved")
    #expect(try await ward.transaction([put(dangling, "1")]).headers["x-warning"] == "unresolved")
    let full = try await ward.transaction((0..<40).map { post(identified(pulse, "\($0)")) })
    #expect(full.verdict == "422 too-much")
    #expect(try await ward.transaction((0..<20).map { post(identified(pulse, "\($0)")) }).headers["x-warning"] == nil)
    try await expectSoundStore()
  }

  @Test("Of two different requests that have both found nobody, only one creates the patient", arguments: 0..<5)
  func rivals(pair: Int) async throws {
    let unverified = try patient.with("identifier", [["system": .string(Sample.nhs), "value": .string(number)]])
    let (byNumber, byOwn) = ("Patient?identifier=\(number)", "Patient?identifier=urn:ward|p")
    let local = identified(unverified.with("identifier", nil), "p")
    let pairs: [[(path: String, body: JSONValue)]] = try [
      [(byNumber, unverified), (byNumber, patient)], [(byNumber, inWales(unverified)), (byNumber, unverified)],
      [(byNumber, unverified), (byNumber, inWales(unverified))],
      [(byOwn, identified(unverified, "p")), (byNumber, patient)],
      [(byOwn, local), (byOwn, local.with("address", nil))],
    ]
    let (caller, late, early) = (try ward, pairs[pair][0], pairs[pair][1])
    let race = Race()
    for keyspace in keyspaces {
      keyspace.intercept { call in
        if case .write = call, !race.hasBegun.exchange(true, ordering: .relaxed) {
          let answer = try? await caller.send("POST", early.path, early.body)
          race.winner.withLock { $0 = answer?.json?.name }
        }
        return .normal
      }
    }
    let answer = try await caller.send("POST", late.path, late.body)
    #expect(answer.status == 200 && answer.json?.name == race.winner.withLock { $0 }, "\(answer.text)")
    try await expectSoundStore()
  }

  @Test("A resend keeps the national number and the medicine, and a wrong time freezes nothing")
  func resends() async throws {
    let medicine: JSONValue = ["resourceType": "Medication", "code": ["text": "paracetamol"]]
    let early = doctor.with("meta", ["lastUpdated": "2099-01-01T00:00:00Z"])
    #expect(try await ward.transaction([put(early, "1")]).status == 422)
    try await stored(ward.transaction([put(patient, "1"), put(medicine, "1"), put(doctor, "1")]))
    let dated = doctor.with("meta", ["lastUpdated": "2021-01-01T00:00:00Z"])
    let entries = try [put(patient.with("identifier", nil), "1"), put(dated, "1")]
    #expect(try await stored(ward.transaction(entries)).results == ["200 v1", "200 v2"])
    let late = doctor.with("meta", ["lastUpdated": "2020-01-01T00:00:00Z"])
    #expect(try await ward.transaction([put(late, "1")]).headers["x-warning"] == "older-version")
    #expect(try await ward.transaction([put(medicine.with("code", ["text": "morphine"]), "1")]).status == 422)
  }

  @Test("A corrected identifier stops leading to a shared patient, and must fit the reference beside it")
  func correctedIdentifier() async throws {
    let (name, other) = try await (clinic.create(patient), clinic.create(stranger))
    for value in ["100", "101"] { try await stored(ward.transaction([put(identified(patient, value), "1")])) }
    #expect(
      try await ward.send("POST", "Observation", Sample.observation(of: "Patient?identifier=urn:ward|100")).status
        == 422)
    for (subject, isRight) in [(name, true), (other, false)] {
      let pulse = Sample.observation(of: "").with(
        "subject", ["reference": .string(subject), "identifier": ["system": "urn:ward", "value": "101"]])
      for entries in [[post(pulse)], [post(pulse), post(doctor)]] {
        #expect(try await ward.transaction(entries).status == (isRight ? 200 : 422))
      }
    }
    try await expectSoundStore()
  }

  @Test("A condition also searches the patient's record, and a bare number names no imported patient")
  func otherSources() async throws {
    let pulse = Sample.observation(of: try await clinic.create(patient))
    let name = try await clinic.create(identified(pulse, "o"))
    #expect(try await stored(ward.transaction([post(pulse, unless: "o"), post(doctor)])).names[0] == name)
    let agent = Agent(user: "", role: "", organisation: "", software: "import")
    try await store.perform(StoreResources(at: .england, [stranger.with("id", "55")]), as: Request(by: agent, at: .now))
    #expect(try await ward.transaction([put(Sample.observation(of: "Patient/55"), "1")]).verdict == "422 not-found")
    #expect(try await ward.send("PUT", "Patient/55", stranger.with("id", "55")).text.contains("prefix"))
  }

  @Test("A sender's own id never leads to an imported patient who has that id")
  func namesakes() async throws {
    let agent = Agent(user: "", role: "", organisation: "", software: "import")
    try await store.perform(StoreResources(at: .england, [patient.with("id", "p-5")]), as: Request(by: agent, at: .now))
    let pulse = Sample.observation(of: "Patient/p-5")
    #expect(try await ward.transaction([put(pulse, "1")]).verdict == "409 anothers-record")
    let numbered = pulse.with(
      "subject", ["reference": "Patient/p-5", "identifier": ["system": .string(Sample.nhs), "value": .string(number)]])
    try await stored(ward.transaction([put(numbered, "1")]))
    #expect(try await ward.send("PUT", "Patient/p-5", stranger.with("id", "p-5")).status == 201)
    #expect(try await ward.send("POST", "Observation", pulse).verdict == "412 duplicate")
    #expect(try await clinic.find("Observation?patient=Patient/p-5").count == 1)
  }

  @Test("A document keeps its attachment and its patient, and a link or a deletion of its encounter names it")
  func documents() async throws {
    let letter: JSONValue = [
      "resourceType": "DocumentReference", "status": "current", "subject": ["reference": "Patient/1"],
      "content": [["attachment": ["url": "Binary/1"]]], "context": ["encounter": [["reference": "Encounter/1"]]],
    ]
    let scan: JSONValue = ["resourceType": "Binary", "contentType": "text/plain", "data": "aGk="]
    let early = try await ward.transaction([put(letter, "1"), put(scan, "1"), put(patient, "1"), put(stranger, "2")])
    let names = try stored(early).names
    #expect(early.text.contains("unknown Encounter"))
    for entry in [put(visit("in-progress"), "1"), put(letter, "1")] { try await stored(ward.transaction([entry])) }
    #expect(try await clinic.get(names[0])["content"]?[0]?["attachment"]?["url"]?.string == names[1])
    #expect(try await clinic.get(names[1])["securityContext"]?["reference"]?.string == names[2])
    let moved = [letter, visit("finished")].map { put($0.with("subject", ["reference": "Patient/2"]), "1") }
    #expect(try await ward.transaction([moved[0]]).status == 422)
    let link = try await ward.does("Encounter/1/$linkPatient", ["patient": "Patient/2", "reason": "wrong person"])
    #expect(link.text.contains(names[0]))
    try await stored(ward.transaction(moved))
    #expect(try await ward.send("DELETE", "Encounter/1").text.contains(names[0]))
    try await expectSoundStore()
  }

  @Test("Staff whom two nations' transactions have both created stay usable")
  func raceAcrossNations() async throws {
    let (caller, race, entry) = (try ward, Race(), put(doctor, "1"))
    keyspaces[Int(Nation.wales.rawValue) - 1].intercept { call in
      if case .write = call, !race.hasBegun.exchange(true, ordering: .relaxed) {
        _ = try? await caller.transaction([entry])
      }
      return .normal
    }
    #expect(try await stored(ward.transaction([entry, put(inWales(patient), "1")])).results[0] == "201 v1")
    #expect(try await stored(ward.transaction([entry])).results == ["200 v1"])
  }

  @Test("Findings about two patients are stored together, and once")
  func twoPatients() async throws {
    let patients = try await [ward.create(patient), ward.create(stranger)]
    let (entries, id) = (patients.map { post(Sample.observation(of: $0)) }, "x-request-id: \(Identifier.random())")
    let first = try await stored(ward.transaction(entries, id))
    #expect(try await stored(ward.transaction(entries, id)) == first)
    for (patient, name) in zip(patients, first.names) {
      #expect(try await ward.find("Observation?patient=\(patient)") == [name])
    }
  }

  @Test("Deleting a call warns if its documents cannot be looked up")
  func uncheckedDocuments() async throws {
    let call = try await ward.open()
    keyspaces[0].intercept { request in
      guard case .read(.range(let query)) = request else { return .normal }
      return query.range.start.bytes.starts(with: "quartet/of/".utf8) ? .refused : .normal
    }
    let answer = try await ward.send("DELETE", call)
    #expect(answer.status == 200 && answer.headers["x-warning"] == "not-marked")
  }

  @Test("A number that was corrected is free for the next conditional create")
  func correctedNumber() async throws {
    let unverified = try patient.with("identifier", [["system": .string(Sample.nhs), "value": .string(number)]])
    let first = try #require(try await ward.send("POST", "Patient?identifier=\(number)", unverified).json?.name)
    try await ward.does("\(first)/$correctNumber", ["number": "9434765870", "isVerified": true])
    #expect(try await ward.send("POST", "Patient?identifier=\(number)", unverified).status == 201)
  }
}

private final class Race: Sendable {
  let hasBegun = Atomic(false)
  let winner = Mutex<String?>(nil)
}
