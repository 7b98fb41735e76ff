/// Makes another patient the subject of an encounter. The call keeps its position in every queue, and counts as that
/// patient's from then on.
///
/// The Patient record that was created with the call (the placeholder) is normally merged into the patient's record. It
/// stays separate if merging is unsafe: for example, if it has a verified number, if its details contradict the
/// patient's, or if its alerts are still to be copied to another nation. The patient's record gains the death, restriction, address and telephone number that the call stated. If an earlier link merged it elsewhere, that merge
/// is undone first. Afterwards the call's resources are updated, as with ``FinishLink``.
public struct LinkPatient: EncounterOperation, Decodable {
  public static let name = "linkPatient"
  public static let traits: OperationTraits<Self> = OperationTraits(
    creates: [], readsAllergies: false,
    lifts: { [.moving(.encounter($0.encounter, near: .england), to: $0.patient, reason: $0.reason)] })
  public var encounter: ResourceID
  /// The patient to link the call to, in any nation.
  public var patient: ResourceID
  /// The reason for the link. Required if the call has ended, or if its current patient has a verified number or is
  /// stored in another nation.
  public var reason: String?

  static let reasonURL: String = Vocabulary.extensionBase + "link-reason"

  public init(_ patient: ResourceID, to encounter: ResourceID) {
    self.encounter = encounter
    self.patient = patient
  }

  public init(_ patient: ResourceID, to encounter: ResourceID, reason: String?) {
    self.init(patient, to: encounter)
    self.reason = reason
  }

  /// Prefer this form. Both ids have the same type, so the forms without labels also compile with the two swapped.
  public init(encounter: ResourceID, patient: ResourceID, reason: String? = nil) {
    self.init(patient, to: encounter, reason: reason)
  }

