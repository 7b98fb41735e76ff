import QuartetBase
public import QuartetJSON

extension R4 {
  /// Something to be done for an encounter: an ambulance to be sent, a callback to be made.
  public struct Task: R4Resource {
    public static let type = "Task"
    public var json: JSONValue

    public init?(json: JSONValue) {
      guard json.resourceType == Self.type else { return nil }
      self.json = json
    }

    public enum Kind: String, Hashable, Sendable, CaseIterable, Codable {
      case dispatch, callback
    }

    init(_ kind: Kind, encounter: ResourceID, patient: JSONValue?, at: Instant) {
      json = .resource(Self.type)
      json.setMember("status", to: .string(TaskStatus.requested.rawValue))
      json.setMember("intent", to: "order")
      json.setMember("code", to: .concept(Vocabulary.taskKind, kind.rawValue))
      if let patient { json.setMember("for", to: patient) }
      json.setMember("encounter", to: .reference(Encounter.type, encounter))
      json.setMember("authoredOn", to: .instant(at))
      json.setMember("lastModified", to: .instant(at))
    }

    /// Nil for a task of somebody else's kind, which no operation touches.
    public var kind: Kind? { json["code"]?.code(in: Vocabulary.taskKind).flatMap { Kind(rawValue: $0) } }
    public var status: TaskStatus? { json["status"]?.string.flatMap { TaskStatus(rawValue: $0) } }
    public var encounter: ResourceID? { referenced("encounter", Encounter.type) }
    public var patient: ResourceID? { referenced("for", Patient.type) }
    public var focus: ResourceID? { referenced("focus", ServiceRequest.type) }
    /// The task of another nation's service that took this one's place.
    public var successor: ResourceID? { json.extension(Self.successorURL)?["valueReference"]?.referenced(Self.type) }
    /// The task whose place this one took.
    var origin: ResourceID? { json["partOf"]?[0]?.referenced(Self.type) }

    private static let successorURL = Vocabulary.extensionBase + "handed-over-to"

    mutating func setSuccessor(_ id: ResourceID) {
      json.setExtension(Self.successorURL, "valueReference", .reference(Self.type, id))
    }

    // MARK: What it asks for

    /// ODS code of the service in whose queue it stands.
    public var service: String? { input("service")?["valueIdentifier"]?["value"]?.string.map { codeText($0) } }
    /// What the encounter needs: one open task for each.
    public var need: String? { input("need")?["valueCode"]?.string }
    /// What a callback asks for instead of a telephone call, such as "home visit".
    public var label: String? { input("label")?["valueString"]?.string }
    /// Where the patient is now, if that has changed since the task was made.
    public var movedTo: ResourceID? { input("moved-to")?["valueReference"]?.referenced(Location.type) }
    public var priorityCode: String? { input("priority")?["valueCodeableConcept"]?.priorityCode }
    /// The common rank, 0 to 9. Where no rank is written, the nation's own code tells it, or else FHIR's priority.
    public var rank: Int? {
      let priority = input("priority")?["valueCodeableConcept"]
      if let rank = priority?.rank, (0...9).contains(rank) { return rank }
      return priority?.rankOfCode ?? json["priority"]?.string.flatMap { Self.ranks[$0] }
    }
    /// Of each of FHIR's priorities, the least urgent rank that ``setPriority(_:rank:)`` writes it for.
    private static let ranks = ["stat": 1, "asap": 3, "urgent": 5, "routine": 9]
    /// From which its waiting counts: if that is not written, the time at which it was made. An upgrade leaves it, so that
    /// nothing loses its place.
    public var clockStart: Instant? {
      let start = toldStart
      guard start.moment == nil, let authored = json["authoredOn"]?.string, authored.hasPrefix(start.text ?? "") else {
        return start.moment
      }
      return Instant(authored)
    }
    var toldStart: PartialDateTime { PartialDateTime(json["executionPeriod"]?["start"]?.string) }
    /// When it is to be answered by the national target.
    public var deadline: Instant? { json["restriction"]?["period"]?["end"]?.instant }

    mutating func setService(_ code: String) {
      setInput("service", "valueIdentifier", .identifier(Vocabulary.odsCode, code))
    }
    mutating func setMovedTo(_ place: ResourceID, at: Instant) {
      setInput("moved-to", "valueReference", .reference(Location.type, place))
      json.setMember("lastModified", to: .instant(at))
    }
    /// What makes the scene unsafe. The task has a copy, so that lists and dispatchers need not read the call.
    public var danger: SceneSafety? { SceneSafety(input("danger")?["valueCodeableConcept"]) }

