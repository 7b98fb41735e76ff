import QuartetBase

/// Claims an outbox message for one sender for a limited time.
///
/// If a prescription or post event message belongs to a call that was entered in error, the claim is refused
/// (`invariant`, rule 17) and the message is removed from the outbox. So is a prescription whose items were all cancelled
/// (`invalid-transition`).
public struct ClaimMessage: EncounterOperation, Decodable {
  public static let name = "claimMessage"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var message: ResourceID
  public var holder: String
  public var seconds: Int64
  /// The items of the prescription that the message issues. A cancellation is final, so they need not be pinned.
  private var items: [(id: ResourceID, isCancelled: Bool, hasMoved: Bool)] = []

  private enum CodingKeys: CodingKey { case message, holder, seconds }

  private var isCancelled: Bool { !items.isEmpty && items.allSatisfy(\.isCancelled) }

  public init(_ message: ResourceID, holder: String, seconds: Int64 = 60) {
    self.message = message
    self.holder = holder
    self.seconds = seconds
  }

  public var home: Nation? { message.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Claimed {
    let (loaded, status) = try view.message(message, .claim)
    let lease = try view.claim(after: loaded.resource.lease, holder: holder, seconds: seconds, of: loaded.reference)
    if loaded.resource.endsWithItsCall { try requireCallNotInError(loaded, &view) }
    guard !isCancelled else {
      let text: String = "the prescription was cancelled: do not send the message"
      throw .refused(EncounterError(.invalidTransition, text, about: [loaded.reference]))
    }
    var changed = loaded.resource
    changed.setStatus(status)
    lease.write(to: &changed.json)
    return Claimed(item: try view.update(loaded, changed), lease: lease.number, until: lease.until)
  }

  private func requireCallNotInError(_ message: Loaded<R4.Communication>, _ view: inout DecisionView)
    throws(DecisionStop)
  {
    guard !view.request.isMinimal else {
      let text =
        "could not check whether the message's call was entered in error, "
        + "because you lack permission to read the call"
      return view.warnings.append(EncounterWarning(.unchecked, text, about: [message.reference]))
    }
    guard let id = message.resource.encounter, let call = try view.loadUnlessDamaged(R4.Encounter.self, id),
      call.resource.status == .enteredInError
    else { return }
    throw .refused(
      .broken(
        rule: 17, "the message's encounter was entered in error: do not send the message",
        [message.reference, call.reference]))
  }
}

extension ClaimMessage: StagedOperation {
  func fallback(after error: EncounterError, of request: Request) -> (operation: Self, request: Request)? {
    minimal(request, if: error.code == .unauthorised)
  }

  /// Reads the items here, because a sender may lack permission to read them.
  func prepared(_ reader: CheckReader) async -> ClaimMessage {
    guard let home else { return self }
    var prepared: ClaimMessage = self
    let found = await reader.read(.sentItems) { store -> [(ResourceID, Bool, Bool)] in
      guard
        let claimed = try await store.bodies(R4.Communication.type, [message], near: home)[message].flatMap(
          R4.Communication.init(json:)), claimed.topic == .issue, let call = claimed.encounter
      else { return [] }
      let items = try await store.resources(R4.MedicationRequest.self, of: call, in: home)
      let first: ResourceID? = claimed.json["about"]?[0]?.referenced(R4.MedicationRequest.type)
      guard let number = items.first(where: { $0.id == first })?.resource.group?.value else { return [] }
      let recipient: String? = claimed.json["recipient"]?[0]?.organisationCode
      return items.filter { $0.resource.group?.value == number }.map { id, item in
        (id, [.cancelled, .stopped].contains(item.status), recipient != nil && item.pharmacy != recipient)
      }
    }
    prepared.items = found.value ?? []
    return prepared
  }

  /// Removes a message that must not be sent from the outbox. This takes a second transaction, since a refused request
  /// writes nothing. If it fails, the next claim tries again.
  func recover(from error: EncounterError, of request: Request, _ reader: CheckReader) async -> Request? {
    guard error.rule == 17 || error.code == .invalidTransition && isCancelled else { return nil }
    let reason: String = error.rule == 17 ? "its encounter was entered in error" : "its prescription was cancelled"
    await reader.unlessFailed {
      try await reader.perform(GiveUpMessage(message, reason: reason), as: request.step("stop"))
    }
    return nil
  }

  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Claimed>) async {
    let changed: [String] = items.filter { $0.isCancelled || $0.hasMoved }.map {
      "\(R4.MedicationRequest.type)/\($0.id)"
    }
    guard !changed.isEmpty else { return }
    let text =
      "these items were cancelled, or dispensed elsewhere: leave them out of the message. "
      + "If no items remain, give up the message instead of sending it"
    performed.warnings.append(EncounterWarning(.superseded, text, about: changed))
  }
}

