/// Hands a task over to another ambulance service.
///
/// Within a nation, the task changes queue in one transaction. Across nations, it stays queued and marked as being
/// handed over until the other service has a replacement task. The replacement can be claimed once the original has
/// ended.
///
/// If the caller crashes midway, ``EncounterStore/settle(_:by:at:timeout:)`` completes the handover or rolls it back.
/// After a minute a dispatcher may also claim the original task, which aborts the handover.
public struct MutualAid: Hashable, EncounterOperation, Decodable {
  public static let name = "mutualAid"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var task: ResourceID
  public var service: Service
  public var reason: String

  public init(_ task: ResourceID, to service: Service, reason: String) {
    self.task = task
    self.service = service
    self.reason = reason
  }

  public var home: Nation? { task.home }

  private var reassignment: ReassignTask { ReassignTask(task: task, service: service, reason: reason) }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID { try reassignment.decide(&view) }
}

extension MutualAid: CrossingOperation {
  func run(in store: StoreContext, as request: Request) async throws(EncounterError)
    -> Performed<VersionedID>
  {
    let clock = Deadline(request.deadline)
    var aid = self
    aid.task = try await store.within(clock).locate(R4.Task.type, task, for: request)
    var performed: Performed<VersionedID>
    if aid.task.home == service.nation {
      performed = try await store.perform(aid.reassignment, as: request.within(clock))
    } else {
      let done = try await store.within(clock).cross(
        .task(aid.task, to: service, reason: reason), R4.Task.self, aid.task, as: request)
      performed = store.noting(
        Performed(done.made, nation: service.nation, revision: done.revision, isRepeat: done.isRepeat), request)
      performed.warnings = done.warnings
    }
    let reader = CheckReader(store, home: service.nation, clock)
    await reader.warnOfFirstTask(performed.result.id, of: service, &performed)
    performed.warnings.append(gaps: reader.gaps)
    return performed
  }
}

extension StoreContext {
  package func mutualAid(_ aid: MutualAid, as request: Request) async throws(EncounterError) -> Performed<VersionedID> {
    try await perform(aid, as: request)
  }
}

/// Moves a task to the queue of another service in the same nation. Request records have this name for ``MutualAid``.
struct ReassignTask: EncounterOperation {
  static let name = "reassignTask"
  static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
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
