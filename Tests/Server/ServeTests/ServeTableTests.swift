import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

/// Runs operations and searches, and records their names so that the test can check its coverage.
private final class TableWalk {
  let caller: FHIRCaller
  private(set) var operations: Set<String> = []
  private(set) var searches: Set<String> = []

  /// The keyspaces behind the caller, if they are in memory.
  private let keyspaces: [MemoryKeyspace]

  init(_ caller: FHIRCaller, on keyspaces: [MemoryKeyspace] = []) {
    self.caller = caller
    self.keyspaces = keyspaces
  }

  /// Alters a request's stored result and repeats the request. Each alteration must show in the response, which proves
  /// that no field is dropped.
  private func expectWholeAnswer(_ path: String, _ values: JSONValue, _ id: Identifier) async throws {
    let key = Key("rq/\(id.hex)")
    for keyspace in keyspaces {
      guard let record = keyspace.rows.first(where: { $0.key == key })?.value?.bytes else { continue }
      func answer(from bytes: [UInt8]) async throws -> String {
        keyspace.damage([.put(key: key, value: Value(bytes), wantsPrevious: false)])
        defer { keyspace.damage([.put(key: key, value: Value(record), wantsPrevious: false)]) }
        let answer = try await caller.call(path, values, as: id)
        #expect(answer.status == 200, "\(path): \(answer.text)")
        return answer.text
      }
      #expect(try await answer(from: RecordVariants.withWarning(record)).contains("a planted text"), "\(path)")
      // Skip hand-overs: their stored result names the ended task, but the response names its successor.
      guard !path.hasSuffix("$mutualAid") else { return }
      let plain = try await answer(from: record)
      for (member, variant) in try RecordVariants.withOtherResults(record) {
        #expect(try await answer(from: variant) != plain, "\(path) drops \(member)")
      }
    }
  }

  /// Sends an operation twice with the same request id, to check that it is idempotent.
  @discardableResult
  func run(_ path: String, _ values: JSONValue = [:], _ headers: String..., at place: SourceLocation = #_sourceLocation)
    async throws -> RawHTTP.Answer
  {
    let id = Identifier.random()
    let (first, again) = (
      try await caller.call(path, values, as: id, headers), try await caller.call(path, values, as: id, headers)
    )
    try #require(
      first.status == 200 && again.status == 200, "\(path): \(first.text) \(again.text)", sourceLocation: place)
    func results(_ answer: RawHTTP.Answer) -> [JSONValue]? {
      answer.json?["parameter"]?.array?.filter { $0["name"] != "warning" }
    }
    #expect(results(first) == results(again), sourceLocation: place)
    #expect(first.headers["x-repeat"] == nil && again.headers["x-repeat"] == "true", "\(path)", sourceLocation: place)
    try await expectWholeAnswer(path, values, id)
    operations.insert(String(path.split(separator: "$").last ?? ""))
    return first
  }

