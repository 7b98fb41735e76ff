public import QuartetJSON

/// What makes a cluster's life harder in every other window of `quartet-bench strain`.
public enum Strain: String, Hashable, Sendable, CaseIterable {
  case missingNode = "missing-node"
  case stalledClients = "stalled-clients"
  case compaction
  case overload
  case largeStore = "large-store"
  case upkeep
  case oldQueue = "old-queue"
  case watchers
  case backup
  case stolenKey = "stolen-key"
  case recordedReads = "recorded-reads"
  case archive
  case archiveGrowth = "archive-growth"
  case reconnect
  case costlyRequests = "costly-requests"
  case admission

  var hasWindows: Bool { ![.archiveGrowth, .reconnect, .costlyRequests, .admission].contains(self) }

  var summary: String {
    switch self {
    case .missingNode: "One follower is down."
    case .stalledClients: "Clients request large ranges, and never read the answers."
    case .compaction: "Old revisions are compacted all the time."
    case .overload: "Clients offer three times the highest throughput that was measured."
    case .largeStore: "The cluster holds --keys keys instead of none."
    case .upkeep: "With --keys uncached keys, replace a node, verify, back up and restore."
    case .oldQueue: "A dispatcher lists a queue that 100,000 items have passed through."
    case .watchers: "1,000 clients watch one key each. Also times how fast changes reach them."
    case .backup: "Two nodes write backups, which are then restored."
    case .stolenKey: "Four services take calls while a booking service exceeds all its quotas."
    case .recordedReads: "Every call that is read over FHIR needs a new access log record."
    case .archive: "Four services take calls while --keys old calls are archived."
    case .archiveGrowth: "Archive --keys calls in each round, and measure the state file's growth."
    case .reconnect: "800 TLS clients, or --connections, start together and write 200 times a second."
    case .costlyRequests: "Over --keys keys, one caller repeats the costliest request of each kind."
    case .admission: "One caller has 2 and then 100 costly writes in flight, by library and by HTTP."
    }
  }

  /// At worst, of strained over quiet windows; nil: nothing is promised.
  var throughputMin: Double? {
    switch self {
    case .missingNode, .stalledClients, .watchers, .recordedReads: 0.9
    case .overload: 0.8
    case .largeStore: 0.8
    case .compaction, .backup, .oldQueue, .stolenKey, .upkeep, .archive, .archiveGrowth, .reconnect,
      .costlyRequests, .admission:
      nil
    }
  }

  var p99Max: Double? {
    switch self {
    case .missingNode, .stolenKey, .archive: 2
    case .compaction: 3
    case .backup: 1.5
    case .stalledClients, .overload, .largeStore, .oldQueue, .watchers, .recordedReads, .upkeep, .archiveGrowth, .reconnect,
      .costlyRequests, .admission:
      nil
    }
  }

  /// What the windows with it are called.
  public var text: String {
    switch self {
    case .missingNode: "one node missing"
    case .stalledClients: "clients that do not read"
    case .compaction: "compaction all the time"
    case .overload: "three times the load"
    case .largeStore: "with all keys stored"
    case .upkeep: "after a replacement"
    case .oldQueue: "an old queue"
    case .watchers: "1,000 watchers"
    case .backup: "with backups"
    case .stolenKey: "under attack"
    case .recordedReads: "each read recorded"
    case .archive, .archiveGrowth: "while archiving"
    case .reconnect: "while clients connect"
    case .costlyRequests, .admission: "beside costly requests"
    }
  }
}

/// The result of `strain`: windows without and with something that is wrong or busy, in turns on one cluster.
public struct StrainReport: Sendable {
  public var options: RunOptions
  public var strain: Strain
  public var quiet: [RunReport] = []
  public var strained: [RunReport] = []
  /// Of what is measured once.
  public var limits: [Limit] = []
  /// What is measured once and has no goal.
  public var figures: [(name: String, value: Double)] = []

  public init(options: RunOptions, strain: Strain) {
    self.options = options
    self.strain = strain
  }

  /// A figure and what it may be at most.
  public struct Limit: Hashable, Sendable {
    public var name: String
    public var unit: String
    public var measured: Double
    public var limit: Double
    public init(_ name: String, _ unit: String, measured: Double, limit: Double) {
      self.name = name
      self.unit = unit
      self.measured = measured
      self.limit = limit
    }
  }

