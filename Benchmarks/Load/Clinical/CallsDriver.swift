import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetEncounters
import QuartetModel
import QuartetNetwork
import Synchronization

/// Drives the `calls` workload: each client handles complete ambulance calls in England, one after another.
final class CallsDriver: ClinicalWorkload {
  let clients: [QuartetClient]
  let prefix = ""
  let service: Service = SyntheticData.service(0, of: .england)
  let ledger: AcknowledgedCalls = AcknowledgedCalls()
  private let options: RunOptions
  private let cluster: QuartetCluster
  private let waitSums = Mutex<[OperationKind: (waits: Int, operations: Int)]>([:])

  init(_ options: RunOptions, _ cluster: QuartetCluster) async throws {
    self.options = options
    self.cluster = cluster
    clients = try await cluster.connect(options.connectionCount(of: .quartet), options)
  }

  var keyspaceNames: [String] { QuartetCluster.keyspaces }

  var waits: [OperationKind: Double] { waitSums.withLock { $0.mapValues { Double($0.waits) / Double($0.operations) } } }

  /// Prepares the cluster and runs one complete call, so that a cluster that rejects calls fails before measuring
  /// begins.
  func fill(since origin: Moment) async throws -> [HistoryEvent] {
    try await cluster.sealIfOwn(clients[0], encrypts: options.encrypts)
    try await desk(0) { _ in }.workOnCall(sendsMessage: cluster.isOwn)
    return []
  }

  private func desk(_ number: Int, record: @escaping @Sendable (AmbulanceCallWorker.CallStep) -> Void)
    -> AmbulanceCallWorker
  {
    AmbulanceCallWorker(
      clients[number % clients.count], of: service, keys: cluster.keys, timeout: options.operationTimeout,
      ledger: ledger,
      record: record)
  }

  /// Does nothing, because each client finishes its call before it stops. A call with a failed step stays open, and the
  /// report counts it.
  func closeCalls() {}

  func count(_ ids: [String]) async throws -> Int {
    try await clients[0].keyspace(keyspaceNames[0]).get(ids.map { Key("r/Encounter/\($0)") }).value.count { $0 != nil }
  }

  func run(_ shards: [Shard], _ window: Recorder.Window, from start: Moment) async throws {
    await withTaskGroup(of: Void.self) { group in
      for number in 0..<options.clients {
        let desk = desk(number) { [self] step in
          shards[number % shards.count].record(step.kind, since: step.begun, failure: step.failure)
          guard step.begun >= window.start else { return }
          waitSums.withLock { sums in
            let sum = sums[step.kind] ?? (0, 0)
            sums[step.kind] = (sum.waits + step.waits, sum.operations + 1)
          }
        }
        // Ignore errors: the closure above has recorded the failed step, and the client moves on to a new call.
        group.addTask { [cluster] in
          while shards[0].isOpen() { try? await desk.workOnCall(sendsMessage: cluster.isOwn) }
        }
      }
    }
  }

  /// Runs whole calls until the keyspace has `target` keys, so that its rows and indexes are laid out as in production.
  func runCalls(untilKeyCount target: Int) async throws {
    let keyspace = clients[0].keyspace(keyspaceNames[0])
    try await withThrowingTaskGroup(of: Void.self) { group in
      for number in 0..<options.clients {
        let desk = desk(number) { _ in }
        group.addTask {
          var lastReported: Moment = Clock.now()
          while case let count = try await keyspace.range(RangeQuery(range: .all, countOnly: true)).value.count ?? 0,
            count < target
          {
            if number == 0, Clock.now() - lastReported >= .seconds(30) {
              lastReported = Clock.now()
              System.say("filling: \(count) of \(target) keys")
            }
            try await desk.workOnCall(sendsMessage: true)
          }
        }
      }
      try await group.waitForAll()
    }
  }

  /// Fills the keyspace with about `count` rows, by copying the rows of one ambulance call under new ids. Running each
  /// call's real operations would take ten times as long.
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
            _ = try await keyspace.transaction(
              Transaction(success: puts), options: WriteOptions(includingReserved: true))
          }
        }
      }
      try await group.waitForAll()
    }
  }

  /// The minimum length of an id or code in a key. Other key segments are shorter, which is how ids are recognised.
  private static let idLength = 26

  /// Returns a key segment for copy number `copy`. An id gets a new prefix, and other segments are unchanged.
  ///
  /// The new ids are spread evenly over the id space, so they interleave with the keys of later calls. They increase
  /// from copy to copy, because inserting in random order takes several times as long.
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

extension QuartetCluster {
  /// If the benchmark started this cluster, records the key fingerprint in each keyspace, as `quartet encounters seal`
  /// does during installation. If `encrypts` is set, it enables encryption first.
  func sealIfOwn(_ client: QuartetClient, encrypts: Bool) async throws {
    guard isOwn else { return }
    if encrypts {
      _ = try await EncounterStore(client, secrets: .development).context.allowingEachRead(.seconds(30)).encrypt()
    }
    _ = try await EncounterStore(client, secrets: .development).context.allowingEachRead(.seconds(30)).sealIndexKeys()
  }
}
