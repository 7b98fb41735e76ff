import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetModel
import QuartetNetwork
import QuartetSystem
import QuartetWire

/// `strain admission`: a heavy caller repeats a costly write, first at a load that keeps the leader busy and then at fifty
/// times that. Meanwhile a light caller times its puts and keeps a lease.
struct AdmissionStrain {
  private struct Window {
    var heavyAnswers: Int = 0
    var lightFailures: Int = 0
    var lightWait: Interval = .zero
  }

  /// The costliest in bytes written, in bytes returned, and in keys visited.
  private static let kinds: [CostlyRequest] = [.largeWrite, .fetchingTransaction, .countingTransaction]
  /// Enough for the largest answer.
  private static let keys: Int = 6 * Limits.rangeKeysMax
  private static let inFlight: (best: Int, overload: Int) = (2, 100)
  private static let timeout: Interval = .seconds(10)

  private let length: Interval
  private let own: Keyspace

  static func measure(_ options: RunOptions) async throws -> StrainReport {
    var cluster: QuartetCluster = try await QuartetCluster.start(
      nodes: options.nodes, usesTLS: true, inOwnSession: true, under: Run.dataRoot(options).path)
    defer { cluster.stop() }
    let light: QuartetClient = try await cluster.connect(1, options)[0]
    defer { light.close() }
    try await cluster.waitUntilSettled(light, keyspaces: QuartetCluster.keyspaces)
    let lightPool: HTTPPool = try await pool(cluster, connections: 1)
    defer { lightPool.close() }
    // The two callers need names of their own, or the gateway could not tell them apart.
    try cluster.becomeService()
    let heavy: QuartetClient = try await cluster.connect(1, options)[0]
    defer { heavy.close() }

    let strain = AdmissionStrain(length: .seconds(Int64(options.seconds)), own: light.keyspace("england"))
    try await strain.fill()
    var report = StrainReport(options: options, strain: .admission)
    for kind in kinds {
      try await strain.compare(
        kind, way: "library", heavy: .native(heavy.keyspace("england")), light: .native(strain.own), into: &report)
      let heavyPool: HTTPPool = try await pool(cluster, connections: inFlight.overload)
      defer { heavyPool.close() }
      try await strain.compare(
        kind, way: "HTTP", heavy: .http(HTTPKeyspace(pool: heavyPool, name: "england", timeout: timeout)),
        light: .http(HTTPKeyspace(pool: lightPool, name: "england", timeout: timeout)), into: &report)
    }
    return report
  }

  /// Connects to the HTTP port of one node.
  private static func pool(_ cluster: QuartetCluster, connections: Int) async throws -> HTTPPool {
    try await HTTPPool(
      servers: [ServerURL(address: try cluster.httpAddresses[0], usesTLS: true)],
      tls: try cluster.tls.map { try ClientTLS.Context(authority: $0.root, own: $0) }, connections: connections)
  }

  private func fill() async throws {
    for start in stride(from: 0, to: Self.keys, by: Limits.transactionOperationsMax) {
      let puts: [Operation] = (start..<start + Limits.transactionOperationsMax).map {
        .put(key: CostlyRequest.key($0), value: "", wantsPrevious: false)
      }
      _ = try await own.transaction(Transaction(success: puts))
    }
  }

  private func compare(
    _ kind: CostlyRequest, way: String, heavy: LoadKeyspace, light: LoadKeyspace, into report: inout StrainReport
  ) async throws {
    let best: Window = try await window(kind, inFlight: Self.inFlight.best, heavy: heavy, light: light)
    let overload: Window = try await window(kind, inFlight: Self.inFlight.overload, heavy: heavy, light: light)
    let name: String = "\(kind.rawValue), by \(way)"
    System.say("\(name): \(best.heavyAnswers) answers, and \(overload.heavyAnswers) under overload")
    report.limits += [
      .init("\(name): light caller's longest wait", "ms", measured: overload.lightWait.seconds * 1e3, limit: 2_000),
      .init("\(name): light caller's failures", "requests", measured: Double(overload.lightFailures), limit: 0),
      .init(
        "\(name): heavy caller's loss of throughput", "%",
        measured: max(0, 100 - 100 * Double(overload.heavyAnswers) / Double(max(best.heavyAnswers, 1))), limit: 50),
    ]
  }

  private func window(_ kind: CostlyRequest, inFlight: Int, heavy: LoadKeyspace, light: LoadKeyspace) async throws
    -> Window
  {
    let lease: KeyLease<Keyspace> = try await own.grantLease(.seconds(5))
    let end: Moment = Clock.now() + length
    // Another priority means other threads, so that encoding megabytes does not delay the light caller in this process.
    let senders: [Task<Int, Never>] = (0..<inFlight).map { _ in
      Task(priority: .background) { await Self.repeating(kind, to: heavy, until: end) }
    }
    var window = Window()
    while Clock.now() < end {
      let begun: Moment = Clock.now()
      do throws(QuartetError) {
        _ = try await light.put(Key("bench/light"), Value([1]))
        window.lightWait = max(window.lightWait, Clock.now() - begun)
        _ = try await lease.renew()
      } catch {
        window.lightFailures += 1
        System.say("a request of the light caller failed: \(error.message)")
      }
      try await Run.sleep(until: begun + .milliseconds(50))
    }
    for sender in senders { window.heavyAnswers += await sender.value }
    return window
  }

  /// Returns how many requests were answered by `end`.
  private static func repeating(_ kind: CostlyRequest, to store: LoadKeyspace, until end: Moment) async -> Int {
    var answers: Int = 0
    while Clock.now() < end {
      do throws(QuartetError) {
        try await kind.send(0, to: store, past: .zero, timeout: timeout)
        if Clock.now() < end { answers += 1 }
      } catch {
        if !error.isRetryable { System.say("a request of the heavy caller failed: \(error.message)") }
        try? await Run.sleep(until: min(Clock.now() + .seconds(1), end))
      }
    }
    return answers
  }
}
