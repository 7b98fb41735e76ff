/// Another service takes the task over, of the same nation or another. Between nations it gets a task of its own, and
/// then the old one ends: what happens when the caller dies between the two stands at
/// ``EncounterStore/mutualAid(_:as:)``.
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
  /// Another service takes a task over.
  ///
  /// Within a nation the task changes its queue in one transaction. Between nations it stays in its queue, marked as
  /// being handed over, until the other service has a task of its own; that one can be claimed once this one has ended.
  /// Should the caller die half way, ``settle(_:by:at:timeout:)`` completes it or takes it back, and after a minute a
  /// desk may claim this one. Should it be claimed meanwhile, the request is given up.
  public func mutualAid(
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
    await warnOfFirstTask(of: aid.service, clock, &performed)
    return performed
  }
}

/// Into the queue of another service of the same nation.
struct ReassignTask: EncounterOperation {
  static let name = "reassignTask"
  var task: ResourceID
  var service: Service
  var reason: String

  var home: Nation? { task.home }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let item = try view.dispatch(task, .reassign)
    try view.require(service.nation == view.home, "service", "it is of another nation")
    try view.require(service.code != item.loaded.resource.service, "service", "the task stands in this queue already")
    return try view.advance(item, because: reason) {
      $0.endLease()
      $0.setService(service.code)
    }
  }
}
