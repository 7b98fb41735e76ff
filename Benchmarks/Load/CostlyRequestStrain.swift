import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetModel
import QuartetNetwork
import QuartetSystem
import QuartetWire
import Synchronization

/// `strain costly-requests`: one caller repeats each ``CostlyRequest`` in England, while another times its puts and gets
/// in England and Wales.
struct CostlyRequestStrain {
  /// What came of one caller's requests.
  private struct Tally: Sendable {
    var answered: Int = 0
    var failed: Int = 0
    var longest: Interval = .zero

    static func + (left: Tally, right: Tally) -> Tally {
      Tally(
        answered: left.answered + right.answered, failed: left.failed + right.failed,
        longest: max(left.longest, right.longest))
    }
  }

  private final class Counter: Sendable {
    private let value: Atomic<Int> = Atomic(0)
    func next() -> Int { value.add(1, ordering: .relaxed).oldValue }
  }

  private static let costlyInFlight: Int = 8
  private static let waitMax: Interval = .milliseconds(500)

  private let options: RunOptions
  private let cluster: QuartetCluster
  private let other: QuartetClient

  static func measure(_ options: RunOptions) async throws -> StrainReport {
    let cluster: QuartetCluster = try await QuartetCluster.start(
      nodes: options.nodes, under: Run.dataRoot(options).path)
    defer { cluster.stop() }
    let other: QuartetClient = try await cluster.connect(1, options)[0]
    defer { other.close() }
    return try await CostlyRequestStrain(options: options, cluster: cluster, other: other).run()
  }

  private func run() async throws -> StrainReport {
    try await cluster.waitUntilSettled(other, keyspaces: QuartetCluster.keyspaces)
    let past: Revision = try await fill()
    try await cluster.waitUntilSettled(other, keyspaces: QuartetCluster.keyspaces)
    let termsBefore: UInt64 = try await other.sumOfTerms()
    var report = StrainReport(options: options, strain: .costlyRequests)
    var (others, costly) = (Tally(), Tally())
    for request in CostlyRequest.allCases {
      let (beside, own): (Tally, Tally) = try await repeating(request, past: past)
      System.say(
        "\(request.rawValue): \(own.answered) answered; the other caller waited \(beside.longest.milliseconds) ms")
      report.limits.append(
        .init(
          "longest wait beside \(request.rawValue)", "ms", measured: beside.longest.seconds * 1e3,
          limit: Self.waitMax.seconds * 1e3))
      report.figures.append(("answers to \(request.rawValue)", Double(own.answered)))
      (others, costly) = (others + beside, costly + own)
    }
    let elections: UInt64 = try await other.sumOfTerms() - termsBefore
    report.limits += [
      .init("changes of leader", "terms", measured: Double(elections), limit: 0),
      .init("failed", "requests of the other caller", measured: Double(others.failed), limit: 0),
      .init("failed other than for overload", "costly requests", measured: Double(costly.failed), limit: 0),
    ]
    return report
  }

  /// Returns a revision at which half of the keys existed.
  private func fill() async throws -> Revision {
    System.say("putting \(grouped(Double(options.keys))) keys")
    let value = Value([UInt8](repeating: 0x61, count: options.valueSize))
    let size: Int = min(Limits.transactionOperationsMax, max(1, (1 << 20) / max(1, options.valueSize)))
    func batches(_ numbers: Range<Int>) -> [Range<Int>] {
      stride(from: numbers.lowerBound, to: numbers.upperBound, by: size).map { $0..<min($0 + size, numbers.upperBound) }
    }
    try await put(batches(0..<options.keys / 2), value, key: CostlyRequest.key)
    let past: Revision = try await other.keyspace("england").get(CostlyRequest.deepKey).revision
    try await put(batches(options.keys / 2..<options.keys), value, key: CostlyRequest.key)
    let versions: [Range<Int>] = (0..<min(options.keys / 100, Limits.rangeKeysMax)).map { $0..<$0 + 1 }
    try await put(versions, value) { _ in CostlyRequest.deepKey }
    return past
  }

  private func put(_ batches: [Range<Int>], _ value: Value, key: @escaping @Sendable (Int) -> Key) async throws {
    let (store, counter) = (other.keyspace("england"), Counter())
    try await withThrowingDiscardingTaskGroup { group in
      for _ in 0..<16 {
        group.addTask {
          while case let place = counter.next(), place < batches.count {
            let puts: [Operation] = batches[place].map { .put(key: key($0), value: value, wantsPrevious: false) }
            _ = try await store.transaction(Transaction(success: puts), options: WriteOptions(timeout: .seconds(60)))
          }
        }
      }
    }
  }

  /// The costly caller connects anew for each kind, because its disconnection ends the reads that are left.
  private func repeating(_ request: CostlyRequest, past: Revision) async throws -> (beside: Tally, own: Tally) {
    let caller: QuartetClient = try await cluster.connect(1, options)[0]
    defer { caller.close() }
    let (store, counter) = (caller.keyspace("england"), Counter())
    let senders: [Task<Tally, Never>] = (0..<Self.costlyInFlight).map { _ in
      Self.repeating(isCostly: true) { () throws(QuartetError) in
        try await request.send(counter.next(), to: store, past: past)
      }
    }
    let key = Key("bench/other")
    let others: [Task<Tally, Never>] = ["england", "wales"].map(other.keyspace).flatMap { store in
      [
        Self.repeating { () throws(QuartetError) in _ = try await store.put(key, Value([1])) },
        Self.repeating { () throws(QuartetError) in _ = try await store.get(key) },
      ]
    }
    try await Run.sleep(until: Clock.now() + .seconds(Int64(options.seconds)))
    return (await Self.end(others), await Self.end(senders))
  }

  private static func repeating(
    isCostly: Bool = false, _ request: @escaping @Sendable () async throws(QuartetError) -> Void
  ) -> Task<Tally, Never> {
    // Another priority means other threads, so that decoding megabytes does not delay the other caller in this process.
    Task(priority: isCostly ? .background : .medium) {
      var tally = Tally()
      while !Task.isCancelled {
        let begun: Moment = Clock.now()
        do throws(QuartetError) {
          try await request()
          tally.answered += 1
        } catch {
          // A node may refuse a caller for its own overload, but nobody else.
          if !Task.isCancelled, !(isCostly && error.code == .overloaded) {
            tally.failed += 1
            System.say("a request failed: \(error.message)")
          }
        }
        tally.longest = max(tally.longest, Clock.now() - begun)
        try? await Run.sleep(until: begun + .milliseconds(isCostly ? 0 : 20))
      }
      return tally
    }
  }

  private static func end(_ tasks: [Task<Tally, Never>]) async -> Tally {
    for task in tasks { task.cancel() }
    var sum = Tally()
    for task in tasks { sum = sum + (await task.value) }
    return sum
  }
}
