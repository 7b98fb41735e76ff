import QuartetBase

/// Ends an encounter with an outcome. It must have no open tasks. The operation queues a message to the patient's GP
/// practice, or records why none is sent.
public struct CloseEncounter: EncounterOperation, Decodable {
  public static let name = "closeEncounter"
  public static let traits: OperationTraits<Self> = OperationTraits(
    creates: [R4.Communication.type], readsAllergies: false, lifts: nil)

  /// The post event message to the patient's practice.
  public enum Message: Hashable, Sendable, Codable {
    /// Send the message to these ODS organisation codes: the first for action, the others for information.
    case send(to: [String])
    /// Send no message, for example because the disposition does not require one.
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
    try view.warnOfUnrequestedHelp(loaded)
    view.warnUnlessAttended(loaded)
    var changed = loaded.resource
    changed.json.setExtension(Vocabulary.outcome, "valueCodeableConcept", outcome.concept)
    changed.setStatus(status, at: view.at)
    let version = try view.update(loaded, changed)
    let about = JSONValue.reference(R4.Encounter.type, encounter)
    var recipients: [String] = []
    if case .send(let to) = message {
      try view.requireRecipients(to, at: "message")
      recipients = to
    }
    var communication = R4.Communication(
      .postEvent, about: about, encounter: encounter, patient: loaded.resource.json["subject"], recipients: recipients,
      at: view.at)
    if case .suppressed(let reason) = message {
      try view.require(!reason.isEmpty, "message", "give a reason for sending no message")
      communication.setStatus(.notDone, reason: reason)
    }
    return Arranged(encounter: version, made: ["message": try view.createInMinute(communication, role: "message")])
  }
}

extension CloseEncounter: StagedOperation {
  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Arranged>) async {
    await reader.confirmMissingHelp(&performed, request)
    performed.warnings += await reader.warningsOfLostBookings(ofEnded: encounter, in: performed.nation)
  }
}

/// Cancels an encounter, because the caller hung up or because it duplicates another call about the same incident.
///
/// Its prescriptions and bookings stay open, and a warning lists them. A duplicate's priority, waiting time, details
/// and any danger at the scene are copied to the call that is kept. Within one nation that happens in the same transaction. Across
/// nations it takes a second transaction, which can be retried by cancelling the same duplicate again.
public struct CancelEncounter: EncounterOperation, Decodable {
  public static let name = "cancelEncounter"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var encounter: ResourceID
  public var reason: String
  /// If this call is a duplicate, the encounter that is kept instead.
  public var duplicateOf: ResourceID?
  /// Set to true to also cancel the call's waiting tasks and callbacks, which must be in the call's nation. If the call
  /// is cancelled as a duplicate, the call named by ``duplicateOf`` must be in the same nation and have an open task of
  /// its own, so that the patient still gets help.
  public var standsDown: Bool?

  private var join: MergeDuplicateCall?
  private var joinsLater: Bool = false
  /// The id of an earlier request that cancelled this duplicate, and deferred the merge into the kept call.
  private var resumed: Identifier?

  private enum CodingKeys: CodingKey { case encounter, reason, duplicateOf, standsDown }

  public init(_ encounter: ResourceID, reason: String, duplicateOf: ResourceID? = nil) {
    self.encounter = encounter
    self.reason = reason
    self.duplicateOf = duplicateOf
  }

  public var home: Nation? { encounter.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    try view.need(R4.Encounter.type, encounter, likelyAbsent: [Keys.openWork(encounter)])
    if resumed != nil {
      let loaded = try view.subject(R4.Encounter.self, encounter)
      view.note(encounter: encounter, patient: loaded.resource.patient)
      view.postpone(.finish(call: encounter))
      return VersionedID(type: R4.Encounter.type, id: encounter, version: loaded.version)
    }
    let (loaded, status) = try view.encounter(encounter, .cancel)
    let ended: [R4.Task] = standsDown == true ? try endWaitingTasks(&view) : []
    try view.requireNoOpenWork(encounter, besides: ended.compactMap(\.id))
    try view.warnOfUnrequestedHelp(loaded, kept: duplicateOf)
    var changed = loaded.resource
    if let duplicateOf {
      try requireKeepable(duplicateOf, insteadOf: loaded, &view)
      try join?.requireOnePatient()
      changed.json.setExtension(
        R4.Encounter.duplicateURL, "valueReference", .reference(R4.Encounter.type, duplicateOf))
      // Remove the duplicate from the repeat caller index, so that one incident counts as one call.
      _ = try view.forgetCall(encounter)
      if try view.home(of: R4.Encounter.type, duplicateOf) == view.home, !joinsLater {
        try (join ?? MergeDuplicateCall(encounter, into: duplicateOf)).apply(loaded.resource, ending: ended, &view)
      } else {
        try view.require(
          ended.isEmpty, "standDown", "the kept call is in another nation: stand the task down first, then cancel")
        view.postpone(.finish(call: encounter))
      }
    } else {
      view.warnUnlessAttended(loaded)
      view.postpone(.finish(call: encounter))
    }
    changed.setReason(reason)
    changed.setStatus(status, at: view.at)
    return try view.update(loaded, changed)
  }

