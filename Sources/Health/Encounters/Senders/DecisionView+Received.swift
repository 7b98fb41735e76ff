import QuartetBase
import QuartetIdentifiers
package import QuartetJSON

/// The validation that ``ReceiveResources`` applies to each resource.
extension DecisionView {
  /// Returns the version to store when a sender replaces a resource. It keeps what Quartet has added to the previous
  /// version, such as alerts and Quartet's own extensions.
  mutating func version(received entry: ReceiveResources.Entry, after before: JSONValue) throws(DecisionStop)
    -> JSONValue
  {
    var json: JSONValue = entry.json
    if var patient = R4.Patient(json: json), let earlier = R4.Patient(json: before) {
      // A repeat of a death or restriction does not restore what an amendment has lifted.
      let source: String = ResourceSender(software: request.agent.software).source
      let repeated: [String] = try lastStated(of: entry.record, by: source)?.facts ?? []
      if !json.isOlder(than: before) { try remember(patient, of: entry.record, by: source) }
      patient = patient.without(
        patient.alerts(missingIn: earlier).filter { repeated.contains(patient.digest(of: .alert($0))) })
      let sentNumbers: Int = patient.numbers.count
      patient.keepNumbers(of: earlier)
      if patient.numbers.count > sentNumbers {
        let text: String =
          "an NHS, CHI or H&C number that this version omits was kept. If it is wrong, "
          + ReceiveResources.amendingAdvice
        warnings.append(EncounterWarning(.numberKept, text, about: [entry.reference]))
      }
      json = patient.json
    }
    let ownExtensions: [JSONValue] = before.elements("extension").filter(\.isQuartetExtension)
    if !ownExtensions.isEmpty, !json.elements("extension").contains(where: \.isQuartetExtension) {
      json.setMember("extension", to: .array(json.elements("extension") + ownExtensions))
    }
    if var encounter = R4.Encounter(json: json), encounter.repeatCaller == .yes {
      encounter.raiseToCallback()
      json = encounter.json
    }
    try require(
      entry.type != "Medication"
        || ["code", "ingredient", "form"].allSatisfy { json[$0]?.withSortedMembers == before[$0]?.withSortedMembers },
      "Medication.code",
      "prescriptions may refer to this medicine, so its code, ingredients and form cannot change: use a new id")
    return json.withSortedMembers == before.withSortedMembers ? before : json
  }

  mutating func storedBody(of entry: ReceiveResources.Entry) throws(DecisionStop) -> JSONValue {
    let key: Key = Keys.body(entry.type, entry.record)
    // If the resource is not stored yet, use the version that this transaction is about to write. This happens when two
    // entries of the transaction resolve to the same new patient.
    guard case .row(let bytes?) = try elsewhere(entry.record.home ?? home, key, mustAnswer: true) else {
      return staged.first { $0.type == entry.type && $0.id == entry.record }?.body ?? entry.json
    }
    guard let stored = try? JSONValue(parsing: bytes) else {
      throw .refused(.unreadable(entry.type, entry.record, row: key))
    }
    return stored
  }

  /// Refuses an entry that would replace, or be matched to, a stored resource about a different patient.
  mutating func requireSamePatient(_ entry: ReceiveResources.Entry, as stored: JSONValue) throws(DecisionStop) {
    let old: PatientReference? = PatientReference(in: stored)
    let new: PatientReference? = PatientReference(in: entry.json)
    if entry.type == R4.Encounter.type {
      try require(
        old?.record != nil || new?.record == nil
          || old?.json["identifier"] != nil
            && old?.json["identifier"] == new?.json["identifier"],
        "Encounter.subject",
        "an update cannot set an encounter's patient: use $linkPatient, which also updates the encounter's resources")
    }
    guard let old else { return }
    if let new, try isSamePatient(new, in: entry.json, as: old) { return }
    // Allow a different patient if the resource stays in its encounter, which may have been relinked.
    // `check(received:)` verifies that the resource and the encounter have the same patient.
    if entry.action == .replace, !entry.json.isEnteredInError, let encounter = stored.contextEncounters.first,
      entry.json.contextEncounters.contains(encounter), try evidence(R4.Encounter.self, encounter).patient != nil
    {
      let text: String =
        "the attachments of this document may still name its earlier patient: "
        + "PUT each Binary again with the same data, and the right patient in 'securityContext'"
      let binaries: [String] = entry.json.binaries.sorted().map { "Binary/\($0)" }
      if !binaries.isEmpty { warnings.append(EncounterWarning(.notMoved, text, about: binaries)) }
      return
    }
    // A Binary has no status by which to withdraw it. Unchanged data shows that this is a correction, not a reused id.
    if entry.type == "Binary", entry.action == .replace, entry.json["data"] == stored["data"] { return }
    let correction: String =
      switch entry.type {
      case R4.Encounter.type: "use $linkPatient"
      case "Binary": "send the stored data again with the right patient"
      default: "mark it as entered in error, and send this one under a new id"
      }
    let message: String =
      "the stored resource is about another patient. Read it first, because staff may have corrected its call. "
      + "If its patient is wrong, \(correction)"
    throw .refused(EncounterError(.anothersRecord, message, about: [entry.reference]))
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
    let type: String = staged.type
    let body: JSONValue = staged.body
    let sent: JSONValue = staged.before == nil ? body : body.withoutOperationFields
    try requireReferred(by: AnyResource(sent), before: staged.before.map { AnyResource($0.body) })
    if let patient = R4.Patient(json: body) {
      try requireValidNumbers(patient, besidesThoseOf: staged.before?.body)
      if staged.before == nil { try reserveNumbers(of: patient, for: staged.id) }
    }
    let subject: PatientReference? = PatientReference(in: body)
    if type == R4.AllergyIntolerance.type {
      try requireSubstance(in: body)
      // An allergy must refer to a stored patient, or no prescriber would be warned about it.
      _ = try namedPatient(in: body)
    }
    var own: JSONValue? = subject?.record.map { .reference(R4.Patient.type, $0) }
    if let record = subject?.record { try requireExists(R4.Patient.type, record) }
    // A Binary must refer to a patient. Restrictions are set on patient records, so content without a patient would
    // bypass the access check.
    try require(
      type != "Binary" || subject?.record != nil, "Binary.securityContext",
      "name the patient in 'securityContext', or send the Binary in one transaction with its DocumentReference")
    try require(
      subject != nil || body.contextEncounters.isEmpty, "\(type).subject",
      "a resource that refers to an encounter must also name its patient")
    if let encounter = body.encounterReferred ?? body.contextEncounters.first, !body.isEnteredInError {
      own = try self.subject(of: encounter, gaining: body, isRevision: staged.before != nil) ?? own
    }
    if let own, var stated = subject?.json {
      // Ignore an invalid national number in this comparison, because it identifies nobody and so contradicts no
      // record. The caller gets a separate warning about it.
      if subject?.record != nil, let identifier = stated["identifier"], PatientNumber(identifier: identifier) == nil,
        PatientNumber.Scheme(system: identifier["system"]?.string ?? "") != nil
      {
        stated.setMember("identifier", to: nil)
      }
      _ = try patient(stated: stated, in: body, is: own, at: "\(type).\(body.patientMember)")
    }
    if let encounter = R4.Encounter(json: body) { try check(received: encounter, staged) }
  }