    mutating func setDanger(_ scene: SceneSafety?) {
      if let scene, !scene.isSafe { return setInput("danger", "valueCodeableConcept", scene.concept) }
      removeInput("danger")
    }

    /// Whether its present priority comes from a downgrade. The input holds the rank, because a release that does not know
    /// it leaves it in place when it raises the task.
    var isDowngraded: Bool {
      get { rank.map { input("downgraded-to")?["valueInteger"]?.int64 == Int64($0) } ?? false }
      set { if newValue, let rank { setInput("downgraded-to", "valueInteger", .integer(rank)) } else { removeInput("downgraded-to") } }
    }

    /// How often a callback was put back. It is at least one for a callback that an earlier release put back.
    var failedAttempts: Int {
      get { input("failed-attempts")?["valueInteger"]?.int64.map { Int(clamping: min($0, 9_999)) } ?? (originalDeadline == nil ? 0 : 1) }
      set { setInput("failed-attempts", "valueInteger", .integer(newValue)) }
    }

    private mutating func removeInput(_ name: String) {
      if let old = input(name) { json.setMember("input", to: .array(json.elements("input").filter { $0 != old })) }
    }

    mutating func setLabel(_ label: String) { setInput("label", "valueString", .string(label)) }
    mutating func setNeed(_ need: String) { setInput("need", "valueCode", .string(need)) }
    mutating func setPriority(_ priority: Priority, rank: Int) {
      setInput("priority", "valueCodeableConcept", .priority(priority, rank: rank))
      json.setMember("priority", to: .string(rank <= 1 ? "stat" : rank <= 3 ? "asap" : rank <= 5 ? "urgent" : "routine"))
    }
    mutating func raiseToCallback() {
      guard var priority = input("priority")?["valueCodeableConcept"] else { return }
      priority.raiseRank(to: Priority.clinicianCallbackRank)
      setInput("priority", "valueCodeableConcept", priority)
    }
    /// Makes the task due no later than `limit`.
    mutating func bringForward(to limit: Instant, at: Instant) {
      if deadline.map({ limit < $0 }) ?? true { setClock(start: clockStart ?? at, deadline: limit) }
      if let originalDeadline, limit < originalDeadline { setOriginalDeadline(limit) }
    }

    mutating func setClock(start: Instant, deadline: Instant?) {
      json.setMember("executionPeriod", to: ["start": .instant(start)])
      json.setMember("restriction", to: deadline.map { ["period": ["end": .instant($0)]] })
    }
    mutating func setStatus(_ status: TaskStatus, at: Instant) {
      json.setMember("status", to: .string(status.rawValue))
      json.setMember("lastModified", to: .instant(at))
    }
    mutating func setLease(_ lease: Lease) { lease.write(to: &json) }
    mutating func endLease() {
      guard var lease else { return }
      lease.isHeld = false
      lease.intent = nil
      lease.write(to: &json)
    }
    /// Nobody is on it, and nobody has claimed it.
    mutating func clearCrew() {
      setLead(nil)
      setUnitStatus(nil)
      setSupporters([])
      setReached(false)
      endLease()
    }
    mutating func setReason(_ reason: String?) {
      json.setMember("statusReason", to: reason.map { ["text": .string($0)] })
    }

    /// Learns what became of the task whose place this one takes since it was made. It never loses its place in the queue.
    mutating func catchUp(with origin: Task) {
      if let place = origin.movedTo { setInput("moved-to", "valueReference", .reference(Location.type, place)) }
      setDanger(origin.danger)
      takeWaitingTime(of: [origin])
      if let patient = origin.patient, patient.isMadeHere { json.setMember("for", to: origin.json["for"]) }
      guard let urgency = origin.input("priority"), (origin.rank ?? 9) < (rank ?? 9) else { return }
      setInput("priority", "valueCodeableConcept", urgency["valueCodeableConcept"] ?? .null)
      for member in ["priority", "restriction"] { json.setMember(member, to: origin.json[member]) }
    }

    func input(_ name: String) -> JSONValue? {
      json["input"]?.array?.first { $0["type"]?.code(in: Vocabulary.taskInput) == name }
    }

    private mutating func setInput(_ name: String, _ member: String, _ value: JSONValue) {
      var inputs = json["input"]?.array ?? []
      let input = JSONValue.object([
        JSONMember("type", .concept(Vocabulary.taskInput, name)), JSONMember(member, value),
      ])
      if let place = inputs.firstIndex(where: { $0["type"]?.code(in: Vocabulary.taskInput) == name }) {
        inputs[place] = input
      } else {
        inputs.append(input)
      }
      json.setMember("input", to: .array(inputs))
    }