  public struct Goal: Hashable, Sendable {
    public var text: String
    public var measured: Double
    public var limit: Double
    public var holds: Bool
  }

  /// Strained over quiet, pair by pair; nil while there is none.
  public var ratios: Ratios? { Ratios(ours: strained.map(\.measures), theirs: quiet.map(\.measures)) }

  public var goals: [Goal] {
    var goals: [Goal] = []
    if let limit = strain.throughputMin, quiet.count == strained.count {
      // Windows without a success have no ratio: nothing was served.
      let measured = ratios?.throughput.median ?? 0
      goals.append(Goal(text: "throughput, × quiet, at least", measured: measured, limit: limit, holds: measured >= limit))
    }
    if let limit = strain.p99Max, let measured = ratios?.p99.median {
      goals.append(Goal(text: "p99, × quiet, at most", measured: measured, limit: limit, holds: measured <= limit))
    }
    if strain == .oldQueue, let measured = ratios?.p50.median {
      goals.append(Goal(text: "p50, × quiet, at most", measured: measured, limit: 1.5, holds: measured <= 1.5))
    }
    return goals
      + limits.map {
        Goal(text: "\($0.name), \($0.unit), at most", measured: $0.measured, limit: $0.limit, holds: $0.measured <= $0.limit)
      }
  }

  public var holds: Bool { (ratios != nil || !strain.hasWindows) && goals.allSatisfy(\.holds) }

  /// Why operations failed in the strained windows, and how often.
  public var failures: [(reason: String, count: Int)] {
    var reasons: [String: Int] = [:]
    for run in strained { for kind in run.recorder.failures.values { reasons.merge(kind, uniquingKeysWith: +) } }
    return reasons.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
  }

  public var warnings: [String] {
    let loud = (quiet + strained).count { !$0.machine.isQuiet }
    return loud == 0 ? [] : ["other processes kept the machine busy in \(loud) of \(quiet.count + strained.count) windows"]
  }

  public var json: JSONValue {
    [
      "strain": .string(strain.rawValue), "nodes": .integer(options.nodes), "workload": .string(options.workload),
      "clients": .integer(options.clients), "value_size": .integer(options.valueSize), "keys": .integer(options.keys),
      "ratio": ratios?.json ?? .null,
      "goals": .array(
        goals.map {
          [
            "goal": .string($0.text), "measured": .decimal($0.measured), "limit": .decimal($0.limit),
            "holds": .bool($0.holds),
          ]
        }),
      "figures": .object(figures.map { JSONMember($0.name, .decimal($0.value)) }),
      "failures": .object(failures.map { JSONMember($0.reason, .integer($0.count)) }),
      "quiet": .array(quiet.map(\.json)), "strained": .array(strained.map(\.json)),
      "warnings": .array(warnings.map { .string($0) }),
    ]
  }

  /// For people.
  public var lines: [String] {
    var table = Columns(["\(options.workload), \(options.nodes) nodes, \(options.clients) clients", "per second", "p50", "p99", "CPU per operation", "largest node", "failed"])
    func row(_ name: String, _ runs: [RunReport]) {
      guard !runs.isEmpty else { return }
      func median(_ measure: (RunReport) -> Double) -> Double { Spread(runs.map(measure))?.median ?? 0 }
      table.add([
        name, grouped(median(\.measures.throughput)), duration(Int64(median(\.measures.p50) * 1e3)),
        duration(Int64(median(\.measures.p99) * 1e3)), "\(fixed(median(\.measures.serverCPUPerOperation), 1)) µs",
        bytes(Int64(median { Double($0.server.largestNodeMemory) })), "\(runs.reduce(0) { $0 + $1.recorder.failed() })",
      ])
    }
    row("quiet", quiet)
    row(strain.text, strained)
    let verdicts = goals.map { "\($0.holds ? "holds" : "FAILS"): \($0.text) \(fixed($0.limit, 2)): \(fixed($0.measured, 2))" }
    let others = figures.map { "\($0.name): \(fixed($0.value, 1))" }
    let windows: [String] = quiet.first.map { [$0.connectionSummary, ""] + table.lines + [""] } ?? []
    return windows + verdicts + others
      + failures.map { "failed \(grouped(Double($0.count))) times: \($0.reason)" } + warnings.map { "warning: \($0)" }
  }
}
