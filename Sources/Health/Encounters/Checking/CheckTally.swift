import QuartetBase

/// What a check has found so far. Beyond a bounded number, faults are only counted.
struct CheckTally {
  var report = CheckReport()
  /// The faulty index rows of the current keyspace. Each row counts as one fault, however many resources contribute to
  /// it.
  var rows: [Key: IndexRowMismatch] = [:]
  /// Reserved patient or prescription numbers whose resource does not exist. Recent ones may belong to requests in
  /// progress.
  var unclaimed: [(at: Instant, fault: CheckFault)] = []
  /// The latest time in any request record seen so far.
  var latest = SharedRow.epoch
  private var known: Set<CheckFault> = []

  /// The number of seconds that a number may stay reserved without its resource before that is reported.
  private static let patience: Int64 = 3_600

  init() {}

  mutating func take(_ found: RowCheckResult) {
    report.resources += found.resources
    report.versions += found.versions
    report.requests += found.requests
    if let at = found.at { latest = max(latest, at) }
    for fault in found.faults { add(fault) }
    for row in found.rows { add(row) }
    // `idle` lists the slots that seem to be busy without an appointment. Skip a slot if the check has already found an
    // appointment for it: the slot's index row is then what is wrong, and that fault is already recorded.
    for (key, fault) in found.idle where rows[key]?.holders.isEmpty ?? true { add(fault) }
    for left in found.unfinished where report.unfinished.count < CheckReport.limit && !report.unfinished.contains(left)
    {
      report.unfinished.append(left)
    }
    for one in found.unclaimed {
      if unclaimed.count < CheckReport.limit {
        unclaimed.append(one)
      } else if isOverdue(one.at) {
        add(one.fault)
      }
    }
  }

  private func isOverdue(_ at: Instant) -> Bool { latest.seconds(since: at) > Self.patience }

  /// Adds a fault, unless an identical one about the same resources was already found while checking another row.
  private mutating func add(_ fault: CheckFault) {
    if !fault.about.isEmpty {
      guard !known.contains(fault) else { return }
      if known.count < CheckReport.limit { known.insert(fault) }
    }
    report.add(fault)
  }

  private mutating func add(_ row: IndexRowMismatch) {
    if rows[row.key] != nil {
      rows[row.key]?.add(row)
    } else if rows.count < CheckReport.limit {
      rows[row.key] = row
    } else {
      report.faultCount += 1
    }
  }

  /// Restores a fault from a saved checkpoint.
  mutating func restore(_ fault: CheckFault) {
    known.insert(fault)
    report.faults.append(fault)
  }

  mutating func end(_ nation: Nation) {
    for key in rows.keys.sorted() {
      // Bypass deduplication, because two index rows of one resource can have faults with identical messages.
      for fault in rows[key]?.faults(in: nation) ?? [] { report.add(fault) }
    }
    rows = [:]
  }

  /// Completes and returns the report. Call this after the last keyspace.
  mutating func end() -> CheckReport {
    for one in unclaimed where isOverdue(one.at) { add(one.fault) }
    unclaimed = []
    report.faults.sort {
      ($0.rule, $0.nation.rawValue, $0.message, $0.about.joined()) < (
        $1.rule, $1.nation.rawValue, $1.message, $1.about.joined()
      )
    }
    return report
  }
}
