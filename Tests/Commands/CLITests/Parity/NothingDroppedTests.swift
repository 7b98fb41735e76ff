import QuartetBase
import QuartetEncounters
import QuartetImport
import QuartetJSON
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("Every fact that a successful write stated can be read back under the patient whom it named")
struct NothingDroppedTests {
  @Test("Seeded statements of several sources, between amendments and outages")
  func statements() async throws {
    var accepted: Set<StatementRun.Way> = []
    for seed in ChosenSeeds.or(1...16) {
      var run = try await StatementRun(seed: seed)
      for _ in 1...25 { try await run.step() }
      #expect(try await run.shelf.store.check().faults.filter { !$0.isNote } == [], "seed \(seed)")
      accepted.formUnion(run.accepted)
    }
    guard !ChosenSeeds.exist else { return }
    #expect(accepted == Set(StatementRun.Way.allCases))
  }
}

/// Sources state details of an English and a Welsh patient, and a model says what their records must then hold.
private struct StatementRun {
  enum Way: CaseIterable {
    case call, put, transaction, conditionalCreate, file, callersFile, bundleInParameters

    /// The system that speaks. A call is no system's copy of the patient.
    var source: String? {
      switch self {
      case .call: nil
      case .put, .transaction, .callersFile: "feed"
      case .conditionalCreate: "clinic"
      case .file, .bundleInParameters: "pharmacy"
      }
    }
  }

  private struct Statement: Equatable {
    var alerts: Set<PatientAlert> = []
    var phone: String?
    var street: String?
    var practice: String?
  }

  private struct Person {
    let json: JSONValue
    let id: ResourceID
    var alerts: Set<PatientAlert> = []
    /// The telephone number that must be shown first, if the model knows it.
    var firstPhone: String?
    var lastStated: [String: Statement] = [:]
    var allergies: Set<String> = []
    /// The feed's messages so far, each with its time.
    var messages: [JSONValue] = []
    /// The telephone number that each source had before its present one.
    var formerPhone: [String: String] = [:]
  }

  let shelf = Shelf()
  private(set) var accepted: Set<Way> = []
  private var random: SplitMix64
  private var people: [Person] = []
  private var history: [String]
  private let start = Instant.now.adding(seconds: -3_600)
  private var context: Comment { "\(history.joined(separator: "; "))" }

  private static let restriction: JSONValue = ["security": [label("R")]]
  private static func label(_ code: JSONValue) -> JSONValue {
    ["system": "http://terminology.hl7.org/CodeSystem/v3-Confidentiality", "code": code]
  }
  private static var request: Request { Request(by: EncounterLab.agent, at: .now, deadline: .seconds(600)) }

