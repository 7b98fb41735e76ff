import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetEncounters
import QuartetIdentifiers
import QuartetModel
import QuartetNetwork
import QuartetWire
import Synchronization

/// Counts how often its caller waits for the cluster. Requests that are under way together count once.
final class WaitCounter: Sendable {
  private let state = Mutex((underWay: 0, waits: 0))

  var waits: Int { state.withLock { $0.waits } }

  func counting<Answer>(_ ask: () async throws(QuartetError) -> Answer) async throws(QuartetError) -> Answer {
    state.withLock { $0 = ($0.underWay + 1, $0.waits + ($0.underWay == 0 ? 1 : 0)) }
    defer { state.withLock { $0.underWay -= 1 } }
    return try await ask()
  }
}

struct CountedKeyspace: KeyValueStore {
  let keyspace: Keyspace
  let counter: WaitCounter
  var name: String { keyspace.name }

  func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
    try await counter.counting { () async throws(QuartetError) in try await keyspace.read(query, options: options) }
  }

  func readStale(
    _ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions
  ) async throws(QuartetError) -> StaleReply<ReadResult.Value> {
    try await keyspace.readStale(query, within: bound, options: options)
  }

  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    try await counter.counting { () async throws(QuartetError) in try await keyspace.write(command, options: options) }
  }
}

/// A call handler and a dispatcher, who work on one call at a time. Each has a store of its own, as two programs would.
struct CallDesk: Sendable {
  struct Step {
    var kind: OperationKind
    var begun: Moment
    var waits: Int
    var failure: String?
  }

  private static let agent = Agent(user: "bench", role: "dispatcher", organisation: "RX6", software: "quartet-bench")
  private static let calls = Atomic<Int>(Int.random(in: 0..<50_000_000))

  private let handler: EncounterStore<CountedKeyspace>
  private let dispatcher: EncounterStore<CountedKeyspace>
  private let counter = WaitCounter()
  private let service: Service
  private let clockBehind: Interval
  private let record: @Sendable (Step) -> Void

  init(
    _ client: QuartetClient, of service: Service, clockBehind: Interval = .zero,
    record: @escaping @Sendable (Step) -> Void
  ) {
    handler = EncounterStore { [counter] in CountedKeyspace(keyspace: client.keyspace("\($0)"), counter: counter) }
    dispatcher = EncounterStore { [counter] in CountedKeyspace(keyspace: client.keyspace("\($0)"), counter: counter) }
    self.service = service
    self.clockBehind = clockBehind
    self.record = record
  }

  private func perform<Work: EncounterOperation>(
    _ kind: OperationKind, _ work: Work, at store: EncounterStore<CountedKeyspace>
  ) async throws -> Work.Result {
    guard let now = Instant(milliseconds: Clock.wall().milliseconds - clockBehind.milliseconds) else {
      throw Problem("the clock is not set")
    }
    let (begun, before) = (Clock.now(), counter.waits)
    var failure: String?
    defer { record(Step(kind: kind, begun: begun, waits: counter.waits - before, failure: failure)) }
    do throws(EncounterError) {
      return try await store.perform(work, as: Request(by: Self.agent, at: now, deadline: .seconds(30))).result
    } catch {
      failure = "\(error.code) (\(error.outcome))"
      throw error
    }
  }

  /// Makes a person who has not called before. Numbers that begin with 9 are given to nobody.
  static func newPatient() -> R4.Patient {
    while true {
      let serial = calls.add(1, ordering: .relaxed).newValue
      guard let number = PatientNumber(stem: "\(900_000_000 + serial)".compactMap(\.wholeNumberValue)) else { continue }
      let name = String("\(serial)".utf8.map { Character(Unicode.Scalar($0 + 49)) })
      let details = Demographics(
        given: "G\(name)", family: "F\(name)",
        birthDate: "\(1930 + serial % 89)-0\(1 + serial % 9)-\(10 + serial % 19)",
        gender: serial % 2 == 0 ? "female" : "male", postcode: "ZZ99 \(serial % 10)ZZ")
      return R4.Patient(number, isVerified: true, details)
    }
  }

  func registerPatient() async throws -> ResourceID {
    try await perform(.open, RegisterPatient(at: .england, Self.newPatient()), at: handler).id
  }

  /// Works on a call until it waits in the queue. Without a patient, it registers one.
  func take(of patient: ResourceID? = nil) async throws -> (encounter: ResourceID, task: ResourceID) {
    let opening = OpenEncounter(
      at: service, for: patient.map { .patient($0) } ?? .new(Self.newPatient()), R4.Encounter(.emergency))
    let encounter = try await perform(.open, opening, at: handler).encounter.id
    let answers = R4.QuestionnaireResponse([
      ("Is the person awake?", "yes"), ("Is the person breathing normally?", "no"),
    ])
    _ = try await perform(.triage, RecordTriage(encounter, answers), at: handler)
    guard let priority = Priority(.england, "C2") else { throw Problem("England has no priority C2") }
    let request = RequestAmbulance(for: encounter, from: service, priority, at: R4.Location("by the bandstand"))
    guard let task = try await perform(.dispatch, request, at: handler).task else { throw Problem("no task was made") }
    return (encounter, task)
  }

  /// A whole call has nine operations.
  func workOnCall(of patient: ResourceID? = nil, sendsMessage: Bool = true) async throws {
    let (encounter, task) = try await take(of: patient)
    guard let unit = Unit("A\(Self.calls.add(1, ordering: .relaxed).newValue)", of: service) else {
      throw Problem("a callsign is refused")
    }
    let claim = try await perform(.claim, ClaimTask(task, holder: "desk"), at: dispatcher)
    _ = try await perform(.allocate, AllocateUnit(unit, to: task, lease: claim.lease), at: dispatcher)
    for status: UnitStatus in [.mobile, .onScene, .clear] {
      _ = try await perform(.dispatchStatus, UpdateUnitStatus(unit, on: task, status), at: dispatcher)
    }
    let outcome = Coding(system: Vocabulary.pathwaysDisposition, code: "Dx012")
    let closing: CloseEncounter = CloseEncounter(
      encounter, outcome: outcome, message: sendsMessage ? .send(to: ["A83008"]) : .suppressed(reason: "no practice"))
    _ = try await perform(.close, closing, at: handler)
  }
}
