/// Makes a task more urgent. It keeps its waiting time, so it never moves down the queue. If the task was handed over
/// to another nation, its replacement is raised. The call's other open tasks are raised too, except labelled ones.
public struct UpgradePriority: EncounterOperation, Decodable {
  public static let name = "upgradePriority"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var task: ResourceID
  public var priority: Priority
  public var reason: String

  public init(of task: ResourceID, to priority: Priority, reason: String) {
    self.task = task
    self.priority = priority
    self.reason = reason
  }

  public var home: Nation? { task.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    var loaded = try view.task(task, .dispatch)
    try view.requireAmbulance(priority)
    if let encounter = loaded.resource.encounter {
      try view.spread(CallChange(priority: priority, own: (task, loaded.resource.need)), in: encounter)
      view.postpone(.finish(call: encounter))
      // Reload the task, because `spread` may have modified it: pending changes for the call's tasks in other nations
      // are saved on this task.
      loaded = try view.require(R4.Task.self, task)
    }
    if let successor = loaded.resource.successor {
      view.postpone(.passOn(task: successor))
      try view.requestChange(of: successor, to: priority, reason: reason, on: task)
      return VersionedID(type: R4.Task.type, id: task, version: try view.require(R4.Task.self, task).version)
    }
    guard priority.rank <= loaded.resource.rank.orLeastUrgent else {
      throw .refused(
        .broken(
          rule: 8, "an upgrade must not lower the priority: this would be a downgrade", [loaded.reference]))
    }
    return try view.reprioritise(loaded, to: priority, reason: reason)
  }
}

extension UpgradePriority: StagedOperation {
  func fallback(after error: EncounterError, of request: Request) -> (operation: Self, request: Request)? {
    minimal(request, if: error.code == .unauthorised)
  }

  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<VersionedID>)
    async
  {
    let told = await reader.passOnTasks(of: &performed, priority: priority, warnsIfEnded: true, request)
    await reader.updateTasks(of: &performed, priority: priority, request)
    await reader.warnOfBookings(&performed)
    guard let news = told.first else { return }
    performed.result = news.task
    if !news.wasRaised {
      let text = "the task was handed over to another nation's service, and already has this priority or a higher one"
      performed.warnings.append(EncounterWarning(.handedOver, text, about: [news.task.reference]))
    }
  }
}

/// Makes an ambulance task or a callback less urgent.
public struct DowngradePriority: EncounterOperation, Decodable {
  public static let name = "downgradePriority"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var task: ResourceID
  public var priority: Priority
  public var reason: String

  public init(of task: ResourceID, to priority: Priority, reason: String) {
    self.task = task
    self.priority = priority
    self.reason = reason
  }

  public var home: Nation? { task.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let isCallback: Bool = try view.subject(R4.Task.self, task).resource.kind == .callback
    let loaded = try view.task(task, isCallback ? .callback : .dispatch)
    try view.requireNothingNewer(in: loaded, "priority") { $0.rank }
    // A repeat caller must stay at least as urgent as a clinician's callback. Every ambulance priority meets that
    // minimum, so requiring an ambulance priority is enough.
    if !isCallback { try view.requireAmbulance(priority) }
    // A task without a rank may be given any priority but the highest.
    let current: Int = loaded.resource.rank ?? 0
    try view.require(
      priority.rank > current, "priority",
      "the new priority must be less urgent than the task's current priority: to raise it, upgrade the task")
    if isCallback { return try view.lowerCallback(loaded, to: priority, reason: reason) }
    return try view.reprioritise(loaded, to: priority, reason: reason)
  }
}

/// Claims a queued task for one dispatcher for a limited time. Once a claim expires, the next claim gets a higher
/// number, which fences out the previous holder.
public struct ClaimTask: EncounterOperation, Decodable {
  public static let name = "claimTask"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var task: ResourceID
  public var holder: String
  public var seconds: Int64

  public init(_ task: ResourceID, holder: String, seconds: Int64 = 120) {
    self.task = task
    self.holder = holder
    self.seconds = seconds
  }

  public var home: Nation? { task.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Claimed {
    let item = try view.dispatch(task, .claim)
    return try view.claim(item, holder: holder, seconds: seconds)
  }
}

/// Releases the claim on an ambulance task or a callback, so that somebody else can claim it. The task keeps its place
/// and its deadline, and a callback gets no failed attempt.
public struct ReleaseTask: EncounterOperation, Decodable {
  public static let name = "releaseTask"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var task: ResourceID
  public var lease: UInt64

  public init(_ task: ResourceID, lease: UInt64) {
    self.task = task
    self.lease = lease
  }

  public var home: Nation? { task.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let isCallback: Bool = try view.subject(R4.Task.self, task).resource.kind == .callback
    let item = try isCallback ? view.callback(task, .putBack) : view.dispatch(task, .release)
    try view.requireLease(lease, on: item.loaded.resource.lease, of: item.loaded.reference)
    return try view.advance(item) { $0.endLease() }
  }
}

/// Cancels an ambulance task that is no longer needed, and frees its units.
public struct StandDown: EncounterOperation, Decodable {
  public static let name = "standDown"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var task: ResourceID
  public var reason: String

  public init(_ task: ResourceID, reason: String) {
    self.task = task
    self.reason = reason
  }

  public var home: Nation? { task.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let item = try view.dispatch(task, .standDown)
    if let call = item.loaded.resource.encounter { try warnOfOtherTasks(of: call, &view) }
    return try view.standDown(item, because: reason)
  }

  private func warnOfOtherTasks(of call: ResourceID, _ view: inout DecisionView) throws(DecisionStop) {
    let others = try view.openWork(call).filter {
      $0.id != task.text && $0.value.string == R4.Task.Kind.dispatch.rawValue
    }
    guard !others.isEmpty else { return }
    let text = "the call has another ambulance task: stand that task down too if no ambulance is needed"
    view.warnings.append(EncounterWarning(.taskStands, text, about: others.map { "\(R4.Task.type)/\($0.id)" }))
  }
}

extension DecisionView {
  mutating func standDown(_ item: (loaded: Loaded<R4.Task>, status: TaskStatus), because reason: String)
    throws(DecisionStop) -> VersionedID
  {
    try requireNothingNewer(in: item.loaded, "priority") { $0.rank }
    try requireNothingNewer(in: item.loaded, "address") { $0.movedTo }
    try endRequest(of: item.loaded.resource, "revoked")
    for unit in item.loaded.resource.crew where unit.status?.hasPatientOnBoard == true {
      warnings.append(.patientOnBoard(unit, of: item.loaded.reference))
    }
    return try advance(item, because: reason) { $0.endLease() }
  }
}
