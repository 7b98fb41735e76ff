public import QuartetBase
import QuartetJSON

extension AmendEncounter {
  /// Corrects a call's outcome, start, end or clinician, also after the call has ended. A nil value stays as it is, and
  /// the call's history keeps the earlier values.
  ///
  /// If the call's message to the practice is still unsent, it is replaced. If it was claimed or sent, a correction follows
  /// it. The result names the new message as `message`.
  public struct Correction: EncounterOperation, Decodable {
    public static let name: String = "correctEncounter"
    public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
    public var encounter: ResourceID
    public var reason: String
    /// Only a finished call has an outcome.
    public var outcome: Coding?
    /// The tasks that have waited since the old start, or since before the new one, now wait from this time.
    public var start: Instant?
    public var end: Instant?
    /// The name of the clinician who dealt with the call.
    public var clinician: String?
    /// The ODS codes of the practices that get the message of a finished call, in place of any earlier recipients.
    /// A practice that has had the message gets a correction, such as after a prescription was cancelled.
    public var sendTo: [String]?
    private var tasks: [R4.Task] = []

    private enum CodingKeys: CodingKey { case encounter, reason, outcome, start, end, clinician, sendTo }

    public init(
      _ encounter: ResourceID, reason: String, outcome: Coding? = nil, start: Instant? = nil, end: Instant? = nil,
      clinician: String? = nil, sendTo: [String]? = nil
    ) {
      self.encounter = encounter
      self.reason = reason
      self.outcome = outcome
      self.start = start
      self.end = end
      self.clinician = clinician
      self.sendTo = sendTo
    }

    public var home: Nation? { encounter.home }

    public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Arranged {
      try checkArguments(view)
      let loaded: Loaded<R4.Encounter> = try view.subject(R4.Encounter.self, encounter)
      try loaded.resource.requireNotArchived()
      try requireStatus(of: loaded)
      try view.requireNothingNewer(in: loaded, "corrected detail", correctedValues)
      view.note(encounter: encounter, patient: loaded.resource.patient)
      var call: R4.Encounter = try corrected(loaded.resource, view)
      var isChanged: Bool = correctedValues(in: call) != correctedValues(in: loaded.resource)
      if let sendTo, try !view.isWaiting(loaded, to: sendTo) { isChanged = true }
      guard isChanged else {
        return Arranged(encounter: VersionedID(type: R4.Encounter.type, id: encounter, version: loaded.version))
      }
      call.json.setExtension(R4.Encounter.correctionURL, "valueString", .string(reason))
      if let start, let (marks, _) = try view.row(Keys.caller(encounter)).flatMap(CallerMarks.read) {
        _ = try view.forgetCall(encounter)
        try view.countCall(marks, by: encounter, since: start)
      }
      if let start, let old = loaded.resource.start { try view.moveWaits(of: tasks, from: old, to: start) }
      let message: VersionedID? =
        loaded.resource.outcome == nil && sendTo == nil ? nil : try view.correctReport(of: loaded, to: sendTo)
      return Arranged(encounter: try view.update(loaded, call), made: message.map { ["message": $0] } ?? [:])
    }

    private func checkArguments(_ view: DecisionView) throws(DecisionStop) {
      try view.require(reason.unlessBlank != nil, "reason", "give a reason for the correction")
      try view.require(
        reason.utf8.count <= AmendEncounter.textBytesMax, "reason",
        "the reason must not exceed \(AmendEncounter.textBytesMax) bytes")
      try view.require(
        clinician.byteCount <= TextLimit.name, "clinician", "the name must not exceed \(TextLimit.name) bytes")
      try view.require(
        outcome != nil || start != nil || end != nil || clinician?.unlessBlank != nil || sendTo != nil, "outcome",
        "give at least one of the outcome, the start, the end, the clinician and the practice")
      if let sendTo { try view.requireRecipients(sendTo, at: "sendTo") }
      try view.require(
        outcome.map { $0.system.unlessBlank != nil && $0.code.unlessBlank != nil } != false, "outcome",
        "the outcome needs a system and a code")
    }

    private func requireStatus(of call: Loaded<R4.Encounter>) throws(DecisionStop) {
      let obstacle: String? =
        switch call.resource.status {
        case .finished: nil
        case .enteredInError: "the call was entered in error, so it cannot be corrected"
        case .cancelled:
          outcome == nil && sendTo == nil
            ? nil : "a cancelled call has no outcome or message: reopen it, and close the reopened call"
        default:
          outcome == nil && end == nil && sendTo == nil
            ? nil : "the call is still open, so it has no outcome, end or message: close it"
        }
      if let obstacle { throw .refused(EncounterError(.invalidTransition, obstacle, about: [call.reference])) }
    }

