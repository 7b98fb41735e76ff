/// Puts an encounter into the queue of a clinical assessment service. A repeat caller's callback ranks no lower than
/// ``Priority/clinicianCallbackRank``.
public struct RequestCallback: EncounterOperation {
  public static let name = "requestCallback"
  public var encounter: ResourceID
  /// Whose queue; of the encounter's own nation.
  public var provider: Service
  public var priority: Priority
  /// When the call is due; nil: by the priority's target from the request's time.
  public var due: Instant?

  public init(for encounter: ResourceID, by provider: Service, _ priority: Priority, due: Instant? = nil) {
    self.encounter = encounter
    self.provider = provider
    self.priority = priority
    self.due = due
  }

  public var home: Nation? { encounter.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Arranged {
    let (loaded, _) = try view.encounter(encounter, .arrange)
    try view.require(provider.nation == view.home, "provider", "the queue is of the encounter's own nation")
    var task = R4.Task(.callback, encounter: encounter, patient: loaded.resource.json["subject"], at: view.at)
    task.setService(provider.code)
    task.setPriority(priority, rank: view.rank(of: priority, for: loaded.resource))
    let deadline = due ?? priority.targetSeconds.map { view.at.adding(seconds: $0) }
    task.setClock(start: view.at, deadline: deadline)
    let made = try view.create(task, role: "task")
    return Arranged(
      encounter: VersionedID(type: R4.Encounter.type, id: encounter, version: loaded.version), made: ["task": made])
  }
}

/// A clinician takes a callback for some time, as ``ClaimTask`` does a task.
public struct ClaimCallback: EncounterOperation {
  public static let name = "claimCallback"
  public var callback: ResourceID
  public var holder: String
  public var seconds: Int64

  public init(_ callback: ResourceID, holder: String, seconds: Int64 = 1_200) {
    self.callback = callback
    self.holder = holder
    self.seconds = seconds
  }

  public var home: Nation? { callback.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Claimed {
    try view.claim(try view.callback(callback, .claim), holder: holder, seconds: seconds)
  }
}

/// Records that the call was made. It is refused if another claim has followed the caller's.
public struct CompleteCallback: EncounterOperation {
  public static let name = "completeCallback"
  public var callback: ResourceID
  public var lease: UInt64
  public var outcome: String

  public init(_ callback: ResourceID, lease: UInt64, outcome: String) {
    self.callback = callback
    self.lease = lease
    self.outcome = outcome
  }

  public var home: Nation? { callback.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let item = try view.callback(callback, .complete)
    try view.requireLease(lease, on: item.loaded.resource.lease, of: item.loaded.reference)
    return try view.advance(item) {
      $0.endLease()
      $0.json.setMember("output", to: [["type": ["text": "outcome"], "valueString": .string(outcome)]])
    }
  }
}

/// Nobody answered: to be tried again.
public struct PutBackCallback: EncounterOperation {
  public static let name = "putBackCallback"
  public var callback: ResourceID
  public var lease: UInt64
  public var due: Instant
  public var reason: String

  public init(_ callback: ResourceID, lease: UInt64, due: Instant, reason: String) {
    self.callback = callback
    self.lease = lease
    self.due = due
    self.reason = reason
  }

  public var home: Nation? { callback.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let item = try view.callback(callback, .putBack)
    try view.requireLease(lease, on: item.loaded.resource.lease, of: item.loaded.reference)
    let start = item.loaded.resource.clockStart ?? view.at
    return try view.advance(item, because: reason) {
      $0.endLease()
      $0.setClock(start: start, deadline: due)
    }
  }
}

/// It is needed no more.
public struct CancelCallback: EncounterOperation {
  public static let name = "cancelCallback"
  public var callback: ResourceID
  public var reason: String

  public init(_ callback: ResourceID, reason: String) {
    self.callback = callback
    self.reason = reason
  }

  public var home: Nation? { callback.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    try view.advance(try view.callback(callback, .cancel), because: reason) { $0.endLease() }
  }
}