  func expect(_ query: String, finds names: [String], at place: SourceLocation = #_sourceLocation) async throws {
    #expect(
      try await caller.find(query, at: place).sorted() == names.sorted() && !names.isEmpty, "\(query)",
      sourceLocation: place)
    let parts = query.split(separator: "?")
    for item in parts[1].split(separator: "&") { searches.insert("\(parts[0]) \(item.prefix { $0 != "=" })") }
  }

  /// Stores a bare resource of every type that is searched by patient, and finds each.
  func typesInRecord(in store: EncounterStore<some KeyValueStore>) async throws {
    let patient = try await caller.create(R4.Patient(unknown: nil).json)
    let agent = Agent(user: "u", role: "", organisation: "", software: "s")
    for type in SearchDefinition.typesInRecord {
      let resource: JSONValue = [
        "resourceType": .string(type), "id": "bare", "subject": ["reference": .string(patient)],
      ]
      try await store.perform(StoreResources(at: .england, [resource]), as: Request(by: agent, at: .now))
      for name in SearchDefinition.all(of: type).map(\.parameters[0].name) where ["patient", "subject"].contains(name) {
        try await expect("\(type)?\(name)=\(patient)", finds: ["\(type)/bare"])
      }
    }
  }

  func patients() async throws -> String {
    let patient = try await run(
      "Patient/$registerPatient", ["nation": "england", "patient": Sample.patient("9434765919")]
    ).reference("resource")
    try await run(
      "\(patient)/$amendPatient", ["patient": caller.get(patient).with("telecom", [["value": "0113 496 0000"]])])
    let twin = try await caller.create(Sample.patient("9434765870").with("identifier", nil))
    try await run("\(twin)/$mergePatients", ["survivor": .string(patient)])
    try await run("\(patient)/$correctNumber", ["number": .string("\(Sample.nhs)|9434765870"), "isVerified": true])
    try await expect("Patient?identifier=\(Sample.nhs)|9434765870", finds: [patient])
    let match: JSONValue = [
      "resourceType": "Parameters", "parameter": [["name": "resource", "resource": try Sample.patient("9434765919")]],
    ]
    #expect(try await caller.send("POST", "Patient/$match", match).json?.entries.contains(patient) == true)
    return patient
  }

  func accessLog() async throws {
    let opening = try await run("Encounter/$openEncounter", Sample.opening(), "x-actor: nurse")
    try await run("\(opening.reference("encounter"))/$amendEncounter", ["note": "rang again"], "x-actor: clerk")
    let query = "AuditEvent?patient=\(try opening.reference("patient"))&action=E"
    let first = try await caller.get(query + "&_count=1")
    let next = try #require(first.elements("link").first { $0["relation"] == "next" }?["url"]?.string)
    let cursor = try #require(next.firstMatch(of: /_cursor=[^&]+/)).output
    let earlier = try await caller.find(query).filter { !first.entries.contains($0) }
    #expect(first.entries.count == 1 && earlier.count == 1)
    try await expect("\(query)&\(cursor)", finds: earlier)
    try await expect("\(query)&agent=nurse&outcome=0&date=ge2020", finds: caller.find("AuditEvent?agent=nurse"))
  }

  func call(of patient: String) async throws -> String {
    let call = try await run("Encounter/$openEncounter", Sample.opening()).reference("encounter")
    try await run("\(call)/$linkPatient", ["patient": .string(patient)])
    try await run("\(call)/$finishLink", [:])
    try await run("\(call)/$amendEncounter", ["complaint": "a fall", "note": "rang again"])
    try await run("\(call)/$correctEncounter", ["clinician": "the duty doctor", "reason": "misheard"])
    try await run("Encounter/$takeCall", ["service": "england/X27", "encounter": R4.Encounter(.virtual).json])
    let answers = R4.QuestionnaireResponse([("Is the person awake?", "yes")]).json
    let response = try await run("\(call)/$recordTriage", ["response": answers]).references("made")
    try await expect("QuestionnaireResponse?encounter=\(call)", finds: response)
    try await run(
      "\(call)/$setDisposition",
      ["disposition": Sample.outcome, "priority": "C2", "plan": R4.CarePlan(advice: "rest").json])
    try await expect(
      "CarePlan?encounter=\(call)", finds: caller.find("\(call)/$everything").filter { $0.hasPrefix("CarePlan") })
    try await run("\(call)/$moveEncounter", ["step": "attend"])
    try await run("\(call)/$transferCare", ["service": "england/RX6", "reason": "nearer"])
    for query in ["patient=\(patient)", "subject=\(patient.dropFirst(8))", "open-at=england/RX6"] {
      try await expect("Encounter?\(query)", finds: [call])
    }
    try await expect("Encounter?service-provider=england/RX6&_lastUpdated=ge2020", finds: [call])
    let allergy = try await run(
      "\(patient)/$recordAllergy",
      ["allergy": R4.AllergyIntolerance(to: nil, text: "nuts").json, "encounter": .string(call)]
    ).reference("resource")
    let plain = try await caller.create([
      "resourceType": "AllergyIntolerance", "code": ["text": "dust"], "patient": ["reference": .string(patient)],
    ])
    try await expect("AllergyIntolerance?encounter=\(call)", finds: [allergy])
    try await expect("AllergyIntolerance?patient=\(patient)", finds: [allergy, plain])
    try await run("\(allergy)/$endAllergy", ["status": "resolved", "reason": "outgrown"])
    try await expect("AllergyIntolerance?patient=\(patient)&clinical-status=active", finds: [plain])
    for type in ["Observation", "Condition", "Procedure"] {
      var finding = Sample.observation(of: patient, in: call).with("resourceType", .string(type))
      finding = finding.with("status", ["Observation": "final", "Procedure": "completed"][type])
      let made = try await caller.create(finding)
      for query in ["encounter=\(call)", "patient=\(patient)", "subject=\(patient)"] {
        try await expect("\(type)?\(query)", finds: [made])
      }
    }
    return call
  }

  func dispatch(for call: String) async throws {
    let referrals = try await caller.find("ServiceRequest?encounter=\(call)")
    let made = try await run("\(call)/$requestAmbulance", Sample.ambulance("C3"))
    let task = try made.reference("task")
    try await expect(
      "ServiceRequest?encounter=\(call)", finds: referrals + made.references("made", to: "ServiceRequest"))
    for query in [
      "encounter=\(call)", "dispatch-queue=england/RX6", "dispatch-queue=england/RX6&due-before=2099-01-01T00:00:00Z",
    ] {
      try await expect("Task?\(query)", finds: [task])
    }
    let raised = try await run("\(call)/$setDisposition", ["disposition": Sample.outcome, "priority": "C2"])
    #expect(raised.references("raisedTask") == [task])
    try await run("\(task)/$upgradePriority", ["priority": "C1", "reason": "worse"])
    try await run("\(task)/$downgradePriority", ["priority": "C2", "reason": "better"])
    try await run("\(task)/$releaseTask", ["lease": run("\(task)/$claimTask", ["holder": "desk 1"]).lease])
    let unit: JSONValue = "england/RX6/A1"
    try await run(
      "\(task)/$allocateUnit", ["unit": unit, "lease": run("\(task)/$claimTask", ["holder": "desk 2"]).lease])
    try await expect("Task?unit=england/RX6/A1", finds: [task])
    try await run("\(task)/$updateUnitStatus", ["unit": unit, "status": "mobile"])
    try await run("\(task)/$withdrawUnitStatus", ["unit": unit, "status": "mobile"])
    try await run("\(task)/$rejectTask", ["unit": unit, "reason": "a flat tyre"])
    let welsh = try await run("\(task)/$mutualAid", ["service": "wales/RT4", "reason": "nearer"]).reference("resource")
    try await run("\(welsh)/$standDown", ["reason": "walked in"])
  }

  func callbacks(for call: String) async throws {
    let request: JSONValue = ["provider": "england/Y01", "priority": "callback-1h"]
    let task = try await run("\(call)/$requestCallback", request).reference("task")
    try await run("\(task)/$moveCallback", ["provider": "england/Y02", "reason": "busy"])
    try await expect("Task?callback-queue=england/Y02", finds: [task])
    let lease = try await run("\(task)/$claimCallback", ["holder": "nurse"]).lease
    try await run(
      "\(task)/$putBackCallback", ["lease": lease, "due": .string("\(Instant.now)"), "reason": "no answer"])
    try await run(
      "\(task)/$completeCallback",
      ["lease": run("\(task)/$claimCallback", ["holder": "nurse"]).lease, "outcome": "advised"])
    try await run("\(run("\(call)/$requestCallback", request).reference("task"))/$cancelCallback", ["reason": "seen"])
  }

  private func patient(of call: String) async throws -> String {
    try #require(try await caller.get(call)["subject"]?["reference"]?.string)
  }

  func bookings(for call: String) async throws {
    let slots = try await run("Slot/$publishSlots", Sample.slots(3)).references("resource", to: "Slot")
    try await run("\(slots[2])/$withdrawSlot", ["reason": "closed"])
    let first = try await run("\(slots[0])/$bookAppointment", ["encounter": .string(call)]).reference("resource")
    let day = "Slot?service=england/2000099999&start=ge2099-01-10T00:00:00Z&start=lt2099-01-11T00:00:00Z"
    try await expect(day, finds: slots)
    try await expect(day + "&status=free", finds: [slots[1]])
    try await expect("Appointment?holds-slot=\(slots[0])", finds: [first])
    try await expect("Appointment?service=england/2000099999&date=ge2099-01-10T00:00:00Z", finds: [first])
    try await expect("Appointment?for-encounter=\(call)", finds: [first])
    try await expect("Appointment?patient=\(patient(of: call))", finds: [first])
    let second = try await run("\(first)/$rebookAppointment", ["slot": .string(slots[1]), "reason": "later"]).reference(
      "resource")
    try await run("\(second)/$cancelAppointment", ["reason": "better"])
    let third = try await run("\(slots[0])/$bookAppointment", ["encounter": .string(call)]).reference("resource")
    try await run("\(third)/$markAttendance", ["attendance": "arrived"])
  }

  func prescriptions(for call: String) async throws {
    let item = try await run("\(call)/$issuePrescription", Sample.prescription(1)).reference(
      "resource", to: "MedicationRequest")
    let patient = try await patient(of: call)
    let number =
      "group-identifier=\(Vocabulary.prescriptionNumber)|\(try Sample.prescriptionNumber(1).replacing("+", with: "%2B"))"
    for query in ["encounter=\(call)", "pharmacy=FH542", number, "patient=\(patient)", "subject=\(patient)"] {
      try await expect("MedicationRequest?\(query)", finds: [item])
    }
    let dispensed = try await run("\(item)/$recordDispense", ["pharmacy": "FH542"]).references(
      "resource", to: "MedicationDispense")
    try await expect("MedicationDispense?context=\(call)", finds: dispensed)
    try await run("\(dispensed[0])/$voidDispense", ["reason": "not handed over"])
    let supply = R4.MedicationDispense(of: nil, text: "Salbutamol").json
    let supplying: JSONValue = ["supply": supply, "pharmacy": "FH542", "encounter": .string(call)]
    let supplied = try await run("MedicationDispense/$recordSupply", supplying).reference("resource")
    try await run("\(supplied)/$voidDispense", ["reason": "not handed over"])
    let other = try await run("\(call)/$issuePrescription", Sample.prescription(2)).reference(
      "resource", to: "MedicationRequest")
    try await run("\(other)/$cancelPrescription", ["reason": "wrong dose"])
    let third = try await run("\(call)/$issuePrescription", Sample.prescription(3)).reference("resource")
    try await run("\(third)/$cancelItem", ["reason": "allergy"])
  }

  func ends(of call: String) async throws {
    let message = try await run("\(call)/$closeEncounter", ["outcome": Sample.outcome, "sendTo": "A83008"]).reference(
      "made")
    try await expect("Communication?outbox=england/pem", finds: [message])
    let messages = try await caller.find("\(call)/$everything").filter { $0.hasPrefix("Communication") }
    try await expect("Communication?encounter=\(call)", finds: messages)
    let lease = try await run("\(message)/$claimMessage", ["holder": "sender"]).lease
    try await run("\(message)/$putBackMessage", ["lease": lease, "due": "2020-01-01T00:00:00Z"])
    try await run(
      "\(message)/$acknowledgeMessage", ["lease": run("\(message)/$claimMessage", ["holder": "sender"]).lease])
    let waiting = try #require(try await caller.find("Communication?outbox=england/eps").first)
    try await run("\(waiting)/$giveUpMessage", ["reason": "by hand"])
    let second = try await run("\(call)/$reopenEncounter").reference("encounter")
    try await expect("Encounter?part-of=\(call)", finds: [second])
    try await run("\(second)/$cancelEncounter", ["reason": "hung up"])
    try await run("\(caller.open())/$markEnteredInError", ["reason": "a test call"])
  }

  /// A crew records its findings, and the control room ends the calls of one incident.
  func atTheScene(of patient: String, calls: [String]) async throws {
    try await run("\(calls[0])/$moveEncounter", ["step": "attend"])
    let finding = Sample.observation(of: patient, in: calls[0]).with("performer", [["reference": "Practitioner/crew"]])
    try await expect("Observation?encounter=\(calls[0])", finds: [caller.create(finding)])
    try await run("\(calls[0])/$transferCare", ["service": "england/RX6", "reason": "conveyed"])
    try await run("\(calls[1])/$cancelEncounter", ["reason": "one incident", "duplicateOf": .string(calls[0])])
    try await run("\(calls[2])/$markEnteredInError", ["reason": "a test call"])
    try await run("\(calls[0])/$closeEncounter", ["outcome": Sample.outcome, "sendTo": "A83008"])
  }
}

