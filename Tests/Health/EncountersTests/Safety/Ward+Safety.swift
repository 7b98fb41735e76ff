import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetTesting
import QuartetWire
import Testing

@testable import QuartetEncounters

extension Ward {
  static let triage = Coding(system: Vocabulary.pathwaysDisposition, code: "Dx011")
  static let item = R4.MedicationRequest(Coding(system: "https://dmd.nhs.uk", code: "322236009"), dosage: "one a day")
    .with(["requester": ["display": "the duty doctor"], "dispenseRequest": ["quantity": ["value": 7]]])
  static let welsh = service(.wales, "RT4")

  @discardableResult
  func perform<Work: EncounterOperation>(_ work: Work, id: Identifier = .random()) async throws -> Performed<
    Work.Result
  > {
    try await store.perform(work, as: request(id: id))
  }

  func register(_ nation: Nation = .england, _ digits: String? = nil, with members: JSONValue = [:]) async throws
    -> ResourceID
  {
    let patient = digits.map { R4.Patient(number($0), isVerified: true) } ?? R4.Patient(unknown: nil)
    return try await run(RegisterPatient(at: nation, patient.with(members))).id
  }

  /// An amendment of the patient's current version.
  func amending(_ id: ResourceID, to patient: R4.Patient) async throws -> AmendPatient {
    var meta = patient.json["meta"] ?? [:]
    meta.setMember("versionId", to: .string("\(try await store.read(R4.Patient.self, id).version)"))
    return AmendPatient(id, to: patient.with(["meta": meta]))
  }

  func call(of patient: ResourceID) async throws -> ResourceID {
    try await openCall(of: .patient(patient)).encounter.id
  }

  func prescribing(_ items: R4.MedicationRequest..., for encounter: ResourceID) -> IssuePrescription {
    IssuePrescription(
      for: encounter, number: Identifier.random().hex, .paper, items.isEmpty ? [Self.item] : items, to: "FA001")
  }

  func slot(_ nation: Nation = .england, after time: Instant = Ward.morning) async throws -> ResourceID {
    let plan = R4.Schedule(dosService: "2000099999", "Walk-in centre")
    let times = [SlotTimes(time.hours(1), time.hours(2))]
    return try await run(PublishSlots(at: nation, of: .new(plan), times)).resources[1].id
  }

  func body(_ name: VersionedID) async throws -> JSONValue {
    try #require(try await store.context.within(.seconds(600)).current(name.type, name.id)).json
  }

  func alerts(_ patient: ResourceID) async throws -> [PatientAlert] {
    try await store.read(R4.Patient.self, patient).resource.alerts
  }

  func silence(_ nation: Nation) { keyspace(nation).intercept { _ in .refused } }

  /// Returns a client for which `nation` has no quorum, but still answers stale reads from a snapshot of its current
  /// rows.
  func desk(withoutMajority nation: Nation) -> EncounterStore<LaggingKeyspace> {
    let old = MemoryKeyspace("\(nation)")
    for row in keyspace(nation).rows { old.damage([.put(key: row.key, value: row.value!, wantsPrevious: false)]) }
    return EncounterStore(clock: { Ward.now }) {
      LaggingKeyspace(keyspace: $0 == nation ? old : keyspace($0), isCutOff: $0 == nation)
    }
  }
}

struct LaggingKeyspace: KeyValueStore {
  let keyspace: MemoryKeyspace
  let isCutOff: Bool

  var name: String { keyspace.name }

  func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
    guard !isCutOff else { throw QuartetError(code: .unavailable, outcome: .notApplied, message: "no majority") }
    return try await keyspace.read(query, options: options)
  }

  func readStale(_ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions)
    async throws(QuartetError) -> StaleReply<ReadResult.Value>
  {
    try await keyspace.readStale(query, within: bound, options: options)
  }

  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    guard !isCutOff else { throw QuartetError(code: .unavailable, outcome: .notApplied, message: "no majority") }
    return try await keyspace.write(command, options: options)
  }
}

extension R4Resource {
  func with(_ members: JSONValue) -> Self {
    var changed = self
    for member in members.members ?? [] { changed.json.setMember(member.name, to: member.value) }
    return changed
  }
}

extension Performed {
  /// The warning codes without `firstTask`, which every service's first task gets and which is irrelevant to these
  /// tests.
  var codes: [EncounterWarning.Code] { warnings.map(\.code).filter { $0 != .firstTask } }
}

extension JSONValue {
  static let dead: JSONValue = ["deceasedBoolean": true]
  static let restricted: JSONValue = ["meta": ["security": [["code": "R"]]]]

  static func patient(_ id: ResourceID) -> JSONValue { .reference("Patient", id) }

  static func patient(number digits: String) -> JSONValue {
    ["identifier": .identifier("https://fhir.nhs.uk/Id/nhs-number", digits)]
  }
}
