import QuartetBase

/// What a check has found so far. Beyond a bounded number, faults are only counted.
struct CheckTally {
  var report = CheckReport()
  /// Of the keyspace that is being checked, by key: each row is one fault, however many resources it is made of.
  var rows: [Key: RowFault] = [:]
  /// Registered numbers without a resource. If they are recent, their requests may be under way.
  var unclaimed: [(at: Instant, fault: CheckFault)] = []
  /// The latest time that any record tells.
  var latest = SharedRow.epoch
  private var known: Set<CheckFault> = []

  /// Seconds that a number may be registered before its resource is stored.
  private static let patience: Int64 = 3_600

  init() {}

  mutating func take(_ found: Findings) {
    report.resources += found.resources
    report.versions += found.versions
    report.requests += found.requests
    if let at = found.at { latest = max(latest, at) }
    for fault in found.faults { add(fault) }
    for row in found.rows { add(row) }
    // Who is in the slot was looked at before, and is named as missing in the row.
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

  /// The same words about the same resources are the same fault, found from two sides.
  private mutating func add(_ fault: CheckFault) {
    if !fault.about.isEmpty {
      guard !known.contains(fault) else { return }
      if known.count < CheckReport.limit { known.insert(fault) }
    }
    report.add(fault)
  }

  private mutating func add(_ row: RowFault) {
    if rows[row.key] != nil {
      rows[row.key]?.add(row)
    } else if rows.count < CheckReport.limit {
      rows[row.key] = row
    } else {
      report.faultCount += 1
    }
  }

  /// Takes in what an earlier part of the check has found.
  mutating func restore(_ fault: CheckFault) {
    known.insert(fault)
    report.faults.append(fault)
  }

  mutating func end(_ nation: Nation) {
    for key in rows.keys.sorted() {
      // Two rows of one resource may be wrong in the same words.
      for fault in rows[key]?.faults(in: nation) ?? [] { report.add(fault) }
    }
    rows = [:]
  }

  /// After the last keyspace.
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