  public var home: Nation? { encounter.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Opened {
    let loaded = try call(&view)
    try view.requireNothingNewer(in: loaded, "patient") { $0.patient }
    let takenBack = try view.unmergeCallerRecord(of: loaded)
    let earlier = takenBack.flatMap { $0 == patient ? nil : $0 } ?? loaded.resource.patient
    let withdrawn = try view.withdrawAddition(of: loaded.resource)
    var identified = try view.activePatient(patient)
    let since = try view.forgetCall(encounter)
    var placeholder = try placeholder(earlier, &view, of: loaded, for: identified)
    var said = placeholder?.resource.news(since: R4.Patient([])) ?? R4.Patient([])
    if let withdrawn { said.add(withdrawn.facts, of: withdrawn, at: view.at) }
    // Copy the alerts (death or restriction) of the call's placeholder record to the patient's record. Write a new
    // version even if the patient already has those alerts. They may have come from linking another call, and undoing
    // that link would remove them unless the record has a newer version.
    if let alerting = placeholder?.resource, !alerting.alerts.isEmpty {
      if try view.home(of: R4.Patient.type, patient) == view.home {
        view.warn(ofGained: identified.takeAlerts(from: alerting), patient)
        try view.update(try view.require(R4.Patient.self, patient), identified)
      } else {
        // Leave the placeholder unmerged, because its alerts reach the other nation only after this transaction.
        placeholder = nil
      }
    }
    view.warn(ofAlertsIn: identified, patient)
    if let earlier, let record = try view.load(R4.Patient.self, earlier) {
      try warn(of: record, isMerged: placeholder != nil, beside: identified, carried: said.alerts, &view)
    }
    let verdict = try view.recordCall(
      of: identified, patient, by: encounter, since: since ?? loaded.resource.start ?? view.at)
    // `recordCall` has just added this call to the repeat caller index. Remove it again if the call has ended and was
    // not in the index before (`since == nil`), so that one incident is not counted twice. For example, a call that was
    // cancelled as a duplicate, or reopened as a new encounter, is already represented there by the other encounter.
    if since == nil, loaded.resource.status?.isTerminal == true { _ = try view.forgetCall(encounter) }
    var changed = loaded.resource
    changed.setPatient(patient)
    changed.forgetAddition()
    changed.json.setExtension(Self.reasonURL, "valueString", .text(reason?.unlessBlank))
    if let earlier, placeholder == nil, try opening(&view, with: earlier) == encounter {
      changed.setCallerRecord(earlier)
    }
    changed.setRepeatCaller(verdict.answer)
    if verdict.answer == .yes { changed.raiseToCallback() }
    let version = try view.update(loaded, changed)
    try view.relink(duplicate: loaded.resource, to: patient, identified)
    for open in try view.openWork(encounter) {
      guard let id = ResourceID(open.id, at: view.home) else { continue }
      let task = try view.require(R4.Task.self, id)
      view.warnOfCrew(on: task)
      var changed = task.resource
      changed.json.setMember("for", to: .reference(R4.Patient.type, patient))
      if verdict.answer == .yes, task.resource.isTelephoneCall {
        changed.raiseToCallback()
        changed.bringForward(to: view.at.adding(seconds: Priority.clinicianCallbackSeconds), at: view.at)
      }
      try view.update(task, changed)
    }
    if let placeholder {
      var replaced = placeholder.resource
      replaced.replace(by: patient)
      try view.update(placeholder, replaced)
      // If other calls also refer to the placeholder record, add a `replaces` link to it in the patient's record, so
      // that those calls count as the patient's too. Do not add the link otherwise, because reads follow only a limited
      // number of such links.
      if try hasOtherCalls(&view, placeholder, besides: loaded),
        try view.home(of: R4.Patient.type, patient) == view.home
      {
        var known = identified
        known.setReplaces(placeholder.id, true)
        try view.update(try view.require(R4.Patient.self, patient), known)
      }
    }
    if !said.facts.isEmpty {
      try AdditionalPatientDetails(to: patient, said.json, from: nil).apply(&view, calls: [encounter])
    }
    view.note(encounter: encounter, patient: patient)
    view.postpone(.finish(call: encounter))
    return Opened(encounter: version, patient: patient, repeatCaller: verdict)
  }

  private func call(_ view: inout DecisionView) throws(DecisionStop) -> Loaded<R4.Encounter> {
    let loaded = try view.subject(R4.Encounter.self, encounter)
    try loaded.resource.requireNotArchived()
    let hasEnded = loaded.resource.status == .finished || loaded.resource.status == .cancelled
    if !hasEnded { _ = try view.encounter(encounter, .arrange) }
    func refusal(_ code: EncounterError.Code, _ state: String) -> DecisionStop {
      .refused(
        EncounterError(code, "the encounter \(state): give a reason to link it anyway", about: [loaded.reference])
      )
    }
    if hasEnded, reason?.unlessBlank == nil { throw refusal(.invalidTransition, "has ended") }
    guard let before = loaded.resource.patient else { return loaded }
    try view.require(before != patient, "patient", "the encounter is already linked to this patient")
    guard reason?.unlessBlank == nil else { return loaded }
    guard before.isAtHome(in: view.home),
      try !view.require(R4.Patient.self, before).resource.numbers.contains(where: \.isVerified)
    else { throw refusal(.conflict, "already has an identified patient") }
    return loaded
  }

  /// Warns of conflicts between the call's previous Patient record and its new one. There is no warning if the user
  /// gave a reason for the link and the previous record was not created for this call. The user is then correcting a
  /// wrong choice of patient, so the two records are expected to differ.
  private func warn(
    of earlier: Loaded<R4.Patient>, isMerged: Bool, beside identified: R4.Patient, carried: [PatientAlert],
    _ view: inout DecisionView
  )
    throws(DecisionStop)
  {
    let isCaller = try opening(&view, with: earlier.id) == encounter || isMerged
    guard isCaller || reason == nil else { return }
    if isMerged || reason == nil { view.warn(ifTwoPeople: earlier.resource, identified, about: [earlier.id, patient]) }
    if isCaller, !isMerged, earlier.resource.isActive {
      view.warnings.append(
        EncounterWarning(
          .notMerged,
          "the patient record created with the call was not merged into the linked patient's record: "
            + "merge the two only if they describe the same person",
          about: [earlier.reference]))
    }
    for alert in earlier.resource.alerts(missingIn: identified) where !carried.contains(alert) {
      view.warnings.append(
        EncounterWarning(
          .alertChanged,
          "the call's previous patient record has the alert '\(alert)', but the new record does not: "
            + "merge the two if they describe the same person",
          about: [earlier.reference]))
    }
  }

  /// Returns true if another call also refers to the placeholder record. That is so if `encounter` was created by
  /// reopening an earlier call, or if the index of recent calls (the last 96 hours) lists a call for the record.
  private func hasOtherCalls(
    _ view: inout DecisionView, _ placeholder: Loaded<R4.Patient>, besides encounter: Loaded<R4.Encounter>
  ) throws(DecisionStop) -> Bool {
    if encounter.resource.partOf != nil { return true }
    return try view.row(Keys.calls(ofPatient: CallerMarks.name(placeholder.id, at: view.home))) != nil
  }

  /// Returns the placeholder record to merge into the patient's: the unverified record that was created with the
  /// encounter. Returns nil if there is none, or if merging it is unsafe. An existing patient who was chosen by mistake
  /// therefore keeps their record.
  private func placeholder(
    _ before: ResourceID?, _ view: inout DecisionView, of encounter: Loaded<R4.Encounter>, for identified: R4.Patient
  ) throws(DecisionStop) -> Loaded<R4.Patient>? {
    guard let before, before.isAtHome(in: view.home), let loaded = try view.load(R4.Patient.self, before),
      !loaded.resource.numbers.contains(where: \.isVerified),
      PersonIdentity(patient: loaded.resource.json).canDescribe(PersonIdentity(patient: identified.json))
    else { return nil }
    // A record that others have been merged into does not count as a placeholder.
    guard loaded.resource.isActive, loaded.resource.replaced.isEmpty, let opened = try opening(&view, with: before)
    else {
      return nil
    }
    guard opened == encounter.id || opened == encounter.resource.partOf else { return nil }
    // A link with a reason may be correcting a wrong choice of patient. In that case, do not merge the previous record
    // if it has personal details and another call may have used it, because it could belong to a different, real
    // person.
    if reason != nil, PersonIdentity(patient: loaded.resource.json).isKnown {
      let calls = Keys.calls(ofPatient: CallerMarks.name(before, at: view.home))
      try view.needEvidence(Nation.allCases.map { RowAddress($0, calls) }, mustAnswer: false)
      for nation in Nation.allCases where try view.elsewhere(nation, calls, mustAnswer: false) != .row(nil) {
        return nil
      }
    }
    guard try view.home(of: R4.Patient.type, patient) != view.home else { return loaded }
    // From here on, the patient is in another nation. Do not merge a placeholder that was created for an earlier
    // encounter of a reopened call. The patient's record would get no link to the placeholder, so that earlier
    // encounter could not be found from it. The user must merge the two records explicitly.
    guard opened == encounter.id else { return nil }
    return try canMergeAcrossNations(&view, loaded, to: identified) ? loaded : nil
  }

  /// Returns true if the placeholder can be merged into another nation's record without risking a cycle.
  ///
  /// Two nations could concurrently merge their placeholders into each other, leaving neither active. To rule that out,
  /// the target must have a lower id or a verified number, and the placeholder must never have had a verified number.
  private func canMergeAcrossNations(
    _ view: inout DecisionView, _ placeholder: Loaded<R4.Patient>, to identified: R4.Patient
  ) throws(DecisionStop) -> Bool {
    guard patient < placeholder.id || identified.numbers.contains(where: \.isVerified), placeholder.version <= 16 else {
      return false
    }
    // Check that no earlier version of the placeholder had a verified number. List the versions below the committed
    // one, not below `placeholder.version`: this transaction may already have incremented that, and the history row for
    // the replaced version does not exist yet.
    let stored = try view.stored(R4.Patient.type, placeholder.id)?.head.version ?? 1
    let earlier = (1..<stored).map { Keys.oldBody(R4.Patient.type, placeholder.id, $0) }
    try view.need(earlier)
    for key in earlier {
      let body = try view.row(key).flatMap { try? JSONValue(parsing: $0) }
      guard let version = body.flatMap({ R4.Patient(json: $0) }), !version.numbers.contains(where: \.isVerified) else {
        return false
      }
    }
    return true
  }

  /// Returns the id of the encounter that was opened together with this Patient record. Comparing it with a call's id
  /// shows whether the record was created for that call.
  ///
  /// The id is computed from the id of the request that created the record. If that request opened no encounter, the
  /// result matches no call. Returns nil if the record or the metadata of its first version is missing.
  private func opening(_ view: inout DecisionView, with patient: ResourceID) throws(DecisionStop) -> ResourceID? {
    guard let head = try view.stored(R4.Patient.type, patient)?.head else { return nil }
    var first: ResourceHead? = head
    if head.version > 1 { first = try view.row(Keys.oldHead(R4.Patient.type, patient, 1)).flatMap { ResourceHead($0) } }
    return first.map { ResourceID(home: view.home, request: $0.request, role: "encounter") }
  }
}