    /// Returns the stored values of the details that this request gives.
    private func correctedValues(in call: R4.Encounter) -> [JSONValue?] {
      [
        outcome.flatMap { _ in call.outcome }, start.flatMap { _ in call.start.map(JSONValue.instant) },
        end.flatMap { _ in call.end.map(JSONValue.instant) },
        clinician?.unlessBlank.flatMap { _ in .text(call.clinician) },
      ]
    }

    private func corrected(_ stored: R4.Encounter, _ view: DecisionView) throws(DecisionStop) -> R4.Encounter {
      var call: R4.Encounter = stored
      if let outcome { call.json.setExtension(Vocabulary.outcome, "valueCodeableConcept", outcome.concept) }
      if let name = clinician?.unlessBlank, name != stored.clinician { call.setClinician(name) }
      for case (let member, let time?) in [("start", start), ("end", end)] {
        try view.require(
          stored.status == .planned || time.seconds(since: view.now) <= DecisionView.clockSlackSeconds, member,
          "the \(member) is in the future: check its date and time zone")
        call.setPeriod(member, to: .instant(time))
      }
      guard start != nil || end != nil else { return call }
      try view.requirePossiblePeriod(of: call)
      call.fitStatusHistoryToPeriod()
      return call
    }
  }
}

extension AmendEncounter.Correction: StagedOperation {
  func prepared(_ reader: CheckReader) async -> Self {
    guard start != nil, let home else { return self }
    var prepared: Self = self
    prepared.tasks = await reader.tasksToMove(of: encounter, in: home)
    return prepared
  }

  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Arranged>) async {
    await reader.updateTasks(of: &performed, priority: nil, request)
  }
}

extension R4.Encounter {
  static let correctionURL: String = Vocabulary.extensionBase + "correction-reason"
  private static let participationTypes: String = "http://terminology.hl7.org/CodeSystem/v3-ParticipationType"

  package var end: Instant? { json["period"]?["end"]?.instant }
  /// The reason for the call's latest correction.
  package var correctionReason: String? { json.extension(Self.correctionURL)?["valueString"]?.string }
  /// The name of the clinician who dealt with the call.
  public var clinician: String? {
    clinicianIndex.flatMap { json["participant"]?[$0]?["individual"]?["display"]?.string }
  }

  /// The clinician is the primary performer or the attender. Many systems give their one participant no type.
  private var clinicianIndex: Int? {
    let participants: [JSONValue] = json.elements("participant")
    let typed: Int? = participants.firstIndex {
      $0.elements("type").contains { ["PPRF", "ATND"].contains($0.code(in: Self.participationTypes)) }
    }
    return typed
      ?? participants.firstIndex {
        $0["type"] == nil && $0["individual"]?["reference"]?.string?.contains("RelatedPerson/") != true
      }
  }

  /// Replaces the clinician's whole entry, because a reference in it would still name the wrong person.
  fileprivate mutating func setClinician(_ name: String) {
    var participants: [JSONValue] = json.elements("participant")
    let entry: JSONValue = [
      "type": [.concept(Self.participationTypes, "PPRF")], "individual": ["display": .string(name)],
    ]
    if let index = clinicianIndex { participants[index] = entry } else { participants.append(entry) }
    json.setMember("participant", to: .array(participants))
  }

  mutating func setPeriod(_ member: String, to time: JSONValue?) {
    var period: JSONValue = json["period"] ?? [:]
    period.setMember(member, to: time)
    json.setMember("period", to: period == [:] ? Optional.none : period)
  }

  /// Makes the history of statuses begin and end with the call, and moves any time outside the call to its edge.
  mutating func fitStatusHistoryToPeriod() {
    var history: [JSONValue] = json.elements("statusHistory")
    let end: Instant? = status?.isTerminal == true ? end : nil
    for index in history.indices {
      guard var period = history[index]["period"] else { continue }
      for member in ["start", "end"] {
        guard var time = period[member]?.instant else { continue }
        if let start, time < start || index == 0 && member == "start" { time = start }
        if let end, time > end || index == history.count - 1 && member == "end" { time = end }
        period.setMember(member, to: .instant(time))
      }
      history[index].setMember("period", to: period)
    }
    if !history.isEmpty { json.setMember("statusHistory", to: .array(history)) }
  }
}
