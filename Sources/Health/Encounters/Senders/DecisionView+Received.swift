import QuartetBase
import QuartetIdentifiers
import QuartetJSON

/// What ``ReceiveResources`` requires of each resource.
extension DecisionView {
  /// Returns a sender's new version, with what the store has added to the one before.
  mutating func version(received entry: ReceiveResources.Entry, after before: JSONValue) throws(DecisionStop)
    -> JSONValue
  {
    var json: JSONValue = entry.json
    if var patient = R4.Patient(json: json), let earlier = R4.Patient(json: before) {
      try require(
        patient.isActive == earlier.isActive, "Patient.active", "'active' cannot be changed: use $mergePatients")
      // Many systems send `deceasedBoolean: false` by default, and the alert may have come from another source.
      for alert in patient.takeAlerts(from: earlier) {
        let text: String = "the record still says '\(alert)': if that is wrong, read it and PUT it alone"
        warnings.append(EncounterWarning(.alertChanged, text, about: [entry.reference]))
      }
      json = patient.json
    }
    if var encounter = R4.Encounter(json: json), let answer = R4.Encounter(json: before)?.repeatCaller {
      encounter.setRepeatCaller(answer)
      if answer == .yes { encounter.raiseToCallback() }
      json = encounter.json
    }
    return json.withSortedMembers == before.withSortedMembers ? before : json
  }

  /// A stored resource of one patient must not be replaced by, or stand in for, what was sent about another.
  mutating func requireSamePatient(_ entry: ReceiveResources.Entry) throws(DecisionStop) {
    let key: Key = Keys.body(entry.type, entry.record)
    guard case .row(let bytes?) = try elsewhere(entry.record.home ?? home, key, mustAnswer: true) else { return }
    guard let stored = try? JSONValue(parsing: bytes) else {
      throw .refused(.unreadable(entry.type, entry.record, row: key))
    }
    if let sent = R4.Patient(json: entry.json), let record = R4.Patient(json: stored),
      !staged.contains(where: { $0.type == entry.type && $0.id == entry.record })
    {
      warnings += sent.warnings(ofAlertsNotIn: record, VersionedID(type: entry.type, id: entry.record, version: 1))
    }
    guard let old = PatientReference(in: stored) else { return }
    if let new = PatientReference(in: entry.json), try isSamePatient(new, in: entry.json, as: old) { return }
    throw .refused(
      EncounterError(
        .anothersRecord,
        "the stored resource is about another patient: mark it as entered in error, and send this one under a new id",
        about: [entry.reference]))
  }

  private mutating func isSamePatient(_ new: PatientReference, in resource: JSONValue, as old: PatientReference)
    throws(DecisionStop) -> Bool
  {
    guard old.record != nil else {
      return old.number == nil || old.number == new.number || old.json["identifier"] == new.json["identifier"]
    }
    guard new.record != nil else { return false }
    if new.record == old.record { return true }
    do {
      _ = try patient(stated: new.json, in: resource, is: old.json, at: "subject")
      return true
    } catch {
      guard case .refused(let refusal) = error, refusal.code == .invalid else { throw error }
      return false
    }
  }

  mutating func check(received staged: Staged) throws(DecisionStop) {
    let (type, body): (String, JSONValue) = (staged.type, staged.body)
    try requireReferred(by: AnyResource(body), before: staged.before.map { AnyResource($0.body) })
    if let gap = ListingGap(ofStored: body) {
      warnings.append(EncounterWarning(.notListed, gap.reason, about: ["\(type)/\(staged.id)"]))
    }
    if let patient = R4.Patient(json: body) {
      try requireValidNumbers(patient)
      if staged.before == nil { try reserveNumbers(of: patient, for: staged.id) }
    }
    let subject: PatientReference? = PatientReference(in: body)
    if type == R4.AllergyIntolerance.type {
      try requireSubstance(in: body)
      // No prescriber would be warned of an allergy that is in nobody's record.
      _ = try namedPatient(in: body)
    }
    var own: JSONValue? = subject?.record.map { .reference(R4.Patient.type, $0) }
    if let record = subject?.record { try requireExists(R4.Patient.type, record) }
    if let encounter = body.encounterReferred, !body.isEnteredInError {
      own = try self.subject(of: encounter, gaining: type) ?? own
    }
    if let own, var stated = subject?.json {
      // An invalid national number is nobody's, so it contradicts no record. The caller is warned of it.
      if subject?.record != nil, let identifier = stated["identifier"], PatientNumber(identifier: identifier) == nil,
        PatientNumber.Scheme(system: identifier["system"]?.string ?? "") != nil
      {
        stated.setMember("identifier", to: nil)
      }
      _ = try patient(stated: stated, in: body, is: own, at: "\(type).subject")
    }
    if let encounter = R4.Encounter(json: body) { try check(received: encounter, staged) }
  }

  private mutating func check(received encounter: R4.Encounter, _ staged: Staged) throws(DecisionStop) {
    try require(
      encounter.status != .enteredInError, "Encounter.status",
      "an encounter is marked as entered in error with DELETE, which also withdraws its parts")
    try requirePossiblePeriod(of: encounter)
    if staged.before != nil, encounter.status?.isTerminal == true { try requireNoOpenWork(staged.id) }
    guard encounter.repeatCaller == nil, let subject = encounter.patient else { return }
    let patient: R4.Patient = try evidence(R4.Patient.self, subject)
    warn(ofAlertsIn: patient, subject)
    // The import has only counted it. A call that is still going on also needs the repeat caller check.
    _ = try forgetCall(staged.id)
    var judged: Staged = staged
    judged.body = try counting(encounter, staged.id, of: subject, patient).json
    stage(judged)
  }
}
