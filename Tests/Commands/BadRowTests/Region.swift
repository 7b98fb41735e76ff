import QuartetBase
import QuartetClient
import QuartetHTTP
import QuartetJSON
import QuartetModel
import QuartetTesting
import Synchronization
import Testing

@testable import QuartetCLI
@testable import QuartetEncounters
@testable import QuartetServe

/// A test fixture with four in-memory keyspaces, accessible through the library, the commands, FHIR and the board.
final class Region: Sendable {
  struct Printed {
    var output: String = ""
    var errors: String = ""
  }

  static let morning: Instant = Instant("2026-01-10T09:00:00Z")!
  static let ambulance: Service = Service(.england, "RX6")!
  static let agent = Agent(user: "555086689106", role: "", organisation: "X26", software: "tests")

  let keyspaces: [MemoryKeyspace] = Nation.allCases.map { MemoryKeyspace("\($0)") }
  let store: EncounterStore<MemoryKeyspace>
  private let ids = Mutex(SplitMix64(seed: .max))

  init() {
    store = EncounterStore { [keyspaces] in keyspaces[Int($0.rawValue) - 1] }
  }

  var england: MemoryKeyspace { keyspace(.england) }
  /// A new request. Its id comes from a seeded generator, so that runs are reproducible.
  var request: Request {
    Request(ids.withLock { $0.identifier() }, by: Self.agent, at: Self.morning, deadline: .seconds(600))
  }
  /// An `EncounterStore` with an empty cache, as in a process that has just started.
  var freshStore: EncounterStore<MemoryKeyspace> { EncounterStore { keyspace($0) } }

  func keyspace(_ nation: Nation) -> MemoryKeyspace { keyspaces[Int(nation.rawValue) - 1] }

  // MARK: Work

  func openCall() async throws -> ResourceID {
    let opening = OpenEncounter(
      at: Self.ambulance, for: .new(R4.Patient(unknown: nil)), R4.Encounter(.emergency), status: .inProgress)
    return try await store.perform(opening, as: request).result.encounter.id
  }

  /// Returns a task that waits for an ambulance.
  func waitingTask(_ code: String = "C2", at place: String = "by the bandstand") async throws -> ResourceID {
    let priority = try #require(Priority(.england, code))
    let asking = RequestAmbulance(for: try await openCall(), from: Self.ambulance, priority, at: R4.Location(place))
    return try #require(try await store.perform(asking, as: request).result.task)
  }

  // MARK: Corruption

  func put(_ key: Key, _ bytes: some Sequence<UInt8>, in nation: Nation = .england) {
    keyspace(nation).damage([.put(key: key, value: Value(Array(bytes)), wantsPrevious: false)])
  }

  /// Returns the first row in England whose key starts with `prefix` and ends with `id`.
  func row(_ prefix: String, _ id: ResourceID) throws -> KeyValue {
    try #require(england.rows.first { $0.key.bytes.starts(with: prefix.utf8) && $0.key.lastPart == id.text })
  }

  func edit(_ row: KeyValue, _ old: String, to new: String) throws {
    let text = String(decoding: row.value?.bytes ?? [], as: UTF8.self)
    try #require(text.contains(old))
    put(row.key, text.replacing(old, with: new).utf8)
  }

  // MARK: Queries

  func command(_ words: String...) async throws -> Printed { try await command(words) }

  func command(_ words: [String]) async throws -> Printed {
    let printed = Mutex(Printed())
    let console = Console(
      output: { bytes in printed.withLock { $0.output += String(decoding: bytes, as: UTF8.self) } },
      errors: { bytes in printed.withLock { $0.errors += String(decoding: bytes, as: UTF8.self) } })
    guard case .run(let command) = try ArgumentParser(root: CommandTree.root).parse(words + ["--timeout", "1h"]) else {
      throw CommandFailure.usage("the words ask for help")
    }
    let engine = Engine(startNode: { _ in throw CancellationError() }, simulate: { _ in throw CancellationError() })
    let desk = try EncounterDesk(Invocation(command: command, console: console, engine: engine)) { keyspace($0) }
    let group = try #require(DeskGroup.all.first { $0.name == command.path.first })
    _ = try await #require(group.commands.first { $0.name == command.path.last }).work(desk)
    return printed.withLock { $0 }
  }

  /// Sends a GET request to the FHIR handler. `target` is relative to the FHIR base URL.
  func get(_ target: String) async -> (status: Int, text: String) {
    let parts = target.split(separator: "?").map(String.init)
    let request = HTTPRequest(method: .get, path: "/" + parts[0], query: parts.dropFirst().first)
    let call = RequestContext(request: request, pass: nil, base: "", cluster: store.context, timeout: .seconds(600))
    let response: HTTPResponse
    do { response = try await call.answer(request.pathSegments ?? []) } catch { response = Problem(error).response }
    return (response.status.code, String(decoding: response.body, as: UTF8.self))
  }

  /// Returns the JSON of the server-sent event that the service's dispatch board would receive.
  func board(of service: Service = Region.ambulance) async throws -> JSONValue {
    var view = BoardSnapshot()
    await view.refresh(service, from: store.context)
    return try JSONValue(parsing: Array(view.event(for: nil).dropFirst("data: ".utf8.count)))
  }
}
