import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetModel
import QuartetNetwork
import QuartetSystem
import QuartetWire

/// `strain reconnect`: many instances of the library start together and write, as services do after a network outage.
struct ReconnectStorm {
  /// The results of one client's writes.
  private struct WriteResults: Sendable {
    var firstAnswer: Moment = .never
    var longest: Interval = .zero
    var failed: Int = 0
  }

  /// The kernel's TCP counters for this machine, which count connections independently of the client library. They
  /// include the nodes' own health probes and relayed connections.
  private struct TCPCounters {
    let opened: Int
    /// The number of established sockets. A loopback connection counts twice, once for each end.
    let established: Int

    init() throws {
      let lines: [Substring] = (System.text("/proc/net/snmp") ?? "").split(separator: "\n")
      let rows: [[Substring]] = lines.filter { $0.hasPrefix("Tcp:") }.map { $0.split(separator: " ") }
      func counter(_ name: Substring) throws -> Int {
        guard rows.count == 2, let column = rows[0].firstIndex(of: name), let value = Int(rows[1][column]) else {
          throw Problem("/proc/net/snmp has no TCP counter \(name)")
        }
        return value
      }
      opened = try counter("ActiveOpens")
      established = try counter("CurrEstab")
    }
  }

  private static let writesPerSecond: Int64 = 200
  private static let timeLimit: Interval = .seconds(60)

  private let options: RunOptions
  private let cluster: QuartetCluster
  private var count: Int { options.connections ?? 800 }

  static func measure(_ options: RunOptions) async throws -> StrainReport {
    let root: String = try Run.dataRoot(options).path
    let cluster: QuartetCluster = try await QuartetCluster.start(
      nodes: options.nodes, usesTLS: true, inOwnSession: true, under: root)
    defer { cluster.stop() }
    return try await ReconnectStorm(options: options, cluster: cluster).run()
  }

  private func run() async throws -> StrainReport {
    try System.requireOpenFiles(count * (cluster.nodes.count + 3))
    let earlier: QuartetClient = try await cluster.connect(1, options)[0]
    defer { earlier.close() }
    // Load all TLS files in advance. Loading is slow enough to stagger the clients, which must start together.
    let credentials: [TLSCredentials?] = try (0..<count).map { _ in try cluster.tls.map { try TLSCredentials($0) } }
    try await cluster.waitUntilSettled(earlier, keyspaces: QuartetCluster.keyspaces)
    let termsBefore: UInt64 = try await earlier.sumOfTerms()
    let earlierWriter = Task { await Self.write(earlier, every: .milliseconds(100), timeout: .seconds(10)) }
    defer { earlierWriter.cancel() }

    System.say("starting \(count) clients")
    let before: TCPCounters = try TCPCounters()
    let start: Moment = Clock.now()
    let started: [(client: QuartetClient, writer: Task<WriteResults, Never>)] = try await startClients(
      with: credentials)
    defer { for (client, _) in started { client.close() } }
    let incomplete: Int = try await awaitConnections(of: started.map(\.client), since: before, start)
    let end: Moment = Clock.now()
    let opened: Int = try TCPCounters().opened - before.opened

    for (_, writer) in started { writer.cancel() }
    earlierWriter.cancel()
    var writes: [WriteResults] = []
    for (client, writer) in started {
      writes.append(await writer.value)
      client.close()
    }
    let undisturbed: WriteResults = await earlierWriter.value
    let elections: UInt64 = max(try await earlier.sumOfTerms(), termsBefore) - termsBefore
    let waits: [Double] = writes.map { (min($0.firstAnswer, end) - start).seconds }.sorted()

    var report = StrainReport(options: options, strain: .reconnect)
    report.limits = [
      .init("changes of leader", "terms", measured: Double(elections), limit: 0),
      .init("opened", "connections", measured: Double(opened), limit: Double(count * cluster.nodes.count) * 1.3),
      .init("not shown to reach every node within a minute", "clients", measured: Double(incomplete), limit: 0),
      .init("never answered", "clients", measured: Double(writes.count { $0.firstAnswer == .never }), limit: 0),
      .init("failed at the client that was connected before", "writes", measured: Double(undisturbed.failed), limit: 0),
    ]
    report.figures = [
      ("until half have their first answer, s", waits[waits.count / 2]),
      ("until the last has its first answer, s", waits[waits.count - 1]),
      ("until all have reached every node or time is up, s", (end - start).seconds),
      ("failed writes of the new clients", Double(writes.reduce(0) { $0 + $1.failed })),
      ("longest write of the client that was connected before, s", undisturbed.longest.seconds),
    ]
    return report
  }

  /// Starts the clients. Each writes immediately and then periodically, for a total rate of `writesPerSecond`.
  private func startClients(with credentials: [TLSCredentials?]) async throws -> [(
    client: QuartetClient, writer: Task<WriteResults, Never>
  )] {
    let period: Interval = .seconds(Int64(count)) / Self.writesPerSecond
    return try await onItsOwnThread { [count, addresses = cluster.addresses, timeout = options.operationTimeout] in
      try (0..<count).map { number in
        let own: TLSCredentials? = credentials[number]
        let client = try QuartetClient(nodes: addresses, options: .init(name: "storm-\(number)"), credentials: own)
        return (client, Task { await Self.write(client, every: period, timeout: timeout) })
      }
    }
  }

  /// Returns how many clients are not known to have reached every node in time.
  private func awaitConnections(of clients: [QuartetClient], since before: TCPCounters, _ start: Moment) async throws
    -> Int
  {
    let deadline: Moment = start + Self.timeLimit
    // Wait passively for 99 % of the connections. The check below sends a request to each node, which forces a
    // connection, so running it earlier would distort the result.
    let expected: Int = before.established + 2 * clients.count * cluster.nodes.count * 99 / 100
    try await Polling.wait(until: deadline, every: .milliseconds(250)) { try TCPCounters().established >= expected }
    guard Clock.now() < deadline else { return clients.count }
    return await withTaskGroup(of: Bool.self) { [addresses = cluster.addresses] group in
      for client in clients {
        group.addTask { await client.unreachable(among: addresses, within: deadline - Clock.now()).isEmpty }
      }
      return await group.reduce(0) { $0 + ($1 ? 0 : 1) }
    }
  }

  /// Writes until the task is cancelled.
  private static func write(_ client: QuartetClient, every period: Interval, timeout: Interval) async -> WriteResults {
    let key = Key("bench/storm/\(Identifier.random())")
    var writes = WriteResults()
    while !Task.isCancelled {
      let begun: Moment = Clock.now()
      do throws(QuartetError) {
        try await client.keyspace("england").put(key, Value(key.bytes), options: WriteOptions(timeout: timeout))
        writes.firstAnswer = min(writes.firstAnswer, Clock.now())
      } catch {
        if error.code != .cancelled { writes.failed += 1 }
      }
      writes.longest = max(writes.longest, Clock.now() - begun)
      try? await Run.sleep(until: begun + period * Int64.random(in: 50...150) / 100)
    }
    return writes
  }
}
