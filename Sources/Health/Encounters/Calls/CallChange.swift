import QuartetBase
import QuartetJSON

/// A change to a call (priority, address or scene safety) that must be propagated to all its open tasks.
struct CallChange {
  /// The new priority. It is applied only to tasks that are less urgent.
  var priority: Priority?
  /// Where the patient is now.
  var place: (id: ResourceID, location: R4.Location)?
  /// True for an amendment of the call. Every open task then gets a new version, so that feeds report it.
  var isAmendment: Bool = false
  /// Whether the scene is safe for a crew, according to the amended call.
  var scene: SceneSafety?
  var concernsCallbacks: Bool = true
  /// The task that the operation updates directly, with its need (the kind of help requested). Propagation skips it.
  var own: (task: ResourceID, need: String?)?
  /// Whether tasks beyond ``tasksMax`` may be left to the follow-up, which must then know ``priority``.
  var isDivisible: Bool = true

  static let reason: String = "the call has become more urgent"
  /// How many tasks one transaction changes. Each takes about ten of its rows.
  static let tasksMax: Int = 8
}

extension DecisionView {
  /// Applies a change to the call's open tasks in this nation.
  ///
  /// A transaction cannot write to another nation, so each task there is left to the operation's `followUp`.
  ///
  /// The pending change is also saved in this nation, as a ``PendingTaskChange``. For a task that was handed over from
  /// here, it is saved on the original task. If the call belongs to another nation, the changes for the ambulance tasks
  /// listed there are saved on the task `change.own`, if that is set.
  @discardableResult
  mutating func spread(_ change: CallChange, in encounter: ResourceID) throws(DecisionStop) -> [VersionedID] {
    var ids: [ResourceID] = []
    let entries: [SharedRow.Entry] = try work(of: encounter, in: home).filter(change.concerns)
    func isAmbulance(_ entry: SharedRow.Entry) -> Bool { entry.value.string == R4.Task.Kind.dispatch.rawValue }
    // The ambulance tasks come last, so that the limit on tasks never postpones the latest of them.
    for entry in entries.filter({ !isAmbulance($0) }) + entries.filter(isAmbulance) {
      guard let id = ResourceID(entry.id, at: home) else { continue }
      let successor = HandedOver(entry.value)?.successor
      // Dispatchers lack permission to write the callback queue, so their request is refused if it changes a callback.
      // It is then retried with `isMinimal` set, and that retry warns about each callback instead of changing it.
      let isForbidden = request.isMinimal && entry.value.string == R4.Task.Kind.callback.rawValue
      if successor != nil || isForbidden { postponeOnce(.update(task: successor ?? id)) }
      if !isForbidden { ids.append(id) }
    }
    if let origin = encounter.home, origin != home {
      for entry in try work(of: encounter, in: origin) where change.concerns(entry) {
        guard let id = HandedOver(entry.value)?.successor ?? ResourceID(entry.id) else { continue }
        postponeOnce(.update(task: id))
        // Save a pending change (`PendingTaskChange`) for ambulance tasks, but not for callbacks. A server later applies
        // pending changes with its own permissions, which would let a dispatcher change a callback without permission.
        guard let own = change.own, entry.value.string != R4.Task.Kind.callback.rawValue else { continue }
        try requestChange(of: id, to: change.priority, reason: CallChange.reason, on: own.task)
      }
    }
    if change.isDivisible, encounter.home == home { ids = postponingBeyondLimit(ids) }
    try need(ids.flatMap { [Keys.head(R4.Task.type, $0), Keys.body(R4.Task.type, $0)] })
    var changed: [VersionedID] = []
    for id in ids {
      guard let task = try loadUnlessDamaged(R4.Task.self, id), let version = try apply(change, to: task) else {
        continue
      }
      changed.append(version)
    }
    if !change.isAmendment, !changed.isEmpty {
      let facts = [
        change.priority.map { "at least the priority \($0.code)" }, change.place.map { _ in "this address" },
      ]
      let text =
        "these other tasks of the call were also updated, "
        + "and now have \(facts.compactMap(\.self).joined(separator: " and "))"
      warnings.append(EncounterWarning(.alsoChanged, text, about: changed.map(\.reference)))
    }
    return changed
  }

  /// Leaves it to the follow-up to synchronise each task that was handed to another nation.
  mutating func flagHandedOverTasksForSync(of encounter: ResourceID) throws(DecisionStop) {
    for work in try work(of: encounter, in: home).compactMap({ HandedOver($0.value) }) {
      postpone(.update(task: work.successor))
    }
  }

