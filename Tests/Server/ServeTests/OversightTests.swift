import QuartetBase
import QuartetClient
import QuartetFHIR
import QuartetHTTP
import QuartetJSON
import QuartetModel
import QuartetRights
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetEncounters
@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("Who has looked, and break-glass")
struct OversightTests {
  private let keyspaces = Nation.allCases.map { MemoryKeyspace("\($0)") }
  private let store: StoreContext
  private let oversight: AccessRecorder
  private let number = "9434765919"

  init() throws {
    store = EncounterStore(secrets: .encryptedDevelopment) { [keyspaces] in keyspaces[Int($0.rawValue) - 1] }.context
    let server = Caller(try #require(Principal("a/service/serve")))
    let pass = AuthenticatedCaller(caller: server, rules: AccessRules(grants: ["a/service/serve": ["serve"]]))
    oversight = AccessRecorder(store.guarded(by: pass))
  }

  private var caller: FHIRCaller { get throws { try .with(role: "records", on: store, oversight: oversight) } }

  private func call(isRestricted: Bool, at service: String = "england/X26") async throws
    -> (patient: String, encounter: String, task: String, pulse: String)
  {
    let label: JSONValue? =
      isRestricted
      ? ["security": [["system": "http://terminology.hl7.org/CodeSystem/v3-Confidentiality", "code": "R"]]] : nil
    let patient = try await caller.create(Sample.patient(number).with("meta", label))
    let opening = Sample.opening(at: service).with("newPatient", nil).with("patient", .string(patient))
    let encounter = try await caller.does("Encounter/$openEncounter", opening).reference("encounter")
    let task = try await caller.does("\(encounter)/$requestAmbulance", Sample.ambulance("C2")).reference("task")
    return (patient, encounter, task, try await caller.create(Sample.observation(of: patient, in: encounter)))
  }

  private func reads(of name: String) async throws -> [RecordedAccess] {
    try await store.accesses(to: #require(ResourceID(String(name.trimmingPrefix("Patient/"))))).filter(\.isRead)
  }

  @Test("Each way to read is recorded for the patient, a queue for everybody, and only auditors may list that")
  func recording() async throws {
    let (patient, encounter, task, pulse) = try await call(isRestricted: false)
    let paths = [
      patient, "\(pulse)/_history", "\(task)/_history/1", "\(encounter)/$everything",
      "AllergyIntolerance?patient=\(patient)",
      "Patient?identifier=\(number)",
    ]
    for (place, path) in paths.enumerated() {
      #expect(try await caller.send("GET", path, nil, "x-purpose: p\(place)").status == 200)
    }
    #expect(
      try await caller.send("POST", "Patient?identifier=\(number)", Sample.patient(number), "x-purpose: p6").status
        == 200)
    #expect(try await caller.find("Task?dispatch-queue=england/RX6") == [task])
    #expect(try await reads(of: patient).isEmpty, "an answer does not wait for its record")
    try await oversight.log.flush(timeout: .seconds(60))
    #expect(try await Set(reads(of: patient).map(\.purpose)) == Set((0...6).map { "p\($0)" }))
    #expect(try await reads(of: "everybody").flatMap(\.subjects) == ["Task?dispatch-queue=england/RX6"])

    let events = try await FHIRCaller.with(role: "auditor", on: store).get("AuditEvent?patient=\(patient)").elements(
      "entry")
    #expect(Set(events.map { $0["resource"]?["action"] }) == ["R", "E"])
    for event in events { #expect(ResourceValidator().validate(event["resource"] ?? [:]).errors.isEmpty) }
    #expect(
      try await FHIRCaller.with(role: "call-handling", on: store).send("GET", "AuditEvent?patient=\(patient)").status
        == 403)
  }

  @Test("Care gets a restricted patient's allergies without a reason while its work is open, and that is logged")
  func safetySummary() async throws {
    let (patient, encounter, task, _) = try await call(isRestricted: true)
    for name in ["latex", "penicillin"] {
      try await caller.does("\(patient)/$recordAllergy", ["allergy": R4.AllergyIntolerance(to: nil, text: name).json])
    }
    let item = try await caller.does("\(encounter)/$issuePrescription", Sample.prescription(1)).reference("resource")
    let path = "\(encounter)/$safetySummary"
    let guarded = try await caller.send("GET", path, nil, "x-purpose: dispatch")
    #expect(guarded.values("allergy").count == 2 && guarded.values("medicine").isEmpty)
    #expect(guarded.values("unread").map { $0["code"] } == ["alerts", "medicines", "calls"])
    let opened = try await caller.send("GET", path, nil, "x-break-glass: overdose")
    #expect(opened.references("medicine") == [item] && opened.values("unread").isEmpty)
    #expect(try await FHIRCaller.with(role: "auditor", on: store, oversight: oversight).send("GET", path).status == 403)

    try await caller.does("\(task)/$standDown", ["reason": "not needed"])
    try await caller.does("\(encounter)/$cancelEncounter", ["reason": "hung up"])
    #expect(try await caller.send("GET", path).verdict == "403 restricted")
    #expect(try await caller.send("GET", "\(item)/$safetySummary").values("allergy").count == 2)
    try await caller.does("\(item)/$recordDispense", ["pharmacy": "FH542", "isWhole": false, "quantity": ["value": 3]])
    let list = try await caller.send("GET", "MedicationRequest?pharmacy=FH542")
    #expect(["latex", "penicillin", "allergy-status", "part: 3"].allSatisfy(list.text.contains))
    for answer in [guarded, opened, list] { #expect(ResourceValidator().validate(answer.json ?? [:]).errors.isEmpty) }
    try await oversight.log.flush(timeout: .seconds(60))
    #expect(try await reads(of: patient).contains { $0.purpose == "dispatch" })
  }

  @Test("A Binary is guarded while its patients are unknown, and if any document that uses it is restricted")
  func binaries() async throws {
    let restricted = try await call(isRestricted: true).patient
    let ordinary = try await caller.create(R4.Patient(unknown: nil).json)
    func status(afterStoring resource: JSONValue, in nation: Nation = .england) async throws -> Int {
      let request = Request(
        by: Agent(user: "import", role: "", organisation: "", software: ""), at: .now, deadline: .seconds(600))
      try await store.perform(StoreResources(at: nation, [resource]), as: request)
      return try await caller.send("GET", "Binary/letter").status
    }
    func document(_ id: String, of patient: String) -> JSONValue {
      [
        "resourceType": "DocumentReference", "id": .string(id), "status": "current",
        "subject": ["reference": .string(patient)], "content": [["attachment": ["url": "Binary/letter"]]],
      ]
    }
    #expect(
      try await status(afterStoring: [
        "resourceType": "Binary", "id": "letter", "contentType": "text/plain", "data": "aGk=",
      ]) == 403)
    #expect(try await status(afterStoring: document("1", of: ordinary)) == 200)
    #expect(try await status(afterStoring: document("2", of: restricted), in: .wales) == 403)
    #expect(try await !caller.send("GET", "Binary?_id=letter").text.contains("aGk="))
    // Delete the `quartet/of/@` index rows, which earlier releases did not write. A rebuild must add them.
    keyspaces[2].damage([.delete(KeyRange(prefix: Key("quartet/of/@")), wantsPrevious: false)])
    keyspaces[0].damage([.delete(KeyRange(prefix: Key("quartet/of/@")), wantsPrevious: false)])
    #expect(try await status(afterStoring: document("3", of: ordinary)) == 403)
    #expect(try await store.rebuildIndexes().mended == 3)
    #expect(try await caller.send("GET", "Binary/letter", nil, "x-break-glass: court order").status == 200)
    #expect(try await reads(of: restricted).contains { $0.subjects == ["Binary/letter"] })
  }

  @Test("No read shows a restricted record without a reason, and one with a reason is on record before its answer")
  func guarding() async throws {
    let (patient, encounter, task, pulse) = try await call(isRestricted: true)
    let queue = try await caller.send("GET", "Task?dispatch-queue=england/RX6&_include=*")
    #expect(queue.text.contains("bandstand") && !queue.text.contains("Okafor"))
    let place = try #require(queue.json?.entries.first { $0.hasPrefix("Location/") })
    #expect(try await caller.get(place).text().contains("bandstand"))
    let whileOpen = try await keyspaces[0].get("any").revision.rawValue
    try await caller.does("\(task)/$standDown", ["reason": "not needed"])
    let refused = [
      place, "\(task)/_history/1",
      patient, pulse, task, "\(encounter)/_history", "\(patient)/_history/1", "Observation?patient=\(patient)&code=x",
    ]
    for path in refused {
      for header in ["x-break-glass:  ", "x-max-age-ms: 1000"] {
        #expect(try await caller.send("GET", path, nil, header).verdict == "403 restricted", "\(path)")
      }
    }
    let masked = [
      "Encounter?open-at=england/X26&class=EMER&_sort=date",
      "Task?dispatch-queue=england/RX6&_include=*&_page=0.\(whileOpen).0.0.0",
      "\(patient)/$everything", "\(encounter)/$everything", "Patient?identifier=\(number)",
      "Observation?encounter=\(encounter)",
      "Task?encounter=\(encounter)&_include=*", "Task?_id=\(task)&_include=Task:location",
    ]
    for path in masked {
      let found = try await caller.get(path).elements("entry").filter { $0["search"]?["mode"] != "outcome" }
      #expect(!found.isEmpty, "\(path)")
      for resource in found.compactMap({ $0["resource"] }) {
        #expect(resource["meta"]?.members?.map(\.name) == ["security"], "\(path)")
        #expect(ResourceValidator().validate(resource).errors.isEmpty && !resource.text().contains("reference"))
      }
    }
    #expect(
      try await !caller.send("POST", "Patient?identifier=\(number)", Sample.patient(number)).text.contains("Okafor"))
    #expect(oversight.breakGlassCount == 0)

    for path in refused + masked {
      let answer = try await caller.send("GET", path, nil, "x-break-glass: unconscious%2C caf%C3%A9")
      #expect(answer.status == 200 && !answer.text.contains("suppressed"), "\(path)")
    }
    #expect(
      try await Set(reads(of: patient).compactMap(\.breakGlass)) == ["unconscious, café"]
        && oversight.breakGlassCount > 0)
  }

  @Test("A resource that gives only the number is guarded, and so is one whose patient's record is damaged")
  func doubtfulOwners() async throws {
    let (patient, encounter, _, _) = try await call(isRestricted: true)
    let subject: JSONValue = ["identifier": ["system": .string(Sample.nhs), "value": .string(number)]]
    let imported = Sample.observation(of: "").with("subject", subject).with("id", "o1")
    let agent = Agent(user: "import", role: "", organisation: "", software: "")
    try await store.perform(
      StoreResources(at: .england, [imported]), as: Request(by: agent, at: #require(Instant("2026-01-10T09:00:00Z"))))
    #expect(try await caller.send("GET", "Observation/o1").status == 403)
    keyspaces[0].damage([.put(key: Key("r/\(patient)"), value: "junk", wantsPrevious: false)])
    #expect(try await caller.send("GET", encounter).status == 403)
  }

  @Test("If the patient's nation is silent, a read needs a reason, but the queue keeps its address")
  func silentNation() async throws {
    let (patient, encounter, _, _) = try await call(isRestricted: true, at: "wales/RT4")
    try await caller.does(
      "\(encounter)/$requestAmbulance", Sample.ambulance("red").with("service", "wales/RT4").with("need", "second"))
    keyspaces[0].intercept { _ in .refused }
    #expect(try await caller.send("GET", encounter).status == 503)
    #expect(try await caller.get("Task?dispatch-queue=wales/RT4&_include=Task:location").text().contains("bandstand"))
    #expect(try await caller.get("Encounter?_id=\(encounter)").text().contains("REDACTED"))
    #expect(try await caller.send("GET", encounter, nil, "x-break-glass: urgent").status == 200)
    keyspaces[0].intercept(nil)
    try await oversight.log.flush(timeout: .seconds(60))
    #expect(try await Set(reads(of: patient).map(\.isUnchecked)) == [true])
  }

  @Test("Reads go on while the writes of their record hang")
  func hangingRecord() async throws {
    let (patient, _, _, _) = try await call(isRestricted: false)
    let (arrivals, arrival) = AsyncStream<Void>.makeStream()
    let (hanging, release) = AsyncStream<Never>.makeStream()
    keyspaces[0].intercept { call in
      guard case .write = call else { return .normal }
      arrival.yield()
      for await _ in hanging {}
      return .normal
    }
    #expect(try await caller.send("GET", patient, nil, "x-purpose: first").status == 200)
    async let flushed: Void = oversight.log.flush(timeout: .seconds(60))
    for await _ in arrivals { break }
    #expect(try await caller.send("GET", patient, nil, "x-purpose: second").status == 200)
    #expect(oversight.log.waitingCount == 2)
    keyspaces[0].intercept(nil)
    release.finish()
    try await flushed
    #expect(try await Set(reads(of: patient).map(\.purpose)) == ["first", "second"])
  }

  @Test("A page from before a retired key is gone, and says so")
  func pageOfRetiredKey() async throws {
    let (patient, encounter, _, _) = try await call(isRestricted: false)
    _ = try await caller.create(Sample.observation(of: patient, in: encounter))
    let next = try #require(try await caller.get("Observation?patient=\(patient)&_count=1").nextLink)
    let new = [UInt8](repeating: 7, count: 32)
    func desk(_ keys: [UInt8]...) throws -> StoreContext {
      let secrets = IndexKeys.development(with: try DataKeys(keys))
      return EncounterStore(secrets: secrets) { [keyspaces] in keyspaces[Int($0.rawValue) - 1] }.context
    }
    _ = try await desk(DataKeys.developmentKey, new).allowingEachRead(.seconds(60)).encrypt()
    let path = try #require(next.firstRange(of: "Observation?")).lowerBound
    let answer = try await FHIRCaller.with(role: "records", on: desk(new)).send("GET", String(next[path...]))
    #expect(answer.status == 410 && answer.text.contains("begin the search again"))
  }

  @Test("Nobody without the keys can confirm a guessed body by the id of its request")
  func keyedRequestIDs() throws {
    let request = HTTPRequest(method: .post, path: "/fhir/R4/Patient", headers: ["x-request-id": "1"])
    let other = IndexKeys(nations: (1...4).map { [UInt8](repeating: $0, count: 32) }, demographics: Array(0..<32))
    let ids = try [IndexKeys.development, other].map { secrets in
      let desk = EncounterStore(secrets: secrets) { [keyspaces] in keyspaces[Int($0.rawValue) - 1] }.context
      return try RequestContext(request: request, pass: nil, base: "", cluster: desk, timeout: .seconds(60)).requestID()
    }
    #expect(ids[0] != ids[1])
  }

  @Test("A call on the board asks for the reason, and is recorded for its patient")
  func board() async throws {
    let (patient, _, task, _) = try await call(isRestricted: true)
    func details(_ headers: HTTPHeaders) async throws -> JSONValue {
      let request = HTTPRequest(method: .get, path: "/board/call", headers: headers)
      let call = RequestContext(
        request: request, pass: nil, base: "", cluster: store, timeout: .seconds(60), oversight: oversight)
      return try await CallDetailsBuilder(call).json(
        of: #require(ResourceID(String(task.dropFirst(5)))), near: .england)
    }
    let closed = try await details([:])
    #expect(
      closed["is_glass_broken"] == false && !closed.text().contains("Okafor") && closed.text().contains("bandstand"))
    #expect(try await details(["x-break-glass": "crew asks"]).text().contains("Okafor"))
    #expect(try await Set(reads(of: patient).map(\.breakGlass)) == [nil, "crew asks"])
  }

  @Test(
    "A warning names its substance in an extension alone, which is recorded, and guarded only in a search",
    arguments: [false, true])
  func substance(isRestricted: Bool) async throws {
    let (patient, encounter, _, _) = try await call(isRestricted: isRestricted)
    try await caller.does("\(patient)/$recordAllergy", ["allergy": R4.AllergyIntolerance(to: nil, text: "latex").json])
    let issued = try await caller.call("\(encounter)/$issuePrescription", Sample.prescription(1))
    let warning = try #require(issued.values("warning").first { $0["code"] == "allergy" })
    #expect(warning["extension"]?[0]?["valueString"] == "latex")
    let parameter = issued.json?["parameter"]?.array?.first { $0["valueCoding"] == warning }
    #expect(parameter?["extension"]?[0]?["valueCode"] == "danger")
    #expect(issued.headers["x-warning-level"]?.contains("allergy: danger") == true)
    #expect(!"\(issued.headers) \(warning["display"] ?? "")".contains("latex"))
    let possible = try await caller.create(Sample.patient(number).with("identifier", nil))
    let entries = try await caller.get("AllergyIntolerance?patient=\(possible)").elements("entry")
    let issue = entries.first?["resource"]?["issue"]?.array?.first {
      $0["details"]?["coding"]?[0]?["code"] == "possible-allergy"
    }
    #expect(issue?["details"]?["extension"]?[0]?["valueCode"] == "danger")
    #expect(
      entries.map { $0["search"]?["mode"] } == ["outcome"] && entries.first?.text().contains("latex") == !isRestricted)
    try await oversight.log.flush(timeout: .seconds(60))
    #expect(try await !reads(of: patient).isEmpty)
  }

  @Test("A pharmacy's list shows Flags as the summary does, or says that they are withheld", arguments: [false, true])
  func pharmacyFlags(isRestricted: Bool) async throws {
    let (patient, encounter, _, _) = try await call(isRestricted: isRestricted)
    let flag: JSONValue = [
      "resourceType": "Flag", "id": "f1", "status": "active", "code": ["text": "Collect in person"],
      "subject": ["reference": .string(patient)],
    ]
    try await store.perform(
      StoreResources(at: .england, [flag]),
      as: Request(by: Agent(user: "u", role: "", organisation: "", software: "s"), at: .now))
    try await caller.does("\(encounter)/$issuePrescription", Sample.prescription(1))
    let path = "MedicationRequest?pharmacy=FH542"
    let list = try await caller.send("GET", path).text
    #expect(list.contains("Collect in person") == !isRestricted && list.contains("Not all alerts") == isRestricted)
    #expect(try await caller.send("GET", path, nil, "x-break-glass: asked").text.contains("Collect in person"))
    let pharmacist = try await FHIRCaller.with(role: "prescribing", on: store, oversight: oversight).send("GET", path)
      .text
    #expect(pharmacist.contains("Collect in person") == !isRestricted && !pharmacist.contains("safety-reader"))
    try await oversight.log.flush(timeout: .seconds(60))
    #expect(try await reads(of: patient).contains { $0.subjects.contains("the Flags") })
  }

  @Test("After a call handler's link, a pharmacy is shown the right patient")
  func relinked() async throws {
    let (wrong, encounter, _, _) = try await call(isRestricted: false)
    _ = try await caller.send("GET", encounter, nil, "x-purpose: the call")
    _ = try await caller.send("GET", wrong, nil, "x-purpose: the stranger")
    try await oversight.log.flush(timeout: .seconds(60))
    let right = try await caller.create(Sample.patient("9434765870", family: "Other"))
    let item = try await caller.does("\(encounter)/$issuePrescription", Sample.prescription(1)).reference("resource")
    try await FHIRCaller.with(role: "call-handling", on: store).does(
      "\(encounter)/$linkPatient", ["patient": .string(right), "reason": "a namesake"])
    #expect(try await reads(of: right).compactMap(\.purpose) == ["the call"])
    for path in [item, "MedicationRequest?encounter=\(encounter)&_include=MedicationRequest:patient"] {
      let text = try await FHIRCaller.with(role: "prescribing", on: store).get(path).text()
      #expect(text.contains(right) && text.contains("relinked") && !text.contains(wrong))
    }
  }

  @Test(
    "A change that may lift a restriction needs a reason, and the log finds it",
    arguments: ["label", "name", "number", "trace", "merge", "link"])
  func lifting(way: String) async throws {
    let (patient, _, _, _) = try await call(isRestricted: true)
    let details = try Sample.patient(number).with("identifier", nil)
    let opened = try await caller.does("Encounter/$openEncounter", Sample.opening().with("newPatient", details))
    let (second, encounter) = try (opened.reference("patient"), opened.reference("encounter"))
    let stranger = try await caller.create(Sample.patient("9434765870", family: "Other", born: "1990-01-01"))
    func put(_ name: String, _ json: JSONValue, _ header: String) async throws -> RawHTTP.Answer {
      try await caller.send("PUT", name, json.with("id", .string(String(name.dropFirst(8)))), "if-match: *", header)
    }
    func change(_ header: String) async throws -> RawHTTP.Answer {
      switch way {
      case "label": try await put(patient, Sample.patient(number).with("meta", ["security": [["code": "N"]]]), header)
      case "name": try await put(second, details.with("name", nil), header)
      case "trace": try await put(second, Sample.patient("9990000018"), header)
      case "merge": try await caller.call("\(second)/$mergePatients", ["survivor": .string(stranger)], [header])
      case "number":
        try await caller.call("\(patient)/$correctNumber", ["number": "9990000018", "isVerified": true], [header])
      default: try await caller.call("\(encounter)/$linkPatient", ["patient": .string(stranger)], [header])
      }
    }
    #expect(
      try await put(patient, Sample.patient(number).with("telecom", [["value": "1"]]), "x-purpose: a").status == 200)
    #expect(try await change("x-purpose: a").verdict == "403 restricted")
    #expect(try await caller.send("GET", encounter).status == 403)
    #expect(try await change("x-break-glass: she asked").status == 200)
    let events = try await caller.get("AuditEvent?patient=\(patient)&purpose=BTG")
    #expect(events.text().contains("she asked") && events.text().contains("was lifted") == (way == "label"))
    #expect(try await caller.get(#require(events.entries.first)) == events["entry"]?[0]?["resource"])
    #expect(try await caller.find("AuditEvent?agent=a/service/desk&outcome=4").count == 1)
    #expect(try await caller.find("AuditEvent?date=lt2020").isEmpty)
  }

  @Test("Refusals are logged at a bounded rate, however many names they come under")
  func refusals() {
    for _ in 0..<500 { oversight.noteRefusal(of: CallerName(Principal("b/token/one")), "a cause") }
    #expect(oversight.log.waitingCount == 1)
    for number in 0..<500 {
      oversight.noteRefusal(of: CallerName(Principal("b/token/one")), user: "\(number)", "a cause")
    }
    #expect(oversight.log.waitingCount == 60)
    for number in 0..<500 { oversight.noteRefusal(of: CallerName(Principal("b/service/s\(number)")), "a cause") }
    #expect(oversight.log.waitingCount == 120)
  }

  @Test("A call's own record is guarded after a link, even with a wrong detail, and so is one of very many")
  func looseRecords() async throws {
    let details = try Sample.patient(number).with("identifier", nil)
    var second = ""
    for _ in 0..<70 { second = try await caller.create(details) }
    let patient = try await caller.does(
      "Patient/$registerPatient", ["nation": "wales", "patient": details.with("meta", ["security": [["code": "R"]]])]
    ).reference("resource")
    #expect(try await caller.send("GET", second).status == 403)
    let misheard = details.with("birthDate", "1962-04-02").with("address", nil)
    let opened = try await caller.does("Encounter/$openEncounter", Sample.opening().with("newPatient", misheard))
    #expect(try await caller.send("GET", opened.reference("patient")).status == 200)
    try await caller.does("\(opened.reference("encounter"))/$linkPatient", ["patient": .string(patient)])
    #expect(try await caller.send("GET", opened.reference("patient")).status == 403)
    let auditor = try FHIRCaller.with(role: "auditor", on: store, oversight: oversight)
    #expect(try await auditor.send("GET", "Encounter?open-at=england/X26&class=EMER").status == 403)
  }

  @Test("A restriction that a merge has brought is lifted on the record that stayed")
  func liftedAfterMerge() async throws {
    let (duplicate, encounter, _, _) = try await call(isRestricted: true)
    let survivor = try await caller.create(Sample.patient(number).with("identifier", nil))
    try await caller.does("\(duplicate)/$mergePatients", ["survivor": .string(survivor)])
    #expect(try await caller.send("GET", encounter).status == 403)
    let stored = try #require(try await caller.send("GET", survivor, nil, "x-break-glass: a mistake").json)
    let lifted = stored.with("meta", ["security": [["code": "N"]]])
    #expect(try await caller.send("PUT", survivor, lifted, "if-match: *", "x-break-glass: a mistake").status == 200)
    #expect(try await caller.send("GET", encounter).status == 200)
  }

  @Test("The log has its own readers, and the user and type of a refused request but not its id")
  func readersAndRefusals() async throws {
    let patient = try await call(isRestricted: false).patient
    _ = try await caller.get("AuditEvent?patient=\(patient)")
    for type in ["Task", "MedicationRequest"] {
      var request = HTTPRequest(method: .get, path: "/fhir/R4/\(type)/secret")
      request.headers.set("x-actor", "eve")
      oversight.noteRefusal(in: .text(.forbidden, ""), to: request, of: CallerName(Principal("b/token/one")))
    }
    try await oversight.log.flush(timeout: .seconds(60))
    #expect(try await reads(of: "everybody").flatMap(\.subjects) == ["the access log of \(patient)"])
    let refusals = try await caller.get("AuditEvent?agent=eve&outcome=4").text()
    #expect(refusals.contains("GET Task") && refusals.contains("GET MedicationRequest") && !refusals.contains("secret"))
  }
}