  init(seed: UInt64) async throws {
    random = SplitMix64(seed: seed)
    history = ["seed \(seed)"]
    for nation in shelf.nations { nation.tellTime { WallTime(milliseconds: Instant.now.milliseconds) } }
    for (number, family, nation) in [("9434765919", "Okafor", Nation.england), ("9434765870", "Pryce", .wales)] {
      let json = try Sample.patient(number, family: family, born: nation == .wales ? "1985-07-12" : "1961-04-02")
        .with("address", nil)
      // In every other run the feed has made the English record, and so may replace it.
      if nation == .england, seed % 2 == 0 {
        let answer = try await caller("feed").send("PUT", "Patient/own-0", json.with("id", "own-0"))
        people.append(Person(json: json, id: try #require(ResourceID(answer.json?["id"]?.string ?? ""))))
      } else {
        let registered = try await shelf.store.perform(
          RegisterPatient(at: nation, R4.Patient(json: json)!), as: Self.request)
        people.append(Person(json: json, id: registered.result.id))
      }
    }
  }

  private func caller(_ name: String) throws -> FHIRCaller {
    try FHIRCaller.with(role: "records", named: name, on: shelf.store.context)
  }

  mutating func step() async throws {
    let place = random.below(people.count)
    switch random.below(8) {
    case 0: try await amend(place)
    case 1: try await replay(about: place)
    default: try await state(about: place)
    }
    for person in people {
      let record = try await shelf.store.read(R4.Patient.self, person.id).resource
      try #require(Set(record.alerts) == person.alerts, context)
      if let phone = person.firstPhone { try #require(record.json.phones.first == phone, context) }
      let allergies = try await shelf.store.record(of: person.id).resources.filter { $0.type == "AllergyIntolerance" }
      try #require(Set(allergies.compactMap { $0.json["code"]?["text"]?.string }) == person.allergies, context)
    }
  }

  /// Lifts both alerts, and replaces all telephone numbers with a new one.
  private mutating func amend(_ place: Int) async throws {
    let (id, phone) = (people[place].id, "01632 9600\(history.count + 10)")
    history.append("amend \(place)")
    let stored = try await shelf.store.read(R4.Patient.self, id)
    let json = stored.resource.json.with("deceasedBoolean", false).with("meta", ["security": [Self.label("N")]])
      .with("telecom", [["system": "phone", "value": .string(phone)]])
    var request = Self.request
    request.expectedVersion = stored.version
    try await shelf.store.perform(AmendPatient(id, to: R4.Patient(json: json)!), as: request)
    (people[place].alerts, people[place].firstPhone) = ([], phone)
  }

  /// Sends one of the feed's earlier messages again, which must change nothing.
  private mutating func replay(about place: Int) async throws {
    let messages = people[place].messages
    guard !messages.isEmpty else { return }
    let number = random.below(messages.count)
    history.append("replay \(number) about \(place)")
    _ = try await send(messages[number], place, .put)
  }

  private mutating func state(about place: Int) async throws {
    let way = Way.allCases[random.below(Way.allCases.count)]
    let last = way.source.flatMap { people[place].lastStated[$0] } ?? Statement()
    var stated = last
    for alert in [PatientAlert.deceased, .restricted] where random.below(4) == 0 {
      stated.alerts.formSymmetricDifference([alert])
    }
    if random.below(3) == 0 { stated.phone = "07700 900\(history.count + 100)" }
    if let source = way.source {
      if random.below(6) == 0 { stated.phone = people[place].formerPhone[source] ?? stated.phone }
      if stated.phone != last.phone { people[place].formerPhone[source] = last.phone }
    }
    if random.below(3) == 0 { stated.street = "\(history.count) Mill Lane" }
    if random.below(4) == 0 { stated.practice = "Practice \(history.count)." }
    let isCutOff = place == 1 && [.call, .transaction].contains(way) && random.below(2) == 0
    history.append("\(way) about \(place)\(isCutOff ? " while Wales takes no write" : ""): \(stated)")

    let wales = shelf.nations[2]
    if isCutOff { wales.intercept { if case .write = $0 { .refused } else { .normal } } }
    var message = Self.json(of: stated, people[place].json)
    if way.source == "feed" {
      let time = start.adding(seconds: Int64(history.count))
      message = message.with("meta", (message["meta"] ?? [:]).with("lastUpdated", .string("\(time)")))
      people[place].messages.append(message)
    }
    let call = try await send(message, place, way)
    let gained = stated.alerts.subtracting(last.alerts)
    var readable = ""
    if let call {
      readable = try await shelf.store.read(R4.Encounter.self, call).resource.json.text()
      #expect(gained.isSubset(of: try await shelf.store.safetySummary(of: call).alerts), context)
      if isCutOff, stated.phone != last.phone { #expect(readable.contains(stated.phone!), context) }
    }
    wales.intercept(nil)
    if isCutOff { try await Shift(shelf.nations).json("encounters", "check") }
    accepted.insert(way)
    if let source = way.source { people[place].lastStated[source] = stated }
    people[place].alerts.formUnion(gained)
    if stated.phone != last.phone { people[place].firstPhone = stated.phone }
    readable += try await shelf.store.read(R4.Patient.self, people[place].id).resource.json.text()
    for fact in [\Statement.street, \.practice] where stated[keyPath: fact] != last[keyPath: fact] {
      try #require(readable.contains(stated[keyPath: fact]!), context)
    }
    if let call { #expect(Set(try await shelf.store.safetySummary(of: call).alerts) == people[place].alerts, context) }
  }

  private static func json(of stated: Statement, _ identity: JSONValue) -> JSONValue {
    identity.with("deceasedBoolean", .bool(stated.alerts.contains(.deceased)))
      .with("meta", stated.alerts.contains(.restricted) ? restriction : Optional.none)
      .with("telecom", stated.phone.map { [["system": "phone", "value": .string($0)]] })
      .with("address", stated.street.map { [["line": [.string($0)]]] })
      .with("generalPractitioner", stated.practice.map { [["display": .string($0)]] })
  }

  /// Sends the patient, with an allergy if the way can carry one. Returns the call that it opened in England, if any.
  private mutating func send(_ patient: JSONValue, _ place: Int, _ way: Way) async throws -> ResourceID? {
    let id = "\(way.source == "feed" ? "own" : "other")-\(place)"
    let (own, name) = (patient.with("id", .string(id)), "n\(history.count)")
    let subject: JSONValue = ["reference": .string("Patient/\(id)")]
    let allergy: JSONValue = [
      "resourceType": "AllergyIntolerance", "id": .string(name), "code": ["text": .string(name)], "patient": subject,
      "clinicalStatus": [
        "coding": [["system": "http://terminology.hl7.org/CodeSystem/allergyintolerance-clinical", "code": "active"]]
      ],
    ]
    switch way {
    case .call:
      let taking = TakeCall(at: EncounterLab.services[0], about: R4.Patient(json: patient)!, R4.Encounter(.virtual))
      return try await shelf.store.perform(taking, as: Self.request).result.encounter.id
    case .put:
      try #require(try await caller("feed").send("PUT", "Patient/\(id)", own).status == 200, context)
    case .conditionalCreate:
      let condition = "if-none-exist: identifier=\(Sample.nhs)|\(patient["identifier"]![0]!["value"]!.string!)"
      try #require(try await caller("clinic").send("POST", "Patient", patient, condition).status == 200, context)
    case .transaction:
      let home: JSONValue = ["tag": [["system": .string(Vocabulary.homeTag), "code": "england"]]]
      let visit = Sample.encounter.with("id", .string(name)).with("status", "in-progress").with("subject", subject)
        .with("meta", home)
      let entries: [JSONValue] = [own, visit].map {
        ["resource": $0, "request": ["method": "PUT", "url": .string($0.name!)]]
      }
      let answer = try await caller("feed").transaction(entries)
      try #require(answer.status == 200, "\(context): \(answer.text)")
      return ResourceID(try await caller("feed").get("Encounter/\(name)")["id"]!.string!)
    case .file, .callersFile, .bundleInParameters:
      var options = ImportOptions()
      options.replaces = true
      if way == .callersFile { options.caller = "a/service/feed" } else { options.sources = ["pharmacy"] }
      var json: JSONValue = [
        "resourceType": "Bundle", "type": "collection", "entry": [["resource": own], ["resource": allergy]],
      ]
      if way == .bundleInParameters {
        json = ["resourceType": "Parameters", "id": .string(name), "parameter": [["name": "found", "resource": json]]]
      }
      let folder = try TemporaryDirectory()
      let refusals = try await shelf.take(folder.file("in.json", json.text()), options: options).refusals
      try #require(refusals.flatMap(\.issues).map(\.reason) == [], context)
      people[place].allergies.insert(name)
    }
    return nil
  }
}
