/// Puts an encounter into the queue of a clinical assessment service. A repeat caller's telephone call ranks no lower
/// than ``Priority/clinicianCallbackRank``, and is due within four hours. A second request with the same ``label`` is
/// merged into the open callback, and can only make it more urgent.
public struct RequestCallback: EncounterOperation, Decodable {
  public static let name = "requestCallback"
  public static let traits: OperationTraits<Self> = OperationTraits(
    creates: [R4.Task.type], readsAllergies: false, lifts: nil)
  public var encounter: ResourceID
  /// The service whose queue gets the callback. It must be in the encounter's nation.
  public var provider: Service
  public var priority: Priority
  /// When the callback is due. If nil, the priority's target time is added to the time of the request.
  public var due: Instant?
  /// What is to be done instead of a telephone call, such as "home visit". It has at most 64 bytes. Every list shows it,
  /// so put no patient data in it.
  public var label: String?
  private var earlierTasks: [R4.Task] = []

  private enum CodingKeys: CodingKey { case encounter, provider, priority, due, label }

  /// How far ahead a callback may be due. A later time is assumed to have a mistyped month or year.
  fileprivate static let dueSecondsMax: Int64 = 27 * 86_400
  fileprivate static let borderAdvice: String =
    "a callback must stay in the nation that took the call: "
    + "ask the other service to open a new call for the patient"

  public init(for encounter: ResourceID, by provider: Service, _ priority: Priority, due: Instant? = nil) {
    self.encounter = encounter
    self.provider = provider
    self.priority = priority
    self.due = due
  }

  public var home: Nation? { encounter.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Arranged {
    let (loaded, _) = try view.encounter(encounter, .arrange)
    try view.require(provider.nation == view.home, "provider", Self.borderAdvice)
    let label: String? = try view.validLabel(label)
    let isForRepeatCaller: Bool = label == nil && loaded.resource.repeatCaller == .yes
    let rank = label == nil ? view.rank(of: priority, for: loaded.resource) : priority.rank
    let latest = isForRepeatCaller ? view.at.adding(seconds: Priority.clinicianCallbackSeconds) : nil
    try view.requireNotAhead(due, by: Self.dueSecondsMax, at: "due")
    try view.requireNotLongBefore(loaded.resource, due, at: "due")
    try view.require(
      due.orEarliest <= latest.orLatest, "due",
      "a repeat caller must be rung within four hours: omit 'due', or give the work a label if it is something else")
    let deadline = [due ?? priority.targetSeconds.map { view.at.adding(seconds: $0) }, latest].compactMap { $0 }.min()
    let unchanged = VersionedID(type: R4.Encounter.type, id: encounter, version: loaded.version)
    if var waiting = try view.openCallbacks(of: encounter).first(where: { $0.resource.hasLabel(label) }) {
      try view.redirect(&waiting, to: provider)
      if waiting.resource.lease?.isRunning(at: view.now) == true {
        let text =
          "the request was merged into an existing callback that a clinician has claimed. "
          + "They may already have rung the patient: tell them about this request"
        view.warnings.append(EncounterWarning(.alreadyAssigned, text, about: [waiting.reference]))
      }
      let resumed: Instant? = due == nil ? waiting.resource.deadline(ifPatientRingsAt: view.at) : nil
      let sooner: Instant? = [deadline, resumed].compactMap { $0 }.min()
      let task = try view.raiseCallback(waiting, to: priority, rank: rank, deadline: sooner)
      return Arranged(encounter: unchanged, made: ["task": task], wasMerged: true)
    }
    var task = R4.Task(.callback, encounter: encounter, patient: loaded.resource.json["subject"], at: view.at)
    task.setService(provider.code)
    if let label { task.setLabel(label) }
    task.setPriority(priority, rank: rank)
    task.setClock(start: min(view.at, view.now), deadline: deadline)
    if due == nil { try view.keepWait(among: earlierTasks, for: &task) }
    let made = try view.createInMinute(task, role: "task")
    // Warn if the callback is less urgent than the triage, unless the triage asked for an ambulance. A callback in
    // addition to an ambulance is allowed to be less urgent.
    if loaded.resource.triage?.isAmbulance == false { view.warnIfBelowTriage(rank, of: loaded.resource, task: made.id) }
    return Arranged(encounter: unchanged, made: ["task": made])
  }
}

extension DecisionView {
  /// Raises a callback's priority and brings its deadline forward. Never lowers the priority or postpones the deadline.
  mutating func raiseCallback(
    _ task: Loaded<R4.Task>, to priority: Priority, rank: Int, deadline: Instant?
  ) throws(DecisionStop) -> VersionedID {
    var changed = task.resource
    if rank < changed.rank.orLeastUrgent { changed.setPriority(priority, rank: rank) }
    if let deadline { changed.bringForward(to: deadline, at: at) }
    guard changed != task.resource else { return VersionedID(type: R4.Task.type, id: task.id, version: task.version) }
    changed.json.setMember("lastModified", to: .instant(at))
    return try update(task, changed)
  }

