import QuartetJSON

extension R4.Task {
  private static let reachedURL: String = Vocabulary.extensionBase + "patient-reached"
  private static let clearedURL: String = Vocabulary.extensionBase + "cleared-unit"
  private static let timeURL: String = Vocabulary.extensionBase + "unit-time"

  /// All units (ambulances or responders) on the task, the leading one first.
  var crew: [Supporter] { (lead.map { [Supporter(callsign: $0, status: unitStatus)] } ?? []) + supporters }

  /// Returns the time at which a unit got its current status. Nil if an earlier release, which recorded no time, set
  /// it.
  func statusTime(of callsign: String) -> Instant? {
    crew.first { $0.callsign == callsign }.flatMap(timeEntry)?.extension("since")?["valueInstant"]?.instant
  }

  /// Records the time of a unit's status change, and drops the times of units that have left the task.
  mutating func noteStatusTime(of unit: Unit, _ time: Instant) {
    let entries = crew.compactMap { one -> JSONValue? in
      guard unit.answers(to: one.callsign) else { return timeEntry(of: one) }
      return [
        "url": .string(Self.timeURL),
        "extension": .array(Self.parts(of: one) + [["url": "since", "valueInstant": .instant(time)]]),
      ]
    }
    json.setMember(
      "extension", to: .array(json.elements("extension").filter { $0["url"]?.string != Self.timeURL } + entries))
  }

  private static func parts(of unit: Supporter) -> [JSONValue] {
    [
      ["url": "callsign", "valueString": .string(unit.callsign)],
      ["url": "status", "valueCode": .string(unit.status?.rawValue ?? "allocated")],
    ]
  }

  private func timeEntry(of unit: Supporter) -> JSONValue? {
    json.elements("extension").first {
      $0["url"]?.string == Self.timeURL && $0.elements("extension").starts(with: Self.parts(of: unit))
    }
  }

  /// True if any unit has reached the patient, including one that has since reported `clear` and left the task.
  var hasReachedPatient: Bool {
    json.extension(Self.reachedURL)?["valueBoolean"] == true || crew.contains { $0.status?.hasReachedPatient == true }
  }

  /// Records on the task that a unit has reached the patient, because a unit's own status is removed when it leaves.
  mutating func setReached(_ isSo: Bool) { json.setExtension(Self.reachedURL, "valueBoolean", isSo ? true : nil) }

  /// Takes back an arrival. A completed task says so explicitly, because it otherwise counts as served.
  mutating func setNotReached() {
    json.setExtension(Self.reachedURL, "valueBoolean", status == .completed ? false : nil)
  }

  /// The unit whose `clear` returned the task to the queue, until another is sent.
  var clearedUnit: String? {
    get { json.extension(Self.clearedURL)?["valueString"]?.string }
    set { json.setExtension(Self.clearedURL, "valueString", .text(newValue)) }
  }

  /// Whether the task was stood down or rejected, or completed with no unit on scene.
  var hasEndedInVain: Bool {
    guard status == .completed else { return status?.isOpen == false }
    return json.extension(Self.reachedURL)?["valueBoolean"] == false
  }
}

extension UnitStatus {
  var hasPatientOnBoard: Bool { self == .conveying || self == .atHospital }
  var hasReachedPatient: Bool { self == .onScene || hasPatientOnBoard }
}

extension DecisionView {
  /// Frees the leading unit, and promotes the supporting unit with the most advanced status. Returns nil if there is no
  /// supporting unit.
  mutating func passLead(of task: Loaded<R4.Task>) throws(DecisionStop) -> VersionedID? {
    var changed = task.resource
    func progress(of unit: R4.Task.Supporter) -> Int { unit.status?.order ?? -1 }
    guard let next = changed.supporters.max(by: { progress(of: $0) < progress(of: $1) }) else { return nil }
    changed.setSupporters(changed.supporters.filter { $0 != next })
    changed.setLead(next.callsign)
    changed.setUnitStatus(next.status)
    let event: DispatchEvent = next.status == nil ? .support : .progress
    changed.setStatus(try self.next(LifeCycles.dispatch, changed.status, event, of: task.reference), at: at)
    warnings.append(
      EncounterWarning(
        .leadPassed,
        "the task remains open, and \(next.callsign) is now its lead unit: "
          + "send another unit if more help is needed",
        about: [task.reference]))
    return try update(task, changed)
  }
}

extension EncounterWarning {
  private static let backupAdvice: String =
    "for an additional unit, request another ambulance and set its 'need' to a new label, such as 'backup'"

  static func alreadyAssigned(_ task: String) -> EncounterWarning {
    EncounterWarning(
      .alreadyAssigned,
      "the request was merged into an existing task that already has a unit, "
        + "so nothing was queued: \(backupAdvice)",
      about: [task])
  }

  static func notRequeued(_ unit: R4.Task.Supporter, of task: String) -> EncounterWarning {
    EncounterWarning(
      .notRequeued, "\(unit.callsign) has left the task, and no replacement was requested: \(backupAdvice)",
      about: [task])
  }

  static func patientOnBoard(_ unit: R4.Task.Supporter, of task: String) -> EncounterWarning {
    EncounterWarning(
      .patientOnBoard,
      "\(unit.callsign) is free now, though its last status was '\(unit.status?.rawValue ?? "")': check that it has handed the patient over",
      about: [task])
  }
}
