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
  /// The decision cannot see tasks that have ended, so it always warns. This takes the warning back if there was one.
  func followUp<Store>(
    in store: EncounterStore<Store>, _ request: Request, _ clock: Deadline, isRepeat: Bool,
    warnings: inout [EncounterWarning]
  ) async {
    guard let home, warnings.contains(where: { $0.code == .noAmbulance }),
      let tasks = try? await store.resources(R4.Task.self, of: encounter, in: home, clock),
      tasks.contains(where: { $0.resource.kind == .dispatch })
    else { return }
    warnings.removeAll { $0.code == .noAmbulance }
  }
}

/// The caller hung up, or it is a second record of one incident.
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
      let kept = try view.evidence(R4.Encounter.self, duplicateOf).status
      guard kept != .cancelled, kept != .enteredInError else {
        throw .refused(
          EncounterError(
            .conflict,
            "the encounter that would be kept was cancelled itself: go on with this one, or with one that follows it",
            about: ["\(R4.Encounter.type)/\(duplicateOf)"]))
      }
      changed.json.setExtension(
        R4.Encounter.duplicateURL, "valueReference", .reference(R4.Encounter.type, duplicateOf))
      // One incident, one call.
      _ = try view.forgetCall(encounter)
    }
    changed.setReason(reason)
    changed.setStatus(status, at: view.at)
    return try view.update(loaded, changed)
  }
}

/// It should never have been recorded. It is kept, hidden by default, and nothing can follow.
///
/// Its open prescriptions and its bookings are then cancelled. Warnings name what could not be, and a repeat of the
/// request tries again.
public struct MarkEnteredInError: EncounterOperation {
  public static let name = "markEnteredInError"
  public var encounter: ResourceID
  public var reason: String

  public init(_ encounter: ResourceID, reason: String) {
    self.encounter = encounter
    self.reason = reason
  }

  public var home: Nation? { encounter.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let (loaded, status) = try view.encounter(encounter, .enterInError)
    try view.requireNoOpenWork(encounter)
    _ = try view.forgetCall(encounter)
    var changed = loaded.resource
    changed.setReason(reason)
    changed.setStatus(status, at: view.at)
    return try view.update(loaded, changed, isHidden: true)
  }
}

extension MarkEnteredInError: FollowedUp {
  func followUp<Store>(
    in store: EncounterStore<Store>, _ request: Request, _ clock: Deadline, isRepeat: Bool,
    warnings: inout [EncounterWarning]
  ) async {
    let reason = "its encounter was entered in error"
    func withdraw(_ operation: some EncounterOperation, _ about: String) async {
      var step = request.step("withdraw \(about)").within(clock)
      step.isNew = false
      do throws(EncounterError) {
        try await store.perform(operation, as: step)
      } catch {
        warnings.append(EncounterWarning(.notWithdrawn, "it is not cancelled: \(error.message)", about: [about]))
      }
    }
    guard let home else { return }
    let damage = DamageLog()
    let reader = store.reportingDamage { damage.note($0) }
    // Bookings are at home with their slots. An imported id may mean another encounter in another nation.
    for nation in [home] + Nation.allCases.filter({ $0 != home }) {
      do throws(EncounterError) {
        let patience = nation == home ? clock : Deadline(min(clock.rest, .seconds(1)))
        if nation != home, !encounter.isMadeHere,
          try await store.bodies(
            R4.Encounter.type, [ResourceID(encounter.text, at: nation) ?? encounter], near: nation, patience
          ).count > 0
        {
          continue
        }
        let bookings = try await reader.resources(R4.Appointment.self, of: encounter, in: nation, patience)
        var numbers: Set<String> = []
        for (id, item) in nation == home
          ? try await reader.resources(R4.MedicationRequest.self, of: encounter, in: home, clock) : []
        {
          let about = "\(R4.MedicationRequest.type)/\(id)"
          if item.status == .completed {
            warnings.append(EncounterWarning(.notWithdrawn, "it was given out: tell the patient", about: [about]))
          } else if item.status == .active || item.status == .onHold,
            numbers.insert(item.group?.value ?? about).inserted
          {
            // One request cancels all items of a prescription.
            await withdraw(CancelPrescription(id, reason: reason), about)
          }
        }
        for (id, booking) in bookings where booking.status == .booked {
          await withdraw(CancelAppointment(id, reason: reason), "\(R4.Appointment.type)/\(id)")
        }
      } catch {
        let text =
          error.code == .unauthorised
          ? "orders may still stand in '\(nation)': repeat the request with a role that may cancel them"
          : "'\(nation)' does not answer, so orders may still stand there: repeat the request"
        warnings.append(EncounterWarning(.notWithdrawn, text))
      }
    }
    warnings += damage.rows.map { EncounterWarning(.notWithdrawn, "an order may still stand, because \($0.warning)") }
  }
}

extension EncounterStore {
  /// Cancels the orders that still stand for an encounter that was entered in error. Warnings name those that are left.
  package func withdrawOrders(of marking: MarkEnteredInError, as request: Request) async -> [EncounterWarning] {
    var warnings: [EncounterWarning] = []
    await marking.followUp(in: self, request, Deadline(request.deadline), isRepeat: true, warnings: &warnings)
    return warnings
  }
}