/// Queues a message that cancels the prescription sent by an earlier message. The prescription items are not changed.
struct RetractMessage: EncounterOperation {
  static let name: String = "retractMessage"
  static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  var message: ResourceID

  var home: Nation? { message.home }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    let issue: R4.Communication = try view.require(R4.Communication.self, message).resource
    // Derive the id from the original message, so that two callers queue only one cancellation.
    let id = ResourceID(home: view.home, digest: Digest(of: Array("retract \(message)".utf8)))
    guard try view.fresh(Keys.head(R4.Communication.type, id)) == nil, let item = issue.json["about"]?[0] else {
      return Written([])
    }
    view.note(encounter: issue.encounter, patient: issue.json["subject"]?.referenced(R4.Patient.type))
    var cancellation = R4.Communication(
      .prescriptions, about: item, encounter: issue.encounter, patient: issue.json["subject"],
      recipients: issue.json.elements("recipient").compactMap(\.organisationCode), at: view.at)
    cancellation.setTopic(.cancel)
    return Written([try view.create(cancellation, id: id)])
  }
}

/// Records that a message was delivered. Delivery is at least once, so receivers should deduplicate by the message's
/// id.
public struct AcknowledgeMessage: EncounterOperation, Decodable {
  public static let name = "acknowledgeMessage"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var message: ResourceID
  public var lease: UInt64

  public init(_ message: ResourceID, lease: UInt64) {
    self.message = message
    self.lease = lease
  }

  public var home: Nation? { message.home }

  /// Accepts an expired or superseded claim too. The message was delivered whoever sent it, and recording that only
  /// prevents it from being sent again.
  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let (loaded, status) = try view.message(message, .acknowledge)
    guard let current = loaded.resource.lease, lease <= current.number else {
      throw .refused(
        EncounterError(
          .leaseLost,
          "this claim number was never issued for the message: give the number returned when you claimed it",
          about: [loaded.reference]))
    }
    var changed = loaded.resource
    changed.setStatus(status)
    changed.json.setMember("sent", to: .instant(view.at))
    return try view.update(loaded, changed)
  }
}

/// Returns a message to the outbox after a failed attempt, to be retried at `due`.
public struct PutBackMessage: EncounterOperation, Decodable {
  public static let name = "putBackMessage"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var message: ResourceID
  public var lease: UInt64
  public var due: Instant

  public init(_ message: ResourceID, lease: UInt64, due: Instant) {
    self.message = message
    self.lease = lease
    self.due = due
  }

  public var home: Nation? { message.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let (loaded, status) = try view.message(message, .putBack)
    try view.requireLease(lease, on: loaded.resource.lease, of: loaded.reference)
    var changed = loaded.resource
    if var lease = loaded.resource.lease {
      lease.isHeld = false
      lease.write(to: &changed.json)
    }
    changed.setStatus(status)
    changed.setDue(due)
    return try view.update(loaded, changed)
  }
}

/// Abandons a message and removes it from the outbox. A person must follow up instead.
public struct GiveUpMessage: EncounterOperation, Decodable {
  public static let name = "giveUpMessage"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var message: ResourceID
  public var reason: String

  public init(_ message: ResourceID, reason: String) {
    self.message = message
    self.reason = reason
  }

  public var home: Nation? { message.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let (loaded, status) = try view.message(message, .giveUp)
    var changed = loaded.resource
    changed.setStatus(status, reason: reason)
    return try view.update(loaded, changed)
  }
}

extension DecisionView {
  fileprivate mutating func message(
    _ id: ResourceID, _ event: MessageEvent
  ) throws(DecisionStop) -> (Loaded<R4.Communication>, MessageStatus) {
    let loaded = try subject(R4.Communication.self, id)
    try require(loaded.resource.channel != nil, "message", "the resource is not an outbox message")
    note(
      encounter: loaded.resource.encounter, patient: loaded.resource.json["subject"]?.referenced(R4.Patient.type))
    return (loaded, try next(LifeCycles.message, loaded.resource.status, event, of: loaded.reference))
  }
}

extension Check {
  static let sentItems: Check = Check(
    subject: "cancelled items in the message", advice: "its prescription may have been cancelled")
}
