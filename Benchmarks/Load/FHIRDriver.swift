import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetNetwork
import Synchronization

private struct FHIRRequest: WrittenRequest {
  let path: String
  /// Nil for a read.
  var parameters: [JSONValue]?
  var purpose: String?

  func append(to bytes: inout [UInt8], host: String, timeout: Interval) {
    bytes += "\(parameters == nil ? "GET" : "POST") /fhir/R4/\(path) HTTP/1.1\r\nHost: \(host)\r\n".utf8
    if let purpose { bytes += "X-Purpose: \(purpose)\r\n".utf8 }
    guard let parameters else { return bytes += "\r\n".utf8 }
    let body = (["resourceType": "Parameters", "parameter": .array(parameters)] as JSONValue).serialized()
    bytes += "Content-Type: application/fhir+json\r\nX-Request-ID: \(Identifier.random())\r\n".utf8
    bytes += "Content-Length: \(body.count)\r\n\r\n".utf8 + body
  }
}

/// An ambulance call that is worked one operation at a time.
private struct OpenCall: Sendable {
  static let steps: [OperationKind] = [
    .open, .triage, .disposition, .dispatch, .claim, .allocate, .dispatchStatus, .dispatchStatus, .dispatchStatus,
    .close,
  ]

  let nation: Nation
  let number: Int
  var step: Int = 0
  /// The first value of each name that an answer has given.
  var results: [String: JSONValue] = [:]

  static func service(_ number: Int, of nation: Nation) -> String {
    "\(nation)/Q\(100 + number % WinterWeekend.queues)"
  }

  var encounter: String? { results["encounter"]?["reference"]?.string }

  var request: FHIRRequest {
    let service = JSONValue.string(Self.service(number, of: nation))
    let (call, task) = (encounter ?? "", results["task"]?["reference"]?.string ?? "")
    let unit = JSONValue.string("\(Self.service(number, of: nation))/A\(number)")
    let outcome: JSONValue = ["system": .string(Vocabulary.pathwaysDisposition), "code": "Dx012"]
    let priority: JSONValue = nation == .scotland || nation == .wales ? "red" : "C2"
    func post(_ path: String, _ values: (name: String, member: String, value: JSONValue)...) -> FHIRRequest {
      FHIRRequest(
        path: path,
        parameters: values.map { .object([JSONMember("name", .string($0.name)), JSONMember($0.member, $0.value)]) })
    }
    switch Self.steps[step] {
    case .open:
      return post(
        "Encounter/$openEncounter", ("service", "valueString", service),
        ("newPatient", "resource", CallDesk.newPatient().json),
        ("encounter", "resource", R4.Encounter(.emergency).json))
    case .triage:
      return post(
        "\(call)/$recordTriage",
        ("response", "resource", R4.QuestionnaireResponse([("Is the person awake?", "yes")]).json))
    case .disposition:
      return post(
        "\(call)/$setDisposition", ("disposition", "valueCoding", outcome), ("priority", "valueCode", priority))
    case .dispatch:
      return post(
        "\(call)/$requestAmbulance", ("service", "valueString", service), ("priority", "valueCode", priority),
        ("location", "resource", R4.Location("by the bandstand").json))
    case .claim:
      return post("\(task)/$claimTask", ("holder", "valueString", "desk"), ("seconds", "valueInteger", 3_600))
    case .allocate:
      return post(
        "\(task)/$allocateUnit", ("unit", "valueString", unit), ("lease", "valueInteger", results["lease"] ?? 0))
    case .dispatchStatus:
      let statuses: [JSONValue] = ["mobile", "on-scene", "clear"]
      return post(
        "\(task)/$updateUnitStatus", ("unit", "valueString", unit),
        ("status", "valueCode", statuses[step % statuses.count]))
    default:
      return post("\(call)/$closeEncounter", ("outcome", "valueCoding", outcome), ("sendTo", "valueString", "A83008"))
    }
  }
}

/// The winter weekend over FHIR. Reads, listings and writes arrive as in the model. Each write is the next operation of
/// one of the nation's open ambulance calls, because a real operation needs the ones before it.
final class FHIRDriver: QuartetLoad {
  let clients: [QuartetClient]
  let prefix: String = ""
  let model: WinterWeekend
  private let options: RunOptions
  private let pool: HTTPPool
  private let calls = Mutex<[Nation: Fifo<OpenCall>]>([:])
  private let callsBegun = Atomic<Int>(Int.random(in: 0..<1_000_000_000))

