import QuartetBase
public import QuartetJSON

/// What the servers of a run used, all nodes together.
public struct ServerUse: Hashable, Sendable {
  /// It is false if the servers' processes are not on this machine. The other fields then mean nothing.
  public var isMeasured = true
  /// Within the window.
  public var cpuMicroseconds: Int64 = 0
  /// Bytes that the kernel was made to write to the disk within the window.
  public var written: Int64 = 0
  /// The cores that the busiest node or FHIR server used.
  public var busiestProcessCores = 0.0
  /// Resident at the end.
  public var memory: Int64 = 0
  public var largestNodeMemory: Int64 = 0
  /// The processes of `quartet serve` are no nodes, so they count apart. It is nil if none was measured.
  public var fhir: FHIRServerUse?
  /// Blocks of the data directories at the end.
  public var disk: Int64 = 0
  /// By node; empty when nobody counted.
  public var syncsPerSecond: [Double] = []
  public init() {}
}

public struct FHIRServerUse: Hashable, Sendable {
  /// All servers together, within the window.
  public var cpuMicroseconds: Int64
  /// The most that any one server has had resident.
  public var peakMemory: Int64

  public init(cpuMicroseconds: Int64, peakMemory: Int64) {
    self.cpuMicroseconds = cpuMicroseconds
    self.peakMemory = peakMemory
  }
}

/// What else the machine did during the window.
public struct MachineUse: Hashable, Sendable {
  public var cores = 1
  /// Cores that processes used which are neither ours nor the measured servers'.
  public var others = 0.0
  /// From 0 to 1: how busy the load generator's busiest thread was, or its share of all cores if that is more.
  public var generatorLoad = 0.0
  /// From 0 to 1: how busy all cores were.
  public var totalLoad = 0.0
  public var fileSystem = ""
  public init() {}

  /// More than a twentieth of the machine for others makes figures that nobody can repeat.
  public var isQuiet: Bool { others <= Double(cores) * 0.05 }
}

/// The result of one run.
public struct RunReport: Sendable {
  public var options: RunOptions
  public var connections: Int
  public var recorder: Recorder
  public var server = ServerUse()
  public var clientCPUMicroseconds: Int64 = 0
  public var machine = MachineUse()
  public var fault: CausedFault?
  public var leftovers = Leftovers()
  public var builds = Builds()
  public var isInterrupted = false
  /// The nodes and FHIR servers that did not answer when the run began.
  public var unreachable: [String] = []
  /// FHIR requests that were sent again, after a 503 or a lost answer.
  public var retries = 0
  public var check: HistoryCheck?
  /// Round trips of an operation, one after the other, in the mean.
  public var waits: [OperationKind: Double] = [:]
  /// Of the file that says more, such as versions.
  public var version = ""

  public init(options: RunOptions, connections: Int, recorder: Recorder) {
    self.options = options
    self.connections = connections
    self.recorder = recorder
  }

  /// What the clients spoke.
  var protocolName: String {
    switch options.target {
    case .quartet: options.transport.rawValue + (clientsUseTLS ? "+tls" : "") + (options.usesRoles ? "+roles" : "")
    case .etcd: clientsUseTLS ? "grpc+tls" : "grpc"
    case .postgres: "postgres"
    }
  }

  /// A cluster with TLS may have FHIR servers that speak plain HTTP on loopback.
  var clientsUseTLS: Bool {
    guard options.transport == .fhir else { return options.usesTLS }
    return !options.fhirServers.isEmpty && options.fhirServers.allSatisfy(\.usesTLS)
  }

  /// Another hour has as many polls but fewer writes, so it is no multiple of the peak.
  var peakMultiple: Double? { options.isWinter && options.hour == WinterWeekend.peakHour ? options.scale : nil }

  func perOperation(_ amount: Int64) -> Double? { recorder.total == 0 ? nil : Double(amount) / Double(recorder.total) }

  private func jsonPerOperation(_ amount: Int64) -> JSONValue { perOperation(amount).map { .decimal($0, digits: 1) } ?? .null }

  public var measures: Ratios.Measures {
    let all = recorder.allLatencies
    return Ratios.Measures(
      throughput: recorder.perSecond, p50: Double(all.percentile(50)) / 1e3, p99: Double(all.percentile(99)) / 1e3,
      serverCPUPerOperation: perOperation(server.cpuMicroseconds) ?? 0)
  }

  /// Of all nodes together; nil when nobody counted.
  public var syncsPerOperation: Double? {
    guard !server.syncsPerSecond.isEmpty, recorder.total > 0 else { return nil }
    return server.syncsPerSecond.reduce(0, +) / recorder.perSecond
  }

