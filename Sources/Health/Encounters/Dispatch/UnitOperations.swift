/// Allocates a unit (an ambulance or responder) to a task. A unit can be on only one task at a time. A task has one
/// leading unit, and any others support it.
///
/// A request from paper corrects the time of a unit that was sent already. It can also name a unit that has since been
/// sent to another task, and then only records the time.
public struct AllocateUnit: EncounterOperation, Decodable {
  public static let name = "allocateUnit"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  /// A unit's role on a task.
  public enum Part: String, Hashable, Sendable, CaseIterable, Codable { case lead, support }
  public var task: ResourceID
  public var unit: Unit
  public var part: Part
  /// The number of the dispatcher's claim on the task. Required when allocating the lead unit.
  public var lease: UInt64?

  public init(_ unit: Unit, to task: ResourceID, as part: Part = .lead, lease: UInt64?) {
    self.task = task
    self.unit = unit
    self.part = part
    self.lease = lease
  }

  public var home: Nation? { task.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    // Fetch the task, and the assignment rows for every spelling of the unit's callsign, in one round trip.
    try view.need(
      R4.Task.type, task, likelyAbsent: unit.spellings.map { Keys.task(ofUnit: $0, service: unit.service.code) })
    if let recorded = try recordIfPast(&view) { return recorded }
    let (loaded, status) = try view.dispatch(task, part == .lead ? .allocate : .support)
    try view.require(
      unit.service.nation == view.home && unit.service.code == loaded.resource.service, "unit",
      "the unit and the task belong to different services: "
        + "first hand the task over to the unit's service by mutual aid")
    var changed = loaded.resource
    switch part {
    case .lead:
      try view.requireLease(lease, on: loaded.resource.lease, of: loaded.reference)
      changed.setLead(unit.callsign)
      changed.endLease()
      changed.clearedUnit = nil
    case .support:
      guard !unit.answers(to: changed.lead), !changed.support.contains(where: unit.answers) else {
        throw .refused(
          EncounterError(.duplicate, "the unit is already allocated to this task", about: [loaded.reference]))
      }
      changed.setSupporters(changed.supporters + [R4.Task.Supporter(callsign: unit.callsign, status: nil)])
    }
    try view.requireFreeInOtherSpellings(unit)
    changed.noteStatusTime(of: unit, view.at)
    if changed.danger != nil {
      view.warnings.append(
        EncounterWarning(.unsafeScene, "the scene is unsafe: tell the crew of the danger", about: [loaded.reference]))
    }
    changed.setStatus(status, at: view.at)
    return try view.update(loaded, changed)
  }
}

/// Records a unit's progress on a task. The leading unit's status determines the task's. Each unit reports `clear`
/// separately: if the leading unit does, a supporting one takes the lead, and the last unit completes the task.
/// But if nobody has reached the patient, the task then returns to its place in the queue.
///
/// A status that the unit missed can be entered afterwards, by a request from paper that has its true time. A missed
/// arrival marks the patient as reached, and completes a task that the unit's `clear` has returned to the queue.
public struct UpdateUnitStatus: EncounterOperation, Decodable {
  public static let name = "updateUnitStatus"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var task: ResourceID
  public var unit: Unit
  public var status: UnitStatus

  public init(_ unit: Unit, on task: ResourceID, _ status: UnitStatus) {
    self.task = task
    self.unit = unit
    self.status = status
  }

  public var home: Nation? { task.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    var loaded = try view.task(task, .dispatch)
    if unit.service.nation == view.home, let recorded = try recordIfMissed(on: loaded, &view) { return recorded }
    try view.require(
      unit.service.nation == view.home && unit.service.code == loaded.resource.service, "unit",
      "the unit and the task belong to different services")
    // Decide whether this is the lead unit. Spellings such as `A1` and `A-01` normally mean the same unit, but older
    // clients may have allocated them as two. So a callsign that exactly matches a supporting unit is not the lead.
    let leads = unit.answers(to: loaded.resource.lead) && !loaded.resource.support.contains(unit.callsign)
    if status == .clear {
      let crew = loaded.resource.crew
      if let own = crew.first(where: { unit.answers(to: $0.callsign) }), own.status == .conveying {
        view.warnings.append(.patientOnBoard(own, of: loaded.reference))
      }
      if crew.count > 1 { loaded.resource.setReached(loaded.resource.hasReachedPatient) }
    }
    if status == .onScene { try attend(&view, loaded.resource) }
    return leads ? try leading(&view, loaded) : try supporting(&view, loaded)
  }

  private func leading(_ view: inout DecisionView, _ loaded: Loaded<R4.Task>) throws(DecisionStop) -> VersionedID {
    let event: DispatchEvent = status == .clear ? .clear : .progress
    let next = try view.next(LifeCycles.dispatch, loaded.resource.status, event, of: loaded.reference)
    try requireForward(from: loaded.resource.unitStatus, of: loaded.reference)
    if status == .clear, let passed = try view.passLead(of: loaded) { return passed }
    var changed = loaded.resource
    if status == .clear, !loaded.resource.hasReachedPatient {
      let text =
        "no unit has reached the patient, so the task is back in its place in the queue. "
        + "If this unit did reach the patient, enter its arrival with the time. If no ambulance is needed, stand it down"
      view.warnings.append(EncounterWarning(.notReached, text, about: [loaded.reference]))
      return try view.advance(try view.dispatch(task, .reject)) {
        $0.clearedUnit = $0.lead
        $0.clearCrew()
      }
    }
    changed.setUnitStatus(status)
    changed.noteStatusTime(of: unit, view.at)
    changed.setStatus(next, at: view.at)
    if next == .completed { try view.endRequest(of: loaded.resource, "completed") }
    return try view.update(loaded, changed)
  }

