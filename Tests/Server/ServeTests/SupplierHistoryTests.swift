import QuartetBase
import QuartetEncounters
import QuartetImport
import QuartetJSON
import QuartetModel
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetServerSupport

@Suite("A supplier's imported history and its live writes are the same resources")
struct SupplierHistoryTests {
  private let lab: SupplierLab
  private let history = [Own.allergy().with("meta", ["versionId": "7"]), Own.visit, Own.numbered, Own.doctor]
  private var ward: FHIRCaller { lab.ward }

  init() throws { lab = try SupplierLab() }

  private func allergies() async throws -> [JSONValue] {
    try await ward.get("AllergyIntolerance?patient=Patient/p1").elements("entry").compactMap {
      $0["resource"]?["clinicalStatus"]?["coding"]?[0]?["code"]
    }
  }

  @Test(
    "The caller updates its history, imported in its name or adopted",
    arguments: [nil, "old", "https://ward.example/fhir"])
  func updates(source: String?) async throws {
    #expect(try await lab.load(history, from: source) == [])
    if let source {
      #expect(try await lab.adopt(source, isPlan: true).changed == 4)
      #expect(try await lab.adopt(source).changed == 4)
      let again = try await lab.adopt(source)
      #expect(again.changed == 0 && again.unchanged == 4 && again.conflicts.isEmpty)
    }
    #expect(try await ward.put(Own.allergy("resolved").with("meta", ["versionId": "8"])) == "200")
    #expect(try await allergies() == ["resolved"])
    #expect(try await ward.put(Own.doctor.with("gender", "male"), at: "Practitioner?identifier=urn:ward|d1") == "200")
    let married = Own.numbered.with("maritalStatus", ["text": "married"])
    #expect(try await ward.put(married, at: "Patient?identifier=\(Sample.nhs)|\(SupplierLab.number)") == "200")
    #expect(try await ward.put(Own.visit.with("status", "finished")) == "200")
    #expect(try await ward.find("Encounter?identifier=urn:ward|v1&status=finished").count == 1)
    #expect(try await lab.clinic.put(ward.get("Practitioner/d1").with("gender", "other")) == "409 not-owner")

    #expect(try await lab.load([Own.allergy("inactive")]) == ["duplicate"])
    #expect(try await lab.load([Own.allergy("inactive")], replacing: true) == [])
    #expect(try await allergies() == ["inactive"])
    #expect(try await lab.faults() == [])
  }

  @Test("An import in a caller's name undoes no other caller's change, and moves nothing to another patient")
  func limits() async throws {
    for resource in [Own.numbered, Own.allergy(), Own.allergy(id: "a2")] {
      #expect(try await ward.put(resource) == "201")
    }
    let allergy = try await ward.get("AllergyIntolerance/a1")
    #expect(try await lab.clinic.put(allergy.with("criticality", "high")) == "200")
    #expect(try await lab.load([Own.allergy("resolved")], replacing: true) == ["not-owner"])
    #expect(try await lab.load([allergy], replacing: true) == ["foreignID"])
    let moved = [Own.resource("Patient", "p2"), Own.allergy(id: "a2").with("patient", Own.link("Patient/p2"))]
    #expect(try await lab.load(moved, replacing: true) == ["anothers-record"])

    #expect(try await lab.clinic.put(ward.get("Patient/p1").with("maritalStatus", ["text": "single"])) == "200")
    let dead = Own.numbered.with("deceasedBoolean", true)
    #expect(try await lab.load([dead], replacing: true) == [])
    #expect(try await ward.put(dead) == "200")
    let patient = try await ward.get("Patient/p1")
    #expect(patient["deceasedBoolean"] == true && patient["maritalStatus"] != nil)
  }