  init(_ options: RunOptions, _ cluster: QuartetCluster) throws {
    let servers = cluster.nodes.compactMap(\.serve)
    guard !servers.isEmpty else { throw Problem("the cluster's file names no 'serve'") }
    self.options = options
    clients = try QuartetDriver.connect(1, cluster, options)
    pool = try HTTPPool(nodes: servers, connections: options.clients)
    model = WinterWeekend(hour: options.hour, scale: options.scale, open: options.keys, seed: options.seed)
  }

  var keyspaceNames: [String] { QuartetCluster.keyspaces }
  var connections: Int { pool.connections }

  func close() {
    pool.close()
    clients[0].close()
  }

  func fill(since origin: Moment) async throws -> [HistoryEvent] {
    if options.encrypts { _ = try await EncounterStore(clients[0]).encrypt(timeout: .seconds(30)) }
    _ = try await EncounterStore(clients[0]).sealIndexKeys(timeout: .seconds(30))
    let workers = 16
    try await withThrowingTaskGroup(of: Void.self) { group in
      for worker in 0..<workers {
        group.addTask { [self] in
          for number in stride(from: worker, to: options.keys, by: workers) {
            var call = newCall(in: Nation.allCases[model.action(number).nation])
            while call.step <= number % (OpenCall.steps.count - 1) { try await advance(&call) }
            putBack(call)
          }
        }
      }
      try await group.waitForAll()
    }
    return []
  }

  func run(_ shards: [Shard], _ window: Recorder.Window, from start: Moment) async throws {
    let gate = Gate()
    let half = Interval.milliseconds(Int64(500 * (options.warmUp + options.seconds)))
    let pacer = try gate.run(
      ArrivalSchedule(start: start, rate: model.rate, surge: options.surge, within: half), until: window.end)
    await withTaskGroup(of: Void.self) { group in
      for number in 0..<options.clients {
        group.addTask { [self] in
          while let arrival = await gate.next() {
            let (kind, failure) = await perform(arrival.number)
            shards[number % shards.count].record(kind, since: arrival.moment, failure: failure)
          }
        }
      }
    }
    pacer.join()
  }

  private func perform(_ number: Int) async -> (OperationKind, failure: String?) {
    let action = model.action(number)
    let nation = Nation.allCases[action.nation]
    var kind = action.kind
    do {
      if action.writes.isEmpty {
        let encounter = action.list == nil ? calls.withLock { $0[nation]?.first?.encounter } : nil
        _ = try await send(
          FHIRRequest(path: encounter ?? "Task?dispatch-queue=\(OpenCall.service(number, of: nation))"))
      } else {
        var call = calls.withLock { $0[nation]?.pop() } ?? newCall(in: nation)
        if call.step == OpenCall.steps.count { call = newCall(in: nation) }
        kind = OpenCall.steps[call.step]
        try await advance(&call)
        putBack(call)
      }
      return (kind, nil)
    } catch {
      return (kind, "\(error)")
    }
  }

  /// Returns the encounters that ``fill(since:)`` has opened.
  var encounters: [String] {
    var rest = calls.withLock { $0 }
    var found: [String] = []
    for nation in Nation.allCases {
      while let encounter = rest[nation]?.pop()?.encounter { found.append(encounter) }
    }
    return found
  }

  func read(_ path: String, purpose: String) async throws {
    _ = try await send(FHIRRequest(path: path, purpose: purpose))
  }

  private func newCall(in nation: Nation) -> OpenCall {
    OpenCall(nation: nation, number: callsBegun.add(1, ordering: .relaxed).newValue)
  }
  private func putBack(_ call: OpenCall) { calls.withLock { $0[call.nation, default: Fifo()].append(call) } }

  private func advance(_ call: inout OpenCall) async throws {
    for parameter in try JSONValue(parsing: try await send(call.request))["parameter"]?.array ?? [] {
      guard let name = parameter["name"]?.string, call.results[name] == nil else { continue }
      call.results[name] = parameter.members?.last?.value
    }
    call.step += 1
  }

  private func send(_ request: FHIRRequest) async throws -> [UInt8] {
    let answer = try await pool.exchange(request, until: Clock.now() + .seconds(30)).get()
    guard answer.status == 200 else {
      let code = (try? JSONValue(parsing: answer.body))?["issue"]?[0]?["details"]?["coding"]?[0]?["code"]?.string
      throw Problem("\(answer.status) \(code ?? "")")
    }
    return answer.body
  }
}
