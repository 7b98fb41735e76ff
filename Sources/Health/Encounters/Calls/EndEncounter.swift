import QuartetBase

/// Ends an encounter: with an outcome, nothing left to do, and the practice told or a reason why not.
public struct CloseEncounter: EncounterOperation {
  public static let name = "closeEncounter"

  /// The post event message to the patient's practice.
  public enum Message: Hashable, Sendable, Encodable {
    /// ODS codes of those who get it: the first for action, the others for information.
    case send(to: [String])
    /// It is owed to nobody, for example after some dispositions.
    case suppressed(reason: String)
  }

  public var encounter: ResourceID
  public var outcome: Coding
  public var message: Message

  public init(_ encounter: ResourceID, outcome: Coding, message: Message) {
    self.encounter = encounter
    self.outcome = outcome
    self.message = message
  }

  public var home: Nation? { encounter.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Arranged {
    try view.need(R4.Encounter.type, encounter, likelyAbsent: [Keys.openWork(encounter)])
    let (loaded, status) = try view.encounter(encounter, .close)
    try view.requireNoOpenWork(encounter)
    if let code = loaded.resource.json["priority"]?.priorityCode,
      Priority(view.home, code)?.isAmbulance(of: view.home) == true
    {
      view.warnings.append(
        EncounterWarning(
          .noAmbulance,
          "the triage gave an ambulance's priority, and no request for one is known: check that none is needed",
          about: [loaded.reference]))
    }
    view.warnUnlessAttended(loaded)
    var changed = loaded.resource
    changed.json.setExtension(Vocabulary.outcome, "valueCodeableConcept", outcome.concept)
    changed.setStatus(status, at: view.at)
    let version = try view.update(loaded, changed)
    let about = JSONValue.reference(R4.Encounter.type, encounter)
    var recipients: [String] = []
    if case .send(let to) = message {
      try view.require(
        !to.isEmpty && to.allSatisfy(Service.isCode), "message", "recipients are ODS codes, one at least")
      recipients = to
    }
    var communication = R4.Communication(
      .postEvent, about: about, encounter: encounter, patient: loaded.resource.json["subject"], recipients: recipients,
      at: view.at)
    if case .suppressed(let reason) = message {
      try view.require(!reason.isEmpty, "message", "say why nobody is told")
      communication.setStatus(.notDone, reason: reason)
    }
    return Arranged(encounter: version, made: ["message": try view.createInMinute(communication, role: "message")])
  }
}

extension CloseEncounter: FollowedUp {
  func followUp<Store>(
    in store: EncounterStore<Store>, _ request: Request, _ clock: Deadline, _ performed: inout Performed<Arranged>
  ) async {
    await store.takeBackWarnings(ofEnded: encounter, clock, &performed.warnings)
  }
}

/// The caller hung up, or it is a second record of one incident.
///
/// Its orders stand, and a warning names them. The call that is kept is raised to a duplicate's priority.
public struct CancelEncounter: EncounterOperation {
  public static let name = "cancelEncounter"
  public var encounter: ResourceID
  public var reason: String
  /// The encounter that is kept.
  public var duplicateOf: ResourceID?

  public init(_ encounter: ResourceID, reason: String, duplicateOf: ResourceID? = nil) {
    self.encounter = encounter
    self.reason = reason
    self.duplicateOf = duplicateOf
  }

