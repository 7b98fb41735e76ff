import QuartetJSON

extension R4.Task {
  private static let reachedURL: String = Vocabulary.extensionBase + "patient-reached"

  /// All its units, the leading one first.
  var crew: [Supporter] { (lead.map { [Supporter(callsign: $0, status: unitStatus)] } ?? []) + supporters }

  /// Whether a unit is with the patient, or was until it cleared.
  var hasReachedPatient: Bool {
    json.extension(Self.reachedURL) != nil || crew.contains { $0.status?.hasReachedPatient == true }
  }

  /// A unit that leaves takes its status along, so the task keeps this much of it.
  mutating func setReached(_ isSo: Bool) { json.setExtension(Self.reachedURL, "valueBoolean", isSo ? true : nil) }
}

extension UnitStatus {
  var hasPatientOnBoard: Bool { self == .conveying || self == .atHospital }
  var hasReachedPatient: Bool { self == .onScene || hasPatientOnBoard }
}

extension DecisionView {
  /// Frees the leading unit, and lets the supporting one lead that has come furthest. Returns nil if there is none.
  mutating func passLead(of task: Loaded<R4.Task>) throws(DecisionStop) -> VersionedID? {
    var changed = task.resource
    guard let next = changed.supporters.max(by: { $0.status?.order ?? -1 < $1.status?.order ?? -1 }) else { return nil }
    changed.setSupporters(changed.supporters.filter { $0 != next })
    changed.setLead(next.callsign)
    changed.setUnitStatus(next.status)
    let event: DispatchEvent = next.status == nil ? .support : .progress
    changed.setStatus(try self.next(LifeCycles.dispatch, changed.status, event, of: task.reference), at: at)
    warnings.append(
      EncounterWarning(
        .leadPassed, "the task goes on, and \(next.callsign) leads it now: send another unit if that one is not enough",
        about: [task.reference]))
    return try update(task, changed)
  }
}

extension EncounterWarning {
  static func patientOnBoard(_ unit: R4.Task.Supporter, of task: String) -> EncounterWarning {
    EncounterWarning(
      .patientOnBoard,
      "\(unit.callsign) is free now, though its last status was '\(unit.status?.rawValue ?? "")': check that it has handed the patient over",
      about: [task])
  }
}
