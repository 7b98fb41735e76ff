import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetEncounters
import QuartetModel
import QuartetNetwork
import Synchronization

/// The workload `calls`: each client is a desk in England that works on one whole ambulance call after another.
final class CallsDriver: QuartetLoad {
  let clients: [QuartetClient]
  let prefix = ""
  let service: Service
  private let desks: Int
  private let encrypts: Bool
  private let waitSums = Mutex<[OperationKind: (waits: Int, operations: Int)]>([:])

  init(_ options: RunOptions, _ cluster: QuartetCluster) throws {
    guard let service = Service(.england, "RX6") else { throw Problem("RX6 is no service's code") }
    self.service = service
    desks = options.clients
    encrypts = options.encrypts
    clients = try QuartetDriver.connect(options.connectionCount(of: .quartet), cluster, options)
  }

  var keyspaceNames: [String] { QuartetCluster.keyspaces }

  var waits: [OperationKind: Double] { waitSums.withLock { $0.mapValues { Double($0.waits) / Double($0.operations) } } }

  /// Seals the keyspaces, as an installation does.
  func seal() async throws {
    if encrypts { _ = try await EncounterStore(clients[0]).encrypt(timeout: .seconds(30)) }
    _ = try await EncounterStore(clients[0]).sealIndexKeys(timeout: .seconds(30))
  }

  /// One call shows early that the cluster takes them.
  func fill(since origin: Moment) async throws -> [HistoryEvent] {
    try await seal()
    try await CallDesk(clients[0], of: service) { _ in }.workOnCall()
    return []
  }

  func run(_ shards: [Shard], _ window: Recorder.Window, from start: Moment) async throws {
    await withTaskGroup(of: Void.self) { group in
      for number in 0..<desks {
        let desk = CallDesk(clients[number % clients.count], of: service) { [self] step in
          shards[number % shards.count].record(step.kind, since: step.begun, failure: step.failure)
          guard step.begun >= window.start else { return }
          waitSums.withLock { sums in
            let sum = sums[step.kind] ?? (0, 0)
            sums[step.kind] = (sum.waits + step.waits, sum.operations + 1)
          }
        }
        // The step that failed is recorded, and the desk takes the next call.
        group.addTask { while Clock.now() < window.end { try? await desk.workOnCall() } }
      }
    }
  }

  /// Adds about `count` rows: copies of the rows of one call, under new ids. Real calls would take ten times as long.
  ///
  /// - Parameter call: all rows of the keyspace after ``fill(since:)``.
  func add(_ count: Int, copiesOf call: [KeyValue]) async throws {
    let keyspace = clients[0].keyspace(keyspaceNames[0])
    let rows = call.map { (parts: $0.key.bytes.split(separator: UInt8(ascii: "/")), value: $0.value ?? Value([])) }
      .filter { $0.parts.contains { $0.count >= Self.idLength } }
    let (workers, copies) = (32, count / rows.count + 1)
    try await withThrowingTaskGroup(of: Void.self) { group in
      for worker in 0..<workers {
        group.addTask {
          for copy in stride(from: worker, to: copies, by: workers) {
            let puts = rows.map { row in
              let key = row.parts.map { Self.renamed($0, copy: copy, of: copies) }.joined(separator: [UInt8(ascii: "/")]
              )
              return Operation.put(key: Key(Array(key)), value: row.value, wantsPrevious: false)
            }
            _ = try await keyspace.transaction(Transaction(success: puts))
          }
        }
      }
      try await group.waitForAll()
    }
  }

  /// Ids and codes are at least so long, and other parts of keys are shorter.
  private static let idLength = 26

  /// The new ids spread over all ids, so they lie between the keys of later calls. They rise from copy to copy, because a
  /// filling in random order takes several times as long.
  private static func renamed(_ part: ArraySlice<UInt8>, copy: Int, of copies: Int) -> [UInt8] {
    guard part.count >= idLength else { return Array(part) }
    let isResource = part.dropFirst().first == UInt8(ascii: "-")
    let letters = Array((isResource ? "234567abcdefghijklmnopqrstuvwxyz" : "0123456789abcdef").utf8)
    var (name, rest) = (Array(part), copy)
    for place in (isResource ? 2 : 0)..<8 {
      name[place] = letters[rest * letters.count / copies]
      rest = rest * letters.count % copies
    }
    return name
  }
}

extension Shard {
  func record(_ kind: OperationKind, since begun: Moment, failure: String?) {
    let end = Clock.now()
    state.withLock { state in
      state.recorder.record(kind, intended: begun, begun: begun, end: end, failure: failure, payload: 0)
      if failure == nil { state.successes += 1 }
    }
  }
}
