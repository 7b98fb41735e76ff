import QuartetBase
import QuartetImport
import QuartetJSON
import Testing

@testable import QuartetEncounters
@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("A sender's PUT has the consequences of the operation that makes the same change")
struct MirroredCallTests {
  private let lab: SupplierLab
  private var ward: FHIRCaller { lab.ward }
  private let service = Service(.england, "RX6")!
  private let visit = Own.visit.with("location", [["location": Own.link("Location/l1")]])
    .with("serviceProvider", ["identifier": ["system": .string(Vocabulary.odsCode), "value": "RX6"]])

  init() async throws {
    lab = try SupplierLab()
    for resource in [Own.patient, place("l1", "17 Mill Lane"), place("l2", "9 New Street"), visit] {
      _ = try await ward.put(resource)
    }
  }

  private func place(_ id: String, _ text: String) -> JSONValue {
    Own.resource("Location", id).with("identifier", nil).with("description", .string(text))
  }

  private var moved: JSONValue { visit.with("location", [["location": Own.link("Location/l2")]]) }

  @discardableResult
  private func ambulance(to address: String? = "17 Mill Lane") async throws -> String {
    let location = address.map { R4.Location($0).json }
    let arguments: JSONValue = .object(present: ["service": "england/RX6", "priority": "C3", "location": location])
    return try await ward.call("Encounter/v1/$requestAmbulance", arguments).reference("task")
  }

  private func addresses() async throws -> [String] {
    let tasks =
      try await lab.store.dispatchQueue(of: service).map(\.task) + lab.store.busyUnits(of: service).map(\.task)
    return Array(try await lab.store.places(of: tasks, in: .england).values)
  }

  private func send(to task: String) async throws {
    try await ward.does("\(task)/$claimTask", ["holder": "desk"])
    try await ward.does("\(task)/$allocateUnit", ["unit": "england/RX6/A1", "lease": 1])
  }

  @Test("A new place reaches the task, and the crew is told", arguments: [false, true], [false, true])
  func newPlace(isOtherLocation: Bool, isImport: Bool) async throws {
    try await send(to: ambulance())
    let change = isOtherLocation ? moved : place("l1", "9 New Street")
    if isImport {
      #expect(try await lab.load([change], replacing: true) == [])
    } else {
      #expect(try await ward.put(change) == "200 tell-crew")
    }
    #expect(try await addresses() == ["9 New Street"])
    #expect(try await ward.put(change) == "200")
    #expect(try await lab.faults() == [])
  }

  @Test("A new place also counts for the next task of a call whose task has ended", arguments: [false, true])
  func nextTask(isOtherLocation: Bool) async throws {
    try await ward.does("\(ambulance())/$standDown", ["reason": "not found"])
    _ = try await ward.put(isOtherLocation ? moved : place("l1", "9 New Street"))
    try await ambulance(to: nil)
    #expect(try await addresses() == ["9 New Street"])
  }

  @Test("An address that was amended since the sender's previous version stays", arguments: [false, true])
  func amended(isOtherLocation: Bool) async throws {
    try await ambulance()
    try await ward.does("Encounter/v1/$amendEncounter", ["location": R4.Location("71 Mill Lane").json])
    #expect(try await ward.put(isOtherLocation ? moved : place("l1", "9 New Street")) == "200 address-kept")
    #expect(try await addresses() == ["71 Mill Lane"])
  }

  @Test("A task that was never at the visit's location shows both addresses")
  func otherMeaning() async throws {
    try await ambulance(to: "the pier")
    #expect(try await ward.put(moved) == "200 address-changed")
    #expect(try await addresses() == ["9 New Street, earlier-address the pier"])
  }

  @Test("A request has the visit's address by default, and one with the old address undoes no correction")
  func laterRequests() async throws {
    try await ambulance(to: nil)
    #expect(try await addresses() == ["17 Mill Lane"])
    _ = try await ward.put(place("l1", "9 New Street"))
    try await ambulance()
    #expect(try await addresses() == ["9 New Street"])
  }

  @Test("A new address reaches a call that is stored in another nation than its Location")
  func otherNation() async throws {
    let home: JSONValue = ["tag": [["system": .string(Vocabulary.homeTag), "code": "wales"]]]
    _ = try await ward.put(Own.resource("Patient", "p2").with("meta", home))
    _ = try await ward.put(visit.with("id", "v2").with("identifier", nil).with("subject", Own.link("Patient/p2")))
    try #require(try await ward.storedName("Encounter/v2").hasPrefix("Encounter/w-"))
    try await ward.does("Encounter/v2/$requestAmbulance", ["service": "england/RX6", "priority": "C3"])
    #expect(try await ward.put(place("l1", "9 New Street")) == "200")
    #expect(try await addresses() == ["9 New Street"])
    #expect(try await lab.faults() == [])
  }

