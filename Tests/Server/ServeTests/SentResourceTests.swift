import Glibc
import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetHTTP
import QuartetJSON
import QuartetModel
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("Resources as other systems send them")
struct SentResourceTests {
  private let keyspaces = Nation.allCases.map { MemoryKeyspace("\($0)") }
  private let number = "9434765919"

  private var store: EncounterStore<MemoryKeyspace> { EncounterStore { keyspaces[Int($0.rawValue) - 1] } }
  private var caller: FHIRCaller { get throws { try .with(role: "call-handling", on: store.context) } }
  private var byNumber: JSONValue { ["identifier": ["system": .string(Sample.nhs), "value": .string(number)]] }
  private var unverified: JSONValue {
    get throws { try Sample.patient(number).with("identifier", byNumber["identifier"].map { [$0] }) }
  }

  private func entry(_ resource: JSONValue, at url: String? = nil, unless condition: String? = nil) -> JSONValue {
    let request = JSONValue.object(present: [
      "method": "POST", "url": resource["resourceType"], "ifNoneExist": .text(condition),
    ])
    return .object(present: ["fullUrl": .text(url), "resource": resource, "request": request])
  }

  private func encounter(of patient: String, _ status: String, _ start: String?, _ end: String? = nil) -> JSONValue {
    Sample.encounter.with("status", .string(status)).with("subject", ["reference": .string(patient)])
      .with("period", start.map { .object(present: ["start": .string($0), "end": .text(end)]) })
  }

  private func stored(_ answer: FHIRCaller.Answer) throws -> [(status: String, name: String)] {
    try #require(answer.status == 200, "\(answer.text)")
    return (answer.json?.elements("entry") ?? []).map { entry in
      let location = entry["response"]?["location"]?.string ?? ""
      return (
        entry["response"]?["status"]?.string ?? "", location.split(separator: "/").prefix(2).joined(separator: "/")
      )
    }
  }

  private func expectSoundStore(at place: SourceLocation = #_sourceLocation) async throws {
    let faults = try await store.check().faults.filter { !$0.isNote }
    #expect(faults.isEmpty, "\(faults)", sourceLocation: place)
  }

  private func hoursAgo(_ hours: Int64) throws -> String {
    "\(try #require(Instant(milliseconds: Int64(time(nil)) * 1_000 - hours * 3_600_000)))"
  }

  @Test("References to what other systems keep stay the caller's, and a missing finding or patient gets 422")
  func outsideReferences() async throws {
    let practice: JSONValue = ["reference": "Organization/Y99901"]
    let patient = try await caller.create(Sample.patient(number).with("managingOrganization", practice))
    let pulse = Sample.observation(of: patient).with("performer", [["reference": "Practitioner/crew-7"]])
      .with("device", ["reference": "Device/monitor"]).with("basedOn", [["reference": "ServiceRequest/order-1"]])
      .with("encounter", ["reference": "https://ward.example/fhir/Encounter/7"])
    let name = try await caller.create(pulse)
    let unknown = ["Practitioner/crew-7", "Device/monitor", "ServiceRequest/order-1"].map {
      ($0, "https://quartet.example/source/sender/a/service/desk/\($0)")
    }
    let expected = pulse.replacingReferences(Dictionary(uniqueKeysWithValues: unknown))
    #expect(try await caller.get(name).with("id", nil).with("meta", nil) == expected)
    #expect(try await caller.find("Observation?patient=\(patient)") == [name])
    for wrong in [
      pulse.with("hasMember", [["reference": "Observation/none"]]),
      pulse.with("subject", ["reference": "Patient/none"]),
      pulse.with("encounter", ["reference": "Encounter/none"]),
      pulse.with("device", ["reference": "Device/e-aaaaaaaaaaaaaaaaaaaaaaaaaa"]),
    ] {
      #expect(try await caller.send("POST", "Observation", wrong).verdict == "422 not-found")
    }
    try await expectSoundStore()
  }

