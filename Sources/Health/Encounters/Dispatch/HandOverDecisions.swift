import QuartetBase
import QuartetJSON

// The prepare, end and free steps of handing a task over to another nation. See `BorderCrossing` for the protocol.

/// The prepare step of a handover: creates the replacement task in the destination nation, with the original's
/// priority, waiting time and deadline. The new task is queued at once, but is locked until the handover commits.
struct CreateReplacementTask: EncounterOperation {
  static let name = "takeOverTask"
  static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  var origin: ResourceID
  var service: Service
  var reason: String
  /// The id of the overall handover request. Excluded from `CodingKeys`, so that the argument digest matches that of
  /// earlier versions, which did not send it.
  var request: Identifier

  private enum CodingKeys: CodingKey { case origin, service, reason }

  init(origin: ResourceID, service: Service, reason: String, for request: Identifier) {
    self.origin = origin
    self.service = service
    self.reason = reason
    self.request = request
  }

  var home: Nation? { service.nation }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let other = try view.evidence(R4.Task.self, origin)
    try view.require(other.kind == .dispatch, "task", "the task is not an ambulance task")
    _ = try view.next(LifeCycles.dispatch, other.status, .handOver, of: "\(R4.Task.type)/\(origin)")
    guard let encounter = other.encounter else {
      throw .refused(.damaged("a task has no encounter", ["\(R4.Task.type)/\(origin)"]))
    }
    // Skip the status check for an imported encounter, whose id does not say which nation stores it.
    if encounter.home != nil {
      let status = try view.evidence(R4.Encounter.self, encounter).status
      _ = try view.next(LifeCycles.encounter, status, .arrange, of: "\(R4.Encounter.type)/\(encounter)")
    }
    view.note(encounter: encounter, patient: other.patient)
    var task = R4.Task(.dispatch, encounter: encounter, patient: other.json["for"], at: view.at)
    for member in ["focus", "executionPeriod", "restriction", "priority", "input"] {
      task.json.setMember(member, to: other.json[member])
    }
    try view.requireMeaning(of: task.json)
    task.setService(service.code)
    task.json.setMember("partOf", to: [.reference(R4.Task.type, origin)])
    task.setReason(reason)
    hold(&task, at: view.at)
    return try view.create(task, role: "task")
  }

  /// Locks the new task with a claim that never expires. Otherwise a client that predates handovers could claim it
  /// while the original task is still claimable.
  private func hold(_ task: inout R4.Task, at: Instant) {
    let intent = BorderIntent(
      request: request, since: at, origin: origin, nation: service.nation, target: service.code, reason: reason)
    task.setLease(
      Lease(number: 1, holder: intent.holder, until: at.adding(seconds: .max), isHeld: true, intent: intent))
    task.setStatus(.received, at: at)
  }
}

/// The commit point of a handover: ends the original task, which removes it from its queue. It stays in the encounter's
/// index of open work, as a pointer to its successor.
struct HandOverTask: EncounterOperation {
  static let name = "handOverTask"
  static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  var task: ResourceID
  /// The replacement task in the other nation.
  var successor: ResourceID
  var reason: String

  var home: Nation? { task.home }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let item = try view.dispatch(task, .handOver)
    guard item.loaded.resource.intent?.request == view.request.id else {
      throw .refused(
        EncounterError(
          .conflict, "the task has since been claimed, or another request is handing it over: send a new request",
          about: [item.loaded.reference]))
    }
    // The replacement task must be open or completed. A completed one is accepted because the other service has already
    // dealt with it: failing the handover would lead to a new request and a second ambulance.
    let status = try view.evidence(R4.Task.self, successor).status
    guard status?.isOpen == true || status == .completed else {
      throw .refused(
        EncounterError(
          .conflict, "the other service's task has ended: send a new request", about: ["\(R4.Task.type)/\(successor)"]))
    }
    return try view.advance(item, because: reason) {
      $0.endLease()
      $0.setSuccessor(successor)
    }
  }
}

/// The last step of a handover: unlocks the new task, so that it waits in its queue like any other. Does nothing if a
/// dispatcher has already claimed it.
struct UnlockReplacementTask: EncounterOperation {
  static let name = "receiveTask"
  static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  var task: ResourceID

  var home: Nation? { task.home }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let loaded = try view.task(task, .dispatch)
    guard let intent = loaded.resource.intent, intent.origin != task else {
      return VersionedID(type: R4.Task.type, id: task, version: loaded.version)
    }
    let received = try view.received(loaded, by: intent)
    return try view.advance((received, try view.next(LifeCycles.dispatch, .received, .release, of: loaded.reference)))
  }
}

extension EncounterWarning {
  static func notConfirmed(_ task: ResourceID, by nation: Nation) -> EncounterWarning {
    EncounterWarning(
      .notConfirmed,
      "the task was handed over, but '\(nation)' has not confirmed receiving it. "
        + "Its dispatchers may have sent a unit, or may be unable to send one: ring them now. "
        + "If your service is to send the unit instead, ask them to stand this task down, and record a new call",
      about: ["\(R4.Task.type)/\(task)"])
  }
}

extension DecisionView {
  /// Returns an incoming task unlocked, and updated with the changes made to the original during the handover. Throws
  /// unless the original names it as its successor. That fact never changes, so it is safe to read from another
  /// keyspace.
  mutating func received(
    _ loaded: Loaded<R4.Task>, by intent: BorderIntent
  ) throws(DecisionStop) -> Loaded<R4.Task> {
    let origin = try evidence(R4.Task.self, intent.origin)
    guard origin.successor == loaded.id else {
      throw .refused(
        EncounterError(
          .conflict,
          "\(intent.holder): the handover is not confirmed yet. "
            + "Try again in a minute, or ring the sending service, which may have sent a unit. "
            + "If you agree that your service sends the unit, open a new call, and have the old task stood "
            + "down in both nations",
          about: [loaded.reference]))
    }
    var received = loaded
    received.resource.catchUp(with: origin)
    received.resource.endLease()
    return received
  }
}