  @Test("After a triage and an amendment, only what the sender changes reaches the task")
  func afterOperations() async throws {
    func sent(_ code: JSONValue, _ complaint: JSONValue, _ serial: JSONValue) -> JSONValue {
      visit.with("priority", ["coding": [["code": code]]]).with("reasonCode", [["text": complaint]])
        .with("type", [["text": serial]])
    }
    _ = try await ward.put(sent("C2", "a fall", "1"))
    try await ambulance()
    try await ward.does("Encounter/v1/$setDisposition", ["disposition": Sample.outcome, "priority": "C3"])
    try await ward.does("Encounter/v1/$amendEncounter", ["complaint": "hip pain"])
    for serial: JSONValue in ["2", "3"] { _ = try await ward.put(sent("C2", "a fall", serial)) }
    #expect(try await lab.store.dispatchQueue(of: service).map(\.priorityCode) == ["C3"])
    for serial: JSONValue in ["4", "5"] { _ = try await ward.put(sent("C1", "not breathing", serial)) }
    #expect(try await lab.store.dispatchQueue(of: service).map(\.priorityCode) == ["C1"])
    let notes = try await R4.Encounter(json: ward.get("Encounter/v1"))?.notes.map(\.text)
    #expect(notes?.map { $0.split(separator: " ").last } == ["breathing", "C1"])
  }

  @Test("A priority raises the task, and never lowers it")
  func priority() async throws {
    try await ambulance()
    for code in ["C1", "C4"] {
      let coding: JSONValue = ["system": .string(Priority(.england, code)!.system), "code": .string(code)]
      _ = try await ward.put(visit.with("priority", ["coding": [coding]]))
      #expect(try await lab.store.dispatchQueue(of: service).map(\.priorityCode) == ["C1"])
    }
  }

  @Test("The practice gets a correction of each closed call in one transaction")
  func corrections() async throws {
    let visits = ["v2", "v3"].map { visit.with("id", .string($0)).with("identifier", nil) }
    for one in visits {
      _ = try await ward.put(one)
      try await ward.does("\(one.name!)/$closeEncounter", ["outcome": Sample.outcome, "sendTo": "A83008"])
    }
    for clinician in ["one", "another"] {
      let before = try await ward.find("Communication?outbox=england/pem")
      let entries = visits.map { Own.entry($0.with("participant", [["individual": ["display": .string(clinician)]]])) }
      #expect(try await ward.send("POST", "", Own.bundle(entries)).status == 200)
      let after = try await ward.find("Communication?outbox=england/pem")
      #expect(after.count == 2 && Set(after).isDisjoint(with: before))
    }
    #expect(try await lab.faults() == [])
  }

  @Test("$everything and the export have a unit's times, and a copy of the export keeps them")
  func handBack() async throws {
    let task = try await ambulance()
    try await send(to: task)
    for status: JSONValue in ["on-scene", "conveying", "clear"] {
      try await ward.does("\(task)/$updateUnitStatus", ["unit": "england/RX6/A1", "status": status])
    }
    func times(in resources: [JSONValue]) -> [JSONValue] {
      resources.compactMap { $0.extension(Vocabulary.extensionBase + "attendance") }.flatMap {
        $0.elements("extension")
      }
    }
    func exported(from store: StoreContext) async throws -> [JSONValue] {
      var lines: [JSONValue] = []
      let exporter = Exporter<EncryptedKeyspace>(selection: .init(), timeout: .seconds(600)) {
        lines.append(try JSONValue(parsing: $0))
      }
      _ = try await exporter.export(store.store(of: .england), asOf: .zero)
      return lines
    }
    let export = try await exported(from: lab.store.context)
    #expect(times(in: export).map { $0["url"] } == ["callsign", "service", "sent", "on-scene", "conveying", "clear"])
    for path in ["Encounter/v1/$everything", "Patient/p1/$everything"] {
      #expect(try await times(in: ward.get(path).elements("entry").compactMap { $0["resource"] }) == times(in: export))
    }
    let copy = try SupplierLab()
    _ = try await copy.load(export, from: "other")
    #expect(try await times(in: exported(from: copy.store.context)) == times(in: export))
  }
}
