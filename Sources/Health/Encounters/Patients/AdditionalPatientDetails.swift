package import QuartetJSON

/// Details from a second source about a patient who already has a record.
///
/// A death or restriction is added to the record. Other differing fields are only listed in a warning, because there is
/// no way to know which source is right.
package struct AdditionalPatientDetails: Hashable, Sendable, Encodable {
  package var record: ResourceID
  /// The Patient resource of the second source.
  package var patient: JSONValue

  package init(to record: ResourceID, _ patient: JSONValue) {
    self.record = record
    self.patient = patient
  }

  func apply(_ view: inout DecisionView) throws(DecisionStop) {
    guard var other = R4.Patient(json: patient) else { return }
    let loaded = try view.require(R4.Patient.self, record)
    // Only the death is taken over, so it is judged by the record's date of birth if this source has none.
    if let born = loaded.resource.json["birthDate"] { other.json.fillMember("birthDate", with: born) }
    if other.isDeceased, other.hasImpossibleDates(at: view.now), !loaded.resource.isDeceased {
      let text: String = "the death was not stored, because it is in the future or before the birth: correct it"
      view.warnings.append(EncounterWarning(.replaced, text, about: [loaded.reference]))
      other.json.setMember("deceasedDateTime", to: nil)
    }
    var changed = loaded.resource
    let gained = changed.takeAlerts(from: other)
    // Refuse to add an alert to a merged record. Readers use the surviving record, so they would not see it.
    if !gained.isEmpty, changed.replacedBy != nil {
      throw .refused(
        EncounterError(
          .conflict, "the patient's record has just been merged: run the import again", about: [loaded.reference]))
    }
    if !gained.isEmpty { try view.update(loaded, changed) }
    view.warn(ofGained: gained, record)
    var known = changed.json
    known.setMember("active", to: .bool(changed.isActive))
    let left = (patient.members ?? []).filter { member in
      !["id", "meta", "text", "link"].contains(member.name) && known[member.name]?.covers(member.value) != true
    }
    guard !left.isEmpty else { return }
    let warning = EncounterWarning(
      .factsLeftOut,
      "the patient already exists, so the submitted \(left.map(\.name).joined(separator: ", ")) was not stored: "
        + "use 'quartet patient amend' to update the record", about: [loaded.reference])
    if !view.warnings.contains(warning) { view.warnings.append(warning) }
  }
}

extension DecisionView {
  /// Returns the new version of a patient, with the merge links and alerts of the stored version carried over. The
  /// writer may be unaware of these, so an alert is cleared only if the new version explicitly denies it.
  mutating func next(_ patient: R4.Patient, after earlier: R4.Patient, _ id: ResourceID) -> R4.Patient {
    var next = patient
    for replaced in earlier.replaced where !patient.replaces(replaced) && replaced != patient.replacedBy {
      next.setReplaces(replaced, true)
    }
    let kept = next.takeAlerts(from: earlier, except: patient.deniedAlerts)
    if earlier.alerts(missingIn: next).contains(.restricted) { liftsRestriction = true }
    if [earlier, next].allSatisfy({ $0.alerts.contains(.restricted) }), next.mayLiftRestriction(of: earlier) {
      let text =
        "this restricted patient's details have changed, so "
        + "the restriction no longer protects unmerged records that match only the old details. "
        + "Merge those records, or keep the old "
        + "name and address with 'use: old'"
      warnings.append(EncounterWarning(.restricted, text, about: ["\(R4.Patient.type)/\(id)"]))
    }
    for alert in [PatientAlert.deceased, .restricted]
    where earlier.alerts.contains(alert) && !patient.alerts.contains(alert) {
      let denial = alert == .deceased ? "'deceasedBoolean: false'" : "the label N in 'meta.security'"
      let message =
        kept.contains(alert)
        ? "the alert '\(alert)' was kept, although the submitted version omits it. "
          + "To remove the alert, amend the record with \(denial)"
        : "this version removes the alert '\(alert)' from the record"
      warnings.append(EncounterWarning(.alertChanged, message, about: ["\(R4.Patient.type)/\(id)"]))
    }
    // Fields that were carried over may be in a different order. Return the stored version if nothing else differs.
    return Set(next.json.members ?? []) == Set(earlier.json.members ?? []) ? earlier : next
  }
}
