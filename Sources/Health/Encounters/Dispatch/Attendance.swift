package import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// One unit's stay on a task, with the time of each step.
///
/// A task stores only each unit's last status. The times are derived from the task's versions, so they are also known
/// for the tasks that earlier releases wrote.
package struct Attendance: Hashable, Sendable {
  /// The steps in their order. Nil is the sending of the unit, which is not a ``UnitStatus``.
  package static let steps: [UnitStatus?] = [nil] + UnitStatus.allCases

  package let callsign: String
  /// The ODS code of the unit's service.
  package let service: String?
  /// The time of `clear` is when the unit was free again, also if it was diverted or stood down.
  package var times: [UnitStatus?: Instant] = [:]

  package static func name(of step: UnitStatus?) -> String { step?.rawValue ?? "sent" }

  fileprivate static func order(of step: UnitStatus?) -> Int { step?.order ?? -1 }

  var hasReachedPatient: Bool { times.keys.contains { $0?.hasReachedPatient == true } }

  func isOf(_ callsign: String, service: String?) -> Bool {
    self.service == service && Unit.plain(self.callsign) == Unit.plain(callsign)
  }

  func isOf(_ unit: Unit) -> Bool { isOf(unit.callsign, service: unit.service.code) }
}

extension [Attendance] {
  /// - Parameter versions: all versions of a task, the oldest first.
  package init(of versions: [R4.Task]) {
    self = []
    var previous: R4.Task?
    for task in versions {
      defer { previous = task }
      // An imported export has no history, and states its times instead.
      let stated: [Attendance] = task.statedAttendances
      let statedBefore: [Attendance] = previous?.statedAttendances ?? []
      guard stated == statedBefore else {
        self = stated
        continue
      }
      followCrew(from: previous, to: task)
      for entry in task.missedStatuses where previous?.missedStatuses.contains(entry) != true {
        enter(entry, service: entry.service ?? task.service)
      }
      for entry in task.withdrawnStatuses where previous?.withdrawnStatuses.contains(entry) != true {
        let place: Int? = lastIndex { $0.isOf(entry.callsign, service: entry.service) && $0.times[entry.status] != nil }
        if let place { withdraw(entry.status, at: place) }
      }
    }
  }

  /// Withdrawing the sending withdraws the whole attendance.
  mutating func withdraw(_ step: UnitStatus?, at place: Int) {
    if step == nil { remove(at: place) } else { self[place].times[step] = nil }
  }

  private mutating func followCrew(from previous: R4.Task?, to task: R4.Task) {
    let before: [R4.Task.Supporter] = previous?.crew ?? []
    // The first version of an imported task does not say when its steps happened.
    let changed: Instant? = previous == nil ? nil : task.changed
    for unit in before where !task.crew.contains(where: { $0.callsign == unit.callsign }) {
      if let place = lastIndex(where: { $0.isOf(unit.callsign, service: previous?.service) }) {
        self[place].times[.clear] = changed
      }
    }
    for unit in task.crew {
      let old: R4.Task.Supporter? = before.first { $0.callsign == unit.callsign }
      let known: Int? = lastIndex { $0.isOf(unit.callsign, service: task.service) }
      // A late entry that completes a task names the unit again, although it has left.
      if old == nil, known != nil, unit.status == .clear { continue }
      if old == nil { append(Attendance(callsign: unit.callsign, service: task.service)) }
      guard let place = old == nil ? count - 1 : known else { continue }
      if old == nil || Attendance.order(of: unit.status) > Attendance.order(of: old?.status) {
        self[place].times[unit.status] = task.statusTime(of: unit.callsign) ?? changed
      }
      if previous?.status?.isOpen == true, task.status?.isOpen == false, self[place].times[.clear] == nil {
        self[place].times[.clear] = changed
      }
    }
  }

  private mutating func enter(_ entry: R4.Task.MissedStatus, service: String?) {
    let own: [Int] = indices.filter { self[$0].isOf(entry.callsign, service: service) }
    let place: Int? =
      entry.status == nil
      ? own.first { self[$0].times[.clear].orLatest > entry.at }
      : own.last { self[$0].times[nil].orEarliest <= entry.at } ?? own.first
    if place == nil { append(Attendance(callsign: entry.callsign, service: service)) }
    self[place ?? count - 1].times[entry.status] = entry.at
  }
}

