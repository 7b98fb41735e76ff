import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetJSON
import QuartetLogging
import QuartetModel
import QuartetNetwork
import QuartetServe
import QuartetTesting

/// The part of `quartet-bench micro` that counts the allocations of whole requests: a put, a get and a cached poll.
///
/// A client, a node and a FHIR server run in this process, and talk over loopback. Requests go one at a time, so every
/// batch has one entry on any machine. Timers allocate too, and more often in a slow run. So the count is the median of
/// many short series, most of which meet no timer.
struct MicroRequests {
  let valueSize: Int

  private static let seriesCount: Int = 100
  private static let seriesLength: Int = 3
  /// A busy machine must not fail the count.
  private static let timeout: Interval = .seconds(60)

  func run() async throws -> [Thresholds.Part] {
    let store: EphemeralStore = try await Quartet.ephemeral()
    defer { store.stop() }
    let keyspace: Keyspace = store.keyspace(Nation.england)
    let key: Key = "bench/micro"
    let value = Value([UInt8](repeating: 0x51, count: valueSize))
    let put: Thresholds.Part = try await measure("put, client and one node") {
      _ = try await keyspace.put(key, value, options: WriteOptions(timeout: Self.timeout))
    }
    let get: Thresholds.Part = try await measure("get, client and one node") {
      _ = try await keyspace.get(key, options: ReadOptions(timeout: Self.timeout))
    }
    return [put, get, try await poll(through: store.client)]
  }

  private func poll(through client: QuartetClient) async throws -> Thresholds.Part {
    var settings = FHIRServer.Settings(address: .loopback(port: 0))
    settings.timeout = Self.timeout
    let server = FHIRServer(settings, client: client, status: { [:] }, log: { _ in })
    let url = ServerURL(address: "\(try server.start())", usesTLS: false)
    defer { server.stop() }
    let pool: HTTPPool = try await HTTPPool(servers: [url], tls: nil, connections: 1)
    defer { pool.close() }
    let caller = FHIRClient(pool, tokens: [], timeout: Self.timeout)
    let request = FHIRRequest(path: FHIRDriver.queue(0, of: .england))
    return try await measure("poll, client, FHIR server and one node") { _ = try await caller.send(request) }
  }

  private func measure(_ name: String, _ request: () async throws -> Void) async throws -> Thresholds.Part {
    for _ in 0..<10 { try await request() }
    var counts: [Int] = []
    counts.reserveCapacity(Self.seriesCount)
    let start: Int64 = ProcessTree.ownMicroseconds
    for _ in 0..<Self.seriesCount {
      let before: Int? = AllocationCounter.made
      for _ in 0..<Self.seriesLength { try await request() }
      if let before, let after = AllocationCounter.made { counts.append(after - before) }
    }
    let seconds: Double = Double(max(ProcessTree.ownMicroseconds - start, 1)) / 1e6
    var part = Thresholds.Part(
      name: name, perSecond: Double(Self.seriesCount * Self.seriesLength) / seconds,
      allocations: counts.isEmpty ? nil : Double(counts.sorted()[counts.count / 2]) / Double(Self.seriesLength))
    // Most of the time is the kernel's, which the yardstick does not predict.
    part.hasSpeedLimit = false
    return part
  }
}
