import QuartetBase
import QuartetJSON

extension R4.Task {
  /// A unit's status that was entered afterwards with its true time.
  package struct MissedStatus: Hashable, Sendable {
    package var callsign: String
    package var status: UnitStatus
    package var at: Instant
    /// The ODS code of the unit's service. Nil in an entry of an earlier release.
    var service: String?

    package var words: String { "\(callsign) was \(status.rawValue)" }
  }

  private static let missedURL: String = Vocabulary.extensionBase + "missed-status"

  /// In the order of their entry.
  package var missedStatuses: [MissedStatus] { json.elements("extension").compactMap(Self.missedStatus) }

  private static func missedStatus(_ entry: JSONValue) -> MissedStatus? {
    guard entry["url"]?.string == missedURL, let callsign = entry.extension("callsign")?["valueString"]?.string,
      let status = entry.extension("status")?["valueCode"]?.string.flatMap({ UnitStatus(rawValue: $0) }),
      let time = entry.extension("at")?["valueInstant"]?.instant
    else { return nil }
    return MissedStatus(
      callsign: callsign, status: status, at: time, service: entry.extension("service")?["valueString"]?.string)
  }

  /// Replaces an earlier entry for the same unit and status, so that a mistyped time can be corrected.
  fileprivate mutating func add(_ missed: MissedStatus) {
    let others: [JSONValue] = json.elements("extension").filter { entry in
      guard let old = Self.missedStatus(entry), old.callsign == missed.callsign else { return true }
      let oldService: String? = old.service ?? service
      return old.status != missed.status || oldService != missed.service
    }
    let parts: JSONValue = [
      ["url": "callsign", "valueString": .string(missed.callsign)],
      ["url": "status", "valueCode": .string(missed.status.rawValue)],
      ["url": "at", "valueInstant": .instant(missed.at)],
      ["url": "service", "valueString": .string(missed.service ?? "")],
    ]
    json.setMember("extension", to: .array(others + [["url": .string(Self.missedURL), "extension": parts]]))
  }

  /// The service is compared too, because mutual aid changes a task's service, and two services can use one callsign.
  fileprivate func member(_ unit: Unit) -> Supporter? {
    guard unit.service.code == service else { return nil }
    return crew.first { $0.callsign == unit.callsign } ?? crew.first { unit.answers(to: $0.callsign) }
  }
}

extension UpdateUnitStatus {
  /// The most versions of a task that are searched for a unit which has left it.
  private static let versionsMax: Int = 48

  /// Records a status that is entered with its true time, if the unit has reached or passed it, or has left the task.
  ///
  /// - Returns: nil if the status is the unit's next step, or if the unit was never on the task.
  func recordIfMissed(on loaded: Loaded<R4.Task>, _ view: inout DecisionView) throws(DecisionStop) -> VersionedID? {
    guard view.request.isFromPaper, let passed = try passedStatus(of: loaded, &view) else { return nil }
    if let next = passed.next, view.at.seconds(since: next) > DecisionView.clockSlackSeconds {
      let text: String =
        "the unit cannot have been '\(status.rawValue)' at that time, because it had moved on by \(next): check the time"
      throw .refused(EncounterError(.invalidTransition, text, about: [loaded.reference]))
    }
    if let start = loaded.resource.clockStart, start.seconds(since: view.at) > DecisionView.clockSlackSeconds {
      let text: String =
        "this time is before the task began to wait, at \(start): if it is wrong, enter the status again with the right time"
      view.warnings.append(EncounterWarning(.contradiction, text, about: [loaded.reference]))
    }
    // `lastModified` stays, because for an ended task it says when the task ended.
    var changed: R4.Task = loaded.resource
    changed.add(
      R4.Task.MissedStatus(callsign: passed.callsign, status: status, at: view.at, service: unit.service.code))
    if status.hasReachedPatient { changed.setReached(true) }
    if passed.isPresentStatus { changed.noteStatusTime(of: unit, view.at) }
    if status.hasReachedPatient, unit.answers(to: changed.clearedUnit), changed.intent == nil,
      let completed = changed.status.flatMap({ LifeCycles.dispatch.next($0, .missedArrival) })
    {
      try attend(&view, changed)
      try view.endRequest(of: changed, "completed")
      changed.setLead(changed.clearedUnit)
      changed.setUnitStatus(.clear)
      changed.clearedUnit = nil
      changed.endLease()
      changed.setStatus(completed, at: passed.next ?? view.at)
    }
    return try view.update(loaded, changed)
  }

  private struct PassedStatus {
    /// As the task spells it.
    var callsign: String
    /// The time of whatever came after the status, if that is known.
    var next: Instant?
    var isPresentStatus: Bool = false
  }

  private func passedStatus(of loaded: Loaded<R4.Task>, _ view: inout DecisionView) throws(DecisionStop)
    -> PassedStatus?
  {
    let task: R4.Task = loaded.resource
    if let left = try earlierAttendance(on: loaded, &view) { return left }
    guard let member = task.member(unit) else { return nil }
    let order: Int = member.status?.order ?? -1
    if status.order < order {
      return PassedStatus(callsign: member.callsign, next: task.statusTime(of: member.callsign))
    }
    if status.order == order { return PassedStatus(callsign: member.callsign, isPresentStatus: true) }
    guard task.status?.isOpen != true else { return nil }
    return PassedStatus(callsign: member.callsign, next: status == .clear ? nil : task.changed)
  }

  /// Finds the unit's last attendance that has ended. If the unit was sent again, only a status from before that belongs
  /// to the earlier attendance.
  private func earlierAttendance(on loaded: Loaded<R4.Task>, _ view: inout DecisionView) throws(DecisionStop)
    -> PassedStatus?
  {
    let keys: [Key] = (1..<loaded.version).reversed().prefix(Self.versionsMax).map {
      Keys.oldBody(R4.Task.type, loaded.id, $0)
    }
    try view.need(keys)
    var later: R4.Task = loaded.resource
    for key in keys {
      guard let earlier = try view.row(key).flatMap({ try? JSONValue(parsing: $0) }).flatMap({ R4.Task(json: $0) })
      else { break }
      switch (earlier.member(unit), later.member(unit)) {
      case (nil, .some): if view.at >= later.changed.orEarliest { return nil }
      case (let member?, nil):
        return PassedStatus(callsign: member.callsign, next: status == .clear ? nil : later.changed)
      default: break
      }
      later = earlier
    }
    return nil
  }
}
