import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetOperating

/// Prints the plan and the result of `quartet kv revert`.
struct RevertReport {
  /// The most operations listed without `--plan`. A busy service has thousands, which would push the rest of the report
  /// off the screen.
  private static let operationsShown = 10
  private static let keysShown = 4

  let invocation: Invocation
  /// A description of each selected encounter operation, by keyspace and revision.
  var accounts: [String: [Revision: OperationSummary]] = [:]

  private func account(of unit: RevertPlanner.ChangeGroup, in revert: TransactionReverter) -> OperationSummary? {
    accounts[revert.keyspace]?[unit.revision]
  }

  // MARK: The plan

  func showPlan(_ reverts: [TransactionReverter]) {
    for revert in reverts {
      for warning in revert.warnings { invocation.console.warn(warning) }
      if invocation.isJSON { continue }
      for line in planLines(revert) { invocation.console.line(line) }
    }
  }

  private func planLines(_ revert: TransactionReverter) -> [String] {
    let plan = revert.plan
    let isEmpty = plan.undone.isEmpty && plan.conflicts.isEmpty && plan.operations.isEmpty
    if isEmpty { return [] }

    let deletions = plan.steps.reduce(0) { $0 + $1.keys.count { !$0.existed } }
    let puts = plan.keyCount - deletions
    var lines = [
      "Plan for \(revert.keyspace): restore \(puts) earlier values, and delete \(deletions) new keys"
    ]
    lines += writerLines(plan.undone)
    lines.append(
      "  transactions skipped because of later changes: \(plan.conflicts.count); "
        + "skipped operations: \(plan.operations.count)"
    )
    lines += tallyLines(revert)
    if let span = revert.span {
      let options = "--keyspace \(revert.keyspace) --after \(span.after) --through \(span.through)"
      let isByTime: Bool = invocation.has("--since") || invocation.has("--until")
      let action: String = isByTime ? "replace --since and --until" : "select the revisions"
      lines.append("  to repeat this revert, \(action) with: \(options)")
    }
    let putBack = plan.undone.filter { account(of: $0, in: revert) != nil }
    return lines + operationLines(putBack, of: revert, heading: "Revert")
  }

  /// Counts the operations that are not reverted, grouped by kind, so that a flood of one kind stands out.
  private func tallyLines(_ revert: TransactionReverter) -> [String] {
    var counts: [String: Int] = [:]
    for unit in revert.plan.operations {
      counts[account(of: unit, in: revert)?.name ?? "others", default: 0] += 1
    }
    if counts.isEmpty { return [] }
    let mostFirst = counts.sorted { ($1.value, $0.key) < ($0.value, $1.key) }
    return ["  skipped operations by type: " + mostFirst.map { "\($0.value) \($0.key)" }.joined(separator: ", ")]
  }

  /// Returns one line per writer, with the number of its transactions and their range of revisions.
  private func writerLines(_ units: [RevertPlanner.ChangeGroup]) -> [String] {
    let unitsByWriter = Dictionary(grouping: units) { $0.stamp?.writer.description ?? "" }
    return unitsByWriter.sorted { $0.key < $1.key }.map { writer, units in
      let name = writer.isEmpty ? "unnamed writers" : writer
      let revisions = Set(units.map(\.revision))
      let first = revisions.min() ?? .zero
      let last = revisions.max() ?? .zero
      return "  transactions of \(name): \(revisions.count), from revision \(first) to \(last)"
    }
  }

  // MARK: The result

  func finish(_ reverts: [TransactionReverter], isDone: Bool) -> ExitCode {
    let keyCount = reverts.reduce(0) { $0 + $1.keyCount(isDone: isDone) }
    let hasConflicts = reverts.contains { !$0.plan.conflicts.isEmpty }
    let needsMending = isDone && hasConflicts

    var lines = reverts.flatMap(skippedTransactionLines)
    if keyCount == 0 {
      lines.append(nothingWrittenLine(reverts))
    } else if isDone {
      lines.append(
        "Done: \(keyCount) keys were reverted. "
          + "If they belong to encounters, run 'quartet encounters rebuild' and 'check'.")
    }
    if needsMending {
      lines.append("Review the keys that have changed since: see 'quartet kv history'.")
    }

    let keyspaces = invocation.isJSON ? reverts.map { json($0, isDone: isDone) } : []
    let summary: JSONValue = [
      "state": isDone ? "done" : "planned",
      "keys": .integer(keyCount),
      "keyspaces": .array(keyspaces),
    ]
    _ = invocation.report(summary, lines)
    if keyCount == 0, !invocation.isJSON {
      invocation.console.say(
        reverts.contains { !$0.plan.operations.isEmpty }
          ? "listed operations are reverted only if you name them with --operations, or add --operations all"
          : "to see who changed what, and at which revisions, run 'quartet audit --since TIME'")
    }
    return needsMending ? .no : .ok
  }

  private func nothingWrittenLine(_ reverts: [TransactionReverter]) -> String {
    let isAnythingLeft = reverts.contains { !$0.plan.conflicts.isEmpty || !$0.plan.operations.isEmpty }
    let hasWarnings = reverts.contains { !$0.warnings.isEmpty }
    if isAnythingLeft || hasWarnings { return "No key is reverted. See the skipped transactions and warnings above." }
    return "There is nothing to revert."
  }

