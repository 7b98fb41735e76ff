import QuartetBase
import QuartetEncounters
import QuartetJSON

/// Limits and formatting that the list commands share.
extension EncounterDesk {
  func limit() throws(CommandFailure) -> Int { try invocation.integer("--limit", in: 1...100_000) ?? .max }

  /// Lists read one entry beyond `--limit`, so that ``limited(_:)`` can tell whether there are more.
  func readLimit() throws(CommandFailure) -> Int { invocation.has("--limit") ? try limit() + 1 : .max }

  func limited<Entry>(_ entries: [Entry]) throws(CommandFailure) -> [Entry] {
    if entries.count > (try limit()) { warnOfMore() }
    return Array(entries.prefix(try limit()))
  }

  func warnOfMore() {
    console.warn("there are more results: raise --limit", code: "more")
  }

  /// The table cell for a value that is not known, such as a time or rank that the record lacks.
  static let unknown = "unknown"

  /// Prints a queue as a table or as JSON.
  /// - Parameter places: each patient's location, by task id. Nil for a callback queue.
  func printQueue(_ items: [QueueItem], at now: Instant, places: [ResourceID: String]? = nil) {
    if invocation.isJSON { return console.json(["queue": json(items, at: now, places: places)]) }
    let hasLabels: Bool = items.contains { $0.label != nil }
    var table = TextTable(
      ["TASK", "PRIORITY", ">RANK", "SINCE", ">LEFT", "STATUS", "CLAIMED BY", "REFERENCE"]
        + (places == nil ? [] : ["LOCATION"]) + (hasLabels ? ["LABEL"] : []))
    for item in items {
      let deadline = item.isDueAgain ? item.originalDeadline : item.deadline
      let retry = item.originalDeadline == nil ? "" : item.isDueAgain ? ", due again" : ", requeued"
      let left = (deadline?.seconds(since: now)).map { Quantities.text(seconds: $0) } ?? "-"
      table.add(
        [
          item.task.text, item.priorityCode, item.isRankKnown ? "\(item.rank)" : Self.unknown,
          item.isStartKnown ? item.clockStart.shown : Self.unknown, left,
          (item.isDamaged ? "corrupt" : item.status.rawValue) + (item.movedTo == nil ? "" : ", moved")
            + (item.isBeingHandedOver ? ", being handed over" : "") + retry,
          item.isFree(at: now) ? "-" : item.lease?.holder ?? "-", item.task.radioReference,
        ] + (places.map { [$0[item.task] ?? Self.unknown] } ?? []) + (hasLabels ? [item.label ?? "-"] : []))
    }
    console.write(table.text)
    if items.isEmpty { hintAtMistypedService() }
  }

  /// Suggests checking the service's code after an empty result. There is no register of services to validate the code
  /// against, so a mistyped one just gives an empty list.
  func hintAtMistypedService() {
    reportEmptyList(check: "the service's code with 'quartet dispatch queues'")
  }

  /// Says on standard error that a table has no rows, and what to check. Not for use under `--json`.
  func reportEmptyList(check advice: String) {
    console.say("nothing to list. If you expected something, check \(advice)")
  }

  func json(_ items: [QueueItem], at now: Instant, places: [ResourceID: String]?) -> JSONValue {
    .array(
      items.map { item in
        var row = json(item, now)
        if item.isDamaged { row.setMember("damaged", to: true) }
        if let label = item.label { row.setMember("label", to: .string(label)) }
        if let original = item.originalDeadline {
          row.setMember("original_deadline", to: .string("\(original)"))
          row.setMember("due_again", to: .bool(item.isDueAgain))
        }
        if let places { row.setMember("place", to: places[item.task].map { .string($0) } ?? .null) }
        return row
      })
  }

  private func json(_ item: QueueItem, _ now: Instant) -> JSONValue {
    [
      "task": .string("Task/\(item.task)"), "encounter": item.encounter.map { .string("Encounter/\($0)") } ?? .null,
      "status": .string(item.status.rawValue), "priority": .string(item.priorityCode),
      "rank": item.isRankKnown ? .integer(item.rank) : .null,
      "since": .time(item.clockStart, isKnown: item.isStartKnown, nil),
      "deadline": item.deadline.map { .string("\($0)") } ?? .null,
      "seconds_left": item.secondsToBreach(at: now).map { .integer($0) } ?? .null,
      "claimed_by": item.isFree(at: now) ? .null : item.lease.map { .string($0.holder) } ?? .null,
      "moved_to": item.movedTo.map { .string("Location/\($0)") } ?? .null,
      "radio_reference": .string(item.task.radioReference),
      "being_handed_over": .bool(item.isBeingHandedOver),
    ]
  }
}

extension Invocation {
  /// Returns a callback that prints one warning for each corrupt row, however often the row is read.
  func damageWarning() -> @Sendable (DamagedRow) -> Void {
    let log = GapLog()
    return { [console] row in
      guard log.note(row) else { return }
      console.warn(row.warning, code: "damaged-row")
    }
  }
}

extension Quantities {
  /// Formats a duration, in whole days from two days up. It takes seconds because two instants can be 8,000 years
  /// apart, which overflows the 292 years of an ``Interval``.
  static func text(seconds: Int64) -> String {
    let day: Int64 = 86_400
    return abs(seconds) < 2 * day ? text(.seconds(seconds)) : "\(seconds / day)d"
  }
}

extension JSONValue {
  /// Returns the exact time if it is known, else the record's partial time (such as a date alone), else null.
  static func time(_ instant: Instant, isKnown: Bool, _ partial: String?) -> JSONValue {
    isKnown ? .string("\(instant)") : partial.map { .string($0) } ?? .null
  }
}

extension Instant {
  /// Returns the UK local time if it is known exactly, else the record's partial time, else "unknown".
  func shown(isKnown: Bool, _ partial: String?) -> String { isKnown ? shown : partial ?? EncounterDesk.unknown }
}
