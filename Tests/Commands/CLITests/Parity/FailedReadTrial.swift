import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON
import QuartetTesting
import Synchronization
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

/// Runs each query repeatedly, and fails another of its reads each time.
struct FailedReadTrial {
  typealias Store = EncounterStore<MemoryKeyspace>

  /// The types that have searches of their own. Every other type has only those of Flag or Location.
  static let searchedTypes = [
    "Patient", "Encounter", "Task", "Slot", "Appointment", "MedicationRequest", "MedicationDispense", "Communication",
    "AllergyIntolerance", "AuditEvent", "Flag", "Location",
  ]

  private let seed: UInt64
  private let nations = Shelf().nations
  private var stored: [String: [JSONValue]] = [:]
  private var random: SplitMix64
  private(set) var tried: Set<String> = []

  private let now = Instant.now
  private let desk = Service(.england, "X26")!
  private let ambulances = Service(.england, "RX6")!
  private let clinicians = Service(.england, "Y01")!
  private let later = Instant("2091-01-01T00:00:00Z")!
  private let number: PatientNumber

  /// Fills the cluster by a walk that goes on until there is a resource of each type that the queries need.
  init(seed: UInt64) async throws {
    self.seed = seed
    number = try PatientNumber("9434765919")
    random = SplitMix64(seed: seed)
    let time = WallTime(milliseconds: now.milliseconds)
    for nation in nations { nation.tellTime { time } }
    var walk = OperationWalk(seed: seed, end: now.adding(seconds: 3_600))
    let needs = [
      ("AllergyIntolerance", "Patient"), ("Location", "Task"), ("Appointment", "Slot"),
      ("MedicationRequest", "MedicationRequest"),
      ("MedicationDispense", "MedicationRequest"), ("Communication", "Communication"),
    ]
    for (type, area) in needs {
      while stored[type] == nil {
        let step = try walk.next(in: [area])
        // Few new patients are let in, because a query's reads grow with them, and its trials with its reads.
        let addsPatient = [RegisterPatient.name, OpenEncounter.name, TakeCall.name].contains(step.name)
        guard !addsPatient || stored["Encounter", default: []].count < 2 || random.below(12) == 0 else { continue }
        await perform(step.work)
        let rows = nations.flatMap(\.rows).filter { $0.key.bytes.starts(with: "r/".utf8) }.sorted {
          $0.modRevision < $1.modRevision
        }
        stored = Dictionary(grouping: try rows.map { try JSONValue(parsing: $0.value!.bytes) }) {
          $0["resourceType"]!.string!
        }
        walk.stored = stored
      }
    }
  }

  private mutating func perform(_ work: some EncounterOperation) async {
    let id = Identifier(high: seed + 1, low: random.next())
    _ = try? await Shift(nations).store.perform(
      work, as: Request(id, by: EncounterLab.agent, at: now, deadline: .seconds(600)))
  }

  private mutating func id(_ type: String) -> ResourceID {
    ResourceID(stored[type]![random.below(stored[type]!.count)]["id"]!.string!)!
  }

  /// The call of a resource, which has more to read than most calls.
  private func call(of type: String) -> ResourceID? {
    stored[type]!.lazy.compactMap { $0["encounter"]?["reference"]?.string }.first.flatMap {
      ResourceID(String($0.dropFirst(10)))
    }
  }

  /// Runs `query` on a new client. Returns its answer or its error's code, and the number of its reads.
  /// - Parameter stays: whether the nation of the failed read also fails all later ones. One failure alone may only
  ///   hit a read ahead, which the query then repeats.
  private func run<Answer>(failing read: Int?, stays: Bool = false, _ query: (Store) async throws -> Answer)
    async throws
    -> (answer: Result<Answer, EncounterError>, reads: Int)
  {
    let count = Counter()
    for nation in nations {
      let failures = Counter()
      nation.intercept { call in
        guard case .read = call else { return .normal }
        let isChosen = count.value.add(1, ordering: .relaxed).oldValue == read
        guard isChosen || stays && failures.value.load(ordering: .relaxed) > 0 else { return .normal }
        failures.value.add(1, ordering: .relaxed)
        return .refused
      }
    }
    defer { for nation in nations { nation.intercept(nil) } }
    let answer: Result<Answer, EncounterError>
    do { answer = .success(try await query(Shift(nations).store)) } catch let error as EncounterError {
      answer = .failure(error)
    }
    return (answer, count.value.load(ordering: .relaxed))
  }

  private final class Counter: Sendable { let value = Atomic(0) }