extension R4.Task {
  private static let attendanceURL: String = Vocabulary.extensionBase + "attendance"
  /// A higher version number is treated as corrupt, so that one row cannot cause unbounded reads.
  private static let versionsMax: UInt64 = 10_000

  fileprivate var statedAttendances: [Attendance] {
    json.elements("extension").filter { $0["url"]?.string == Self.attendanceURL }.compactMap { parts in
      guard let callsign = parts.extension("callsign")?["valueString"]?.string else { return nil }
      var attendance = Attendance(callsign: callsign, service: parts.extension("service")?["valueString"]?.string)
      for step in Attendance.steps {
        attendance.times[step] = parts.extension(Attendance.name(of: step))?["valueInstant"]?.instant
      }
      return attendance
    }
  }

  /// Returns the task with these attendances in its extension `attendance`, in place of any others.
  package func stating(_ attendances: [Attendance]) -> R4.Task {
    guard attendances != statedAttendances else { return self }
    let entries: [JSONValue] = attendances.map { attendance in
      var parts: [JSONValue] = [["url": "callsign", "valueString": .string(attendance.callsign)]]
      if let service = attendance.service { parts.append(["url": "service", "valueString": .string(service)]) }
      for step in Attendance.steps {
        guard let time = attendance.times[step] else { continue }
        parts.append(["url": .string(Attendance.name(of: step)), "valueInstant": .instant(time)])
      }
      return ["url": .string(Self.attendanceURL), "extension": .array(parts)]
    }
    var task: R4.Task = self
    let others: [JSONValue] = json.elements("extension").filter { $0["url"]?.string != Self.attendanceURL }
    task.json.setMember("extension", to: .list(others + entries))
    return task
  }

  /// Returns the rows that ``attendances(after:)`` needs for this version of the task, or nil if the version is corrupt.
  package func earlierRows(of id: ResourceID, version: UInt64) -> [Key]? {
    guard kind == .dispatch else { return [] }
    return (1...Self.versionsMax).contains(version) ? (1..<version).map { Keys.oldBody(Self.type, id, $0) } : nil
  }

  /// Returns nil if one of the earlier versions is missing or corrupt.
  package func attendances(after earlier: some Collection<[UInt8]?>) -> [Attendance]? {
    let versions: [R4.Task] = earlier.compactMap { bytes in
      bytes.flatMap { try? JSONValue(parsing: $0) }.flatMap { R4.Task(json: $0) }
    }
    guard versions.count == earlier.count else { return nil }
    return kind == .dispatch ? [Attendance](of: versions + [self]) : []
  }
}

extension DecisionView {
  mutating func attendances(on task: Loaded<R4.Task>) throws(DecisionStop) -> [Attendance] {
    let damage = EncounterError.damaged("a version is missing from the task's history", [task.reference])
    guard let keys = task.resource.earlierRows(of: task.id, version: task.version) else { throw .refused(damage) }
    try need(keys)
    let earlier: [[UInt8]?] = try keys.map { key throws(DecisionStop) in try row(key) }
    guard let found = task.resource.attendances(after: earlier) else { throw .refused(damage) }
    return found
  }
}

extension StoreContext {
  /// Returns the attendances of each resource, which are none unless it is an ambulance task. A task with a corrupt
  /// history is reported, and has none.
  package func attendances(on resources: [StoredVersion]) async throws(EncounterError) -> [[Attendance]] {
    var found: [[Attendance]] = resources.map { _ in [] }
    for nation in Nation.allCases {
      let tasks: [(place: Int, task: R4.Task, keys: [Key]?)] = resources.enumerated().compactMap { place, stored in
        guard stored.name.id.home == nation, let task = R4.Task(json: stored.json) else { return nil }
        return (place, task, task.earlierRows(of: stored.name.id, version: stored.name.version))
      }
      var rows: ArraySlice<KeyValue?> = try await RecordReader(self).rows(tasks.flatMap { $0.keys ?? [] }, of: nation)[
        ...]
      for (place, task, keys) in tasks {
        let own: [[UInt8]?] = rows.prefix(keys?.count ?? 0).map { $0?.value?.bytes }
        rows = rows.dropFirst(own.count)
        guard keys != nil, let attendances = task.attendances(after: own) else {
          reportDamage(Keys.head(R4.Task.type, resources[place].name.id), of: nation)
          continue
        }
        found[place] = attendances
      }
    }
    return found
  }
}
