import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetRestore

/// The report that `quartet restore` prints and saves as `report.txt`. With `--plan` it is only printed.
struct RestoreReport {
  let outcome: RestoreJob.Outcome
  let points: [String: RestoreJob.RequestedRecoveryPoint]
  let undone: UndoneRequestCounter
  /// The output directory (`--into`), or nil with `--plan`.
  let directory: String?
  var took: Interval
  /// The reasons why services could not read the restored data with the given key file. Empty if none were found.
  var keyMisfits: [String] = []

  private var keyspaces: [RestoreJob.KeyspaceOutcome] { outcome.reports }
  private var access: RestoredAccessReport? { keyspaces.lazy.compactMap(\.access).first }
  private var isPlan: Bool { directory == nil }
  private var restored: [RestoreJob.KeyspaceOutcome] { keyspaces.filter { points[$0.keyspace] != nil } }
  private var rows: Int { keyspaces.reduce(0) { $0 + $1.rows } }

  /// The time given with `--time`, if any. It is read from the recovery point of the keyspace `system`, because every
  /// restore includes that keyspace.
  private var requestedTime: WallTime? {
    guard case .time(let time)? = points["system"] else { return nil }
    return time
  }

  /// Throws if `--time` is earlier than all the data. The restore would be empty, so the time must be a mistake.
  func checkTime() throws(CommandFailure) {
    guard let time = requestedTime else { return }
    let hasLaterData = undone.requests > 0 || keyspaces.contains { $0.undoneRevisions > 0 }
    guard rows == 0, hasLaterData else { return }
    throw CommandFailure(
      .badData, "notThere", "nothing was stored yet at \(UTCText.time(time)): check --time")
  }

  // MARK: Losses and warnings

  /// Returns the report's sentences on which writes of a keyspace are undone or may be lost.
  private static func statement(of report: RestoreJob.KeyspaceOutcome) -> String {
    let statement = report.isBeforeEnd ? statementBeforeEnd(of: report) : statementAtEnd(of: report)
    guard report.seen > report.known else { return statement }
    return "\(statement) The cluster had reached revision \(report.seen), but no intact file has the revisions after "
      + "\(report.known): add any other source that you have."
  }

  private static func statementBeforeEnd(of report: RestoreJob.KeyspaceOutcome) -> String {
    let firstUndone = report.revision.rawValue + 1
    let limit = text(report.completeUntil) ?? "revision \(report.known)"
    return "\(report.keyspace): the revisions \(firstUndone) to \(report.known) are undone. "
      + "The sources may lack requests made after \(limit). The new cluster cannot recognise a missing request, "
      + "so it would run again if retried."
  }

  private static func statementAtEnd(of report: RestoreJob.KeyspaceOutcome) -> String {
    var certainty = "\(report.keyspace): certain through revision \(report.certain)"
    if let until = text(report.completeUntil) { certainty += " and until \(until)" }

    let keepsUncertainEntries = report.certain < report.revision
    guard keepsUncertainEntries else {
      return "\(certainty). Writes acknowledged later may be lost, and would run again if retried."
    }
    return "\(certainty). Writes acknowledged later may be lost or replaced, and would run again if retried. "
      + "The logs' entries through \(report.revision) are kept, whether they were acknowledged or not."
  }

  private var warnings: [String] {
    var lines = keyMisfits + outcome.omissions + outcome.warnings + keyspaces.flatMap(\.warnings)
    for report in keyspaces where points[report.keyspace] == nil {
      lines.append(
        "\(report.keyspace) is not restored and starts empty. Its earlier requests would run again if retried")
    }
    lines += undone.protections.erased.map {
      "the erasure of \($0) is undone, so the record is restricted until somebody decides: "
        + "run 'quartet patient erase' again, or lift the restriction"
    }
    lines += undone.protections.notes
    if undone.unreadable > 0 {
      lines.append(
        "\(undone.unreadable) undone requests cannot be decrypted with the key file, so they are listed as 'unreadable'. "
          + "They may include ambulance requests, and restrictions or erasures, which are then not kept. "
          + "Restore again with --index-keys all-keys.json, which also has the retired data keys")
    }
    if let time = requestedTime, sourcesEnd(before: time) {
      lines.append("the sources end before \(UTCText.time(time)), so all their data is restored")
    }
    return lines
  }

  private func sourcesEnd(before time: WallTime) -> Bool {
    guard let end = restored.compactMap(\.completeUntil?.milliseconds).max() else { return false }
    let isAllRestored = !restored.contains(where: \.isBeforeEnd)
    return end < time.milliseconds && isAllRestored
  }

  // MARK: Text

  var text: String {
    var lines = [heading]
    if let time = requestedTime { lines.append("--time was read as \(Self.text(time) ?? "").") }
    lines.append("")
    lines += table.lines
    lines += ["", "What is lost:"]
    lines += restored.map { "  \(Self.statement(of: $0))" }
    if !outcome.others.isEmpty { lines += ["", "Other clusters:"] + outcome.others.flatMap(\.reportLines) }
    lines += undoneLines
    if let access { lines += [""] + access.lines }

    if !warnings.isEmpty {
      lines += ["", "Warnings:"]
      lines += warnings.map { "  \($0)" }
    }

    return (lines + [""] + nextSteps).page
  }