  mutating func warnOnce(_ warning: EncounterWarning) {
    if !warnings.contains(warning) { warnings.append(warning) }
  }

  private mutating func work(of encounter: ResourceID, in nation: Nation) throws(DecisionStop) -> [SharedRow.Entry] {
    if nation == home || !request.isMinimal,
      case .row(let bytes) = try elsewhere(nation, Keys.openWork(encounter), mustAnswer: false),
      let row = bytes == nil ? SharedRow() : bytes.flatMap({ SharedRow($0) })
    {
      return row.entries
    }
    warnings.append(
      EncounterWarning(.notUpdated, "the call's other tasks in '\(nation)' could not be read, and may lack this change")
    )
    return []
  }

  mutating func apply(_ change: CallChange, to stored: Loaded<R4.Task>) throws(DecisionStop) -> VersionedID? {
    var task = stored
    let isOpen = task.resource.status?.isOpen == true
    // Record the address if it differs from the task's. For a handed-over task, record it regardless, because only the
    // other nation knows that task's current address.
    if task.resource.kind == .dispatch, let place = change.place, try !isAt(place.location, task.resource) || !isOpen {
      try record(place.id, inRequestOf: task.resource)
      task.resource.setMovedTo(place.id, at: at)
    }
    if let successor = task.resource.successor {
      try requestChange(
        of: successor, to: change.priority, reason: change.isAmendment ? nil : CallChange.reason, on: task.id)
    }
    guard isOpen else { return nil }
    if change.isAmendment { task.resource.setDanger(change.scene) }
    let isNews = change.isAmendment || task.resource != stored.resource
    if isNews {
      warnOfCrew(on: task)
      task.resource.json.setMember("lastModified", to: .instant(at))
    }
    guard let priority = change.priority, priority.rank < task.resource.rank.orLeastUrgent, task.resource.label == nil,
      priority.isAmbulance || task.resource.kind == .callback
    else {
      return isNews ? try update(task, task.resource) : nil
    }
    guard task.resource.kind == .callback else {
      return try reprioritise(task, to: priority, reason: CallChange.reason)
    }
    return try raiseCallback(
      task, to: priority, rank: priority.rank, deadline: priority.targetSeconds.map { at.adding(seconds: $0) })
  }

  /// Warns the user to inform the crew if the task has a unit. Such a task has left the queue, so no feed reports the
  /// change.
  mutating func warnOfCrew(on task: Loaded<R4.Task>) {
    if task.resource.lead != nil { warnOnce(.tellCrew(of: task.reference)) }
  }

  /// Returns true if `location` matches the task's current address. Returns false if the stored Location is corrupt or
  /// in another nation.
  mutating func isAt(_ location: R4.Location, _ task: R4.Task) throws(DecisionStop) -> Bool {
    // Find the task's current address: the one it was redirected to (`movedTo`), or else the latest in its
    // ServiceRequest. Ignore `movedTo` after a handover, because from then on only the ServiceRequest is updated.
    let moved = task.successor == nil ? task.movedTo : nil
    guard let latest = try moved == nil ? serviceRequest(of: task)?.resource.places.first : moved else { return false }
    return try loadUnlessDamaged(R4.Location.self, latest)?.resource.isSamePlace(as: location) == true
  }

  /// Prepends a Location to the task's ServiceRequest, which lists all addresses with the latest first.
  mutating func record(_ place: ResourceID, inRequestOf task: R4.Task) throws(DecisionStop) {
    guard let request = try serviceRequest(of: task), request.resource.places.first != place else { return }
    var changed = request.resource
    changed.json.setMember(
      "locationReference",
      to: .array([.reference(R4.Location.type, place)] + changed.json.elements("locationReference")))
    try update(request, changed)
  }

  private mutating func serviceRequest(of task: R4.Task) throws(DecisionStop) -> Loaded<R4.ServiceRequest>? {
    guard let focus = task.focus, focus.isAtHome(in: home) else { return nil }
    return try loadUnlessDamaged(R4.ServiceRequest.self, focus)
  }
}

extension CallChange {
  fileprivate func concerns(_ entry: SharedRow.Entry) -> Bool {
    if entry.value.string == R4.Task.Kind.callback.rawValue { return concernsCallbacks }
    if let own, entry.id == own.task.text || HandedOver(entry.value).map({ $0.need == own.need }) == true {
      return false
    }
    return priority?.isAmbulance ?? true
  }
}

extension EncounterWarning {
  static func tellCrew(of task: String) -> EncounterWarning {
    EncounterWarning(
      .tellCrew, "a unit has already been sent: make sure that its crew is told of this change", about: [task])
  }
}
