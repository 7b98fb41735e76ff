import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetNetwork
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("A supplier's ordinary mistakes are caught")
struct SupplierMistakeTests {
  private let lab: SupplierLab
  private var ward: FHIRCaller { lab.ward }
  private let now = Instant.now

  init() throws { lab = try SupplierLab() }

  private func ago(_ minutes: Int) -> JSONValue { .string("\(now.adding(seconds: Int64(-60 * minutes)))") }

  private func visit(_ id: String = "v1", minutesAgo: Int) -> JSONValue {
    Own.visit.with("id", .string(id)).with("identifier", nil).with("period", ["start": ago(minutesAgo)])
      .with("serviceProvider", ["identifier": ["system": .string(Vocabulary.odsCode), "value": "RX6"]])
  }

  @Test("A start that moves past an open task's request is refused on every route, and any other move warns")
  func reusedID() async throws {
    var random = SplitMix64(seed: 1)
    var refusals = 0
    #expect(try await ward.put(Own.patient) == "201")
    for serial in 0..<60 {
      let (id, old, new) = ("v\(serial)", [90, 60, 55][random.below(3)], [90, 70, 50, 49, 5][random.below(5)])
      _ = try await ward.put(visit(id, minutesAgo: old))
      let service: JSONValue = random.oneIn(2) ? "england/RX6" : "wales/RT4"
      let asking = Sample.ambulance("C2").with("at", ago(60)).with("service", service)
      let task = try await ward.does("Encounter/\(id)/$requestAmbulance", asking).reference("task")
      let isOpen = !random.oneIn(4)
      if !isOpen { try await ward.does("\(task)/$standDown", ["reason": "not needed"]) }

      let (next, isRefused) = (visit(id, minutesAgo: new), isOpen && old >= 60 && new < 50)
      if isRefused { refusals += 1 }
      switch serial % 3 {
      case 0: #expect(try await lab.load([next], replacing: true) == (isRefused ? ["anothers-record"] : []))
      case 1:
        let answer = try await ward.transaction([Own.entry(next)])
        #expect(answer.text.contains("resend the stored start") == isRefused)
        #expect(answer.text.contains("contradiction") == (!isRefused && old != new))
      default:
        #expect(
          try await ward.put(next) == (isRefused ? "409 anothers-record" : old == new ? "200" : "200 contradiction"))
      }
      #expect(try await ward.get("Encounter/\(id)")["period"]?["start"] == ago(isRefused ? old : new))
    }
    #expect(refusals > 5)
  }

  @Test("If-None-Match asks whether the id is new, also for a patient whom somebody else has registered")
  func firstPut() async throws {
    #expect(try await lab.clinic.put(Own.numbered) == "201")
    for (resource, status) in [(Own.numbered, 200), (Own.visit, 201)] {
      let (path, request) = (try #require(resource.name), "x-request-id: \(Identifier.random())")
      for _ in 0..<2 {
        #expect(try await ward.send("PUT", path, resource, "if-none-match: *", request).status == status)
      }
      #expect(try await ward.send("PUT", path, resource, "if-none-match: *").status == 412)
    }
  }

  @Test("Every route and its repeat answer an own id as they answer the stored one")
  func ownIDs() async throws {
    func verdicts(usingOwnIDs: Bool) async throws -> [String] {
      let ward = try SupplierLab().ward
      for resource in [Own.patient, Own.visit] { _ = try await ward.put(resource) }
      let patient = usingOwnIDs ? "Patient/p1" : try await ward.storedName("Patient/p1")
      let call = usingOwnIDs ? "Encounter/v1" : try await ward.storedName("Encounter/v1")
      let amended = Own.patient.with("id", .string(String(patient.trimmingPrefix("Patient/"))))
      var answers: [FHIRCaller.Answer] = []
      for _ in 0..<2 {
        for route in ["", "/_history", "/_history/1", "/$everything", "/$safetySummary", "/Observation"] {
          for name in [patient, call] { answers.append(try await ward.send("GET", name + route)) }
        }
        answers.append(try await ward.call("\(patient)/$amendPatient", ["patient": amended], ["if-match: *"]))
        answers.append(try await ward.call("\(call)/$amendEncounter", ["note": "rang again"]))
        answers.append(try await ward.send("DELETE", call))
      }
      return answers.map(\.verdict)
    }
    let (own, stored) = try await (verdicts(usingOwnIDs: true), verdicts(usingOwnIDs: false))
    #expect(own == stored)
  }

  @Test(
    "Changing a patient's number warns everybody but the patient's sender", arguments: [false, true], [false, true])
  func number(isSender: Bool, isRemoved: Bool) async throws {
    #expect(try await ward.put(Own.numbered) == "201")
    let (caller, stored) = (isSender ? ward : lab.clinic, try await ward.get("Patient/p1"))
    let path = try #require(stored.name)
    let answer =
      isRemoved
      ? try await caller.send("PUT", path, stored.with("identifier", nil))
      : try await caller.does(
        "\(path)/$correctNumber", ["number": .string("\(Sample.nhs)|9434765870"), "isVerified": false])
    #expect(answer.status == 200)
    #expect(answer.headers["x-warning"] == (isSender ? nil : "contradiction"))
  }

  @Test("A doubtful code that the import stores is stored by every plain write, with a warning")
  func doubtfulCodes() async throws {
    let code: JSONValue = ["coding": [["system": "http://snomed.info/sct", "code": "91936004"]], "text": "penicillin"]
    let pulse = Sample.observation(of: "Patient/p1").with("id", "o1")
    let resources = [
      Own.patient.with("maritalStatus", code), Own.allergy().with("code", code), pulse.with("code", code),
    ]
    #expect(try await SupplierLab().load(resources) == [])
    for resource in resources {
      #expect(try await ward.put(resource) == "201 doubtful-code")
      #expect(try await ward.put(ward.get(resource.name!).with("language", "cy")) == "200 doubtful-code")
      let posted = try await ward.send("POST", resource["resourceType"]!.string!, resource.with("identifier", nil))
      #expect(posted.status == 201 && posted.headers["x-warning"] == "doubtful-code")
    }
  }

  @Test("No write brings an invalid national number, but one that was imported does not bar updates")
  func invalidNumber() async throws {
    let patient = Own.patient.with("identifier", [["system": .string(Sample.nhs), "value": "9434765918"]])
    #expect(try await ward.put(patient) == "422 invalid")
    #expect(try await lab.load([patient]) == [])
    #expect(try await ward.put(patient.with("language", "cy")) == "200 doubtful-code")
    #expect(try await ward.put(ward.get("Patient/p1").with("language", "en")) == "200 doubtful-code")
  }

  @Test("A parameter that a route ignores is named in a warning", arguments: ["_since=2026", "_since="])
  func ignoredParameters(query: String) async throws {
    for resource in [Own.patient, Own.visit] { _ = try await ward.put(resource) }
    let matching: JSONValue = [
      "resourceType": "Parameters", "parameter": [["name": "resource", "resource": Own.patient]],
    ]
    let noting: JSONValue = ["resourceType": "Parameters", "parameter": [["name": "note", "valueString": "rang"]]]
    for route in FHIRRoute.allCases {
      let (method, path, body): (String, String, JSONValue?)
      switch route {
      case .base: (method, path, body) = ("POST", "?", Own.bundle([Own.entry(Own.doctor)]))
      case .type: (method, path, body) = ("GET", "Patient?_id=p1&", nil)
      case .searchByForm: (method, path, body) = ("POST", "Patient/_search?_id=p1&", nil)
      case .match: (method, path, body) = ("POST", "Patient/$match?", matching)
      case .operation: (method, path, body) = ("POST", "Encounter/v1/$amendEncounter?", noting)
      case .resource: (method, path, body) = ("GET", "Patient/p1?", nil)
      case .everything: (method, path, body) = ("GET", "Encounter/v1/$everything?", nil)
      case .safety: (method, path, body) = ("GET", "Encounter/v1/$safetySummary?", nil)
      case .compartment: (method, path, body) = ("GET", "Patient/p1/Observation?", nil)
      case .history: (method, path, body) = ("GET", "Patient/p1/_history?", nil)
      case .version: (method, path, body) = ("GET", "Patient/p1/_history/1?", nil)
      case .unknown: continue
      }
      let answer = try await ward.send(
        method, path + query, body, "prefer: handling=lenient", "x-request-id: \(Identifier.random())")
      let told = answer.text + (answer.headers["x-warning-text"] ?? "")
      #expect(answer.status == 200 && told.contains("'_since' was ignored"), "\(route)")
    }
  }

  @Test("A prescription is found by a number that ends in an unescaped plus sign")
  func plusSign() async throws {
    let serial = try #require(try (UInt32(1)...200).first { try Sample.prescriptionNumber($0).hasSuffix("+") })
    let item = try await ward.does("\(ward.open())/$issuePrescription", Sample.prescription(serial)).reference(
      "resource")
    let number = "\(Vocabulary.prescriptionNumber)|\(try Sample.prescriptionNumber(serial))"
    #expect(try await ward.find("MedicationRequest?group-identifier=\(number)") == [item])
  }

  @Test("The CapabilityStatement says how callers are authenticated, and names the compartments that are served")
  func capabilities() throws {
    var settings = FHIRServer.Settings(address: .loopback(port: 0))
    var rest: JSONValue? { CapabilityStatementBuilder.statement(base: "", settings: settings)["rest"]?[0] }
    #expect(rest?["security"]?.text().contains("authenticates nobody") == true)
    settings.name = Principal("care/service/serve")
    #expect(rest?["security"]?.elements("service").map { $0.text().contains("Bearer") } == [true])
    let served = CapabilityStatementBuilder.types.filter { FHIRRoute([$0, "a", "Observation"]) == .compartment }
    let named = rest?.elements("compartment").compactMap { $0.string?.split(separator: "/").last.map(String.init) }
    #expect(named?.sorted() == served.map { $0.lowercased() }.sorted())
  }

  @Test("A reused id gets 412 whoever it describes, and a batch stores nothing that refers to it")
  func reusedPatient() async throws {
    #expect(try await ward.put(Own.patient) == "201")
    let stranger = Own.patient.with("name", [["family": "Mockley", "given": ["Tom"]]]).with("birthDate", "1990-01-01")
    for patient in [Own.patient, stranger] {
      let entries = [
        Own.entry(patient, ["method": "PUT", "url": "Patient/p1", "ifNoneMatch": "*"]), Own.entry(Own.allergy()),
      ]
      #expect(try await ward.transaction(entries).status == 412)
      let batch = try await ward.send("POST", "", Own.bundle(entries, type: "batch"))
      #expect(batch.json?.elements("entry").map { $0["response"]?["status"]?.string?.prefix(3) } == ["412", "409"])
    }
  }

  @Test("A write warns if catching up would miss it, and a time ahead keeps the order")
  func silentLosses() async throws {
    for resource in [Own.patient, Own.visit] { _ = try await ward.put(resource) }
    let pulse = Sample.observation(of: "Patient/p1").with("id", "o1")
    let letter = Own.resource("DocumentReference", "l1").with("status", "current").with(
      "subject", Own.link("Patient/p1")
    )
    .with("content", [["attachment": ["url": "Binary/later"]]]).with(
      "context", ["encounter": [Own.link("Encounter/v1")]])
    let cases: [(JSONValue, String)] = [
      (pulse.with("encounter", ["identifier": Own.identifier("v1")]), "unresolved"), (letter, "unresolved"),
      (
        visit("v2", minutesAgo: 9).with("status", "finished").with("serviceProvider", ["display": "the trust"]),
        "not-listed"
      ),
    ]
    for (resource, code) in cases {
      #expect(try await ward.put(resource) == "201 \(code)")
      #expect(try await ward.send("POST", resource["resourceType"]!.string!, resource).headers["x-warning"] == code)
    }
    #expect(try await ward.put(Self.morphine.with("subject", ["display": "Unknown male"])).hasPrefix("422"))
    #expect(try await leftOut().map { $0.hasSuffix("/Binary/later") } == [true])
    #expect(try await ward.put(pulse.with("meta", ["lastUpdated": ago(-60)])).hasPrefix("200"))
    #expect(try await ward.put(pulse.with("meta", ["lastUpdated": ago(-50)])).hasPrefix("409"))
    let message = Own.bundle(
      [["fullUrl": .string("urn:uuid:\(Identifier.random())"), "resource": Own.visit.with("id", nil)]],
      type: "collection")
    #expect(try await lab.load([message], replacing: true) == ["notReplaced"])
  }

  @Test("A medicine that a link has left with the earlier patient is named until its sender corrects it")
  func unmovedPart() async throws {
    for resource in [Own.nameless, Own.visit, Self.morphine] { _ = try await ward.put(resource) }
    let (real, name) = try await (ward.create(Sample.patient(SupplierLab.number)), ward.storedName(Self.morphine.name!))
    try await ward.does("Encounter/v1/$linkPatient", ["patient": .string(real), "reason": "identified"])
    #expect(try await leftOut() == [name])
    #expect(try await ward.put(Self.morphine.with("subject", Own.link(real))) == "200")
    #expect(try await leftOut() == [])
    #expect(try await ward.find("Encounter/v1/$everything").contains(name))
  }

  @Test(
    "A batch stores nothing that refers to a medicine or an attachment whose id was reused", arguments: [true, false])
  func reusedContent(isReused: Bool) async throws {
    let medicine = Own.resource("Medication", "d1").with("code", ["text": "Morphine"])
    for resource in [Own.patient, Own.visit, medicine, Self.scan] { _ = try await ward.put(resource) }
    let dose = Self.morphine.with("medicationCodeableConcept", nil).with(
      "medicationReference", Own.link("Medication/d1"))
    let pairs = [
      (isReused ? medicine.with("code", ["text": "Paracetamol"]) : medicine, dose),
      (isReused ? Self.scan.with("data", "b3RoZXI=") : Self.scan, Self.document("Binary/b1")),
    ]
    for (target, user) in pairs {
      let first = Own.entry(target, ["method": "PUT", "url": .string(target.name!), "ifNoneMatch": "*"])
      let batch = try await ward.send("POST", "", Own.bundle([first, Own.entry(user)], type: "batch"))
      let statuses = batch.json?.elements("entry").map { $0["response"]?["status"]?.string?.prefix(3) }
      #expect(statuses == ["412", isReused ? "409" : "201"])
    }
  }

  @Test("An attachment can follow its document to the patient of a linked call, but a reused id cannot")
  func movedAttachment() async throws {
    for resource in [Own.nameless, Own.visit, Self.scan, Self.document("Binary/b1")] {
      _ = try await ward.put(resource)
    }
    let real = try await ward.create(Sample.patient(SupplierLab.number))
    try await ward.does("Encounter/v1/$linkPatient", ["patient": .string(real), "reason": "identified"])
    #expect(try await ward.put(Self.document("Binary/b1").with("subject", Own.link(real))) == "200 not-moved")
    let moved = Self.scan.with("securityContext", Own.link(real))
    #expect(try await ward.put(moved.with("data", "b3RoZXI=")) == "409 anothers-record")
    #expect(try await ward.put(moved) == "200")
    #expect(try await ward.find("\(real)/$everything").contains(ward.storedName("Binary/b1")))
  }

  @Test("An attachment's URL may begin with the server's address")
  func absoluteAttachment() async throws {
    try await FHIRCaller.withServer { caller, _ in
      for resource in [Own.patient, Own.visit, Self.scan] { _ = try await caller.put(resource) }
      #expect(try await caller.put(Self.document("http://\(caller.address)/fhir/R4/Binary/b1")) == "201")
      let url = try await caller.get("DocumentReference/l1")["content"]?[0]?["attachment"]?["url"]?.string
      #expect(try await url == caller.storedName("Binary/b1"))
    }
  }

  @Test("A new start warns also if the call has ended")
  func reusedEndedID() async throws {
    _ = try await ward.put(Own.patient)
    #expect(try await ward.put(visit(minutesAgo: 600).with("status", "finished")) == "201")
    #expect(try await ward.put(visit(minutesAgo: 20).with("status", "finished")) == "200 contradiction")
  }

  private static let scan = Own.resource("Binary", "b1").with("identifier", nil).with("contentType", "text/plain").with(
    "data", "c2Nhbg=="
  )
  .with("securityContext", Own.link("Patient/p1"))

  private static func document(_ url: String) -> JSONValue {
    Own.resource("DocumentReference", "l1").with("status", "current").with("subject", Own.link("Patient/p1"))
      .with("content", [["attachment": ["url": .string(url)]]])
      .with("context", ["encounter": [Own.link("Encounter/v1")]])
  }

  private static let morphine = Own.resource("MedicationAdministration", "m1").with("status", "completed")
    .with("medicationCodeableConcept", ["text": "Morphine"]).with("effectiveDateTime", "2026-01-10")
    .with("subject", Own.link("Patient/p1")).with("context", Own.link("Encounter/v1"))

  private func leftOut() async throws -> [String] {
    try await ward.get("Encounter/v1/$everything").elements("entry").flatMap { $0["resource"]!.elements("issue") }
      .compactMap { $0["diagnostics"]?.string }
  }
}
