import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetEncounters
import QuartetIdentifiers
import QuartetModel
import QuartetNetwork
import QuartetWire
import Synchronization

/// Counts sequential round trips to the cluster. Requests that overlap count as one.
final class RoundTripCounter: Sendable {
  private let state = Mutex((underWay: 0, waits: 0))

  var waits: Int { state.withLock { $0.waits } }

  func counting<Answer>(_ ask: () async throws(QuartetError) -> Answer) async throws(QuartetError) -> Answer {
    state.withLock { $0 = ($0.underWay + 1, $0.waits + ($0.underWay == 0 ? 1 : 0)) }
    defer { state.withLock { $0.underWay -= 1 } }
    return try await ask()
  }
}

/// Wraps a keyspace to count the round trips of its reads and writes. Stale reads are not counted.
struct RoundTripCountingKeyspace: KeyValueStore {
  let keyspace: Keyspace
  let counter: RoundTripCounter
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

/// Simulates a call handler and a dispatcher, who work on one ambulance call at a time. Each has a separate
/// `EncounterStore`, as two programs would.
struct AmbulanceCallWorker: Sendable {
  struct CallStep {
    var kind: OperationKind
    var begun: Moment
    var waits: Int
    var failure: String?
  }

  private static let agent = Agent(
    user: "bench", role: "dispatcher", organisation: SyntheticData.organisation, software: "quartet-bench")

  private let handler: EncounterStore<RoundTripCountingKeyspace>
  private let dispatcher: EncounterStore<RoundTripCountingKeyspace>
  private let counter = RoundTripCounter()
  private let service: Service
  private let clockBehind: Interval
  private let timeout: Interval
  private let ledger: AcknowledgedCalls?
  private let record: @Sendable (CallStep) -> Void

  init(
    _ client: QuartetClient, of service: Service, keys: IndexKeys = .development, clockBehind: Interval = .zero,
    timeout: Interval = .seconds(30), ledger: AcknowledgedCalls? = nil, record: @escaping @Sendable (CallStep) -> Void
  ) {
    handler = EncounterStore(secrets: keys) { [counter] in
      RoundTripCountingKeyspace(keyspace: client.keyspace("\($0)"), counter: counter)
    }
    dispatcher = EncounterStore(secrets: keys) { [counter] in
      RoundTripCountingKeyspace(keyspace: client.keyspace("\($0)"), counter: counter)
    }
    self.service = service
    self.clockBehind = clockBehind
    self.timeout = timeout
    self.ledger = ledger
    self.record = record
  }

  private func perform<Work: EncounterOperation>(
    _ kind: OperationKind, _ work: Work, at store: EncounterStore<RoundTripCountingKeyspace>
  ) async throws -> Work.Result {
    guard let now = Instant(milliseconds: Clock.wall().milliseconds - clockBehind.milliseconds) else {
      throw Problem("the clock is not set")
    }
    let (begun, before) = (Clock.now(), counter.waits)
    var failure: String?
    defer { record(CallStep(kind: kind, begun: begun, waits: counter.waits - before, failure: failure)) }
    do throws(EncounterError) {
      return try await store.perform(work, as: Request(by: Self.agent, at: now, deadline: timeout)).result
    } catch {
      failure = "\(error.code) (\(error.outcome))"
      throw error
    }
  }

  func registerPatient() async throws -> ResourceID {
    try await perform(.open, RegisterPatient(at: .england, SyntheticData.newPatient()), at: handler).id
  }

  /// Opens a call, records its triage and requests an ambulance, which puts it in the dispatch queue. Registers a new
  /// patient if `patient` is nil.
  func take(of patient: ResourceID? = nil) async throws -> (encounter: ResourceID, task: ResourceID) {
    let opening = OpenEncounter(
      at: service, for: patient.map { .patient($0) } ?? .new(SyntheticData.newPatient()), R4.Encounter(.emergency))
    let encounter: ResourceID
    ledger?.noteAttempt()
    do {
      encounter = try await perform(.open, opening, at: handler).encounter.id
    } catch let error as EncounterError where error.outcome == .notApplied {
      ledger?.noteRefused()
      throw error
    }
    ledger?.noteOpened(encounter.text)
    let answers = R4.QuestionnaireResponse([
      ("Is the person awake?", "yes"), ("Is the person breathing normally?", "no"),
    ])
    _ = try await perform(.triage, RecordTriage(encounter, answers), at: handler)
    guard let priority = Priority(.england, "C2") else { throw Problem("England has no priority C2") }
    let request = RequestAmbulance(for: encounter, from: service, priority, at: R4.Location("by the bandstand"))
    guard let task = try await perform(.dispatch, request, at: handler).task else {
      throw Problem("the ambulance request created no task")
    }
    return (encounter, task)
  }

  /// Performs all nine operations of an ambulance call, from opening it to closing it.
  func workOnCall(of patient: ResourceID? = nil, sendsMessage: Bool) async throws {
    let (encounter, task) = try await take(of: patient)
    guard let unit = Unit("A\(SyntheticData.nextNumber())", of: service) else {
      throw Problem("the generated callsign is invalid")
    }
    let claim = try await perform(.claim, ClaimTask(task, holder: "desk"), at: dispatcher)
    _ = try await perform(.allocate, AllocateUnit(unit, to: task, lease: claim.lease), at: dispatcher)
    for status: UnitStatus in [.mobile, .onScene, .clear] {
      _ = try await perform(.dispatchStatus, UpdateUnitStatus(unit, on: task, status), at: dispatcher)
    }
    let outcome = Coding(system: Vocabulary.pathwaysDisposition, code: "Dx012")
    let closing: CloseEncounter = CloseEncounter(
      encounter, outcome: outcome,
      message: sendsMessage
        ? .send(to: [SyntheticData.organisation]) : .suppressed(reason: SyntheticData.noMessageReason))
    _ = try await perform(.close, closing, at: handler)
    ledger?.noteClosed(encounter.text)
  }
}