    // MARK: Who does it

    /// The unit that leads.
    public var lead: String? { json["owner"]?["identifier"]?["value"]?.string.map { codeText($0) } }
    /// Units that help, each with what it does.
    var supporters: [Supporter] {
      (json["extension"]?.array ?? []).filter { $0["url"]?.string == Self.supportURL }.compactMap { parts in
        parts.extension("callsign")?["valueString"]?.string.map {
          Supporter(
            callsign: $0,
            status: parts.extension("status")?["valueCode"]?.string.flatMap { UnitStatus(rawValue: $0) })
        }
      }
    }
    /// Callsigns of units that help.
    public var support: [String] { supporters.map(\.callsign) }
    /// What the leading unit does: `mobile`, `on-scene`…
    public var unitStatus: UnitStatus? {
      json["businessStatus"]?.code(in: Vocabulary.unitStatus).flatMap { UnitStatus(rawValue: $0) }
    }

    private static let supportURL = Vocabulary.extensionBase + "support-unit"

    mutating func setLead(_ callsign: String?) {
      json.setMember("owner", to: callsign.map { ["identifier": .identifier(Vocabulary.callsign, $0)] })
    }
    mutating func setUnitStatus(_ status: UnitStatus?) {
      json.setMember("businessStatus", to: status.map { .concept(Vocabulary.unitStatus, $0.rawValue) })
    }
    mutating func setSupporters(_ supporters: [Supporter]) {
      var list = (json["extension"]?.array ?? []).filter { $0["url"]?.string != Self.supportURL }
      for supporter in supporters {
        var parts: [JSONValue] = [["url": "callsign", "valueString": .string(supporter.callsign)]]
        if let status = supporter.status { parts.append(["url": "status", "valueCode": .string(status.rawValue)]) }
        list.append(["url": .string(Self.supportURL), "extension": .array(parts)])
      }
      json.setMember("extension", to: list.isEmpty ? nil : .array(list))
    }

    /// A unit that helps.
    struct Supporter: Hashable {
      var callsign: String
      var status: UnitStatus?
    }

    /// The claim on it, if there is one.
    public var lease: Lease? { Lease(json) }
  }
}

/// A claim for a time. Its number rises with each claim of the same item and never falls, so that a claimant who comes
/// late, after another has claimed, is told apart and refused.
public struct Lease: Hashable, Sendable, Encodable {
  public var number: UInt64
  public var holder: String
  public var until: Instant
  /// Whether the holder has it still; a lease that was given back keeps its number.
  public var isHeld: Bool
  /// Of a claim that is no desk's: for which request over a border the task is held.
  var intent: BorderIntent?
  package var isOfHandOver: Bool { intent != nil }

  public init(number: UInt64, holder: String, until: Instant, isHeld: Bool) {
    self.number = number
    self.holder = holder
    self.until = until
    self.isHeld = isHeld
  }

  init(number: UInt64, holder: String, until: Instant, isHeld: Bool, intent: BorderIntent?) {
    self.init(number: number, holder: holder, until: until, isHeld: isHeld)
    self.intent = intent
  }

  static let url = Vocabulary.extensionBase + "lease"

  /// Only a damaged row reaches the end of FHIR's positive integers. The count then begins again, so that the task can
  /// still be claimed.
  static func number(after lease: Lease?) -> UInt64 {
    guard let lease, lease.number < Int32.max else { return 1 }
    return lease.number + 1
  }

  /// Reads it from a resource.
  init?(_ resource: JSONValue) {
    guard let parts = resource.extension(Self.url),
      let number = parts.extension("number")?["valuePositiveInt"]?.uint64,
      let holder = parts.extension("holder")?["valueString"]?.string,
      let until = parts.extension("until")?["valueInstant"]?.instant
    else { return nil }
    self.init(
      number: number, holder: holder, until: until, isHeld: parts.extension("held")?["valueBoolean"]?.bool ?? false,
      intent: BorderIntent(parts))
  }

  func write(to resource: inout JSONValue) {
    let parts: [JSONValue] = [
      ["url": "number", "valuePositiveInt": .integer(number)], ["url": "holder", "valueString": .string(holder)],
      ["url": "until", "valueInstant": .instant(until)], ["url": "held", "valueBoolean": .bool(isHeld)],
    ]
    // An extension that has extensions has no value of its own.
    resource.setExtension(Self.url, "extension", .array(parts + (intent?.parts ?? [])))
  }

  func isRunning(at: Instant) -> Bool { isHeld && at < until }

  private enum CodingKeys: CodingKey { case number, holder, until, isHeld }
}
