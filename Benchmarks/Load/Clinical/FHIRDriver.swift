import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetNetwork
import Synchronization

/// The winter weekend over FHIR. Reads, listings and writes arrive as in the model. Each write is the next operation of
/// one of the nation's open ambulance calls, because a real operation needs the ones before it.
struct FHIRDriver: PacedLoad, ClinicalLoad {
  /// The open calls that no client is working on.
  private final class WaitingCalls: Sendable {
    let byNation: Mutex<[Nation: Fifo<OpenCall>]> = Mutex([:])

    func take(in nation: Nation) -> OpenCall? { byNation.withLock { $0[nation]?.pop() } }
    func putBack(_ call: OpenCall) { byNation.withLock { $0[call.nation, default: Fifo()].append(call) } }
  }

  /// The clients that open calls before the run, and close them after it.
  private static let workers: Int = 16

  var options: RunOptions
  let clients: [QuartetClient]
  let prefix: String = ""
  let ledger: CallLedger = CallLedger()
  let server: FHIRClient
  private let cluster: QuartetCluster
  private let waiting: WaitingCalls = WaitingCalls()

  init(_ options: RunOptions, _ cluster: QuartetCluster) async throws {
    self.options = options
    self.cluster = cluster
    clients = [try cluster.client(named: "quartet-bench-0", options)]
    server = try await FHIRClient(options, cluster)
  }

  var keyspaceNames: [String] { QuartetCluster.keyspaces }
  var connections: Int { server.pool.connections }

  func close() {
    server.pool.close()
    clients[0].close()
  }

  // MARK: Before and after

  func fill(since origin: Moment) async throws -> [HistoryEvent] {
    try await cluster.sealIfOwn(clients[0], encrypts: options.encrypts)
    try await server.awaitAdmission(to: Self.queue(0, of: .england))
    // One whole call comes first, so that a missing role leaves only that one open.
    try await advance(newCall(in: .england), to: OpenCall.steps.count)
    let model: WinterWeekend = options.winterModel
    try await inParallel { worker in
      for number in stride(from: worker, to: options.keys, by: Self.workers) {
        let call: OpenCall = newCall(in: Nation.allCases[model.action(number).nation])
        try await advance(call, to: 1 + number % (OpenCall.steps.count - 1))
      }
    }
    return []
  }

  func closeCalls() async throws {
    try await inParallel { _ in
      for nation in Nation.allCases {
        while let call = waiting.take(in: nation) {
          if call.isBegun { try await advance(call, to: OpenCall.steps.count) }
        }
      }
    }
  }

  func count(_ ids: [String]) async throws -> Int {
    let request = FHIRRequest(path: "Encounter?_summary=count&_id=\(ids.joined(separator: ","))")
    guard let total = try JSONValue(parsing: try await server.send(request))["total"]?.int64 else {
      throw Problem("a search's answer has no total")
    }
    return Int(total)
  }

  /// Returns the encounters that ``fill(since:)`` has opened.
  var encounters: [String] { ledger.ids.dropFirst().map { "Encounter/\($0)" } }

  func read(_ path: String, purpose: String) async throws {
    _ = try await server.send(FHIRRequest(path: path, purpose: purpose))
  }

  private func inParallel(_ work: @escaping @Sendable (Int) async throws -> Void) async throws {
    try await withThrowingTaskGroup(of: Void.self) { group in
      for worker in 0..<Self.workers { group.addTask { try await work(worker) } }
      try await group.waitForAll()
    }
  }

  // MARK: The load

  func run(_ shards: [Shard], _ window: Recorder.Window, from start: Moment) async throws {
    let gate = Gate()
    let model: WinterWeekend = options.winterModel
    let pacer: WorkerThread = try gate.run(options.winterSchedule(from: start), while: shards[0].isOpen)
    await withTaskGroup(of: Void.self) { group in
      for number in 0..<connections {
        group.addTask {
          while let arrival = await gate.next() {
            await perform(model.action(arrival.number), arrival, shards[number % shards.count])
          }
        }
      }
    }
    pacer.join()
  }

  private func perform(_ action: WinterWeekend.Action, _ arrival: Gate.Arrival, _ shard: Shard) async {
    let begun: Moment = Clock.now()
    let nation: Nation = Nation.allCases[action.nation]
    var kind: OperationKind = action.kind
    var failure: String?
    do throws(FHIRClient.Failure) {
      if action.writes.isEmpty {
        let encounter: String? = action.list == nil ? waiting.byNation.withLock { $0[nation]?.first?.encounter } : nil
        if encounter == nil { kind = .pollDesk }
        let request = FHIRRequest(path: encounter ?? Self.queue(arrival.number, of: nation), caller: arrival.number)
        _ = try await server.send(request, scheduled: arrival.moment)
      } else {
        // A closed call makes way for a new one, so the number of open calls stays steady.
        let call: OpenCall = waiting.take(in: nation) ?? newCall(in: nation)
        kind = OpenCall.steps[call.step]
        try await advance(call, to: call.step + 1, scheduled: arrival.moment)
        if kind == .close { waiting.putBack(newCall(in: nation)) }
      }
    } catch {
      failure = error.reason
    }
    shard.record(kind, intended: arrival.moment, since: begun, failure: failure)
  }

  private static func queue(_ number: Int, of nation: Nation) -> String {
    "Task?dispatch-queue=\(SyntheticData.service(number, of: nation))"
  }

  private func newCall(in nation: Nation) -> OpenCall { OpenCall(in: nation, sendsMessage: cluster.isOwn) }

  /// Performs a call's steps up to that one. Unless the call is closed, it then waits again, also after a failure.
  private func advance(_ call: OpenCall, to step: Int, scheduled: Moment? = nil) async throws(FHIRClient.Failure) {
    var call: OpenCall = call
    defer { if call.isClosed { ledger.noteClosed() } else { waiting.putBack(call) } }
    while call.step < step {
      let request: FHIRRequest = call.unanswered ?? call.request
      if !call.isBegun { ledger.noteAttempt() }
      do {
        let body: [UInt8] = try await server.send(request, scheduled: scheduled ?? Clock.now())
        call.finishStep(with: (try? JSONValue(parsing: body)) ?? .null)
      } catch {
        if error.mayBeApplied { call.unanswered = request }
        if !call.isBegun { ledger.noteRefused() }
        throw error
      }
      if call.step == 1 { ledger.noteOpened(String(call.encounter?.split(separator: "/").last ?? "")) }
    }
  }
}
