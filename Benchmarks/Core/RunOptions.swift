public import QuartetBase

/// A command line that cannot be carried out; the text says what to do.
public struct UsageError: Error, Hashable, Sendable, CustomStringConvertible {
  public let description: String
  public init(_ description: String) { self.description = description }
}

public enum TargetKind: String, Hashable, Sendable, CaseIterable {
  case quartet
  case etcd
  case postgres
}

/// How clients speak to Quartet.
public enum Transport: String, Hashable, Sendable, CaseIterable {
  /// Through the client library.
  case native
  /// etcd's v3 JSON shape, on keep-alive connections.
  case http
  /// Through the processes of `quartet serve`.
  case fhir
  /// The library's protocol, from one thread for each processor.
  case thin
}

public enum KillKind: String, Hashable, Sendable, CaseIterable {
  case leader
  case node
  case supplier
  case nation
}

/// PostgreSQL's `synchronous_standby_names`.
public enum Standbys: String, Hashable, Sendable, CaseIterable {
  /// One of the two must have it.
  case any1 = "any-1"
  /// Both must.
  case first2 = "first-2"
}

/// The options of every command but `faults`.
public struct RunOptions: Hashable, Sendable {
  public var target = TargetKind.quartet
  public var transport = Transport.native
  /// Whether a Quartet cluster of its own uses TLS, between nodes and to clients.
  public var usesTLS = false
  /// Whether its clients are a service with roles, in place of an administrator without grants.
  public var usesRoles = false
  /// Whether the encounters of a Quartet cluster of its own are encrypted.
  public var encrypts = false
  public var nodes = 5
  public var workload = "put"
  public var clients = 64
  /// nil: as the target's users would choose for so many clients.
  public var connections: Int?
  public var keyspaces = 1
  public var seconds = 10
  public var warmUp = 2
  public var valueSize = 256
  public var keys = 10_000
  public var seed: UInt64 = 1
  /// Operations a second of an open loop; nil: closed loop.
  public var rate: Double?
  /// Of the client library, for each operation: milliseconds.
  public var timeout = 30_000
  /// Of winter-weekend: how many times the peak hour's arrivals.
  public var scale = 1.0
  /// Of winter-weekend: the hour of the day whose arrivals there are.
  public var hour = 10
  /// The dispatch queues of each nation, in a run over FHIR.
  public var queues = WinterWeekend.queues
  /// Of winter-weekend: clients that replay paper meanwhile, as fast as they are answered.
  public var backlog = 0
  /// Of winter-weekend: how many times the arrivals they become within the first half of the run.
  public var surge = 1.0
  /// Of winter-weekend: whether desks race for the heads of queues, and callers for the last slots.
  public var hasHotSpots = false
  public var standbys = Standbys.any1
  public var rounds = 3
  /// Of failover: how often the leader is killed, and how often leadership is handed over; nil: as the target allows.
  public var kills = 30
  public var transfers: Int?
  public var cluster: String?
  public var data: String?
  public var history: String?
  public var report: String?
  public var kill: KillKind?
  public var faultCommand: String?
  /// In seconds. Nil means halfway.
  public var faultAt: Int?
  public var chart: String?
  public var fhirServers: [ServerURL] = []
  public var tokenFile: String?
  public var fhirAuthority: String?
  public var allowsSyntheticCalls = false
  public var cleans = false
  public var requirements: [Requirement] = []
  /// What `capacity` adds to the scale or rate for each step, and where it stops.
  public var step: Double?
  public var upTo: Double?
  /// Whether the servers' fsyncs are counted.
  public var countsSyncs = false
  /// Of micro: what parts may cost; nil: the file beside the sources.
  public var thresholds: String?
  /// Of micro: keep this run's figures as the thresholds.
  public var keepsThresholds = false
  /// Words that are no options.
  public var words: [String] = []

  public init() {}

  /// Whether the load goes to a cluster that this program does not start.
  public var usesRunningCluster: Bool { cluster != nil || !fhirServers.isEmpty }
  public var isWinter: Bool { workload == "winter-weekend" }
  /// Whether the workload stores patients and calls. The others write plain keys.
  public var isClinical: Bool { workload == "calls" || transport == .fhir }
  public var hasFault: Bool { kill != nil || faultCommand != nil }
  /// When the fault begins, from the start of the measured window.
  public var faultOffset: Interval { .milliseconds(Int64(faultAt.map { $0 * 1_000 } ?? seconds * 500)) }
  public var operationTimeout: Interval { .milliseconds(Int64(timeout)) }
  public var winterModel: WinterWeekend { WinterWeekend(hour: hour, scale: scale, open: keys, seed: seed) }
  /// Operations a second at the start of an open loop. It is nil for a closed loop.
  public var offeredRate: Double? { isWinter ? winterModel.rate : rate }

  /// The measured window of a load that begins at this moment.
  public func window(from begun: Moment) -> Recorder.Window {
    let start = begun + .seconds(Int64(warmUp))
    return Recorder.Window(start: start, end: start + .seconds(Int64(seconds)))
  }

  public func winterSchedule(from start: Moment) -> ArrivalSchedule {
    ArrivalSchedule(start: start, rate: winterModel.rate, surge: surge, within: .milliseconds(Int64(500 * (warmUp + seconds))))
  }

  /// The connections for so many clients when nobody says: etcd's own benchmark pairs 1,000 clients with 100; a Quartet
  /// client carries any number of calls on one, HTTP one on each; a node's gateway takes 1,024 at a time.
  public func connectionCount(of target: TargetKind) -> Int {
    if let connections { return min(connections, clients) }
    switch target {
    case .quartet where transport == .fhir || transport == .thin: return clients
    case .quartet: return transport == .http ? min(1_000, clients) : max(1, min(4, clients / 250))
    case .etcd: return max(1, min(100, clients / 10))
    case .postgres: return clients
    }
  }
}