  /// - Parameter gaps: how many gaps an answer names.
  private mutating func check<Answer: Equatable>(
    _ name: String, _ query: (Store) async throws -> Answer, gaps: (Answer) -> Int = { _ in 0 }
  ) async throws {
    tried.insert(name)
    let (whole, reads) = try await run(failing: nil, query)
    // A long query has about six of its reads failed, and successive seeds choose the others in turn.
    let step = reads / 6 + 1
    for read in stride(from: Int(seed % UInt64(step)), to: reads, by: step) {
      let answer = try await run(failing: read, stays: random.below(2) == 0, query).answer
      switch (whole, answer) {
      case (_, .failure(let error)) where error.isRetryable: continue
      case (.failure(let expected), .failure(let error)) where expected.code == error.code: continue
      case (.success(let expected), .success(let found)) where found == expected || gaps(found) > gaps(expected):
        continue
      case (.failure, .success(let found)) where gaps(found) > 0: continue
      default:
        Issue.record("seed \(seed), \(name), read \(read) of \(reads): \(answer), instead of \(whole)")
        return
      }
    }
  }

  mutating func tryQueries() async throws {
    let (patient, item, task) = (id("Patient"), id("MedicationRequest"), id("Task"))
    let call = call(of: "MedicationRequest") ?? id("Encounter")
    let (now, later, number, desk, ambulances, clinicians) = (now, later, number, desk, ambulances, clinicians)
    let prescription = stored["MedicationRequest"]![0]["groupIdentifier"]!["value"]!.string!
    let details = Demographics(given: "Ada", family: "Okafor", birthDate: "1960-04-02")

    try await check("read") { try await $0.read(R4.Encounter.self, call).resource }
    try await check("read") { try await $0.read(R4.Encounter.self, call, version: 1).resource }
    try await check("history") { try await $0.history("Encounter", call) }
    try await check("locate") { try await $0.locate("Patient", patient) }
    try await check("find") { try await $0.find("Patient", called: patient.text) }
    try await check("everything") { try await $0.everything(of: call) }
    try await check("openEncounters") { try await $0.openEncounters(at: desk) }
    try await check(
      "changedEncounters",
      { try await $0.changedEncounters(at: desk, since: now.adding(seconds: -60), before: now.adding(seconds: 1)) },
      gaps: \.warnings.count)
    try await check("safetySummary", { try await $0.safetySummary(of: call) }, gaps: \.gaps.count)
    try await check("safetySummary", { try await $0.safetySummary(ofItem: item) }, gaps: \.gaps.count)

    try await check("findPatients", { try await $0.findPatients(number) }, gaps: \.silent.count)
    try await check("matchPatients", { try await $0.matchPatients(details) }, gaps: \.silent.count)
    try await check("match", { try await $0.match(R4.Patient(details)) }, gaps: \.silent.count)
    try await check("holder") { try await $0.holder(of: number) }
    try await check("checkRepeatCaller", { try await $0.checkRepeatCaller(patient, at: now) }, gaps: \.unheard.count)
    try await check("record", { try await $0.record(of: patient) }, gaps: \.warnings.count)
    try await check("record", { try await $0.record(of: patient, only: "AllergyIntolerance") }, gaps: \.warnings.count)
    try await check("encounters") { try await $0.encounters(of: patient) }
    try await check("accesses") { try await $0.accesses(to: patient) }

    try await check("dispatchQueue") { try await $0.dispatchQueue(of: ambulances) }
    try await check("breaching") { try await $0.breaching(before: later, of: ambulances) }
    try await check("callbackQueue") { try await $0.callbackQueue(of: clinicians) }
    try await check("dispatchFeed") { try await $0.dispatchFeed(of: ambulances).first { _ in true }?.items }
    try await check("callbackFeed") { try await $0.callbackFeed(of: clinicians).first { _ in true }?.items }
    try await check("queues") { try await $0.queues(in: .england) }
    try await check(
      "places", { try await $0.places(of: [task], in: task.home!) },
      gaps: { $0.values.count { $0.hasSuffix("(could not be read)") } })
    try await check("busyUnits") { try await $0.busyUnits(of: ambulances) }
    try await check("task") { try await $0.task(of: Unit("A1", of: ambulances)!) }

    for nation in [Nation.england, .wales] {
      try await check("slots") {
        try await $0.slots(ofService: "2000777", at: nation, from: now, before: later, status: nil)
      }
      try await check("appointments") {
        try await $0.appointments(ofService: "2000777", at: nation, from: now, before: later)
      }
      try await check("outbox") { try await $0.outbox(.postEvent, of: nation, before: later) }
    }
    try await check("prescription") { try await $0.prescription(prescription, .electronic).map(\.resource) }
    try await check("prescriptions") { try await $0.prescriptions(forPharmacy: "FH542", issuedIn: item.home!) }
    try await check(
      "prescriptions",
      { [try await $0.prescriptions(forPharmacy: "FH542")].map { Partial(value: $0.value, silent: $0.silent) } },
      gaps: { $0[0].silent.count })
    try await check("dispenses") { try await $0.dispenses(of: item).map(\.id) }
    try await check(
      "orders", { try await $0.orders("MedicationRequest", [item]) },
      gaps: { orders in
        let unread = [orders[0].patient == nil, orders[0].supplied?.contains("could not be read") == true]
        return orders[0].gaps.count + orders[0].warnings.count + unread.count { $0 }
      })

    try await check("clusterTime") { try await $0.clusterTime(of: .england) != nil }
    try await check("nationsToRebuild") { try await $0.nationsToRebuild() }
    try await check("archiveWarnings") { try await $0.archiveWarnings(in: Nation.allCases) }
    try await check("unfinishedLinks", { try await $0.unfinishedLinks() }, gaps: \.count)
    try await check("check") { try await $0.check().faults }
  }