  public var warnings: [String] {
    var list = builds.warnings + faultDoubts
    if !unreachable.isEmpty { list.append("no answer before the run from \(unreachable.joined(separator: ", "))") }
    if !machine.isQuiet, server.isMeasured {
      list.append(
        "the machine was busy: other processes used \(fixed(machine.others, 2)) of \(machine.cores) cores; "
          + "these figures cannot be compared")
    }
    if let generatorLimit { list.append(generatorLimit.explanation) }
    if hasStartedLate {
      list.append(
        "the latencies include waiting in the load generator (p99 \(duration(recorder.lateness.percentile(99)))): operations had to wait "
          + "for one of its \(counted(options.clients, "client")) or for processor time")
    }
    if recorder.total == 0 { list.append("no operation succeeded") }
    return list
  }

  // MARK: JSON

  private func figures(_ latency: Histogram, count: Int) -> [JSONMember] {
    func microseconds(_ percent: Double) -> JSONValue { latency.microseconds(atPercentile: percent) }
    return [
      JSONMember("count", .integer(count)),
      JSONMember("per_second", .decimal(Double(count) / recorder.window.length.seconds, digits: 1)),
      JSONMember("p50_us", microseconds(50)), JSONMember("p90_us", microseconds(90)),
      JSONMember("p99_us", microseconds(99)), JSONMember("p999_us", microseconds(99.9)),
      JSONMember("max_us", microseconds(100)),
      JSONMember("mean_us", latency.count == 0 ? .null : .decimal(latency.mean / 1e3, digits: 1)),
    ]
  }

  private var operations: JSONValue {
    .object(
      OperationKind.allCases.compactMap { kind in
        guard recorder.latency[kind] != nil || recorder.failures[kind] != nil else { return nil }
        var members = figures(recorder.latency[kind] ?? Histogram(), count: recorder.completed[kind] ?? 0)
        if let waits = waits[kind] { members.append(JSONMember("waits", .decimal(waits))) }
        let reasons = recorder.failures[kind] ?? [:]
        members.append(
          JSONMember("failures", .object(reasons.keys.sorted().map { JSONMember($0, .integer(reasons[$0] ?? 0)) })))
        return JSONMember(kind.name, .object(members))
      })
  }

  private static let percentiles: [Double] = [
    0, 10, 20, 30, 40, 50, 60, 70, 80, 90, 95, 99, 99.5, 99.9, 99.95, 99.99, 99.999,
  ]

  public var json: JSONValue {
    let all = recorder.allLatencies
    let gap = recorder.longestGap
    var members: [JSONMember] = [
      JSONMember("target", .string(options.target.rawValue)), JSONMember("version", .string(version)),
      JSONMember("protocol", .string(protocolName)),
      JSONMember("nodes", .integer(options.target == .postgres ? 3 : options.nodes)),
      JSONMember("workload", .string(options.workload)), JSONMember("clients", .integer(options.clients)),
      JSONMember("connections", .integer(connections)),
      JSONMember("keyspaces", .integer(options.isWinter ? 4 : options.target == .quartet ? options.keyspaces : 1)),
      JSONMember("loop", .string(options.offeredRate == nil ? "closed" : "open")),
      JSONMember("rate", options.offeredRate.map { .decimal($0) } ?? .null),
      JSONMember("seconds", .integer(options.seconds)), JSONMember("value_size", .integer(options.valueSize)),
      JSONMember("keys", .integer(options.keys)), JSONMember("seed", .integer(options.seed)),
      JSONMember("throughput", .decimal(recorder.perSecond, digits: 1)),
      JSONMember("all", .object(figures(all, count: recorder.total))), JSONMember("operations", operations),
      JSONMember("longest_gap_ms", .integer(gap.length.milliseconds)),
      JSONMember("longest_gap_at_ms", .integer(gap.start.milliseconds)),
      JSONMember("server", server.isMeasured ? serverJSON : .object((serverJSON.members ?? []).map { JSONMember($0.name, .null) })),
      JSONMember("client_cpu_us_per_op", jsonPerOperation(clientCPUMicroseconds)),
      JSONMember(
        "machine",
        [
          "cores": .integer(machine.cores), "others_cores": .decimal(machine.others), "quiet": .bool(machine.isQuiet),
          "file_system": server.isMeasured ? .string(machine.fileSystem) : .null,
          "generator_load": .decimal(machine.generatorLoad), "total_load": .decimal(machine.totalLoad),
        ]),
    ]
    if options.target == .postgres { members.append(JSONMember("standbys", .string(options.standbys.rawValue))) }
    if options.workload == "winter-weekend" {
      members.append(JSONMember("scale", .decimal(options.scale)))
      members.append(
        JSONMember("pass_lines", .object(passLines.map { JSONMember($0.line, $0.passed.map { .bool($0) } ?? .null) })))
    }
    members += verdictMembers + leftovers.members + (fault?.members(with: recorder) ?? [])
    if let check { members.append(JSONMember("history", historyJSON(check))) }
    members.append(
      JSONMember(
        "percentiles",
        .array(Self.percentiles.map { [.decimal($0), all.microseconds(atPercentile: $0)] })))
    members.append(JSONMember("over_time", .array(recorder.slices.enumerated().map(sliceJSON))))
    members.append(JSONMember("warnings", .array(warnings.map { .string($0) })))
    return .object(members)
  }

