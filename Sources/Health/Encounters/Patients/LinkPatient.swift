/// Makes an identified patient the subject of an encounter that was opened for somebody unknown; the placeholder made
/// with it is replaced by the patient. Where it was opened for another patient on record, without a verified number,
/// that record stays as it is; so does a placeholder where the patient is at home in another nation, has no verified
/// number, and could be linked to the placeholder at the same moment. Calls are counted for the patient from then on.
public struct LinkPatient: EncounterOperation {
  public static let name = "linkPatient"
  public var encounter: ResourceID
  /// At home wherever it is.
  public var patient: ResourceID

  public init(_ patient: ResourceID, to encounter: ResourceID) {
    self.encounter = encounter
    self.patient = patient
  }

  public var home: Nation? { encounter.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Opened {
    let (loaded, _) = try view.encounter(encounter, .arrange)
    var identified = try view.activePatient(patient)
    var placeholder = try placeholder(&view, of: loaded, for: identified)
    if let alerting = placeholder?.resource, !alerting.alerts(missingIn: identified).isEmpty {
      if try view.home(of: R4.Patient.type, patient) == view.home {
        view.warn(ofGained: identified.takeAlerts(from: alerting), patient)
        try view.update(try view.require(R4.Patient.self, patient), identified)
      } else {
        // Only a merge can carry an alert to another nation.
        placeholder = nil
      }
    }
    view.warn(ofAlertsIn: identified, patient)
    if let before = loaded.resource.patient, let earlier = try view.load(R4.Patient.self, before) {
      view.warn(ifTwoPeople: earlier.resource, identified, about: [before, patient])
      if placeholder == nil, earlier.resource.isActive, try opening(&view, with: before) == encounter {
        view.warnings.append(
          EncounterWarning(
            .notMerged,
            "the record that was made with the call stays: merge it into the patient's, or later calls will not see its allergies",
            about: [earlier.reference]))
      }
      for alert in earlier.resource.alerts(missingIn: identified) {
        view.warnings.append(
          EncounterWarning(
            .alertChanged,
            "the earlier record says '\(alert)', and this one does not: merge them if they are one person's",
            about: [earlier.reference]))
      }
    }
    let since = try view.forgetCall(encounter) ?? loaded.resource.start ?? view.at
    let verdict = try view.recordCall(of: identified, patient, by: encounter, since: since)

    var changed = loaded.resource
    changed.setPatient(patient)
    changed.setRepeatCaller(verdict.answer)
    if verdict.answer == .yes { changed.raiseToCallback() }
    let version = try view.update(loaded, changed)
    for open in try view.openWork(encounter) {
      guard let id = ResourceID(open.id, at: view.home) else { continue }
      let task = try view.require(R4.Task.self, id)
      var changed = task.resource
      changed.json.setMember("for", to: .reference(R4.Patient.type, patient))
      if verdict.answer == .yes, task.resource.kind == .callback {
        changed.raiseToCallback()
        changed.bringForward(to: view.at.adding(seconds: Priority.clinicianCallbackSeconds), at: view.at)
      }
      try view.update(task, changed)
    }
    if let placeholder {
      var replaced = placeholder.resource
      replaced.replace(by: patient)
      try view.update(placeholder, replaced)
      // What else was taken for the placeholder is the patient's, as after a merge. Where there is nothing the
      // patient's record need not know: it leads to so many others only.
      if try isFiled(&view, placeholder, besides: loaded), try view.home(of: R4.Patient.type, patient) == view.home {
        var known = identified
        known.setReplaces(placeholder.id, true)
        try view.update(try view.require(R4.Patient.self, patient), known)
      }
    }
    view.note(encounter: encounter, patient: patient)
    return Opened(encounter: version, patient: patient, repeatCaller: verdict)
  }

  /// Whether an encounter before this one, or another call of the last 96 h, is filed under the placeholder.
  private func isFiled(
    _ view: inout DecisionView, _ placeholder: Loaded<R4.Patient>, besides encounter: Loaded<R4.Encounter>
  ) throws(DecisionStop) -> Bool {
    if encounter.resource.partOf != nil { return true }
    return try view.row(Keys.calls(ofPatient: CallerMarks.name(placeholder.id, at: view.home))) != nil
  }

  /// Returns the record of an unknown person that was made with the encounter, or nil if there is none to replace.
  /// A patient for whom the encounter was opened by mistake keeps their record.
  private func placeholder(
    _ view: inout DecisionView, of encounter: Loaded<R4.Encounter>, for identified: R4.Patient
  ) throws(DecisionStop) -> Loaded<R4.Patient>? {
    guard let before = encounter.resource.patient else { return nil }
    try view.require(before != patient, "patient", "the encounter is about this patient already")
    guard (before.home ?? view.home) == view.home else { return try refuseIdentified(encounter) }
    let loaded = try view.require(R4.Patient.self, before)
    guard !loaded.resource.numbers.contains(where: \.isVerified) else { return try refuseIdentified(encounter) }
    // A record that others were merged into is no placeholder.
    guard loaded.resource.isActive, loaded.resource.replaced.isEmpty, let opened = try opening(&view, with: before)
    else {
      return nil
    }
    guard opened == encounter.id || opened == encounter.resource.partOf else { return nil }
    guard try view.home(of: R4.Patient.type, patient) != view.home else { return loaded }
    // Over a border the patient's record does not hear of it, and would not lead to an earlier encounter: that takes a
    // merge.
    guard opened == encounter.id else { return nil }
    return try mayYield(&view, loaded, to: identified) ? loaded : nil
  }

  /// Two nations may each link their own unknown caller to the other's record at once, and neither sees the other: both
  /// records would end in favour of each other. So over a border a record yields only to a lower id, or to somebody
  /// identified by a number; and one that ever had such a number yields to nobody. No circle satisfies that.
  private func mayYield(
    _ view: inout DecisionView, _ placeholder: Loaded<R4.Patient>, to identified: R4.Patient
  ) throws(DecisionStop) -> Bool {
    guard patient < placeholder.id || identified.numbers.contains(where: \.isVerified), placeholder.version <= 16 else {
      return false
    }
    let earlier = (1..<placeholder.version).map { Keys.oldBody(R4.Patient.type, placeholder.id, $0) }
    try view.need(earlier)
    for key in earlier {
      let body = try view.row(key).flatMap { try? JSONValue(parsing: $0) }
      guard let version = body.flatMap({ R4.Patient(json: $0) }), !version.numbers.contains(where: \.isVerified) else {
        return false
      }
    }
    return true
  }

  /// The encounter that the request which made a record would have opened with it.
  private func opening(_ view: inout DecisionView, with patient: ResourceID) throws(DecisionStop) -> ResourceID? {
    guard let head = try view.stored(R4.Patient.type, patient)?.head else { return nil }
    var first: ResourceHead? = head
    if head.version > 1 { first = try view.row(Keys.oldHead(R4.Patient.type, patient, 1)).flatMap { ResourceHead($0) } }
    return first.map { ResourceID(home: view.home, request: $0.request, role: "encounter") }
  }

  private func refuseIdentified(_ encounter: Loaded<R4.Encounter>) throws(DecisionStop) -> Loaded<R4.Patient>? {
    throw .refused(
      EncounterError(
        .conflict, "the encounter is about an identified patient: mark it as entered in error and open another",
        about: [encounter.reference]))
  }
}
