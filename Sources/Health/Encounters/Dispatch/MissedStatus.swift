import QuartetBase
import QuartetJSON

extension R4.Task {
  /// A unit's status that was entered afterwards with its true time.
  package struct MissedStatus: Hashable, Sendable {
    package var callsign: String
    /// Nil for the time at which the unit was sent.
    package var status: UnitStatus?
    package var at: Instant
    /// The ODS code of the unit's service. Nil in an entry of an earlier release.
    var service: String?

    package var words: String { "\(callsign) was \(Attendance.name(of: status))" }
  }

  private static let missedURL: String = Vocabulary.extensionBase + "missed-status"
  private static let withdrawnURL: String = Vocabulary.extensionBase + "withdrawn-status"

  /// In the order of their entry.
  package var missedStatuses: [MissedStatus] { json.elements("extension").compactMap { Self.status(in: $0) } }
  /// The false statuses, each with the time of its withdrawal.
  package var withdrawnStatuses: [MissedStatus] {
    json.elements("extension").compactMap { Self.status(in: $0, under: Self.withdrawnURL) }
  }

  private static func status(in entry: JSONValue, under url: String = missedURL) -> MissedStatus? {
    guard entry["url"]?.string == url, let callsign = entry.extension("callsign")?["valueString"]?.string,
      let code = entry.extension("status")?["valueCode"]?.string,
      let place = Attendance.steps.firstIndex(where: { Attendance.name(of: $0) == code }),
      let time = entry.extension("at")?["valueInstant"]?.instant
    else { return nil }
    return MissedStatus(
      callsign: callsign, status: Attendance.steps[place], at: time,
      service: entry.extension("service")?["valueString"]?.string)
  }

  /// Replaces an earlier entry or withdrawal of the same unit and status, so that a mistake can be corrected.
  mutating func add(_ missed: MissedStatus, isWithdrawal: Bool = false) {
    let others: [JSONValue] = json.elements("extension").filter { entry in
      guard let old = Self.status(in: entry) ?? Self.status(in: entry, under: Self.withdrawnURL),
        old.callsign == missed.callsign
      else { return true }
      let oldService: String? = old.service ?? service
      return old.status != missed.status || oldService != missed.service
    }
    let parts: JSONValue = [
      ["url": "callsign", "valueString": .string(missed.callsign)],
      ["url": "status", "valueCode": .string(Attendance.name(of: missed.status))],
      ["url": "at", "valueInstant": .instant(missed.at)],
      ["url": "service", "valueString": .string(missed.service ?? "")],
    ]
    let url: String = isWithdrawal ? Self.withdrawnURL : Self.missedURL
    json.setMember("extension", to: .array(others + [["url": .string(url), "extension": parts]]))
  }

  fileprivate func missed(_ status: UnitStatus?, by unit: Unit) -> MissedStatus? {
    missedStatuses.last { $0.status == status && $0.service == unit.service.code && unit.answers(to: $0.callsign) }
  }

  /// The service is compared too, because mutual aid changes a task's service, and two services can use one callsign.
  func member(_ unit: Unit) -> Supporter? {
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
    if passed.isPastJob, status == .clear, changed.status?.isQueued == true { changed.clearedUnit = passed.callsign }
    let mayComplete: Bool = status.hasReachedPatient || passed.isPastJob && changed.hasReachedPatient
    if mayComplete, unit.answers(to: changed.clearedUnit), changed.intent == nil,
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
    if changed.status?.isQueued == true { warnOfWaiting(loaded.reference, isPastJob: passed.isPastJob, &view) }
    return try view.update(loaded, changed)
  }

  private func warnOfWaiting(_ task: String, isPastJob: Bool, _ view: inout DecisionView) {
    if isPastJob, status == .clear {
      let text: String = "no unit has reached the patient, so the task still waits: enter the arrival with its time"
      view.warnings.append(EncounterWarning(.notReached, text, about: [task]))
    } else if !isPastJob, status.hasReachedPatient {
      let text: String =
        "the patient now counts as reached, although the task still waits for a unit. "
        + "If this unit never arrived, withdraw the status"
      view.warnings.append(EncounterWarning(.contradiction, text, about: [task]))
    }
  }

  private struct PassedStatus {
    /// As the task spells it.
    var callsign: String
    /// The time of whatever came after the status, if that is known.
    var next: Instant?
    var isPresentStatus: Bool = false
    /// Whether the unit was entered as sent while it was on a later task, so that it never joined this task's crew.
    var isPastJob: Bool = false
  }

  private func passedStatus(of loaded: Loaded<R4.Task>, _ view: inout DecisionView) throws(DecisionStop)
    -> PassedStatus?
  {
    let task: R4.Task = loaded.resource
    if let left = try earlierAttendance(on: loaded, &view) { return left }
    guard let member = task.member(unit) else {
      guard let sent = task.missed(nil, by: unit) else { return nil }
      let end: Instant? = status == .clear ? nil : task.missed(.clear, by: unit)?.at
      return PassedStatus(callsign: sent.callsign, next: end, isPastJob: true)
    }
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
