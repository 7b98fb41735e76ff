/// Saves the answers to the triage questionnaire so far.
///
/// When a response is replaced, the request's expected version refers to that response and not to the encounter, whose
/// version may not change. If two requests expect the same version, the second is refused.
public struct RecordTriage: EncounterOperation, Decodable {
  public static let name = "recordTriage"
  public static let traits: OperationTraits<Self> = OperationTraits(
    creates: [R4.QuestionnaireResponse.type], readsAllergies: false, lifts: nil)
  public var encounter: ResourceID
  public var response: R4.QuestionnaireResponse
  /// The previously saved response to replace, or nil to create a new one.
  public var replacing: ResourceID?

  public init(_ encounter: ResourceID, _ response: R4.QuestionnaireResponse, replacing: ResourceID? = nil) {
    self.encounter = encounter
    self.response = response
    self.replacing = replacing
  }

  public var home: Nation? { encounter.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Arranged {
    let (loaded, status) = try view.encounter(encounter, .triage, isSubject: replacing == nil)
    var response = response
    response.json = try view.filing(response.json, under: loaded, at: R4.QuestionnaireResponse.type)
    response.json.fillMember("authored", with: .instant(view.at))
    let saved: VersionedID
    if let replacing {
      let before = try view.subject(R4.QuestionnaireResponse.self, replacing)
      guard before.resource.encounter == encounter else {
        throw .refused(.invalid("replacing", "the response belongs to another encounter"))
      }
      try view.requireReferred(by: response, before: before.resource)
      saved = try view.update(before, response)
    } else {
      try view.requireNew(response, R4.QuestionnaireResponse.type)
      saved = try view.createInMinute(response, role: "response")
    }
    view.warnOfReplaced(in: self.response.json, by: response.json, at: saved.type, of: saved)
    let version = try view.move(loaded, to: status)
    return Arranged(encounter: version, made: ["response": saved])
  }
}

/// Records the outcome of triage, and upgrades the encounter's less urgent open tasks to the new priority. A repeat
/// caller is ranked at least as urgent as a callback from a clinician, whatever the priority given. The result says
/// whether that minimum was applied.
public struct SetDisposition: EncounterOperation, Decodable {
  public static let name = "setDisposition"
  public static let traits: OperationTraits<Self> = OperationTraits(
    creates: [R4.CarePlan.type], readsAllergies: false, lifts: nil)
  public var encounter: ResourceID
  /// For example `Dx06` of ``Vocabulary/pathwaysDisposition``.
  public var disposition: Coding
  public var priority: Priority
  /// Advice given, if any.
  public var plan: R4.CarePlan?
  /// The kinds of task whose priority is upgraded. Excluded from `CodingKeys`, and so from the digest by which a retry
  /// is recognised, because a retry with different permissions must count as the same request.
  private var kinds: [R4.Task.Kind] = [.dispatch, .callback]

  private enum CodingKeys: CodingKey { case encounter, disposition, priority, plan }

  static let raisingReason = "the triage is more urgent"

  public init(
    _ encounter: ResourceID, _ disposition: Coding, priority: Priority, advice plan: R4.CarePlan? = nil
  ) {
    self.encounter = encounter
    self.disposition = disposition
    self.priority = priority
    self.plan = plan
  }

  public var home: Nation? { encounter.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Disposed {
    if !kinds.isEmpty { try view.need(R4.Encounter.type, encounter, likelyAbsent: [Keys.openWork(encounter)]) }
    let (loaded, status) = try view.encounter(encounter, .dispose)
    try view.requireNothingNewer(in: loaded, "triage") { [$0.disposition, $0.triage?.code] }
    let rank = view.rank(of: priority, for: loaded.resource)
    var changed = loaded.resource
    changed.setDisposition(disposition, priority: priority, rank: rank)
    changed.setStatus(status, at: view.at)
    let version = try view.update(loaded, changed)
    var disposed = Disposed(encounter: version, rank: rank, wasRaised: rank != priority.rank)
    if let plan {
      try view.requireNew(plan, R4.CarePlan.type)
      var stored = plan
      stored.json = try view.filing(plan.json, under: loaded, at: R4.CarePlan.type)
      stored.json.fillMember("created", with: .instant(view.at))
      let made = try view.createInMinute(stored, role: "plan")
      view.warnOfReplaced(in: plan.json, by: stored.json, at: made.type, of: made)
    }
    if !kinds.isEmpty {
      disposed.raisedTasks = try view.raiseTasks(of: encounter, to: priority, rank: rank, kinds: kinds)
    } else {
      view.warnings.append(.notRaised("you lack permission to change the task"))
    }
    if let earlier = loaded.resource.rank, rank < earlier { view.postpone(.finish(call: encounter)) }
    return disposed
  }
}

extension SetDisposition: StagedOperation {
  /// A triage is saved also for a user who may not upgrade tasks. Each fallback drops one kind of task: first callbacks,
  /// then ambulance tasks too.
  func fallback(after error: EncounterError, of request: Request) -> (operation: Self, request: Request)? {
    guard error.code == .unauthorised, !kinds.isEmpty else { return nil }
    var plain = self
    plain.kinds.removeLast()
    return (plain, request)
  }

  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Disposed>) async {
    let told = await reader.passOnTasks(of: &performed, priority: priority, request)
    await reader.updateTasks(of: &performed, priority: priority, request)
    await reader.warnOfBookings(&performed)
    let raised = performed.result.raisedTasks
    performed.result.raisedTasks += told.filter(\.wasRaised).map(\.task).filter { task in
      !raised.contains { $0.id == task.id }
    }
  }
}

/// The result of ``SetDisposition``.
public struct Disposed: RecordedResult {
  public var encounter: VersionedID
  /// The rank that the encounter has now.
  public var rank: Int
  /// True if the rank was raised to that of a clinician's callback, because the patient is a repeat caller.
  public var wasRaised: Bool
  /// The open tasks that were raised, in any nation.
  public var raisedTasks: [VersionedID] = []

  public init(encounter: VersionedID, rank: Int, wasRaised: Bool) {
    self.encounter = encounter
    self.rank = rank
    self.wasRaised = wasRaised
  }

  public var recorded: JSONValue {
    .object(present: [
      "encounter": encounter.recorded, "rank": .integer(rank), "raised": .bool(wasRaised),
      "tasks": raisedTasks.isEmpty ? nil : Written(raisedTasks).recorded,
    ])
  }

  public init?(recorded: JSONValue, home: Nation) {
    guard let encounter = recorded["encounter"].flatMap({ VersionedID(recorded: $0, home: home) }),
      let rank = recorded["rank"]?.int64, let wasRaised = recorded["raised"]?.bool
    else { return nil }
    self.init(encounter: encounter, rank: Int(rank), wasRaised: wasRaised)
    raisedTasks = recorded["tasks"].flatMap { Written(recorded: $0, home: home) }?.resources ?? []
  }
}