  private struct Partial: Equatable {
    let value: [PrescriptionFound]
    let silent: [Nation]
  }

  mutating func tryRoutes() async throws {
    let (patient, item, task) = (id("Patient"), id("MedicationRequest"), id("Task"))
    let call = call(of: "MedicationRequest") ?? id("Encounter")
    let prescription = stored["MedicationRequest"]![0]["groupIdentifier"]!
    let values: [String: String] = [
      "patient": "Patient/\(patient)", "subject": "Patient/\(patient)", "encounter": "Encounter/\(call)",
      "context": "Encounter/\(call)", "for-encounter": "Encounter/\(call)", "part-of": "Encounter/\(call)",
      "open-at": "\(desk)",
      "service-provider": "\(desk)&_lastUpdated=ge\(now.adding(seconds: -60))&_lastUpdated=lt\(now.adding(seconds: 1))",
      "dispatch-queue": "\(ambulances)&_include=Task:focus", "callback-queue": "\(clinicians)",
      "unit": "\(ambulances)/A1",
      "service": "england/2000777", "holds-slot": "Slot/\(id("Slot"))", "pharmacy": "FH542", "outbox": "england/pem",
      "group-identifier":
        "\(prescription["system"]!.string!)|\(prescription["value"]!.string!.replacing("+", with: "%2B"))",
      "identifier": "urn:ward|1",
    ]
    for type in Self.searchedTypes {
      for name in SearchDefinition.all(of: type).map({ $0.parameters[0].name }) {
        guard let value = name == "_id" ? (stored[type] == nil ? "none" : id(type).text) : values[name] else {
          continue
        }
        try await check(route: "\(type)?\(name)=\(value)", as: "\(type)?\(name)")
      }
    }
    for path in [
      "Patient/\(patient)", "Encounter/\(call)", "Task/\(task)", "MedicationRequest/\(item)",
      "Location/\(id("Location"))",
      "Encounter/\(call)/_history", "Encounter/\(call)/_history/1", "Encounter/\(call)/$everything",
      "Patient/\(patient)/$everything", "Encounter/\(call)/$safetySummary", "MedicationRequest/\(item)/$safetySummary",
      "Patient/\(patient)/AllergyIntolerance", "Patient?identifier=\(number.digits)",
    ] { try await check(route: path, as: path) }
    let person = R4.Patient(Demographics(given: "Ada", family: "Okafor", birthDate: "1960-04-02")).json
    let parameters: JSONValue = [
      "resourceType": "Parameters", "parameter": [["name": "resource", "resource": person]],
    ]
    try await check(route: "Patient/$match", posting: parameters, as: "Patient/$match")
  }

  private mutating func check(route path: String, posting body: JSONValue? = .none, as name: String) async throws {
    let (seed, isWhole) = (seed, Counter())
    try await check(
      name,
      { store in
        let answer = try await FHIRCaller.with(role: "records", on: store.context).send(
          body == nil ? "GET" : "POST", path, body)
        if isWhole.value.add(1, ordering: .relaxed).oldValue == 0 {
          #expect([200, 410].contains(answer.status), "seed \(seed), \(path): \(answer.text)")
        }
        guard answer.status != 503 else { throw EncounterError(.unavailable, answer.text) }
        var json = try #require(answer.json)
        // These differ from one answer to the next.
        if json["resourceType"] == "Bundle" {
          json = json.with("id", nil).with("timestamp", nil).with("link", nil).with(
            "meta", json["meta"]?.with("lastUpdated", nil))
        }
        return json.text().replacing(/urn:uuid:[0-9a-f-]+/, with: "")
      },
      gaps: {
        $0.matches(of: /[\/"](unread|unchecked|incomplete|suppressed|not shown|silent|stale)"|could not be read/).count
      })
  }
}