  private func endWaitingTasks(_ view: inout DecisionView) throws(DecisionStop) -> [R4.Task] {
    var ended: [R4.Task] = []
    for entry in try view.openWork(encounter) {
      guard let id = ResourceID(entry.id, at: view.home) else { continue }
      let task = try view.require(R4.Task.self, id)
      guard task.resource.status?.isQueued == true else { continue }
      _ = try view.standDown((task, .cancelled), because: reason)
      ended.append(task.resource)
    }
    return ended
  }

  private func requireKeepable(_ id: ResourceID, insteadOf own: Loaded<R4.Encounter>, _ view: inout DecisionView)
    throws(DecisionStop)
  {
    let about: [String] = ["\(R4.Encounter.type)/\(id)"]
    try view.require(id != encounter, "duplicateOf", "an encounter cannot be a duplicate of itself")
    // Two users could each cancel their call as a duplicate of the other's, and then no help would be sent. A
    // transaction cannot check another nation's encounter, so across nations only the call with the lower id may be
    // kept.
    guard try view.home(of: R4.Encounter.type, id) == view.home || id < encounter else {
      let text =
        "when two calls are in different nations, the one with the lower id must be kept: "
        + "cancel the other call as the duplicate, or cancel this one"
        + " without marking it as a duplicate"
      throw .refused(EncounterError(.conflict, text, about: about))
    }
    let kept = try view.evidence(R4.Encounter.self, id)
    guard kept.status != .cancelled, kept.status != .enteredInError else {
      let text =
        "this call cannot be cancelled as a duplicate of a call that has itself been cancelled. "
        + "Keep this call, or give the other call's new id if it was reopened"
      throw .refused(EncounterError(.conflict, text, about: about))
    }
    if let rank = own.resource.rank, rank < kept.rank.orLeastUrgent {
      let text = "the duplicate was triaged as more urgent than the kept call: update the kept call's disposition"
      view.warnings.append(EncounterWarning(.belowTriage, text, about: about))
    }
  }
}

extension CancelEncounter: StagedOperation {
  func prepared(_ reader: CheckReader) async -> CancelEncounter {
    guard let duplicateOf else { return self }
    var prepared: CancelEncounter = self
    prepared.join = await MergeDuplicateCall(encounter, into: duplicateOf).prepared(reader)
    if let call = prepared.join?.duplicateAsRead, call.status == .cancelled, call.duplicateOf == duplicateOf {
      let records = await reader.read(.duplicateDetails) {
        try await $0.records(thatWrote: R4.Encounter.type, encounter)
      }
      prepared.resumed = records.value?.last(where: \.defersDuplicateMerge)?.request
    }
    return prepared
  }

  /// A user may have permission to cancel a duplicate, but not to change the kept call's tasks. The first fallback
  /// leaves the callbacks alone. The second cancels the duplicate, and copies its details in another transaction.
  func fallback(after error: EncounterError, of request: Request) -> (operation: Self, request: Request)? {
    guard error.code == .unauthorised else { return nil }
    guard request.isMinimal else { return minimal(request, if: true) }
    guard duplicateOf != nil, standsDown != true, !joinsLater else { return nil }
    var plain: CancelEncounter = self
    plain.joinsLater = true
    return (plain, request)
  }

  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<VersionedID>)
    async
  {
    let isUnfinished: Bool = performed.takeCallToFinish() != nil
    await reader.updateTasks(of: &performed, priority: nil, request)
    if isUnfinished, let duplicateOf {
      var cancelling: Request = request.within(Deadline(reader.clock.rest * 2 / 3))
      cancelling.id = resumed ?? request.id
      performed.warnings += await reader.write { [cancelling] in
        await $0.join(encounter, into: duplicateOf, after: cancelling)
      }
    }
    if isUnfinished || duplicateOf != nil {
      performed.warnings += await reader.warnings(
        ofOrdersIn: encounter, types: CallResources.orderTypes, although: "the call is cancelled")
    }
    await reader.confirmMissingHelp(&performed, request)
    performed.warnings += await reader.warningsOfLostBookings(ofEnded: encounter, in: performed.nation)
  }
}