  private mutating func check(received encounter: R4.Encounter, _ staged: Staged) throws(DecisionStop) {
    try require(
      encounter.status != .enteredInError, "Encounter.status",
      "use DELETE to mark an encounter as entered in error, which also withdraws the encounter's resources")
    try requirePossiblePeriod(of: encounter)
    if staged.before != nil, encounter.status?.isTerminal == true { try requireNoOpenWork(staged.id) }
    guard encounter.repeatCaller == nil, let subject = encounter.patient else { return }
    let patient: R4.Patient = try evidence(R4.Patient.self, subject)
    warn(ofAlertsIn: patient, subject)
    // `StoreResources` has added this call to the patient's recent calls, but has not checked whether the patient is a
    // repeat caller. `counting` does both, so remove the call first to avoid counting it twice.
    _ = try forgetCall(staged.id)
    var judged: Staged = staged
    judged.body = try counting(encounter, staged.id, of: subject, patient).json
    stage(judged)
  }
}

extension R4.Patient {
  /// Carries over the national numbers, and their verification status, that the new version omits. A sender's feed may
  /// leave them out, but other callers need them to find the patient.
  fileprivate mutating func keepNumbers(of earlier: R4.Patient) {
    var identifiers: [JSONValue] = json.identifiers
    for old in earlier.json.identifiers {
      guard let number = PatientNumber(identifier: old) else { continue }
      if let place = identifiers.firstIndex(where: { PatientNumber(identifier: $0) == number }) {
        if identifiers[place]["extension"] == nil { identifiers[place].setMember("extension", to: old["extension"]) }
      } else if !numbers.contains(where: { $0.number.scheme == number.scheme }) {
        identifiers.append(old)
      }
    }
    if !identifiers.isEmpty { json.setMember("identifier", to: .array(identifiers)) }
  }
}

extension JSONValue {
  fileprivate func isOlder(than other: JSONValue) -> Bool {
    guard let own = lastUpdated, let others = other.lastUpdated else { return false }
    return own < others
  }

  var isQuartetExtension: Bool { self["url"]?.string?.hasPrefix(Vocabulary.extensionBase) == true }

  /// Returns the resource with the `meta.lastUpdated` of `sent`, and without a version number.
  ///
  /// A sender's time is kept so that an older copy that arrives late cannot overwrite a newer one.
  package func withSendersTime(from sent: JSONValue) -> JSONValue {
    var meta: JSONValue = self["meta"] ?? [:]
    meta.setMember("versionId", to: nil)
    meta.setMember("lastUpdated", to: sent.lastUpdated == nil ? Optional.none : sent["meta"]?["lastUpdated"])
    var resource: JSONValue = self
    resource.setMember("meta", to: meta == [:] ? Optional.none : meta)
    return resource
  }

  /// Compares two versions, ignoring their time and version number, Quartet's own extensions and the order of fields.
  package func hasSameContent(as other: JSONValue) -> Bool {
    let contents: [JSONValue] = [self, other].map { resource in
      var content: JSONValue = resource
      var meta: JSONValue = resource["meta"] ?? [:]
      meta.setMember("lastUpdated", to: nil)
      meta.setMember("versionId", to: nil)
      content.setMember("meta", to: meta)
      content.setMember("extension", to: .array(resource.elements("extension").filter { !$0.isQuartetExtension }))
      return content.withSortedMembers
    }
    return contents[0] == contents[1]
  }
}
