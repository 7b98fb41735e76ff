import QuartetBase
public import QuartetJSON

/// The results of `quartet-bench faults`, as a table and as JSON.
public struct FaultReport: Sendable {
  public struct Run: Sendable {
    public let subject: FaultCase
    public let pause: Pause
    public let audit: WriteAudit

    public init(_ subject: FaultCase, pause: Pause, audit: WriteAudit) {
      self.subject = subject
      self.pause = pause
      self.audit = audit
    }

    public var summary: String { "\(pause); \(FaultReport.totals(of: [audit]))" }
  }

  private let options: FaultOptions
  public var runs: [Run] = []
  /// One message for each run that could not be carried out.
  public var failures: [String] = []

  public init(_ options: FaultOptions) { self.options = options }

  /// 1 if Quartet lost or duplicated a write, 69 if a run could not be carried out, and otherwise 0. Etcd's audit is
  /// ignored, because etcd does not promise to deduplicate a retried put.
  public var exitCode: Int32 {
    if runs.contains(where: { $0.subject.system.isQuartet && !$0.audit.isClean }) { return 1 }
    return failures.isEmpty ? 0 : 69
  }

  private var singleFaults: [Fault] { options.faults.filter(\.isSingle) }

  private func pauses(of system: FaultSystem, in faults: [Fault]) -> [Pause] {
    runs.filter { $0.subject.system == system && faults.contains($0.subject.fault) }.map(\.pause)
  }

  // MARK: Text

  public var lines: [String] {
    var table = Columns(["longest pause: median (maximum)"] + options.systems.map(\.rawValue))
    for fault in options.faults { table.add([fault.title] + cells(for: [fault])) }
    if !singleFaults.isEmpty { table.add(["all runs with one fault"] + cells(for: singleFaults)) }
    let conditions: [String] = ["5 nodes, one client with dedicated connections, mutual TLS", ""]
    return conditions + table.lines + [""] + options.systems.map(auditLine) + failures.map { "NOT MEASURED: \($0)" }
  }

  private func cells(for faults: [Fault]) -> [String] {
    options.systems.map { system in
      let pauses = pauses(of: system, in: faults)
      guard let median = Pause.median(of: pauses), let longest = pauses.max() else { return "not run" }
      return pauses.count == 1 || median == .noWrites ? "\(median)" : "\(median) (\(longest))"
    }
  }

  private func auditLine(of system: FaultSystem) -> String {
    let audits = runs.filter { $0.subject.system == system }.map(\.audit)
    let note = system.isQuartet ? "" : " (etcd has no request ids, so a retried put may apply again)"
    return "\(system.rawValue): \(Self.totals(of: audits))\(note)"
  }

  private static func totals(of audits: [WriteAudit]) -> String {
    func sum(_ count: (WriteAudit) -> Int) -> String { grouped(Double(audits.map(count).reduce(0, +))) }
    return "\(sum(\.acknowledged)) writes acknowledged, \(sum(\.lost)) lost, \(sum(\.doubled)) doubled"
  }

  // MARK: JSON

  /// The report as JSON. The length of a pause is null if writes never resumed.
  public var json: JSONValue {
    let rows: [JSONValue] = options.faults.map { fault in
      ["fault": .string(fault.rawValue), "title": .string(fault.title), "systems": summaries(for: [fault])]
    }
    return [
      "tls": true,
      "fault_ms": .integer(options.duration.milliseconds),
      "patience_ms": .integer(options.patience.milliseconds),
      "faults": .array(rows),
      "single_faults": summaries(for: singleFaults),
      "runs": .array(runs.map(Self.json)),
      "failures": .array(failures.map { .string($0) }),
    ]
  }

  private func summaries(for faults: [Fault]) -> JSONValue {
    let summaries: [JSONValue] = options.systems.map { system in
      let pauses = pauses(of: system, in: faults)
      return [
        "system": .string(system.rawValue),
        "runs": .integer(pauses.count),
        "runs_without_writes": .integer(pauses.count { $0 == .noWrites }),
        "median_ms": Self.milliseconds(Pause.median(of: pauses)),
        "max_ms": Self.milliseconds(pauses.max()),
      ]
    }
    return .array(summaries)
  }

  private static func json(of run: Run) -> JSONValue {
    [
      "fault": .string(run.subject.fault.rawValue),
      "supplier": .string(run.subject.supplier.rawValue),
      "system": .string(run.subject.system.rawValue),
      "pause_ms": milliseconds(run.pause),
      "acknowledged": .integer(run.audit.acknowledged),
      "lost": .integer(run.audit.lost),
      "doubled": .integer(run.audit.doubled),
    ]
  }

  private static func milliseconds(_ pause: Pause?) -> JSONValue {
    guard case .lasted(let length) = pause else { return .null }
    return .integer(length.milliseconds)
  }
}
