import QuartetBase
package import QuartetJSON

extension CallReport {
  /// The response times of one category of the service's own tasks.
  package struct Figures: Sendable {
    /// `ambulance`, `callback`, or the label of other work.
    package let work: String
    package let category: String
    package let taskCount: Int
    /// The response times in seconds, in ascending order.
    fileprivate let times: [Int64]

    /// How many of the tasks have a response time.
    package var answeredCount: Int { times.count }
    package var meanSeconds: Int64? {
      times.isEmpty ? nil : Int64((Double(times.reduce(0, +)) / Double(times.count)).rounded())
    }
    /// By the nearest rank, so that it is one of the times.
    package var centile90Seconds: Int64? { times.isEmpty ? nil : times[(times.count * 9 + 9) / 10 - 1] }
  }

  private static let columns: [String] =
    [
      "call", "call_start", "call_end", "call_status", "practice_message", "task", "reference", "kind", "label",
      "service", "category", "task_status", "waiting_since", "due", "units",
    ] + Attendance.steps.map { Attendance.name(of: $0).replacing("-", with: "_") }
    + ["task_end", "response_seconds", "unit_times"]

  /// Ambulances come first, and the most urgent category first.
  package var figures: [Figures] {
    let own: [Work] = rows.compactMap(\.work).filter {
      $0.service == service.code && $0.id.home == service.nation && !$0.isHandedOver
    }
    func name(_ work: Work) -> String { work.kind == .dispatch ? "ambulance" : work.label ?? "callback" }
    func order(_ group: [Work]) -> (Int, String, Int, String) {
      (group[0].kind == .dispatch ? 0 : 1, name(group[0]), group[0].rank.orLeastUrgent, group[0].category ?? "")
    }
    return Dictionary(grouping: own) { [$0.kind.rawValue, name($0), $0.category] }.values.sorted {
      order($0) < order($1)
    }
    .map { group in
      Figures(
        work: name(group[0]), category: group[0].category ?? "unknown", taskCount: group.count,
        times: group.compactMap(\.responseSeconds).filter { $0 >= 0 }.sorted())
    }
  }

  /// The tasks that were answered before they began to wait. One of their times is wrong, so the figures omit them.
  package var impossible: [ResourceID] {
    rows.compactMap(\.work).filter { $0.responseSeconds?.signum() == -1 }.map(\.id)
  }

  package var csv: [UInt8] { CSV.line(Self.columns) + rows.flatMap { CSV.line(Self.cells(of: $0)) } }

  /// Everything but the rows.
  package var summary: JSONValue {
    let categories: [JSONValue] = figures.map {
      [
        "work": .string($0.work), "category": .string($0.category), "tasks": .integer($0.taskCount),
        "answered": .integer($0.answeredCount), "mean_seconds": $0.meanSeconds.map { .integer($0) } ?? .null,
        "centile_90_seconds": $0.centile90Seconds.map { .integer($0) } ?? .null,
      ]
    }
    let calls: [JSONValue] = untold.map {
      ["encounter": .string("\(R4.Encounter.type)/\($0.call)"), "start": .instant($0.start)]
    }
    return [
      "calls": .integer(callCount), "categories": .array(categories),
      "impossible_times": .array(impossible.map { .string("\(R4.Task.type)/\($0)") }),
      "without_practice": .array(calls),
    ]
  }

  private static func cells(of row: Row) -> [String] {
    var cells: [String?] = [row.call.text, row.start.shown, row.end?.shown, row.status?.rawValue, row.message.rawValue]
    guard let work = row.work else {
      return cells.map { $0 ?? "" } + Array(repeating: "", count: columns.count - cells.count)
    }
    let units: [String] = work.attendances.map { attendance in
      let times: [String] = Attendance.steps.compactMap { step in
        attendance.times[step].map { "\(Attendance.name(of: step)) \($0.shown)" }
      }
      return ([attendance.callsign] + times).joined(separator: " ")
    }
    cells += [
      work.id.text, work.id.radioReference, work.kind.rawValue, work.label, work.service, work.category,
      work.isHandedOver ? "handed-over" : work.status?.rawValue, work.waitingSince?.shown, work.due?.shown,
      work.attendances.map(\.callsign).joined(separator: " "),
    ]
    cells += Attendance.steps.map { work.time(of: $0)?.shown }
    cells += [
      work.ended?.shown, work.responseSeconds.flatMap { $0 < 0 ? nil : "\($0)" }, units.joined(separator: "; "),
    ]
    return cells.map { $0 ?? "" }
  }
}
