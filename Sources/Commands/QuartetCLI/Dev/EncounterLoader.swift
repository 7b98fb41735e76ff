import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetClient
import QuartetSynthetic
import QuartetSystem

/// Puts synthetic encounters in a cluster by the operation that stores resources, so that they are found by their indexes
/// and can be worked with like any others. Some encounters of one nation go in each transaction.
struct EncounterLoader: Sendable {
  let client: QuartetClient
  let indexKeys: IndexKeys
  /// Told how many are loaded, now and then.
  let progress: @Sendable (Int) -> Void

  static let seed: UInt64 = 2026
  /// Where it is written, in `system`, how many there are and of when: a restart need not look for them.
  private static let markKey = Key("dev/encounters")
  /// What is loaded by a program that loads otherwise is loaded again.
  private static let form = 2
  /// Transactions of one nation at once. Calls of today share rows by which callers are recognised: more would only repeat each
  /// other's work.
  private static let inFlightMax = 2
  /// How long one step is retried. A busy machine may let many attempts time out, and 'quartet dev' would end with it.
  private static let patience = Interval.seconds(600)

  /// What earlier runs have loaded.
  private struct Mark {
    var count = 0
    /// The delay of the encounters from a place on. It is written before they are, so that a run that was broken off is
    /// continued with the same ones.
    var delay: (from: Int, seconds: Int)?

    var json: JSONValue {
      [
        "seed": .integer(EncounterLoader.seed), "form": .integer(EncounterLoader.form), "count": .integer(count),
        "delay": delay.map { [.integer($0.from), .integer($0.seconds)] } ?? .null,
      ]
    }

    init(_ json: JSONValue?) {
      guard let json, json["seed"]?.uint64 == EncounterLoader.seed, json["form"]?.int64 == Int64(EncounterLoader.form),
        let count = json["count"]?.int64
      else { return }
      self.count = Int(count)
      if let from = json["delay"]?[0]?.int64, let seconds = json["delay"]?[1]?.int64 { delay = (Int(from), Int(seconds)) }
    }
  }

  private func readMark() async throws -> Mark {
    var row: KeyValue?
    try await Self.retrying { row = try await client.keyspace("system").get(Self.markKey).value }
    return Mark((row?.value?.bytes).flatMap { try? JSONValue(parsing: $0) })
  }

  private func write(_ mark: Mark) async throws {
    try await Self.retrying { _ = try await client.keyspace("system").put(Self.markKey, mark.json.serialized()) }
  }

  /// Repeats a step after a timeout or an outage. Every step of the loading is idempotent.
  static func retrying(_ step: () async throws -> Void) async throws {
    func isRetryable(_ error: any Error) -> Bool {
      (error as? QuartetError)?.isRetryable ?? (error as? EncounterError)?.isRetryable ?? false
    }
    try await Polling.retry(until: Clock.now() + patience, every: .milliseconds(100), if: isRetryable, attempt: step)
  }

  /// How many an earlier run has loaded.
  func loaded() async throws -> Int { try await readMark().count }

  /// Loads those from the `start`-th up to `count`, the last of them as of now.
  func load(from start: Int, to count: Int) async throws {
    var mark = try await readMark()
    let now = Int(Clock.wall().milliseconds / 1_000)
    let delay = mark.delay.flatMap { $0.from == start ? $0.seconds : nil }
      ?? SyntheticEncounters.delay(ofFirst: count, endingAt: now)
    mark.delay = (start, delay)
    try await write(mark)

    let store = StoreContext(client, secrets: indexKeys)
    var encounters = SyntheticEncounters(seed: Self.seed, delay: delay)
    // Patients of earlier runs stay as they are.
    var known: Set<Key> = []
    for _ in 0..<start {
      if let patient = encounters.next().resources.first { known.insert(patient.key) }
    }
    try await withThrowingTaskGroup(of: (nation: Nation, encounters: Int).self) { group in
      var filling: [Nation: Batch] = [:]
      var underWay: [Nation: Int] = [:]
      var done = start
      func send(_ batch: Batch) async throws {
        while underWay[batch.nation, default: 0] >= Self.inFlightMax, let loaded = try await group.next() {
          underWay[loaded.nation, default: 0] -= 1
          done += loaded.encounters
          progress(done)
        }
        underWay[batch.nation, default: 0] += 1
        group.addTask {
          try await Self.retrying { try await Self.put(batch, into: store) }
          return (batch.nation, batch.encounters)
        }
      }
      for _ in start..<count {
        let encounter = encounters.next()
        var batch = filling.removeValue(forKey: encounter.nation) ?? Batch(nation: encounter.nation)
        batch.add(encounter, besides: known)
        if batch.isFull { try await send(batch) } else { filling[encounter.nation] = batch }
      }
      for nation in Nation.allCases { if let batch = filling[nation] { try await send(batch) } }
      try await group.waitForAll()
    }
    mark.count = count
    try await write(mark)
    progress(count)
  }

  /// What goes in one transaction.
  private struct Batch: Sendable {
    let nation: Nation
    private(set) var encounters = 0
    private(set) var resources: [JSONValue] = []
    private var keys: Set<Key> = []

    init(nation: Nation) { self.nation = nation }

    var isFull: Bool { encounters >= 3 }

    /// A patient who calls twice stands in two encounters, byte for byte the same.
    mutating func add(_ encounter: SyntheticEncounters.Encounter, besides known: Set<Key>) {
      encounters += 1
      for resource in encounter.resources where !known.contains(resource.key) && keys.insert(resource.key).inserted {
        guard let json = try? JSONValue(parsing: resource.body) else { preconditionFailure("a generated resource is not valid JSON") }
        resources.append(json)
      }
    }
  }

  /// What is there already is left alone, so whatever goes wrong may be tried again.
  private static func put(_ batch: Batch, into store: StoreContext) async throws(EncounterError) {
    guard let now = Instant(milliseconds: Clock.wall().milliseconds) else {
      preconditionFailure("this machine's clock is not between the years 1970 and 9999")
    }
    let agent = Agent(user: "quartet dev", role: "import", organisation: "", software: "quartet \(Versions.program)")
    var resources = batch.resources
    var request = Request(by: agent, at: now, deadline: .seconds(20))
    while !resources.isEmpty {
      do throws(EncounterError) {
        _ = try await store.perform(StoreResources(at: batch.nation, resources), as: request)
        return
      } catch {
        // People work beside the loading. What they have changed since it was loaded stays as they left it.
        let changed = resources.firstIndex { error.about == ["\($0["resourceType"]?.string ?? "")/\($0["id"]?.string ?? "")"] }
        guard error.code == .duplicate, let changed else { throw error }
        resources.remove(at: changed)
        request.id = .random()
      }
    }
  }
}
