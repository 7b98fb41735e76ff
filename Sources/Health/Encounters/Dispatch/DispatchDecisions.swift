import QuartetBase
import QuartetJSON

// MARK: Priority

extension UpgradePriority {
  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let loaded = try view.task(task, .dispatch)
    try view.requireAmbulance(priority)
    guard priority.rank <= (loaded.resource.rank ?? 9) else {
      throw .refused(
        .broken(
          rule: 8, "an upgrade must not lower the place in the queue: this would be a downgrade", [loaded.reference]))
    }
    return try view.reprioritise(loaded, to: priority, reason: reason)
  }
}

extension DowngradePriority {
  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let loaded = try view.task(task, .dispatch)
    // No ambulance's priority ranks below a clinician's callback, so that a repeat caller keeps theirs.
    try view.requireAmbulance(priority)
    try view.require(
      priority.rank > (loaded.resource.rank ?? 0), "priority", "it is not less urgent than what the task has")
    return try view.reprioritise(loaded, to: priority, reason: reason)
  }
}

// MARK: Claims

extension ClaimTask {
  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Claimed {
    try view.claim(try view.dispatch(task, .claim), holder: holder, seconds: seconds)
  }
}

extension ReleaseTask {
  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let item = try view.dispatch(task, .release)
    try view.requireLease(lease, on: item.loaded.resource.lease, of: item.loaded.reference)
    return try view.advance(item) { $0.endLease() }
  }
}

// MARK: Units

extension AllocateUnit {
  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let (loaded, status) = try view.dispatch(task, part == .lead ? .allocate : .support)
    try view.require(
      unit.service.nation == view.home && unit.service.code == loaded.resource.service, "unit",
      "the unit is of another service than the task: send the task there by mutual aid")
    var changed = loaded.resource
    switch part {
    case .lead:
      try view.requireLease(lease, on: loaded.resource.lease, of: loaded.reference)
      changed.setLead(unit.callsign)
      changed.endLease()
    case .support:
      guard changed.lead != unit.callsign, !changed.support.contains(unit.callsign) else {
        throw .refused(EncounterError(.duplicate, "the unit is on the task already", about: [loaded.reference]))
      }
      changed.setSupporters(changed.supporters + [R4.Task.Supporter(callsign: unit.callsign, status: nil)])
    }
    changed.setStatus(status, at: view.at)
    return try view.update(loaded, changed)
  }
}

extension UpdateUnitStatus {
  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let loaded = try view.task(task, .dispatch)
    try view.require(
      unit.service.nation == view.home && unit.service.code == loaded.resource.service, "unit",
      "the unit is of another service than the task")
    return loaded.resource.lead == unit.callsign ? try leading(&view, loaded) : try supporting(&view, loaded)
  }

  private func leading(_ view: inout DecisionView, _ loaded: Loaded<R4.Task>) throws(DecisionStop) -> VersionedID {
    let event: DispatchEvent = status == .clear ? .clear : .progress
    let next = try view.next(LifeCycles.dispatch, loaded.resource.status, event, of: loaded.reference)
    try requireForward(from: loaded.resource.unitStatus, of: loaded.reference)
    var changed = loaded.resource
    changed.setUnitStatus(status)
    changed.setStatus(next, at: view.at)
    if next == .completed { try view.endRequest(of: changed, "completed") }
    if status == .onScene { try attend(&view, loaded.resource) }
    return try view.update(loaded, changed)
  }

  /// A crew is with the patient.
  private func attend(_ view: inout DecisionView, _ task: R4.Task) throws(DecisionStop) {
    guard let id = task.encounter, (id.home ?? view.home) == view.home else { return }
    // An imported one may be another nation's.
    guard let encounter = try view.load(R4.Encounter.self, id) else { return }
    guard let status = encounter.resource.status, let next = LifeCycles.encounter.next(status, .attend) else { return }
    _ = try view.move(encounter, to: next)
  }

  private func supporting(_ view: inout DecisionView, _ loaded: Loaded<R4.Task>) throws(DecisionStop) -> VersionedID {
    var supporters = loaded.resource.supporters
    guard let place = supporters.firstIndex(where: { $0.callsign == unit.callsign }) else {
      throw .refused(EncounterError(.notFound, "the unit is not on the task", about: [loaded.reference]))
    }
    let next = try view.next(LifeCycles.dispatch, loaded.resource.status, .support, of: loaded.reference)
    try requireForward(from: supporters[place].status, of: loaded.reference)
    if status == .clear { supporters.remove(at: place) } else { supporters[place].status = status }
    var changed = loaded.resource
    changed.setSupporters(supporters)
    changed.setStatus(next, at: view.at)
    return try view.update(loaded, changed)
  }

  private func requireForward(from before: UnitStatus?, of about: String) throws(DecisionStop) {
    guard let before, status.order <= before.order else { return }
    throw .refused(
      EncounterError(
        .invalidTransition, "the unit is '\(before.rawValue)' already: '\(status.rawValue)' comes before it",
        about: [about]))
  }
}

// MARK: Ways out

extension StandDown {
  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let item = try view.dispatch(task, .standDown)
    try view.endRequest(of: item.loaded.resource, "revoked")
    return try view.advance(item, because: reason) { $0.endLease() }
  }
}

extension RejectTask {
  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    try view.advance(try view.dispatch(task, .reject), because: reason) { $0.clearCrew() }
  }
}

// MARK: Mutual aid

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