@Suite("The tables of the FHIR server", .serialized, .hangLimit)
struct ServeTables {
  @Test("Every operation runs once though it is sent twice, and every search that is claimed finds its resources")
  func everyRow() async throws {
    try await FHIRCaller.withServer { caller, store in
      let tour = TableWalk(caller)
      let patient = try await tour.patients()
      let call = try await tour.call(of: patient)
      try await tour.dispatch(for: call)
      try await tour.callbacks(for: call)
      try await tour.bookings(for: call)
      try await tour.prescriptions(for: call)
      try await tour.ends(of: call)
      try await tour.accessLog()
      try await tour.typesInRecord(in: EncounterStore(store.client))
      var (searches, operations) = (Set<String>(), Set<String>())
      for resource in try #require(try await caller.get("metadata")["rest"]?[0]?["resource"]?.array) {
        let type = try #require(resource["type"]?.string)
        searches.formUnion(
          (resource["searchParam"]?.array ?? []).compactMap { $0["name"]?.string }.filter { $0 != "_id" }.map {
            "\(type) \($0)"
          })
        operations.formUnion((resource["operation"]?.array ?? []).compactMap { $0["name"]?.string })
        let claimed = (resource["interaction"]?.array ?? []).compactMap { $0["code"]?.string }
        for (code, method, path) in [
          ("create", "POST", type), ("update", "PUT", "\(type)/x"), ("delete", "DELETE", "\(type)/x"),
        ] {
          #expect(try await (caller.send(method, path).status != 405) == claimed.contains(code), "\(code) \(type)")
        }
      }
      let filters = CapabilityStatementBuilder.types.flatMap { type in
        SearchRefinement.Filter.all(of: type).map { "\(type) \($0.name)" }
      }
      // OversightTests covers the search `AuditEvent purpose`, because break-glass access needs the confidentiality
      // guard. ChangedCallTests covers `Encounter _cursor`, which needs several calls.
      #expect(searches == tour.searches.union(filters + ["AuditEvent purpose", "Encounter _cursor"]))
      #expect(operations == tour.operations.union(["everything", "match", "safetySummary"]))
      for name in tour.operations {
        #expect(try await caller.get("OperationDefinition/\(name)")["code"]?.string == name)
      }
      let record = try await caller.find("\(patient)/$everything?_count=200")
      #expect(Set(try await caller.find("\(call)/$everything?_count=200")).isSubset(of: record))
      // Every dispense was voided, and a search hides what was entered in error.
      for name in record {
        let expected = name.hasPrefix("MedicationDispense/") ? [] : [name]
        #expect(try await caller.find(name.replacing("/", with: "?_id=")) == expected, "\(name)")
      }
    }
  }

  @Test("Every operation is the work of a desk whose built-in role is enough for it, and answers in full")
  func everyRole() async throws {
    let keyspaces = Nation.allCases.map { MemoryKeyspace("\($0)") }
    let store = EncounterStore { keyspaces[Int($0.rawValue) - 1] }
    let agent = Agent(user: "u", role: "", organisation: "", software: "s")
    try await store.perform(
      StoreResources(at: .england, [["resourceType": "Practitioner", "id": "crew"]]),
      as: Request(by: agent, at: try #require(Instant("2026-01-10T09:30:00Z"))))
    func desk(_ role: String) throws -> TableWalk {
      TableWalk(try .with(role: role, on: store.context), on: keyspaces)
    }
    let (calls, dispatch) = (try desk("call-handling"), try desk("dispatch"))
    let (booking, prescribing) = (try desk("booking"), try desk("prescribing"))

    let patient = try await calls.patients()
    let call = try await calls.call(of: patient)
    try await dispatch.dispatch(for: call)
    try await calls.callbacks(for: call)
    try await booking.bookings(for: call)
    try await prescribing.prescriptions(for: call)
    try await calls.ends(of: call)
    let done = [calls, dispatch, booking, prescribing].flatMap(\.operations)
    #expect(Set(done) == Set(FHIROperation.all.map(\.name)))

    let opening = Sample.opening().with("newPatient", nil).with("patient", .string(patient))
    var incident: [String] = []
    for _ in 0..<3 {
      incident.append(try await calls.run("Encounter/$openEncounter", opening).reference("encounter"))
    }
    try await dispatch.atTheScene(of: patient, calls: incident)
    let refusal = try await booking.caller.send("POST", "Observation", Sample.observation(of: patient))
    #expect(refusal.status == 403 && refusal.text.contains("allows it is call-handling or dispatch"))
  }

  @Test("Each operation of the library has a row")
  func noneIsForgotten() throws {
    let out = try LabFiles.temporaryDirectory()
    defer { try? LabFiles.remove(out) }
    try LabFiles.run(
      "sh", "-c", "grep -rh '  public static let name' '\(Lab.package)/Sources/Health/Encounters' > \(out)/names")
    let names = Set(
      LabFiles.text(of: "\(out)/names").split(separator: "\n").map { String($0.split(separator: "\"")[1]) })
    // The server must offer every operation except the import, whose validation is too lax for it.
    #expect(names.count > 40 && names.subtracting(FHIROperation.all.map(\.name)) == [StoreResources.name])
  }

  @Test("The reference names every operation and search")
  func page() {
    let page = LabFiles.text(of: Lab.package + "/Sources/Server/Serve/REFERENCE.md")
    let operations = LabFiles.text(of: Lab.package + "/Sources/Health/Encounters/REFERENCE.md")
    let privacy = LabFiles.text(of: Lab.package + "/cluster/PRIVACY.md")
    for operation in FHIROperation.all { #expect(operations.contains("`\(operation.name)`"), "\(operation.name)") }
    for search in CapabilityStatementBuilder.types.flatMap(SearchDefinition.all) {
      let text = search.type == AuditEventEndpoint.type ? page + privacy : page
      for parameter in search.parameters { #expect(text.contains("\(parameter.name)="), "\(parameter.name)") }
    }
  }
}
