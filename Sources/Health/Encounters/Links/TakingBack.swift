import QuartetBase
import QuartetJSON

extension DecisionView {
  /// Unmerges the Patient record that was created with a call, if an earlier link merged it into the wrong patient's
  /// record.
  /// - Returns: that record's id if it is unmerged afterwards, including if it was never merged.
  mutating func unmergeCallerRecord(of encounter: Loaded<R4.Encounter>) throws(DecisionStop) -> ResourceID? {
    guard encounter.version > 1, let first = try row(Keys.oldBody(R4.Encounter.type, encounter.id, 1)),
      let id = (try? JSONValue(parsing: first))?["subject"]?.referenced(R4.Patient.type), id.home == home,
      let caller = try load(R4.Patient.self, id),
      let request = try stored(R4.Patient.type, id)?.head.request
    else { return nil }
    let opening = try row(Keys.oldHead(R4.Encounter.type, encounter.id, 1)).flatMap { ResourceHead($0) }
    let isCaller = opening?.caller(of: encounter.id) == id
    guard let stranger = caller.resource.replacedBy else { return isCaller ? id : nil }
    let record = try row(Keys.request(request)).flatMap { RequestRecord($0, request: request, home: home) }
    guard let record, record.operation == LinkPatient.name, record.encounter == encounter.id else {
      if isCaller {
        let text =
          "the patient record created with the call was merged manually, and that merge was not undone: "
          + "check the merged record's allergies and alerts"
        warnings.append(EncounterWarning(.notMoved, text, about: [caller.reference, "\(R4.Patient.type)/\(stranger)"]))
      }
      return nil
    }
    var reinstated = caller.resource
    reinstated.reinstate()
    try update(caller, reinstated)
    if let written = record.writes.first(where: { $0.type == R4.Patient.type && $0.id == stranger }) {
      try undo(written, ofLinking: caller)
    }
    return id
  }

  /// Reverts the changes that an earlier link made to the wrong patient's record.
  private mutating func undo(_ written: VersionedID, ofLinking caller: Loaded<R4.Patient>) throws(DecisionStop) {
    let stranger = try require(R4.Patient.self, written.id)
    let bytes = try row(Keys.oldBody(written.type, written.id, written.version - 1))
    guard let before = (try? JSONValue(parsing: bytes ?? [])).flatMap({ R4.Patient(json: $0) }) else {
      throw .refused(.damaged("an earlier version of the patient's record is missing", [stranger.reference]))
    }
    // Restore the version from before the link only if the record has not changed since. Restoring removes the alerts
    // that the link added, and a later edit may have confirmed that one of them is correct.
    let isUnchanged = stranger.version == written.version
    var restored = isUnchanged ? before : stranger.resource
    restored.setReplaces(caller.id, false)
    if restored != stranger.resource { try update(stranger, restored) }
    for alert in caller.resource.alerts(missingIn: before) where stranger.resource.alerts.contains(alert) {
      let text = "an earlier link of this call added the alert '\(alert)' to this record"
      warnings.append(
        isUnchanged
          ? EncounterWarning(.alertChanged, "\(text). The alert has now been removed", about: [stranger.reference])
          : EncounterWarning(
            .notMoved,
            "\(text). The alert was kept, because the record has changed since: "
              + "amend the record if the alert is wrong", about: [stranger.reference]))
    }
  }
}
