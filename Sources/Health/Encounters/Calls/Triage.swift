/// Saves the answers so far.
///
/// A request that replaces a response expects that one's version, not the encounter's, which saving need not raise: of
/// two who replace the same version the second is refused.
public struct RecordTriage: EncounterOperation {
  public static let name = "recordTriage"
  public var encounter: ResourceID
  public var response: R4.QuestionnaireResponse
  /// The response saved before that this one replaces; nil for the first.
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
    response.json.setMember("encounter", to: .reference(R4.Encounter.type, encounter))
    if let subject = loaded.resource.json["subject"] { response.json.setMember("subject", to: subject) }
    if response.json["authored"] == nil { response.json.setMember("authored", to: .instant(view.at)) }
    let saved: VersionedID
    if let replacing {
      let before = try view.subject(R4.QuestionnaireResponse.self, replacing)
      guard before.resource.encounter == encounter else {
        throw .refused(.invalid("replacing", "the response is of another encounter"))
      }
      try view.requireReferred(by: response, before: before.resource)
      saved = try view.update(before, response)
    } else {
      try view.requireNew(response, R4.QuestionnaireResponse.type)
      saved = try view.createInMinute(response, role: "response")
    }
    let version = try view.move(loaded, to: status)
    return Arranged(encounter: version, made: ["response": saved])
  }
}

/// Sets what the triage led to. A repeat caller is given no less than a clinician's callback: a lower priority is
/// raised to it, and the result says so.
public struct SetDisposition: EncounterOperation {
  public static let name = "setDisposition"
  public var encounter: ResourceID
  /// For example `Dx06` of ``Vocabulary/pathwaysDisposition``.
  public var disposition: Coding
  public var priority: Priority
  /// Advice given, if any.
  public var plan: R4.CarePlan?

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
    let (loaded, status) = try view.encounter(encounter, .dispose)
    let rank = view.rank(of: priority, for: loaded.resource)
    var changed = loaded.resource
    changed.setDisposition(disposition, priority: priority, rank: rank)
    changed.setStatus(status, at: view.at)
    if var plan {
      try view.requireNew(plan, R4.CarePlan.type)
      plan.json.setMember("encounter", to: .reference(R4.Encounter.type, encounter))
      plan.json.setMember("subject", to: loaded.resource.json["subject"])
      plan.json.setMember("created", to: .instant(view.at))
      _ = try view.createInMinute(plan, role: "plan")
    }
    return Disposed(encounter: try view.update(loaded, changed), rank: rank, wasRaised: rank != priority.rank)
  }
}

/// A disposition was set.
public struct Disposed: RecordedResult {
  public var encounter: VersionedID
  /// The rank that the encounter has now.
  public var rank: Int
  /// Whether it was raised to that of a clinician's callback, because of a repeat caller.
  public var wasRaised: Bool

  public init(encounter: VersionedID, rank: Int, wasRaised: Bool) {
    self.encounter = encounter
    self.rank = rank
    self.wasRaised = wasRaised
  }

  public var recorded: JSONValue {
    ["encounter": encounter.recorded, "rank": .integer(rank), "raised": .bool(wasRaised)]
  }

  public init?(recorded: JSONValue, home: Nation) {
    guard let encounter = recorded["encounter"].flatMap({ VersionedID(recorded: $0, home: home) }),
      let rank = recorded["rank"]?.int64, let wasRaised = recorded["raised"]?.bool
    else { return nil }
    self.init(encounter: encounter, rank: Int(rank), wasRaised: wasRaised)
  }
}