  @Test("Imported conditions match what plain writes stored, and the other way round")
  func conditions() async throws {
    func update(_ resource: JSONValue) -> JSONValue {
      let url = (resource.name ?? "").replacing("/", with: "?identifier=urn%3Award%7C")
      return Own.entry(resource.with("id", nil), ["method": "PUT", "url": .string(url)])
    }
    func create(_ value: String) -> JSONValue {
      Own.entry(
        Own.allergy(id: value),
        ["method": "POST", "url": "AllergyIntolerance", "ifNoneExist": .string("identifier=urn:ward|\(value)")])
    }
    for resource in [Own.patient, Own.allergy()] { #expect(try await ward.put(resource) == "201") }
    let subject = Own.link(try await ward.storedName("Patient/p1"))
    _ = try await lab.clinic.create(Own.allergy("resolved", id: "a2").with("patient", subject))
    let updates = Own.bundle([update(Own.allergy("resolved")), update(Own.doctor)])
    #expect(try await lab.load([updates], replacing: true) == [])
    #expect(try await lab.load([Own.bundle([create("a1"), create("a2")])], replacing: true) == [])
    #expect(try await allergies() == ["resolved", "resolved"])
    #expect(try await ward.put(Own.doctor, at: "Practitioner?identifier=urn:ward|d1") == "200")
    #expect(try await lab.load([Own.bundle([update(Own.doctor)])], from: "old") == ["condition"])
  }

  @Test("An import refuses a condition that it cannot evaluate", arguments: [nil, "old"])
  func unsupported(source: String?) async throws {
    let requests: [JSONValue] = [
      ["method": "PUT", "url": "Practitioner/d1", "ifMatch": "W/\"3\""],
      ["method": "PUT", "url": "Practitioner?name=Price"],
      ["method": "POST", "url": "Practitioner", "ifNoneExist": "name=Price"],
      ["method": "POST", "url": "Practitioner?identifier=urn:ward|d1&active=true"],
    ]
    for request in requests {
      #expect(
        try await lab.load([Own.bundle([Own.entry(Own.doctor, request)])], from: source) == ["condition"], "\(request)")
    }
  }

  @Test("A file cannot claim a caller's ids, and the caller's URL as a source means the caller")
  func callersURL() async throws {
    let base = "https://quartet.example/source/sender/a/service/ward"
    let entries = ["https://ward.example", base].map {
      Own.entry(Own.doctor).with("fullUrl", .string("\($0)/Practitioner/d1"))
    }
    #expect(try await lab.load([Own.bundle(entries)], from: "old") == ["foreignID"])
    #expect(try await lab.load([Own.patient], from: base) == [])
    #expect(try await ward.put(Own.numbered) == "200")
  }