  public var home: Nation? { encounter.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    try view.need(R4.Encounter.type, encounter, likelyAbsent: [Keys.openWork(encounter)])
    let (loaded, status) = try view.encounter(encounter, .cancel)
    try view.requireNoOpenWork(encounter)
    var changed = loaded.resource
    if let duplicateOf {
      try view.require(duplicateOf != encounter, "duplicateOf", "an encounter is no duplicate of itself")
      // Two desks may each keep the other's: then nobody would be sent. Of another nation's encounter it is not known
      // for certain what has just become of it, so there the lower id stays.
      guard try view.home(of: R4.Encounter.type, duplicateOf) == view.home || duplicateOf < encounter else {
        throw .refused(
          EncounterError(
            .conflict,
            "of two nations' encounters the other can only be cancelled as the duplicate of this one: do so, or cancel this one"
              + " without naming the other", about: ["\(R4.Encounter.type)/\(duplicateOf)"]))
      }
      let kept = try view.evidence(R4.Encounter.self, duplicateOf)
      guard kept.status != .cancelled, kept.status != .enteredInError else {
        throw .refused(
          EncounterError(
            .conflict,
            "the encounter that would be kept was cancelled itself: go on with this one, or with one that follows it",
            about: ["\(R4.Encounter.type)/\(duplicateOf)"]))
      }
      if let rank = loaded.resource.rank, rank < kept.rank ?? .max {
        view.warnings.append(
          EncounterWarning(
            .belowTriage,
            "this call's triage is more urgent than that of the one that is kept: set the disposition there",
            about: ["\(R4.Encounter.type)/\(duplicateOf)"]))
      }
      changed.json.setExtension(
        R4.Encounter.duplicateURL, "valueReference", .reference(R4.Encounter.type, duplicateOf))
      // One incident, one call.
      _ = try view.forgetCall(encounter)
    } else {
      view.warnUnlessAttended(loaded)
    }
    view.warnings.append(.unfinished(encounter))
    changed.setReason(reason)
    changed.setStatus(status, at: view.at)
    return try view.update(loaded, changed)
  }
}

extension CancelEncounter: FollowedUp {
  func followUp<Store>(
    in store: EncounterStore<Store>, _ request: Request, _ clock: Deadline, _ performed: inout Performed<VersionedID>
  ) async {
    if performed.takeUnfinished() {
      if let duplicateOf {
        performed.warnings += await store.raise(duplicateOf, toDuplicate: encounter, request, clock)
        performed.warnings += await store.compare(duplicateOf, withDuplicate: encounter, request, clock)
      }
      performed.warnings += await store.warnings(
        ofOrdersIn: encounter, types: CallParts.orderTypes, although: "the call is cancelled", clock)
    }
    await store.takeBackWarnings(ofEnded: encounter, clock, &performed.warnings)
  }
}

extension DecisionView {
  /// A repeat caller is owed a clinician.
  fileprivate mutating func warnUnlessAttended(_ encounter: Loaded<R4.Encounter>) {
    guard encounter.resource.repeatCaller == .yes, !encounter.resource.wasAttended else { return }
    warnings.append(
      EncounterWarning(
        .noClinician,
        "this is a repeat caller, and no clinician is known to have called back or attended: "
          + "reopen the encounter and ask for a callback", about: [encounter.reference]))
  }
}

extension EncounterStore {
  /// A decision cannot see tasks that have ended, so it always warns. This takes a warning back if there was one.
  fileprivate func takeBackWarnings(
    ofEnded encounter: ResourceID, _ clock: Deadline, _ warnings: inout [EncounterWarning]
  )
    async
  {
    guard let home = encounter.home, warnings.contains(where: { [.noAmbulance, .noClinician].contains($0.code) }),
      let tasks = try? await resources(R4.Task.self, of: encounter, in: home, clock).map(\.resource)
    else { return }
    if tasks.contains(where: { $0.kind == .dispatch }) { warnings.removeAll { $0.code == .noAmbulance } }
    guard warnings.contains(where: { $0.code == .noClinician }) else { return }
    if await hasReachedClinician(encounter, in: home, tasks, clock) { warnings.removeAll { $0.code == .noClinician } }
  }

  /// Whether a callback was made, a crew has been there, or somebody has prescribed.
  private func hasReachedClinician(_ encounter: ResourceID, in home: Nation, _ own: [R4.Task], _ clock: Deadline) async
    -> Bool
  {
    var tasks = own
    for _ in 0..<Self.handOversMax where !tasks.isEmpty {
      if tasks.contains(where: { $0.kind != nil && $0.status == .completed }) { return true }
      let successors = try? await bodies(R4.Task.type, tasks.compactMap(\.successor), near: home, clock)
      tasks = (successors ?? [:]).values.compactMap { R4.Task(json: $0) }
    }
    var hasItem = false
    let items = KeyRange(prefix: Keys.ofEncounter(encounter, R4.MedicationRequest.type))
    try? await scan(items, of: home, clock.rest, limit: 1) { _ in hasItem = true }
    return hasItem
  }
}
