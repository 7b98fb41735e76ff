/// A request to hand a task over to another ambulance service, in the same nation or another. Pass it to
/// ``EncounterStore/mutualAid(_:as:)``, which describes the steps and what happens after a crash.
public struct MutualAid: Hashable, Sendable {
  public var task: ResourceID
  public var service: Service
  public var reason: String

  public init(_ task: ResourceID, to service: Service, reason: String) {
    self.task = task
    self.service = service
    self.reason = reason
  }
}

extension EncounterStore {
  /// Hands a task over to another ambulance service.
  ///
  /// Within a nation, the task changes queue in one transaction. Across nations, it stays queued and marked as being
  /// handed over until the other service has a replacement task. The replacement can be claimed once the original has
  /// ended.
  ///
  /// If the caller crashes midway, ``settle(_:by:at:timeout:)`` completes the handover or rolls it back. After a minute
  /// a dispatcher may also claim the original task, which aborts the handover.
  public func mutualAid(
    _ aid: MutualAid, as request: Request
  ) async throws(EncounterError) -> Performed<VersionedID> {
    try await reporting("mutualAid", in: aid.task.home) { () async throws(EncounterError) in
      try await mutualAidUnreported(aid, as: request)
    }
  }

  private func mutualAidUnreported(
    _ aid: MutualAid, as request: Request
  ) async throws(EncounterError) -> Performed<VersionedID> {
    let clock = Deadline(request.deadline)
    var aid = aid
    aid.task = try await locate(R4.Task.type, aid.task, for: request, within: clock)
    var performed: Performed<VersionedID>
    if aid.task.home == aid.service.nation {
      performed = try await perform(
        ReassignTask(task: aid.task, service: aid.service, reason: aid.reason), as: request.within(clock))
    } else {
      let done = try await cross(
        .task(aid.task, to: aid.service, reason: aid.reason), R4.Task.self, aid.task, as: request, within: clock)
      performed = noting(
        Performed(done.made, nation: aid.service.nation, revision: done.revision, isRepeat: done.isRepeat), request)
      performed.warnings = done.warnings
    }
    let reader = CheckReader(self, home: aid.service.nation, clock)
    await reader.warnOfFirstTask(performed.result.id, of: aid.service, &performed)
    performed.warnings.append(gaps: reader.gaps)
    return performed
  }
}

/// Moves a task to the queue of another service in the same nation.
struct ReassignTask: EncounterOperation {
  static let name = "reassignTask"
  var task: ResourceID
  var service: Service
  var reason: String

  var home: Nation? { task.home }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let item = try view.dispatch(task, .reassign)
    try view.require(service.nation == view.home, "service", "the service is in another nation")
    try view.require(
      service.code != item.loaded.resource.service, "service", "the task is already in this service's queue")
    return try view.advance(item, because: reason) {
      $0.endLease()
      $0.setService(service.code)
    }
  }
}