  @Test("A write before the adoption is warned of, and the adoption lists that id without rebinding it")
  func conflicts() async throws {
    #expect(try await lab.load(history, from: "old") == [])
    #expect(try await ward.put(Own.numbered) == "200")
    #expect(try await ward.put(Own.allergy("resolved")) == "201 imported-before")
    #expect(try await ward.put(Own.doctor.with("id", "d2")) == "201")
    #expect(try await lab.clinic.put(Own.nameless) == "201")
    #expect(try await lab.clinic.put(Own.allergy()) == "201")
    let own = try await [ward.storedName("AllergyIntolerance/a1"), ward.storedName("Practitioner/d2")]

    let report = try await lab.adopt("old")
    #expect(report.changed == 3)
    #expect(
      report.conflicts.map { "\($0.callers) \($0.isOfIdentifier)" }.sorted() == ["\(own[0]) false", "\(own[1]) true"])
    #expect(try await ward.storedName("AllergyIntolerance/a1") == own[0])
    #expect(try await ward.send("PUT", "Practitioner?identifier=urn:ward|d1", Own.doctor).json?.name == own[1])
    #expect(try await ward.put(Own.numbered.with("maritalStatus", ["text": "single"])) == "200")
    await #expect(throws: EncounterError.self) { try await lab.adopt("mistyped") }
  }

  @Test("An adoption gives no right to a patient whom the import only matched, and can be undone")
  func ownership() async throws {
    #expect(try await lab.load([Own.numbered], from: "first") == [])
    #expect(try await lab.load(history, from: "old") == [])
    #expect(try await lab.adopt("old", by: "clinic").changed == 4)
    await #expect(throws: EncounterError.self) { try await lab.adopt("old") }
    #expect(try await lab.adopt("old", by: "clinic", isUndo: true).changed == 4)
    #expect(try await lab.adopt("old").matchedPatients == 1)
    #expect(try await lab.load([Own.numbered]) == [])
    #expect(try await ward.find("Patient?identifier=urn:ward|p1").count == 1)
    #expect(try await ward.put(Own.numbered.with("maritalStatus", ["text": "single"])) == "200 facts-left-out")
    #expect(try await lab.clinic.send("GET", "Patient/p1").status == 404)
    #expect(try await lab.clinic.find("Encounter?identifier=urn:ward|v1") == [])
    #expect(try await ward.put(Own.allergy("resolved")) == "200")
  }

  @Test(
    "A history cannot be stored both under a source and in the caller's name", arguments: [Own.patient, Own.numbered])
  func mixedImports(patient: JSONValue) async throws {
    #expect(try await lab.load([patient, Own.allergy()], from: "old") == [])
    #expect(try await lab.load([patient, Own.allergy()]) == ["importedBefore", "referred"])
    _ = try await lab.adopt("old")
    await #expect(throws: ImportError.self) { try await lab.load([Own.allergy(id: "a2")], from: "old") }
    #expect(try await lab.load([patient, Own.allergy()]) == [])
    #expect(try await allergies() == ["active"])
  }

  @Test("An import warns of an unknown visit, and neither withdraws a visit nor undoes its link to another patient")
  func visits() async throws {
    let pulse = Sample.observation(of: "Patient/p1", in: "Encounter/v1").with("id", "o1")
    #expect(try await lab.load([Own.patient, pulse]) == ["danglingReference"])
    #expect(try await lab.load([Own.visit, pulse], replacing: true) == [])
    #expect(try await lab.load([Own.visit.with("status", "entered-in-error")], replacing: true) == ["invalid"])
    let other = try await lab.clinic.create(Sample.patient("9434765870", family: "Bell", born: "1990-01-01"))
    try await ward.does("Encounter/v1/$linkPatient", ["patient": .string(other), "reason": "wrong patient"])
    _ = try await lab.load([pulse.with("status", "amended")], replacing: true)
    #expect(try await ward.find("Observation?patient=\(other)").count == 1)
    #expect(try await ward.send("PUT", "Encounter/v1", Own.visit).text.contains("staff may have corrected"))
  }

  @Test("An interrupted adoption must be undone before another caller gets the source")
  func interruptedAdoption() async throws {
    let welsh = Own.doctor.with("meta", ["tag": [["system": .string(Vocabulary.homeTag), "code": "wales"]]])
    #expect(try await lab.load([Own.patient, welsh], from: "old") == [])
    let wales = try #require(lab.store.context.rawStore(of: .wales) as? MemoryKeyspace)
    let mapping = try #require(wales.rows.first { $0.key.isOfSourceID })
    wales.damage([.put(key: mapping.key, value: Value([0]), wantsPrevious: false)])
    await #expect(throws: EncounterError.self) { try await lab.adopt("old", by: "clinic") }
    #expect(try await lab.clinic.send("GET", "Patient/p1").status == 200)
    wales.damage([.put(key: mapping.key, value: try #require(mapping.value), wantsPrevious: false)])
    await #expect(throws: EncounterError.self) { try await lab.adopt("old") }
    #expect(try await lab.adopt("old", by: "clinic", isUndo: true).changed == 1)
    #expect(try await lab.adopt("old").changed == 2)
  }

  @Test("An edit of a resource that kept the caller's id still has its version checked")
  func keptID() async throws {
    #expect(try await lab.load([Own.patient], from: "https://ward.example") == [])
    _ = try await lab.adopt("https://ward.example")
    let read = try await ward.get("Patient/p1")
    #expect(try await ward.put(read.with("gender", "other")) == "200")
    #expect(try await ward.put(read) == "412 conflict")
    #expect(try await ward.transaction([Own.entry(read)]).status == 412)
  }

  @Test("Only an administrator imports or adopts in a caller's name")
  func administrator() async throws {
    let lab = try SupplierLab(role: "records")
    #expect(try await lab.load(history, from: "old") == [])
    let importing = await #expect(throws: ImportError.self) { try await lab.load(history) }
    #expect(importing?.description.contains("only an administrator") == true)
    let adopting = await #expect(throws: EncounterError.self) { try await lab.adopt("old") }
    #expect(adopting?.code == .unauthorised)
    #expect(try await lab.ward.send("GET", "Patient/p1").status == 404)
  }

  @Test("Both ways that the refusal of a large transaction names store it", arguments: [50, 70])
  func largeMessage(count: Int) async throws {
    let entries = ([Own.patient] + (1..<count).map { Own.allergy(id: "a\($0)") }).map { Own.entry($0) }
    let refusal = try await ward.transaction(entries)
    #expect(refusal.verdict == "422 too-much")
    for words in [count > 64 ? "64 entries" : "128", "--as a/service/ward --replace", "Send the entries as a batch"] {
      #expect(refusal.text.contains(words))
    }
    #expect(try await ward.send("GET", "Patient/p1").status == 404)
    _ = try await ward.send("POST", "", Own.bundle(Array(entries.prefix(10)), type: "batch"))
    #expect(try await allergies().count == 9)
    #expect(try await lab.load([Own.bundle(entries)], replacing: true) == [])
    #expect(try await ward.find("AllergyIntolerance?patient=Patient/p1&_count=200").count == count - 1)
  }
}