  @Test("A subject is found by a server's address, by its number and by a search, but not by bare digits")
  func subjects() async throws {
    let patient = try await caller.create(Sample.patient(number))
    let forms: [JSONValue] = [
      ["reference": .string("https://b.example/fhir/R4/\(patient)")], byNumber,
      ["reference": .string("Patient?identifier=\(Sample.nhs)|\(number)")],
      byNumber.with("reference", "Patient/theirs"),
    ]
    for subject in forms {
      let answer = try await caller.send("POST", "Observation", Sample.observation(of: "").with("subject", subject))
      #expect(answer.json?["subject"]?["reference"]?.string == patient, "\(answer.text)")
      #expect((answer.headers["x-warning"] == "replaced") == (subject == forms[3]))
    }
    for name in ["patient", "subject:Patient.identifier", "patient:identifier"] {
      #expect(try await caller.find("Observation?\(name)=\(Sample.nhs)|\(number)").count == forms.count)
    }
    _ = try await caller.create(unverified)
    #expect(try await caller.send("GET", "Observation?patient=\(Sample.nhs)|\(number)").status == 412)
    let added = try await caller.send("POST", "Observation", Sample.observation(of: "").with("subject", byNumber))
    #expect(added.json?["subject"]?["reference"]?.string == patient)
    let stranger: JSONValue = ["identifier": ["system": .string(Sample.nhs), "value": "9434765870"]]
    let refused: [JSONValue] = [
      stranger, stranger.with("reference", .string(patient)), ["identifier": ["value": .string(number)]],
      ["reference": .string("https://ward.example/Patient/\(number)")],
    ]
    for subject in refused {
      #expect(
        try await caller.send("POST", "Observation", Sample.observation(of: "").with("subject", subject)).status == 422)
    }
  }

  @Test("An encounter is stored as it was sent, whatever its status and however exact its times")
  func encounters() async throws {
    let patient = try await caller.create(Sample.patient(number))
    let sent = [
      encounter(of: patient, "finished", "2021-03-01T10:00:00Z", "2021-03-01T10:20:00Z"),
      encounter(of: patient, "finished", nil), encounter(of: patient, "cancelled", "1965"),
      encounter(of: patient, "triaged", "2021-11-26T15:00:00+00:00"), encounter(of: patient, "unknown", nil),
      encounter(of: patient, "in-progress", "2021-03-01"), encounter(of: patient, "planned", "2099-01-10T09:30:00Z"),
    ]
    var names: [String] = []
    for one in sent {
      names.append(try await caller.create(one))
      #expect(try await caller.get(names[names.count - 1]).with("id", nil).with("meta", nil) == one)
    }
    #expect(try await Set(caller.find("Encounter?patient=\(patient)")) == Set(names))
    let finding = try await caller.create(Sample.observation(of: patient, in: names[0]))
    #expect(try await caller.find("\(patient)/Observation") == [finding])
    try await caller.does("\(names[6])/$moveEncounter", ["step": "arrive"])
    #expect(try await caller.get(names[6]).text().contains("2099") == false)
    try await caller.does("\(names[4])/$cancelEncounter", ["reason": "nobody knows it"])
    let backwards = encounter(of: patient, "finished", "2021-03-02", "2021-03-01")
    #expect(try await caller.send("POST", "Encounter", backwards).status == 422)
    #expect(try await caller.send("POST", "Encounter", encounter(of: patient, "triaged", "2099")).status == 422)
    let unlisted = encounter(of: patient, "arrived", nil).with("serviceProvider", ["reference": "Organization/1"])
    let issues = try await caller.send("POST", "Encounter", unlisted, "prefer: return=minimal").json?.elements("issue")
    #expect(issues?.compactMap { $0["details"]?["coding"]?[0]?["code"]?.string } == ["not-listed", "unresolved"])
    try await expectSoundStore()
  }

  @Test("Finished encounters of the last days make a repeat caller")
  func repeatCaller() async throws {
    let patient = try await caller.create(Sample.patient(number))
    for hours: Int64 in [5, 30] {
      _ = try await caller.create(encounter(of: patient, "finished", hoursAgo(hours), hoursAgo(hours - 1)))
    }
    let opening = Sample.opening().with("newPatient", nil).with("patient", .string(patient))
    #expect(try await caller.does("Encounter/$openEncounter", opening).values("repeatCaller") == ["yes"])
    for (status, start) in [("triaged", try hoursAgo(1)), ("in-progress", String(try hoursAgo(0).prefix(10)))] {
      let stored = try await caller.get(caller.create(encounter(of: patient, status, start)))
      #expect(R4.Encounter(json: stored)?.repeatCaller == .yes, "\(status)")
    }
    try await expectSoundStore()
  }

  @Test("A paper record was last updated when it was stored")
  func paperTime() async throws {
    try await FHIRCaller.withServer { caller, _ in
      let patient = try await caller.create(Sample.patient(number))
      let start = try hoursAgo(5)
      let name = try await caller.create(encounter(of: patient, "arrived", start))
      let read = try await caller.get(name)
      #expect(read["period"]?["start"]?.string == start)
      let updated = try #require(read["meta"]?["lastUpdated"]?.string.flatMap { Instant($0) })
      #expect(try updated > #require(Instant(hoursAgo(1))))
    }
  }

  @Test("A transaction with conditions stores everything once, however often it is sent", arguments: [true, false])
  func conditions(isVerified: Bool) async throws {
    func identified(_ resource: JSONValue, _ value: String) -> JSONValue {
      resource.with("identifier", [["system": "https://ward.example/id", "value": .string(value)]])
    }
    let visit = identified(encounter(of: "urn:uuid:1", "finished", "2021-03-01"), "v1")
    let pulse = Sample.observation(of: "urn:uuid:1", in: "Encounter?identifier=https://ward.example/id|v1")
    let entries = [
      entry(identified(pulse, "o1"), unless: "identifier=https://ward.example/id|o1"),
      entry(
        try isVerified ? Sample.patient(number) : unverified, at: "urn:uuid:1",
        unless: "identifier=\(Sample.nhs)|\(number)"),
      entry(visit, unless: "Encounter?identifier=v1"), entry(identified(visit, "v2"), unless: "identifier=v2"),
    ]
    let id = "x-request-id: \(Identifier.random())"
    let first = try await stored(caller.transaction(entries + [entry(pulse)], id))
    #expect(first.allSatisfy { $0.status == "201 Created" })
    let repeated = try await stored(caller.transaction(entries + [entry(pulse)], id))
    #expect(repeated.map(\.name) == first.map(\.name) && repeated.map(\.status) == first.map(\.status))
    let again = try await stored(caller.transaction(entries))
    #expect(again.map(\.name) == first.prefix(4).map(\.name) && again.allSatisfy { $0.status == "200 OK" })
    let later = Sample.observation(of: first[1].name, in: "Encounter?identifier=v1")
    let added = try await caller.create(later)
    #expect(
      try await Set(caller.find("Observation?encounter=\(first[2].name)")) == [first[0].name, first[4].name, added])
    let nowhere = later.with("encounter", ["reference": "Encounter?identifier=v3"])
    #expect(try await caller.send("POST", "Observation", nowhere).status == 422)
    try await expectSoundStore()
  }

  @Test("A condition never matches on the record of another patient than its entry names")
  func conditionOfAnotherPatient() async throws {
    let one = try await caller.create(Sample.patient(number))
    let other = try await caller.create(Sample.patient("9434765870", family: "Price"))
    let pulse = Sample.observation(of: one).with("identifier", [["value": "o1"]])
    _ = try await caller.create(pulse)
    let foreign = entry(pulse.with("subject", ["reference": .string(other)]), unless: "identifier=o1")
    let own = entry(try Sample.patient(number), unless: "identifier=\(number)")
    for first in [entry(Sample.observation(of: one)), own] {
      #expect(try await caller.transaction([first, foreign]).verdict == "400 not-served", "it needs a system")
    }
    for (digits, status) in [(number, 200), ("9434765870", 422), ("9000000009", 422)] {
      let subject: JSONValue = [
        "reference": .string(one), "identifier": ["system": .string(Sample.nhs), "value": .string(digits)],
      ]
      let answer = try await caller.send("POST", "Observation?identifier=o1", pulse.with("subject", subject))
      #expect(answer.status == status)
    }
  }

  @Test("A conditional create finds what it has made, also a bare patient and a finding that was entered in error")
  func sentAgain() async throws {
    let bare: JSONValue = ["resourceType": "Patient", "identifier": [byNumber["identifier"] ?? [:]]]
    let patient = try #require(try await caller.send("POST", "Patient?identifier=\(number)", bare).json?.name)
    #expect(try await caller.send("POST", "Patient?identifier=\(number)", bare).status == 200)
    let crew: JSONValue = [["reference": "Practitioner?identifier=urn:staff|7", "identifier": ["value": "777"]]]
    let withdrawn = Sample.observation(of: patient).with("status", "entered-in-error")
      .with("identifier", [["value": "o1"]]).with("performer", crew)
    for status in [201, 200] {
      let answer = try await caller.send("POST", "Observation?identifier=o1", withdrawn)
      #expect(answer.status == status && answer.json?["performer"] == crew)
    }
  }

  @Test("A repeat gets its first answer although the number has come to mean nobody, or somebody in another nation")
  func numberThatMoves() async throws {
    let patient = try await caller.create(unverified)
    let (pulse, id) = (Sample.observation(of: "").with("subject", byNumber), "x-request-id: \(Identifier.random())")
    let first = try #require(try await caller.send("POST", "Observation", pulse, id).json?.name)
    try await caller.does("\(patient)/$correctNumber", ["number": "9434765870", "isVerified": true])
    #expect(try await caller.send("POST", "Observation", pulse, id).json?.name == first)
    try await caller.does("Patient/$registerPatient", ["nation": "wales", "patient": Sample.patient(number)])
    #expect(try await caller.send("POST", "Observation", pulse, id).json?.name == first)
  }

  @Test("A search that is not served stays in a member that does not say whose a resource is")
  func keptSearch() async throws {
    let pulse = Sample.observation(of: try await caller.create(Sample.patient(number)))
    let focus: JSONValue = [["reference": "Observation?code=1234"]]
    let name = try await caller.create(pulse.with("focus", focus))
    let unmatched: JSONValue = [["reference": "Observation?identifier=none"]]
    #expect(try await caller.send("PUT", name, caller.get(name).with("focus", unmatched)).json?["focus"] == unmatched)
    for member in ["subject", "encounter"] {
      #expect(
        try await caller.send("POST", "Observation", pulse.with(member, ["reference": "Patient?name=x"])).status == 422)
    }
  }

  @Test("Of rival conditional creates only one stores, and a deleted match does not block the next")
  func rivals() async throws {
    func race(_ resource: JSONValue, _ condition: String) async throws -> String {
      let (caller, type) = (try caller, resource["resourceType"]?.string ?? "")
      let answers = try await withThrowingTaskGroup(of: FHIRCaller.Answer.self) { group in
        for _ in 0..<8 {
          group.addTask { try await caller.send("POST", type, resource, "if-none-exist: \(condition)") }
        }
        return try await group.reduce(into: []) { $0.append($1) }
      }
      #expect(answers.map(\.status).sorted() == Array(repeating: 200, count: 7) + [201])
      #expect(Set(answers.map { $0.json?.name }).count == 1)
      return try #require(answers[0].json?.name)
    }
    let patient = try await race(unverified, "identifier=\(number)")
    let visit = encounter(of: patient, "arrived", nil).with("identifier", [["value": "v1"]])
    let first = try await race(visit, "identifier=v1")
    #expect(try await caller.send("DELETE", first).status == 200)
    let next = try await caller.send("POST", "Encounter?identifier=v1", visit)
    #expect(next.status == 201 && next.json?.name != first)
  }

  @Test("Entries find each other by relative references, by their ids and in a narrative")
  func linksBetweenEntries() async throws {
    let narrative = #"<div xmlns="http://www.w3.org/1999/xhtml"><a href="urn:uuid:2">urn:uuid:2</a></div>"#
    let pulse = Sample.observation(of: "Patient/p1", in: "Encounter/e1")
      .with("text", ["status": "generated", "div": .string(narrative)])
      .with("performer", [["reference": "Practitioner?identifier=https://ward.example/staff|7"]])
    let answer = try await caller.transaction(
      [
        entry(try Sample.patient(number), at: "https://ward.example/fhir/Patient/p1"),
        entry(encounter(of: "https://ward.example/fhir/Patient/p1", "arrived", nil).with("id", "e1"), at: "urn:uuid:2"),
        entry(pulse, at: "https://ward.example/fhir/Observation/o1"),
      ], "prefer: return=representation")
    let names = try stored(answer).map(\.name)
    let made = try #require(answer.json?["entry"]?[2]?["resource"])
    #expect(made["subject"]?["reference"]?.string == names[0] && made["encounter"]?["reference"]?.string == names[1])
    #expect(made["text"]?["div"]?.string?.contains(#"href="\#(names[1])">urn:uuid:2<"#) == true)
    #expect(made["performer"]?[0]?["identifier"]?["value"] == "7" && made["performer"]?[0]?["reference"] == nil)
    #expect(try await stored(caller.transaction([])).isEmpty)
  }

  @Test("A wrong check digit in a finding's code warns, and an operation refuses it")
  func doubtfulCodes() async throws {
    let patient = try await caller.create(Sample.patient(number))
    let code: JSONValue = ["coding": [["system": "http://snomed.info/sct", "code": "364075004"]]]
    let answer = try await caller.send("POST", "Observation", Sample.observation(of: patient).with("code", code))
    #expect(answer.status == 201 && answer.headers["x-warning"] == "doubtful-code")
    let allergy: JSONValue = [
      "resourceType": "AllergyIntolerance", "patient": ["reference": .string(patient)], "code": code,
    ]
    #expect(try await caller.call("\(patient)/$recordAllergy", ["allergy": allergy]).status == 422)
  }

  @Test("A repeat may have its members in another order, and only a long id may be no UUID")
  func repeats() async throws {
    let pulse = Sample.observation(of: try await caller.create(Sample.patient(number)))
    let reordered = JSONValue.object(try #require(pulse.members).reversed())
    for id in ["x-request-id: \(Identifier.random())", "x-request-id: ward-7-2026-req-17"] {
      let first = try await caller.send("POST", "Observation", pulse, id)
      let again = try await caller.send("POST", "Observation", reordered, id)
      #expect(first.status == 201 && again.headers["x-repeat"] == "true" && again.json?.name == first.json?.name)
      let other = try await caller.send("POST", "Observation", pulse.with("status", "amended"), id)
      #expect(other.status == (id.hasSuffix("req-17") ? 201 : 409))
    }
    #expect(try await caller.send("POST", "Observation", pulse, "x-request-id: 17").status == 422)
    let name = try await caller.create(pulse)
    let amended = try await caller.get(name).with("status", "amended")
    for _ in 0..<2 {
      let answer = try await caller.send(
        "PUT", name, amended, #"if-match: W/"1", W/"7""#, "x-request-id: ward-7-2026-put-1")
      #expect(answer.status == 200 && answer.headers["etag"] == #"W/"2""#)
    }
    let (id, opening) = (Identifier.random(), Sample.opening())
    #expect(try await caller.call("Encounter/$openEncounter", opening, as: id).status == 200)
    let turned = opening.with("encounter", .object(try #require(Sample.encounter.members).reversed()))
    #expect(try await caller.call("Encounter/$openEncounter", turned, as: id).headers["x-repeat"] == "true")
  }
}
