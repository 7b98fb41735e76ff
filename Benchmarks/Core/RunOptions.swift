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

/// What `run`, `versus` and `floor` are told.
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
  /// Of winter-weekend: clients that replay paper meanwhile, as fast as they are answered.
  public var backlog = 0
  /// Of winter-weekend: how many times the arrivals they become within the first half of the run.
  public var surge = 1.0
  /// Of winter-weekend: whether desks race for the heads of queues, and callers for the last slots.
  public var hasHotSpots = false
  public var standbys = Standbys.first2
  public var rounds = 3
  /// Of failover: how often the leader is killed, and how often leadership is handed over; nil: as the target allows.
  public var kills = 30
  public var transfers: Int?
  public var cluster: String?
  public var data: String?
  public var history: String?
  public var report: String?
  public var kill: KillKind?
  public var isJSON = false
  /// Whether the servers' fsyncs are counted.
  public var countsSyncs = false
  /// Of micro: what parts may cost; nil: the file beside the sources.
  public var thresholds: String?
  /// Of micro: keep this run's figures as the thresholds.
  public var keepsThresholds = false
  /// Words that are no options.
  public var words: [String] = []

  public init() {}

  /// One row for each option: its name, what stands after it, what it means. Help and parser both read it.
  public static let table: [(name: String, value: String?, meaning: String)] = [
    ("--target", "quartet|etcd|postgres", "the system to measure (default quartet)"),
    (
      "--protocol", "native|http|fhir",
      "Quartet: the client library, HTTP on connections spread over all nodes, or FHIR for winter-weekend (default native)"
    ),
    ("--tls", nil, "run and failover: Quartet with mutual TLS between nodes and to clients"),
    ("--roles", nil, "run: as --tls, and the clients are a service whose permissions are checked"),
    ("--encrypt", nil, "the encounters of calls and of --protocol fhir are encrypted"),
    ("--nodes", "3|5|7", "nodes to start (default 5; PostgreSQL always has a primary and two standbys)"),
    ("--workload", "NAME", (Workload.names + ["calls", "winter-weekend"]).joined(separator: ", ")),
    ("--clients", "N", "concurrent operations (default 64)"),
    ("--connections", "N", "client connections (default: as many as suit the clients; the report says how many)"),
    (
      "--keyspaces", "1-4",
      "Quartet: how many nations' keyspaces the clients are spread over (default 1, like the others)"
    ),
    ("--seconds", "N", "how long to measure (default 10)"),
    ("--warm-up", "N", "seconds before that, not measured (default 2)"),
    ("--value-size", "BYTES", "of each value (default 256)"),
    ("--keys", "N", "how many keys (default 10000)"),
    ("--seed", "N", "random seed for the clients' operations (default 1)"),
    ("--rate", "PER-SECOND", "open loop: operations per second, with latency measured from the scheduled start"),
    ("--timeout", "MS", "Quartet's client library: how long an operation may take (default 30000)"),
    ("--scale", "N", "winter-weekend: multiplier for arrivals and services (default 1)"),
    ("--hour", "0-23", "winter-weekend: the hour of the day (default 10, the peak)"),
    ("--backlog", "CLIENTS", "winter-weekend: clients that also replay paper encounters (default 0)"),
    (
      "--surge", "N",
      "winter-weekend: arrivals grow N-fold within the first half (a weekday at 18:00: 4 in 5 minutes)"
    ),
    ("--hot", nil, "winter-weekend: 50 dispatchers also claim from one queue, and 200 callers race for 20 slots at a time"),
    ("--standbys", "any-1|first-2", "PostgreSQL: which standbys must have a commit (default first-2)"),
    ("--rounds", "N", "versus and strain: pairs of runs (default 3)"),
    ("--kills", "N", "failover: number of leader kills (default 30)"),
    ("--transfers", "N", "failover: number of planned leadership transfers (default 10; etcd 0)"),
    ("--cluster", "FILE", "measure the running Quartet of this cluster.json instead"),
    ("--data", "DIR", "data directory of the clusters it starts (default .quartet-bench, removed afterwards)"),
    ("--history", "FILE", "write one JSON line per operation, and check them at the end"),
    ("--report", "FILE", "write an HTML page with curves"),
    ("--kill", "leader|node|supplier|nation", "what to kill -9 in the middle of the run"),
    ("--syncs", nil, "run and versus: count the servers' fsyncs; needs perf, which is installed, and root"),
    ("--thresholds", "FILE", "micro: the cost limits (default Benchmarks/thresholds.json)"),
    ("--keep", nil, "micro: write this run's figures there"),
    ("--json", nil, "print JSON"),
  ]

  public init(_ words: [String]) throws(UsageError) {
    var rest = words[...]
    while let word = rest.popFirst() {
      guard word.hasPrefix("-") else {
        self.words.append(word)
        continue
      }
      guard let row = Self.table.first(where: { $0.name == word }) else {
        throw UsageError("there is no option \(word); see quartet-bench --help")
      }
      guard row.value != nil else {
        switch word {
        case "--json": isJSON = true
        case "--syncs": countsSyncs = true
        case "--tls": usesTLS = true
        case "--roles": (usesTLS, usesRoles) = (true, true)
        case "--encrypt": encrypts = true
        case "--hot": hasHotSpots = true
        default: keepsThresholds = true
        }
        continue
      }
      guard let value = rest.popFirst() else { throw UsageError("\(word) needs \(row.value ?? "a value")") }
      try set(word, value)
    }
    try check()
  }

  private mutating func set(_ name: String, _ value: String) throws(UsageError) {
    switch name {
    case "--target": target = try OptionValue.choice(name, value)
    case "--protocol": transport = try OptionValue.choice(name, value)
    case "--standbys": standbys = try OptionValue.choice(name, value)
    case "--kill": kill = try OptionValue.choice(name, value) as KillKind
    case "--nodes": nodes = try OptionValue.number(name, value, in: 3...7)
    case "--workload": workload = value
    case "--clients": clients = try OptionValue.number(name, value, in: 1...100_000)
    case "--connections": connections = try OptionValue.number(name, value, in: 1...1_000)
    case "--keyspaces": keyspaces = try OptionValue.number(name, value, in: 1...4)
    case "--seconds": seconds = try OptionValue.number(name, value, in: 1...86_400)
    case "--warm-up": warmUp = try OptionValue.number(name, value, in: 0...3_600)
    case "--value-size": valueSize = try OptionValue.number(name, value, in: 16...1_000_000)
    case "--keys": keys = try OptionValue.number(name, value, in: 1...1_000_000_000)
    case "--timeout": timeout = try OptionValue.number(name, value, in: 1...3_600_000)
    case "--hour": hour = try OptionValue.number(name, value, in: 0...23)
    case "--backlog": backlog = try OptionValue.number(name, value, in: 0...10_000)
    case "--kills": kills = try OptionValue.number(name, value, in: 0...10_000)
    case "--transfers": transfers = try OptionValue.number(name, value, in: 0...10_000)
    case "--rounds": rounds = try OptionValue.number(name, value, in: 1...100)
    case "--seed":
      guard let seed = UInt64(value) else { throw UsageError("--seed needs a whole number") }
      self.seed = seed
    case "--rate": rate = try OptionValue.quantity(name, value)
    case "--scale": scale = try OptionValue.quantity(name, value)
    case "--surge":
      surge = try OptionValue.quantity(name, value)
      guard surge >= 1 else { throw UsageError("--surge needs a number from 1") }
    case "--cluster": cluster = value
    case "--data": data = value
    case "--history": history = value
    case "--report": report = value
    case "--thresholds": thresholds = value
    default: preconditionFailure("option \(name) of the table is not set")
    }
  }

  /// What `failover` takes: a load of puts on one keyspace of a cluster of its own.
  public func checkFailover() throws(UsageError) {
    guard words.isEmpty else { throw UsageError("'failover' takes options only, not '\(words[0])'") }
    guard target != .postgres else {
      throw UsageError("PostgreSQL has no failover of its own: 'failover' takes the targets quartet and etcd")
    }
    guard workload == "put", keyspaces == 1, transport == .native, kill == nil, cluster == nil, report == nil else {
      throw UsageError(
        "'failover' puts through the client library into one keyspace of a cluster of its own and kills by itself: "
          + "no --workload, --keyspaces, --protocol http, --kill, --cluster or --report")
    }
    if target == .etcd, transfers ?? 0 > 0 { throw UsageError("--transfers is Quartet's") }
    guard kills > 0 || transfers ?? 10 > 0 else { throw UsageError("without --kills and --transfers nothing happens") }
  }

  /// What `strain` takes: its name, and a load on a cluster of its own.
  public func checkStrain() throws(UsageError) -> Strain {
    let names = Strain.allCases.map(\.rawValue).joined(separator: ", ")
    guard words.count == 1, let strain = Strain(rawValue: words[0]) else {
      throw UsageError("'strain' takes one of \(names)")
    }
    guard target == .quartet, transport == .native, kill == nil, cluster == nil, history == nil, rate == nil,
      workload != "winter-weekend"
    else {
      throw UsageError(
        "'strain' drives a cluster of its own through the client library and does by itself what goes wrong: "
          + "no --target, --protocol http, --kill, --cluster, --history, --rate or winter-weekend")
    }
    guard !usesTLS else { throw UsageError("'strain' uses TLS only where the strain needs it: no --tls") }
    guard workload != "calls" || [.largeStore, .upkeep, .archive, .archiveGrowth].contains(strain) else {
      throw UsageError("of the strains only large-store, upkeep, archive and archive-growth take --workload calls")
    }
    guard strain != .archiveGrowth || rounds >= 4 else { throw UsageError("archive-growth needs --rounds 4 or more") }
    return strain
  }

  private func check() throws(UsageError) {
    guard [3, 5, 7].contains(nodes) else { throw UsageError("--nodes is 3, 5 or 7") }
    guard ["calls", "winter-weekend"].contains(workload) || Workload(workload) != nil else {
      throw UsageError(
        "there is no workload '\(workload)'; there are \(Workload.names.joined(separator: ", ")), calls, winter-weekend")
    }
    if workload == "calls", target != .quartet || transport != .native || rate != nil || history != nil {
      throw UsageError("calls runs a closed loop through Quartet's library: no --target, --protocol http, --rate or --history")
    }
    if workload == "winter-weekend", rate != nil {
      throw UsageError("winter-weekend has a rate of its own: --scale, --hour")
    }
    if workload != "winter-weekend", surge > 1 || hasHotSpots || backlog > 0 {
      throw UsageError("--surge, --hot and --backlog belong to --workload winter-weekend")
    }
    if cluster != nil, target != .quartet { throw UsageError("--cluster is a running Quartet's") }
    if workload == "winter-weekend", target != .quartet { throw UsageError("winter-weekend runs on Quartet alone") }
    if encrypts, cluster != nil || workload != "calls" && transport != .fhir {
      throw UsageError("--encrypt goes with --workload calls or --protocol fhir, and without --cluster")
    }
    if usesRoles, cluster != nil { throw UsageError("--roles sets up a cluster of its own: no --cluster") }
    if usesTLS, target != .quartet || transport != .native {
      throw UsageError("--tls measures Quartet through the client library: no --target or --protocol http")
    }
    if transport == .fhir, workload != "winter-weekend" || history != nil || hasHotSpots || backlog > 0 {
      throw UsageError("--protocol fhir goes with --workload winter-weekend, and without --history, --hot or --backlog")
    }
    if transport == .http {
      if workload == "winter-weekend" {
        throw UsageError("winter-weekend runs through the client library or FHIR: no --protocol http")
      }
      if target != .quartet {
        throw UsageError("--protocol is Quartet's: \(target.rawValue) is driven by a protocol of its own")
      }
    }
    if target == .postgres, history != nil || kill != nil {
      throw UsageError(
        "PostgreSQL's driver (pgbench) records no history, and without a failover of its own a kill is an outage")
    }
  }

  /// The connections for so many clients when nobody says: etcd's own benchmark pairs 1,000 clients with 100; a Quartet
  /// client carries any number of calls on one, HTTP one on each; a node's gateway takes 1,024 at a time.
  public func connectionCount(of target: TargetKind) -> Int {
    if let connections { return min(connections, clients) }
    switch target {
    case .quartet: return transport == .http ? min(1_000, clients) : max(1, min(4, clients / 250))
    case .etcd: return max(1, min(100, clients / 10))
    case .postgres: return clients
    }
  }
}
