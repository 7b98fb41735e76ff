package import QuartetBase
package import QuartetJSON

/// Brings an ambulance task up to date with what other nations have stored for it: the call's address and danger, an
/// earlier waiting time, and each ``PendingTaskChange``.
///
/// The result depends on stored state alone, so any client may run this at any time. It writes nothing if the task is up
/// to date. Each attempt reads the task before the other nations' rows, and commits only if the task is unchanged. So of
/// two concurrent runs, the one that read the older state cannot overwrite the other.
package struct SyncTask: EncounterOperation, StagedOperation {
  package static let name: String = "syncTask"
  package static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  static let isReconciling: Bool = true
  /// The maximum number of tasks in a chain of handovers.
  static let handOversMax: Int = 32

  var task: ResourceID

  package init(_ task: ResourceID) { self.task = task }

  package var home: Nation? { task.home }

  private typealias TaskWithID = (id: ResourceID, task: R4.Task)

  package func decide(_ view: inout DecisionView) throws(DecisionStop) -> Outcome {
    var loaded: Loaded<R4.Task> = try view.task(task, .dispatch)
    var outcome = Outcome(
      task: VersionedID(type: R4.Task.type, id: task, version: loaded.version), rank: loaded.resource.rank,
      hasCrew: loaded.resource.lead != nil, isOpen: loaded.resource.status?.isOpen == true,
      successor: loaded.resource.successor)
    guard outcome.isOpen, let call = loaded.resource.encounter else { return outcome }
    try readAhead(for: loaded.resource, of: call, &view)
    guard let chain = try chain(endingIn: loaded, &view), let callHome = chain.last?.id.home else { return outcome }
    outcome.otherTargets = chain.flatMap(\.task.requestedChanges).map(\.target).filter { target in
      !chain.contains { $0.id == target }
    }
    // If this task is the receiving end of an unfinished handover (`intent`), complete the handover first. Completing
    // it copies the original task's address, which would otherwise overwrite the newer address that is set below.
    if let intent = loaded.resource.intent, intent.origin != task {
      loaded = try view.received(loaded, by: intent)
      loaded.resource.setStatus(.requested, at: view.at)
    }
    let before: R4.Task = loaded.resource
    let holders: [TaskWithID] = try chain + otherHandedOverTasks(of: call, in: callHome, besides: chain, &view)
    let changes: [PendingTaskChange] = takeChanges(from: holders, for: chain, into: &loaded.resource)
    // Copy the address and danger to any task that was handed over. Even one that is back in its call's nation may have
    // missed changes while another nation had it.
    if chain.count > 1 { try copyAddressAndDanger(of: call, in: callHome, to: &loaded.resource, after: changes, &view) }
    loaded.resource.takeWaitingTime(of: chain.map(\.task))
    guard loaded.resource != before else { return outcome }

    view.correlation = changes.last?.request
    loaded.resource.json.setMember("lastModified", to: .instant(view.at))
    let isAmended: Bool = changes.contains { $0.priority == nil }
    outcome.hasNews = isAmended || loaded.resource.movedTo != before.movedTo || loaded.resource.danger != before.danger
    if outcome.hasNews { view.warnOfCrew(on: loaded) }
    let upgrade: PendingTaskChange? = changes.min {
      ($0.priority?.rank).orLeastUrgent < ($1.priority?.rank).orLeastUrgent
    }
    if let priority = upgrade?.priority, priority.isAmbulance, priority.rank < before.rank.orLeastUrgent {
      outcome.task = try view.reprioritise(loaded, to: priority, reason: upgrade?.reason)
      outcome.rank = priority.rank
      outcome.wasRaised = true
      outcome.undidDowngrade = before.isDowngraded
      outcome.hasNews = true
    } else {
      outcome.task = try view.update(loaded, loaded.resource)
    }
    outcome.wasWritten = true
    return outcome
  }

  /// Prefetches, in one round trip, the rows needed to synchronise a task that has been handed over once.
  private func readAhead(for task: R4.Task, of call: ResourceID, _ view: inout DecisionView) throws(DecisionStop) {
    guard let home = call.home, let origin = task.origin, let focus = task.focus else { return }
    let keys: [Key] = [
      Keys.body(R4.Encounter.type, call), Keys.openWork(call), Keys.body(R4.ServiceRequest.type, focus),
    ]
    let originRow = RowAddress(origin.home ?? home, Keys.body(R4.Task.type, origin))
    try view.needEvidence(keys.map { RowAddress(home, $0) } + [originRow], mustAnswer: false)
  }

  /// Returns the task and its predecessors in the chain of handovers, latest first. Returns nil unless all belong to
  /// the same call and each predecessor links to the next task as its successor. That link is missing while a handover
  /// is undecided.
  private func chain(endingIn last: Loaded<R4.Task>, _ view: inout DecisionView) throws(DecisionStop) -> [TaskWithID]? {
    var chain: [TaskWithID] = [(last.id, last.resource)]
    while let next = chain.last, let named = next.task.origin {
      let nation: Nation = try view.home(of: R4.Task.type, named)
      guard chain.count < Self.handOversMax, let id = ResourceID(named.text, at: nation),
        let origin = try current(R4.Task.self, id, in: nation, &view), origin.successor == next.id,
        origin.encounter == last.resource.encounter
      else { return nil }
      chain.append((id, origin))
    }
    return chain
  }

  /// Returns the call's other tasks that were handed over between nations, skipping any that cannot be read. They are
  /// needed because a request to make this task more urgent may be stored on one of them, as a ``PendingTaskChange``.
  private func otherHandedOverTasks(
    of call: ResourceID, in nation: Nation, besides chain: [TaskWithID], _ view: inout DecisionView
  ) throws(DecisionStop) -> [TaskWithID] {
    guard case .row(let bytes?) = try view.elsewhere(nation, Keys.openWork(call), mustAnswer: false) else { return [] }
    var unread: [ResourceID] = (SharedRow(bytes)?.entries ?? []).compactMap { HandedOver($0.value)?.successor }
    var seen: Set<ResourceID> = Set(chain.map(\.id))
    var found: [TaskWithID] = []
    while let id = unread.popLast(), found.count < Self.handOversMax {
      guard seen.insert(id).inserted, let home = id.home else { continue }
      do {
        guard let other = try current(R4.Task.self, id, in: home, &view), other.encounter == call else { continue }
        found.append((id, other))
        if let successor = other.successor { unread.append(successor) }
      } catch {
        if case .incomplete = error { throw error }
      }
    }
    return found
  }

  /// Returns the requested changes that have not yet been applied to any task in the handover chain, and marks them as
  /// applied on `task`.
  private func takeChanges(from holders: [TaskWithID], for chain: [TaskWithID], into task: inout R4.Task)
    -> [PendingTaskChange]
  {
    var changes: [PendingTaskChange] = []
    for holder in holders {
      let applied: Instant = chain.compactMap { $0.task.appliedChanges[holder.id] }.max() ?? SharedRow.epoch
      for change in holder.task.requestedChanges
      where change.sequence > applied && chain.contains(where: { $0.id == change.target }) {
        changes.append(change)
        task.appliedChanges[holder.id] = change.sequence
      }
    }
    return changes
  }

  /// Copies the call's address, and any danger at the scene, to the task.
  ///
  /// If the call's nation was restored from a backup, the call may have lost an address or danger that the task still
  /// has. Copying would then replace newer information with older. So the task keeps a value that the call has no
  /// record of, until somebody changes the call again.
  private func copyAddressAndDanger(
    of id: ResourceID, in nation: Nation, to task: inout R4.Task, after changes: [PendingTaskChange],
    _ view: inout DecisionView
  ) throws(DecisionStop) {
    guard let call = try current(R4.Encounter.self, id, in: nation, &view), call.archiveFile == nil else { return }
    if call.scene != nil || changes.contains(where: { $0.priority == nil }) { task.setDanger(call.scene) }
    var places: [ResourceID] = []
    if let focus = task.focus { places = try current(R4.ServiceRequest.self, focus, in: nation, &view)?.places ?? [] }
    let present: ResourceID? = task.movedTo ?? places.last
    guard let latest = places.first ?? call.place, latest != present else { return }
    if let present, !places.contains(present), changes.isEmpty { return }
    task.setMovedTo(latest, at: view.at)
  }

  /// Reads a resource with a quorum, and throws if its nation has none. Returns nil if the resource does not exist.
  private func current<Resource: R4Resource>(
    _ type: Resource.Type, _ id: ResourceID, in nation: Nation, _ view: inout DecisionView
  ) throws(DecisionStop) -> Resource? {
    guard case .row(let bytes) = try view.elsewhere(nation, Keys.body(type.type, id), mustAnswer: false),
      !view.isStale(type.type, id)
    else { throw .refused(EncounterError(.unavailable, "'\(nation)' is unreachable or has no quorum")) }
    guard let bytes else { return nil }
    guard let json = try? JSONValue(parsing: bytes), let resource = Resource(json: json) else {
      throw .refused(.damaged("a stored resource cannot be read", ["\(type.type)/\(id)"]))
    }
    return resource
  }
}