  /// Marks the task's encounter as attended, because a crew has reached the patient.
  func attend(_ view: inout DecisionView, _ task: R4.Task) throws(DecisionStop) {
    guard let id = task.encounter, id.isAtHome(in: view.home) else { return }
    // The encounter may be missing here: an imported id can refer to one in another nation.
    guard let encounter = try view.loadUnlessDamaged(R4.Encounter.self, id) else { return }
    guard let status = encounter.resource.status, let next = LifeCycles.encounter.next(status, .attend) else { return }
    _ = try view.move(encounter, to: next)
  }

  private func supporting(_ view: inout DecisionView, _ loaded: Loaded<R4.Task>) throws(DecisionStop) -> VersionedID {
    var supporters = loaded.resource.supporters
    guard
      let place = supporters.firstIndex(where: { $0.callsign == unit.callsign })
        ?? supporters.firstIndex(where: { unit.answers(to: $0.callsign) })
    else {
      throw .refused(EncounterError(.notFound, "the unit is not on the task", about: [loaded.reference]))
    }
    let next = try view.next(LifeCycles.dispatch, loaded.resource.status, .support, of: loaded.reference)
    try requireForward(from: supporters[place].status, of: loaded.reference)
    if status == .clear, supporters[place].status?.hasReachedPatient != true {
      view.warnings.append(.notRequeued(supporters[place], of: loaded.reference))
    }
    if status == .clear { supporters.remove(at: place) } else { supporters[place].status = status }
    var changed = loaded.resource
    changed.setSupporters(supporters)
    if status != .clear { changed.noteStatusTime(of: unit, view.at) }
    changed.setStatus(next, at: view.at)
    return try view.update(loaded, changed)
  }

  private func requireForward(from before: UnitStatus?, of about: String) throws(DecisionStop) {
    guard let before, status.order <= before.order else { return }
    throw .refused(
      EncounterError(
        .invalidTransition,
        "cannot set the unit's status to '\(status.rawValue)': "
          + "it is already '\(before.rawValue)', and can only move forward. "
          + "To enter a missed status, give the time at which it happened. If the last status was wrong, withdraw it",
        about: [about]))
  }
}

/// Frees a unit that cannot attend or continue. If it was leading, a supporting unit takes the lead. If there is none,
/// the task returns to its old position in the queue. Fails once the unit has the patient on board.
///
/// The request must name the unit or the claim number, so that a delayed request cannot remove a later unit or claim.
public struct RejectTask: EncounterOperation, Decodable {
  public static let name = "rejectTask"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var task: ResourceID
  public var reason: String
  /// The unit that cannot go; nil for the leading one under ``lease``. The request is refused (`conflict`) if it is not on the task.
  public var unit: Unit?
  /// The caller's claim number. The request is refused (`lease-lost`) if a later claim has superseded it.
  public var lease: UInt64?

  public init(_ task: ResourceID, reason: String, unit: Unit?, lease: UInt64? = nil) {
    self.task = task
    self.reason = reason
    self.unit = unit
    self.lease = lease
  }

  public var home: Nation? { task.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    try view.require(
      unit != nil || lease != nil, "unit",
      "name the unit (--unit) or your claim (--lease), so that this cannot take a later unit off the task")
    let item = try view.dispatch(task, .reject)
    let (present, about) = (item.loaded.resource, [item.loaded.reference])
    if let lease, lease != present.lease?.number {
      throw .refused(
        EncounterError(
          .leaseLost, "a later claim has replaced yours: leave the task to the dispatcher who now holds the claim",
          about: about))
    }
    if let unit, !unit.answers(to: present.lead), unit.service == present.service.flatMap({ Service(view.home, $0) }),
      let own = present.supporters.first(where: { unit.answers(to: $0.callsign) })
    {
      try Self.requireNoPatient(own.status, about)
      view.warnings.append(.notRequeued(own, of: item.loaded.reference))
      let status = try view.next(LifeCycles.dispatch, present.status, .support, of: item.loaded.reference)
      return try view.advance((item.loaded, status), because: reason) {
        $0.setSupporters($0.supporters.filter { $0 != own })
      }
    }
    if let unit, !unit.answers(to: present.lead) || unit.service != present.service.flatMap({ Service(view.home, $0) })
    {
      throw .refused(
        EncounterError(
          .conflict, "this unit is not on the task, so the task was not changed", about: about))
    }
    try Self.requireNoPatient(present.unitStatus, about)
    var rejected = item.loaded
    rejected.resource.setReason(reason)
    if let passed = try view.passLead(of: rejected) { return passed }
    return try view.advance(item, because: reason) { $0.clearCrew() }
  }

  private static func requireNoPatient(_ status: UnitStatus?, _ about: [String]) throws(DecisionStop) {
    if let status, status.hasPatientOnBoard {
      throw .refused(
        EncounterError(
          .invalidTransition,
          "the patient is on board ('\(status.rawValue)'): "
            + "send a supporting unit, and clear this unit once the patient has been transferred",
          about: about))
    }
  }
}

/// A unit's progress on a task. It only moves forward in this order, and may skip steps.
public enum UnitStatus: String, Hashable, Sendable, CaseIterable, Codable {
  case mobile
  case onScene = "on-scene"
  case conveying
  case atHospital = "at-hospital"
  /// Free for the next task.
  case clear

  var order: Int { Self.allCases.firstIndex(of: self) ?? 0 }
}