  /// Lists the transactions that are not reverted: skipped operations, and those that conflict with later writes.
  private func skippedTransactionLines(_ revert: TransactionReverter) -> [String] {
    var lines = operationLines(revert.plan.operations, of: revert, heading: "Skipped")
    for conflict in revert.plan.conflicts {
      let keys = conflict.keys.map { TerminalText.escaped(bytes: $0.bytes) }.joined(separator: ", ")
      lines.append("Skipped: \(place(of: conflict.unit, in: revert))changed since: \(keys)")
      lines += remainingEffectLines(conflict, of: revert)
    }
    return lines
  }

  /// Describes the changes that stay in place because a conflicting transaction is not reverted, with any remedies.
  private func remainingEffectLines(_ conflict: RevertPlanner.Conflict, of revert: TransactionReverter) -> [String] {
    guard let account = account(of: conflict.unit, in: revert) else {
      let kept = conflict.unit.keys.filter { !conflict.keys.contains($0) }
      return kept.isEmpty ? [] : ["  The transaction's other keys are not reverted either: \(text(of: kept))"]
    }
    let remedies = account.effects.compactMap(\.remedy).map { "  \($0)" }
    return ["  This operation remains in effect: \(account.line(changedKeys: conflict.keys))"] + remedies
  }

  /// Returns a line for each operation, with what it did.
  private func operationLines(_ units: [RevertPlanner.ChangeGroup], of revert: TransactionReverter, heading: String)
    -> [String]
  {
    let shown = invocation.has("--plan") ? units[...] : units.prefix(Self.operationsShown)
    var lines = shown.map { unit in
      let name = unit.operation.map { "operation \($0)  " } ?? ""
      let deed = account(of: unit, in: revert)?.line() ?? "wrote \(text(of: unit.keys))"
      return "\(heading): \(place(of: unit, in: revert))\(name)\(deed)"
    }

    let hiddenCount = units.count - shown.count
    if hiddenCount > 0 {
      lines.append("\(heading): \(hiddenCount) more operations in \(revert.keyspace); --plan lists them")
    }
    return lines
  }

  /// Returns the first columns of a transaction's line.
  private func place(of unit: RevertPlanner.ChangeGroup, in revert: TransactionReverter) -> String {
    let revision = "\(revert.keyspace)@\(unit.revision)  "
    guard let stamp = unit.stamp else { return revision }
    return revision + "\(stamp.timeText)  \(stamp.writerText)  "
  }

  private func text(of keys: [Key]) -> String {
    let shown = keys.prefix(Self.keysShown).map { TerminalText.escaped(bytes: $0.bytes) }.joined(separator: ", ")
    return keys.count > Self.keysShown ? "\(shown) and \(keys.count - Self.keysShown) more" : shown
  }

  // MARK: JSON

  private func json(_ revert: TransactionReverter, isDone: Bool) -> JSONValue {
    let plan = revert.plan
    let conflicts = plan.conflicts.map {
      json($0.unit, in: revert, reason: JSONMember("changed_since", json(keys: $0.keys)))
    }
    let operations = plan.operations.map {
      json($0, in: revert, reason: JSONMember("operation", .string($0.operation ?? "")))
    }
    let putBack = plan.undone.filter { account(of: $0, in: revert) != nil }
    return [
      "keyspace": .string(revert.keyspace),
      "keys": .integer(revert.keyCount(isDone: isDone)),
      "after": json(revision: revert.span?.after),
      "through": json(revision: revert.span?.through),
      "transactions": .integer(Set(plan.undone.map(\.revision)).count),
      "conflicts": .array(conflicts),
      "operations": .array(operations),
      "operations_put_back": .array(putBack.map { json($0, in: revert, reason: nil) }),
      "warnings": .array(revert.warnings.map { .string($0) }),
    ]
  }

  private func json(_ unit: RevertPlanner.ChangeGroup, in revert: TransactionReverter, reason: JSONMember?) -> JSONValue
  {
    var members = [JSONMember("revision", json(revision: unit.revision))]
    members += Stamp.members(unit.stamp)
    members.append(JSONMember("keys", json(keys: unit.keys)))
    if let reason { members.append(reason) }
    members.append(JSONMember("did", account(of: unit, in: revert)?.json ?? .null))
    return .object(members)
  }

  private func json(keys: [Key]) -> JSONValue {
    .array(keys.map { .object([ByteForm.automatic.member("key", $0.bytes)]) })
  }

  private func json(revision: Revision?) -> JSONValue {
    guard let revision else { return .null }
    return .integer(revision.rawValue)
  }
}

extension TransactionReverter {
  /// Returns how many keys have been written, or would be.
  fileprivate func keyCount(isDone: Bool) -> Int { isDone ? written : plan.keyCount }

  fileprivate var warnings: [String] {
    var warnings: [String] = []
    if let revision = gaps.compacted {
      warnings.append(
        "\(keyspace) is compacted through revision \(revision): changes up to that revision cannot be reverted")
    }
    if let revision = gaps.unstamped {
      warnings.append(
        "\(keyspace) has no record of writers through revision \(revision): "
          + "select those revisions with --after and --through")
    }
    return warnings
  }
}