extension SyncTask {
  /// The state of the task after synchronisation.
  package struct Outcome: RecordedResult {
    var task: VersionedID
    var rank: Int?
    var hasCrew: Bool
    var isOpen: Bool = true
    var successor: ResourceID?
    var wasWritten: Bool = false
    var wasRaised: Bool = false
    var undidDowngrade: Bool = false
    /// True if the task received a change that a dispatcher must read: an amendment, or a new address, danger or
    /// priority.
    var hasNews: Bool = false
    /// Other tasks of the same call that may need synchronising too. Each is the target of a ``PendingTaskChange`` that
    /// is stored on this task, or on an earlier task in its chain of handovers.
    var otherTargets: [ResourceID] = []

    package var recorded: JSONValue {
      .object(present: [
        "task": task.recorded, "rank": rank.map { .integer($0) }, "crew": .bool(hasCrew), "raised": .bool(wasRaised),
        "news": .bool(hasNews), "others": .array(otherTargets.map { .string($0.text) }),
        "undid": undidDowngrade ? true : nil,
      ])
    }
  }
}

extension SyncTask.Outcome {
  /// Restores the outcome from a request record. Only a run that wrote an open task has such a record, so `wasWritten`
  /// and `isOpen` are true.
  package init?(recorded: JSONValue, home: Nation) {
    guard let task = recorded["task"].flatMap({ VersionedID(recorded: $0, home: home) }) else { return nil }
    self.init(
      task: task, rank: recorded["rank"]?.int64.map { Int($0) }, hasCrew: recorded["crew"] == true, wasWritten: true,
      wasRaised: recorded["raised"] == true, undidDowngrade: recorded["undid"] == true,
      hasNews: recorded["news"] == true,
      otherTargets: recorded.elements("others").compactMap(\.string).compactMap { ResourceID($0) })
  }
}