  /// Lowers a callback's priority. It is then due by that priority's target, or at its next attempt if that is later.
  mutating func lowerCallback(_ task: Loaded<R4.Task>, to priority: Priority, reason: String) throws(DecisionStop)
    -> VersionedID
  {
    _ = try next(LifeCycles.callback, task.resource.status, .cancel, of: task.reference)
    try require(reason.unlessBlank != nil, "reason", "give the reason for lowering the callback")
    if task.resource.isTelephoneCall, let call = task.resource.encounter {
      let least: Int = rank(of: priority, for: try evidence(R4.Encounter.self, call))
      try require(
        least == priority.rank, "priority",
        "a repeat caller must be rung within four hours: use callback-4h at the least")
    }
    var changed: R4.Task = task.resource
    let start: Instant = changed.clockStart ?? at
    let target: Instant? = priority.targetSeconds.map { start.adding(seconds: $0) }
    changed.setPriority(priority, rank: priority.rank)
    changed.setClock(start: start, deadline: target.map { max($0, changed.deadline ?? $0) })
    if changed.originalDeadline != nil, let target { changed.setOriginalDeadline(target) }
    changed.setReason(reason)
    changed.json.setMember("lastModified", to: .instant(at))
    return try update(task, changed)
  }
}

extension RequestCallback: StagedOperation {
  func prepared(_ reader: CheckReader) async -> RequestCallback {
    var prepared = self
    prepared.earlierTasks = await reader.earlierTasks(of: encounter)
    return prepared
  }

  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Arranged>) async {
    guard !performed.result.wasMerged, let made = performed.result.task else { return }
    await reader.warnOfFirstTask(made, of: provider, &performed)
  }
}

/// Claims a callback for one clinician for a limited time, as ``ClaimTask`` does for an ambulance task.
public struct ClaimCallback: EncounterOperation, Decodable {
  public static let name = "claimCallback"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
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

/// Records that the callback was made. Fails if the claim `lease` has been superseded by a later one.
public struct CompleteCallback: EncounterOperation, Decodable {
  public static let name = "completeCallback"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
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

/// Requeues an unanswered callback for another attempt at `due`. From then on it is listed in its original position.
public struct PutBackCallback: EncounterOperation, Decodable {
  public static let name = "putBackCallback"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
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
    try view.requireNotAhead(due, by: RequestCallback.dueSecondsMax, at: "due")
    try view.requireNotLongBefore(item.loaded.resource, due, at: "due")
    return try view.advance(item, because: reason) {
      $0.endLease()
      $0.failedAttempts += 1
      $0.setOriginalDeadline($0.originalDeadline ?? $0.deadline ?? start)
      $0.setClock(start: start, deadline: due)
    }
  }
}

/// Moves a waiting callback to the queue of another service of the same nation. It keeps its rank and when it is due.
public struct MoveCallback: EncounterOperation, Decodable {
  public static let name = "moveCallback"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var callback: ResourceID
  public var provider: Service
  public var reason: String

  public init(_ callback: ResourceID, to provider: Service, reason: String) {
    self.callback = callback
    self.provider = provider
    self.reason = reason
  }

  public var home: Nation? { callback.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let loaded = try view.callback(callback, .cancel).loaded
    try view.require(provider.nation == view.home, "provider", RequestCallback.borderAdvice)
    if let lease = loaded.resource.lease, lease.isRunning(at: view.now) {
      throw .refused(
        EncounterError(
          .conflict, "the callback cannot be moved, because a clinician has claimed it until \(lease.until)",
          about: [loaded.reference]))
    }
    return try view.advance((loaded, .requested), because: reason) {
      $0.endLease()
      $0.setService(provider.code)
    }
  }
}

extension MoveCallback: StagedOperation {
  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<VersionedID>)
    async
  {
    await reader.warnOfFirstTask(performed.result.id, of: provider, &performed)
  }
}

/// Cancels a callback that is no longer needed.
public struct CancelCallback: EncounterOperation, Decodable {
  public static let name = "cancelCallback"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var callback: ResourceID
  public var reason: String

  public init(_ callback: ResourceID, reason: String) {
    self.callback = callback
    self.reason = reason
  }

  public var home: Nation? { callback.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let item = try view.callback(callback, .cancel)
    try view.requireNothingNewer(in: item.loaded, "priority") { $0.rank }
    return try view.advance(item, because: reason) { $0.endLease() }
  }
}