  private var heading: String {
    if isPlan { return "This is the plan for a restore of cluster \(outcome.cluster). Nothing was written." }
    return "Restored \(rows) rows of cluster \(outcome.cluster) in \(Quantities.text(took))."
  }

  private var nextSteps: [String] {
    guard let directory else {
      return [
        "Next: run again with --into DIR instead of --plan. That also verifies the data against the backups' digests."
      ]
    }
    return [
      "Next: copy \(directory)/restored-*.db into the empty data directories of the new nodes, start them, and run",
      "'quartet cluster init --restored'. Services need their index keys, which no backup holds.",
    ]
  }

  private var table: TextTable {
    let later = isPlan ? ["FROM"] : [">KEYS", "FROM", "ALSO CONFIRMED BY"]
    var table = TextTable(["KEYSPACE", ">REVISION", "LAST CHANGE"] + later)
    for report in restored {
      let point = [report.keyspace, "\(report.revision)", Self.text(report.time) ?? "-"]
      table.add(point + (isPlan ? [report.source] : ["\(report.keys)", report.source, Self.witness(of: report)]))
    }
    return table
  }

  /// Says how far a second source confirms the restored data, as "SOURCE through REVISION". If several sources do, it
  /// names the one that reaches the highest revision. Returns "nobody" if there is none.
  private static func witness(of report: RestoreJob.KeyspaceOutcome) -> String {
    let others = report.confirmed.filter { $0.key != report.source }
    // The name breaks a tie, so that the text does not depend on the dictionary's order.
    let furthest = others.max { ($0.value, $0.key) < ($1.value, $1.key) }
    guard let furthest else { return "nobody" }
    return "\(furthest.key) through \(furthest.value)"
  }

  private var undoneLines: [String] {
    guard undone.requests > 0 else { return [] }
    let count = undone.requests == 1 ? "1 request is undone" : "\(undone.requests) requests are undone"
    var lines = ["", "\(count)."]
    if let directory {
      lines = [
        "",
        "\(count); \(directory)/\(UndoneRequestsFile.name) is the list, with the most urgent first.",
        "That file holds patients' data. Only its owner can read it: share it only over a secure channel.",
      ]
    }

    let counts = UndoneOperation.RealWorldEffect.allCases.compactMap { effect in
      undone.effects[effect].map { "\(effect.rawValue): \($0)" }
    }
    if !counts.isEmpty {
      lines.append("Staff must follow up these requests\(isPlan ? "" : " now"). \(counts.joined(separator: ", ")).")
    }
    return lines
  }

  private static func text(_ time: WallTime?) -> String? {
    time.map { UTCText.time(milliseconds: $0.milliseconds, showsFraction: true) }
  }

  // MARK: JSON

  var json: JSONValue {
    let effects = UndoneOperation.RealWorldEffect.allCases.map {
      JSONMember($0.rawValue, .integer(undone.effects[$0] ?? 0))
    }
    let common: JSONValue = [
      "cluster": .string(outcome.cluster.description),
      "plan": .bool(isPlan),
      "directory": directory.map { JSONValue.string($0) } ?? .null,
      "rows": unlessPlan(.integer(rows)),
      "took_ms": .integer(took.milliseconds),
      "keyspaces": .array(restored.map { json(of: $0) }),
      "other_clusters": .array(outcome.others.map(\.json)),
      "undone_requests": .integer(undone.requests),
      "undone": .object(effects),
      "warnings": .array(warnings.map { .string($0) }),
    ]
    return (access?.members ?? []).reduce(into: common) { $0.setMember($1.name, to: $1.value) }
  }

  /// Returns null with `--plan`, which does not read enough data to count rows and keys.
  private func unlessPlan(_ count: JSONValue) -> JSONValue { isPlan ? .null : count }

  private func json(of report: RestoreJob.KeyspaceOutcome) -> JSONValue {
    let confirmed = report.confirmed.sorted { $0.key < $1.key }.map {
      JSONMember($0.key, .integer($0.value.rawValue))
    }
    return [
      "name": .string(report.keyspace),
      "revision": .integer(report.revision.rawValue),
      "time": Self.json(time: report.time),
      "certain_through": .integer(report.certain.rawValue),
      "known_through": .integer(report.known.rawValue),
      "seen_through": .integer(report.seen.rawValue),
      "complete_until": Self.json(time: report.completeUntil),
      "goes_on_after": unlessPlan(.integer(report.goesOnAfter.rawValue)),
      "rows": unlessPlan(.integer(report.rows)),
      "keys": unlessPlan(.integer(report.keys)),
      "source": .string(report.source),
      "confirmed": .object(confirmed),
      "statement": .string(Self.statement(of: report)),
    ]
  }

  private static func json(time: WallTime?) -> JSONValue {
    guard let text = text(time) else { return .null }
    return .string(text)
  }
}

extension RestoreJob.KeyspaceOutcome {
  /// True if the sources have revisions after the recovery point. The restore undoes those.
  fileprivate var isBeforeEnd: Bool { revision < known }
}
