import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetOperating

/// What `quartet kv revert` prints.
struct RevertReport {
  /// A working service has thousands of operations. They must not push the rest off the screen.
  private static let operationsShown = 10

  let invocation: Invocation

  func showPlan(_ reverts: [Revert]) {
    for revert in reverts {
      for warning in revert.warnings { invocation.console.say("warning: \(warning)") }
      let plan = revert.plan
      guard !invocation.isJSON, !(plan.undone.isEmpty && plan.conflicts.isEmpty && plan.operations.isEmpty) else {
        continue
      }
      let deletions = plan.steps.reduce(0) { $0 + $1.keys.count { !$0.existed } }
      invocation.console.line(
        "Plan for \(revert.keyspace): put \(plan.keyCount - deletions) earlier values back, and delete \(deletions) new keys"
      )
      for (writer, units) in Dictionary(grouping: plan.undone, by: { $0.stamp?.writer.description ?? "" }).sorted(by: {
        $0.key < $1.key
      }) {
        let revisions = Set(units.map(\.revision))
        invocation.console.line(
          "  transactions of \(writer.isEmpty ? "unnamed writers" : writer): \(revisions.count), from revision \(revisions.min() ?? .zero) to \(revisions.max() ?? .zero)"
        )
      }
      invocation.console.line(
        "  left for later changes: \(plan.conflicts.count); left as operations: \(plan.operations.count)")
      if let span = revert.span {
        invocation.console.line(
          "  to repeat it, keep your other options and put these for any times: --keyspace \(revert.keyspace) --after \(span.after) --through \(span.through)"
        )
      }
    }
  }

  func finish(_ reverts: [Revert], isDone: Bool) -> ExitCode {
    let conflicts = reverts.reduce(0) { $0 + $1.plan.conflicts.count }
    let keys = reverts.reduce(0) { $0 + (isDone ? $1.written : $1.plan.keyCount) }
    var lines = reverts.flatMap(leftLines)
    let isAllSeen = reverts.allSatisfy { $0.plan.operations.isEmpty && $0.warnings.isEmpty }
    if keys == 0 {
      lines.append(
        conflicts == 0 && isAllSeen
          ? "There is nothing to put back." : "No key is put back. Read what was left or warned of.")
    } else if isDone {
      lines.append(
        "Done: \(keys) keys are back. If they belong to encounters, run 'quartet encounters rebuild' and 'check'.")
    }
    if isDone, conflicts > 0 {
      lines.append("A person must look at the keys that have changed since: see 'quartet kv history'.")
    }
    _ = invocation.report(
      [
        "state": isDone ? "done" : "planned", "keys": .integer(keys),
        "keyspaces": .array(invocation.isJSON ? reverts.map { json($0, isDone: isDone) } : []),
      ], lines)
    return isDone && conflicts > 0 ? .no : .ok
  }

  private func leftLines(_ revert: Revert) -> [String] {
    func start(_ unit: RevertLedger.Unit) -> String {
      "Left: \(revert.keyspace)@\(unit.revision)  " + (unit.stamp.map { "\($0.timeText)  \($0.writerText)  " } ?? "")
    }
    let operations = revert.plan.operations
    let shown = invocation.has("--plan") ? operations[...] : operations.prefix(Self.operationsShown)
    let more = operations.count - shown.count
    return shown.map { start($0) + "operation \($0.operation ?? "")" }
      + (more > 0 ? ["Left: \(more) more operations in \(revert.keyspace); --plan lists them"] : [])
      + revert.plan.conflicts.map { unit, keys in
        start(unit) + "changed since: " + keys.map { ByteText.oneLine($0.bytes) }.joined(separator: ", ")
      }
  }

  private func json(_ revert: Revert, isDone: Bool) -> JSONValue {
    func list(_ keys: [Key]) -> JSONValue { .array(keys.map { .object([ByteForm.automatic.member("key", $0.bytes)]) }) }
    func entry(_ unit: RevertLedger.Unit, _ last: JSONMember) -> JSONValue {
      .object(
        [JSONMember("revision", .integer(unit.revision.rawValue))] + Stamp.members(unit.stamp)
          + [JSONMember("keys", list(unit.keys)), last])
    }
    return [
      "keyspace": .string(revert.keyspace), "keys": .integer(isDone ? revert.written : revert.plan.keyCount),
      "after": revert.span.map { .integer($0.after.rawValue) } ?? .null,
      "through": revert.span.map { .integer($0.through.rawValue) } ?? .null,
      "transactions": .integer(Set(revert.plan.undone.map(\.revision)).count),
      "conflicts": .array(revert.plan.conflicts.map { entry($0, JSONMember("changed_since", list($1))) }),
      "operations": .array(
        revert.plan.operations.map { entry($0, JSONMember("operation", .string($0.operation ?? ""))) }),
      "warnings": .array(revert.warnings.map { .string($0) }),
    ]
  }
}

extension Revert {
  fileprivate var warnings: [String] {
    [
      gaps.compacted.map { "\(keyspace) is compacted through revision \($0): nothing up to there can be put back" },
      gaps.unstamped.map {
        "\(keyspace) has no record of writers through revision \($0): choose those by --after and --through"
      },
    ].compactMap { $0 }
  }
}