  private var verdictMembers: [JSONMember] {
    [
      JSONMember("failed", .integer(recorder.failed())), JSONMember("tls", .bool(clientsUseTLS)),
      JSONMember("optimised", builds.json), JSONMember("measured_seconds", .decimal(recorder.window.length.seconds)),
      JSONMember("peak_multiple", peakMultiple.map { .decimal($0) } ?? .null),
      JSONMember("requirements", .array(results.map(\.json))), JSONMember("verdict", .string("\(verdict)")),
      JSONMember("generator_limit", generatorLimit.map { .string($0.rawValue) } ?? .null),
      JSONMember("conclusion", .string(conclusion)), JSONMember("conditions", .strings(conditions)),
      JSONMember("notes", .strings(notes)),
    ]
  }

  private var serverJSON: JSONValue {
    [
      "cpu_us_per_op": jsonPerOperation(server.cpuMicroseconds),
      "cpu_cores": .decimal(Double(server.cpuMicroseconds) / 1e6 / recorder.window.length.seconds),
      "written_bytes": .integer(server.written), "written_per_op": jsonPerOperation(server.written),
      "written_per_payload_byte": recorder.payload == 0
        ? .null : .decimal(Double(server.written) / Double(recorder.payload)),
      "memory_bytes": .integer(server.memory), "memory_bytes_largest_node": .integer(server.largestNodeMemory),
      "disk_bytes": .integer(server.disk),
      "fhir_cpu_us_per_op": server.fhir.map { jsonPerOperation($0.cpuMicroseconds) } ?? .null,
      "fhir_memory_bytes_peak": server.fhir.map { .integer($0.peakMemory) } ?? .null,
      "fsyncs_per_second": server.syncsPerSecond.isEmpty
        ? .null : .array(server.syncsPerSecond.map { .decimal($0, digits: 1) }),
      "fsyncs_per_op": syncsPerOperation.map { .decimal($0) } ?? .null,
    ]
  }

  private func historyJSON(_ check: HistoryCheck) -> JSONValue {
    [
      "operations": .integer(check.operations), "keys": .integer(check.keys), "unknown": .integer(check.unknown),
      "findings": .array(check.findings.map { .string($0.description) }),
    ]
  }

  private func sliceJSON(_ position: Int, _ slice: Recorder.Slice) -> JSONValue {
    let start = Double(position) * recorder.sliceLength.seconds
    let seconds = min(recorder.sliceLength.seconds, recorder.window.length.seconds - start)
    return [
      "at_s": .decimal(start),
      "per_second": .decimal(Double(slice.successes) / seconds, digits: 1),
      "failures": .integer(slice.failures), "failures_per_second": .decimal(Double(slice.failures) / seconds),
      "p50_us": slice.latency.microseconds(atPercentile: 50), "p99_us": slice.latency.microseconds(atPercentile: 99),
      "max_us": slice.latency.microseconds(atPercentile: 100),
    ]
  }

  /// The goals of winter-weekend. One that had no operations to judge is nil.
  public var passLines: [(line: String, passed: Bool?)] {
    var lines = WinterWeekend.passLines(recorder, overFHIR: options.transport == .fhir)
    guard options.transport == .fhir else { return lines }
    var reads = Histogram()
    for (kind, latency) in recorder.latency where kind == .look || kind == .pollDesk { reads.add(latency) }
    lines.append(("p99 of reads below 50 ms", reads.isBelow(milliseconds: 50, atPercentile: 99)))
    if let fhir = server.fhir { lines.append(("a FHIR server needs at most 100 MB", fhir.peakMemory <= 100_000_000)) }
    return lines
  }
}

/// Text in columns: the first to the left, the others to the right.
public struct Columns: Sendable {
  private var rows: [[String]]
  public init(_ headings: [String]) { rows = [headings] }

  public mutating func add(_ cells: [String]) {
    precondition(cells.count == rows[0].count, "\(cells.count) cells under \(rows[0].count) headings")
    rows.append(cells)
  }

  public var lines: [String] {
    let widths = rows[0].indices.map { column in rows.map { $0[column].count }.max() ?? 0 }
    return rows.map { cells in
      cells.enumerated().map { column, cell in
        let blanks = String(repeating: " ", count: widths[column] - cell.count)
        return column == 0 ? cell + blanks : blanks + cell
      }.joined(separator: "  ")
    }
  }
}
