import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetRestore

/// What `quartet restore` says at its end.
struct RestoreReport {
  let cluster: Identifier
  let keyspaces: [Restoring.Report]
  let points: [String: Restoring.Point]
  let undone: UndoneList
  let directory: String
  let took: Interval

  private var restored: [Restoring.Report] { keyspaces.filter { points[$0.keyspace] != nil } }
  private var rows: Int { keyspaces.reduce(0) { $0 + $1.rows } }

  private static func text(_ time: WallTime?) -> String? {
    time.map { UTCText.time(milliseconds: $0.milliseconds, showsFraction: true) }
  }

  /// A time before all data is a slip.
  func checkTime() throws(CommandFailure) {
    guard rows == 0, undone.requests > 0 || keyspaces.contains(where: { $0.undoneRevisions > 0 }),
      case .time(let time)? = points["system"]
    else { return }
    throw CommandFailure(.badData, "notThere", "nothing was stored yet at \(UTCText.time(time)): check --time")
  }

  /// What may be lost, a line for each keyspace.
  private var statement: [String] {
    restored.map { one in
      let until = Self.text(one.completeUntil)
      guard one.revision >= one.known else {
        return "\(one.keyspace): the revisions \(one.revision.rawValue + 1) to \(one.known) are undone. Requests "
          + "\(until.map { "after \($0)" } ?? "after these") may be unknown, and would run again."
      }
      let kept =
        one.certain < one.revision
        ? " The logs' entries through \(one.revision) are kept, whether they were acknowledged or not." : ""
      return "\(one.keyspace): certain through revision \(one.certain)\(until.map { " and until \($0)" } ?? ""). "
        + "What was acknowledged later may be lost\(kept.isEmpty ? "" : " or replaced"), and would run again.\(kept)"
    }
  }

  private var warnings: [String] {
    var lines = keyspaces.flatMap(\.warnings)
    for one in keyspaces where points[one.keyspace] == nil {
      lines.append("\(one.keyspace) begins empty, and its requests would run again")
    }
    if case .time(let time)? = points["system"], let until = restored.compactMap(\.completeUntil?.milliseconds).max(),
      until < time.milliseconds, restored.allSatisfy({ $0.revision >= $0.known })
    {
      lines.append("the sources end before \(UTCText.time(time)), so all that they have is restored")
    }
    return lines
  }

  private func witness(of one: Restoring.Report) -> String {
    let other = one.confirmed.filter { $0.key != one.source }.max { ($0.value, $0.key) < ($1.value, $1.key) }
    return other.map { "\($0.key) through \($0.value)" } ?? "nobody"
  }

  var text: String {
    var table = TextTable(["KEYSPACE", ">REVISION", "LAST CHANGE", ">KEYS", "FROM", "ALSO VOUCHED FOR BY"])
    for one in restored {
      table.add([
        one.keyspace, "\(one.revision)", Self.text(one.time) ?? "-", "\(one.keys)", one.source, witness(of: one),
      ])
    }
    var lines = ["Restored \(rows) rows of cluster \(cluster) in \(Quantities.text(took)).", ""] + table.lines
    lines += ["", "What is lost:"] + statement.map { "  \($0)" }
    if undone.requests > 0 {
      let counts = UndoneOperation.Effect.allCases.compactMap { effect in
        undone.effects[effect].map { "\(effect.rawValue): \($0)" }
      }
      lines += ["", "\(undone.requests) requests are undone; \(directory)/\(UndoneList.name) lists them."]
      if !counts.isEmpty { lines.append("People must follow these up now. \(counts.joined(separator: ", ")).") }
    }
    if !warnings.isEmpty { lines += ["", "Look at:"] + warnings.map { "  \($0)" } }
    lines += [
      "", "Next: copy \(directory)/restored-*.db into the empty data directories of the new nodes, start them, and run",
      "'quartet cluster init --restored'. Services need their index keys, which no backup holds.",
    ]
    return lines.page
  }

  var json: JSONValue {
    func time(_ time: WallTime?) -> JSONValue { Self.text(time).map { .string($0) } ?? .null }
    let all = zip(restored, statement).map { one, statement -> JSONValue in
      [
        "name": .string(one.keyspace), "revision": .integer(one.revision.rawValue), "time": time(one.time),
        "certain_through": .integer(one.certain.rawValue), "known_through": .integer(one.known.rawValue),
        "complete_until": time(one.completeUntil), "goes_on_after": .integer(one.goesOnAfter.rawValue),
        "rows": .integer(one.rows), "keys": .integer(one.keys), "source": .string(one.source),
        "confirmed": .object(
          one.confirmed.sorted { $0.key < $1.key }.map { JSONMember($0.key, .integer($0.value.rawValue)) }),
        "statement": .string(statement),
      ]
    }
    let effects = UndoneOperation.Effect.allCases.map { JSONMember($0.rawValue, .integer(undone.effects[$0] ?? 0)) }
    return [
      "cluster": .string(cluster.description), "directory": .string(directory), "rows": .integer(rows),
      "took_ms": .integer(took.milliseconds), "keyspaces": .array(all), "undone_requests": .integer(undone.requests),
      "undone": .object(effects), "warnings": .array(warnings.map { .string($0) }),
    ]
  }
}
