import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetEncounters
import QuartetModel
import QuartetNetwork

/// Drives `strain old-queue`: one client repeatedly lists a dispatch queue of ten calls.
struct QueueDriver: QuartetLoad {
  private static let length = 10

  let clients: [QuartetClient]
  let prefix = ""
  private let service: Service

  /// Fills the queue, then adds and deletes `passed` more items to simulate a queue that has long been in use.
  init(_ client: QuartetClient, code: String, passed: Int) async throws {
    guard let service = Service(.england, code) else { throw Problem("\(code) is not a valid service code") }
    (clients, self.service) = ([client], service)
    let desk = AmbulanceCallWorker(client, of: service) { _ in }
    for _ in 0..<Self.length { _ = try await desk.take() }
    let keyspace = client.keyspace("england")
    let queue = RangeQuery(range: KeyRange(prefix: Key("q/disp/england/\(code)/")))
    guard let model = try await keyspace.range(queue).value.items.first, let value = model.value else {
      throw Problem("the queue has no rows")
    }
    for first in stride(from: 0, to: passed, by: 100) {
      let start = model.key.bytes + Array("-\(first)-".utf8)
      let puts = (0..<100).map {
        Operation.put(key: Key(start + Array("\($0)".utf8)), value: value, wantsPrevious: false)
      }
      _ = try await keyspace.transaction(Transaction(success: puts), options: WriteOptions(includingReserved: true))
      try await keyspace.delete(KeyRange(prefix: Key(start)), options: WriteOptions(includingReserved: true))
    }
  }

  var keyspaceNames: [String] { ["england"] }

  func fill(since origin: Moment) async throws -> [HistoryEvent] { [] }

  func run(_ shards: [Shard], _ window: Recorder.Window, from start: Moment) async throws {
    let store = EncounterStore(clients[0], secrets: .development)
    while case let begun = Clock.now(), begun < window.end {
      let items = try await store.dispatchQueue(of: service, limit: 500)
      shards[0].record(.pollDesk, since: begun, failure: items.count == Self.length ? nil : "the queue is not whole")
    }
  }
}
