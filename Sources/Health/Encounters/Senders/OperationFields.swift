import QuartetBase
import QuartetJSON

/// A field of a sender's visit that an operation can set. Once one has, the sender's later versions leave it as it is.
enum OperationField: String, CaseIterable {
  case status, priority, serviceProvider, reasonCode, participant, outcome
  case start = "period.start"
  case end = "period.end"

  /// The extension in which a sender's version lists these fields. Without it, the next version would need the visit's
  /// whole history to find them.
  fileprivate static let url: String = Vocabulary.extensionBase + "set-by-operation"

  fileprivate func value(in visit: R4.Encounter) -> JSONValue? {
    switch self {
    case .start: visit.json["period"]?["start"]
    case .end: visit.json["period"]?["end"]
    case .outcome: visit.outcome
    default: visit.json[rawValue]
    }
  }

  /// - Parameter sent: the sender's last version, or nil if that is too far back in the history.
  fileprivate func hasChanged(in stored: R4.Encounter, since sent: R4.Encounter?) -> Bool {
    guard let sent else { return stored.correctionReason != nil || ![.participant, .start].contains(self) }
    if value(in: stored) != value(in: sent) { return true }
    // An operation may have set the value that the field already had, or have come back to it.
    if self == .priority { return stored.disposition != sent.disposition }
    return self == .status && stored.json.elements("statusHistory").count != sent.json.elements("statusHistory").count
  }

  fileprivate func copy(from stored: R4.Encounter, to visit: inout R4.Encounter) {
    switch self {
    case .start: visit.setPeriod("start", to: value(in: stored))
    case .end: visit.setPeriod("end", to: value(in: stored))
    case .outcome: visit.json.setExtension(Vocabulary.outcome, "valueCodeableConcept", stored.outcome)
    default: visit.json.setMember(rawValue, to: value(in: stored))
    }
    guard self == .status else { return }
    visit.json.setMember("statusHistory", to: stored.json["statusHistory"])
    Self.end.copy(from: stored, to: &visit)
  }
}

extension R4.Encounter {
  fileprivate static let sentPriorityURL: String = Vocabulary.extensionBase + "sent-priority"
  fileprivate static let sentComplaintURL: String = Vocabulary.extensionBase + "sent-complaint"

  /// In a version that a sender wrote, its own priority and complaint, even if the visit has kept an operation's.
  var sentPriority: JSONValue? { json.extension(Self.sentPriorityURL)?["valueCodeableConcept"] ?? json["priority"] }
  var sentComplaint: String { json.extension(Self.sentComplaintURL)?["valueString"]?.string ?? json.complaint }

  /// Keeps the sender's values, so that its next version shows whether it has changed them.
  fileprivate mutating func remember(_ sent: R4.Encounter) {
    if let priority = sent.json["priority"], priority != json["priority"] {
      json.setExtension(Self.sentPriorityURL, "valueCodeableConcept", priority)
    }
    if let complaint = sent.json.complaint.unlessBlank, complaint != json.complaint {
      json.setExtension(Self.sentComplaintURL, "valueString", .string(complaint))
    }
  }
}

extension JSONValue {
  /// The fields that this version of a visit has kept for operations.
  var operationFields: [OperationField] {
    elements("extension").filter { $0["url"]?.string == OperationField.url }.compactMap {
      OperationField(rawValue: $0["valueCode"]?.string ?? "")
    }
  }

  var withoutOperationFields: JSONValue {
    guard !operationFields.isEmpty else { return self }
    var json: JSONValue = self
    let marks: [String?] = [OperationField.url, R4.Encounter.sentPriorityURL, R4.Encounter.sentComplaintURL]
    json.setExtensions(elements("extension").filter { !marks.contains($0["url"]?.string) })
    return json
  }

  fileprivate mutating func setExtensions(_ all: [JSONValue]) {
    setMember("extension", to: all.isEmpty ? Optional.none : .array(all))
  }
}

extension DecisionView {
  /// Returns a sender's new version of a visit that operations have changed. It keeps what they have set, and warns of
  /// each value that is therefore not stored as it was sent.
  ///
  /// - Parameters:
  ///   - last: the sender's last version, if it is known.
  ///   - isAlone: whether the request has no other entry.
  mutating func visit(
    _ entry: ReceiveResources.Entry, after before: StoredResource, lastSent last: JSONValue?, isAlone: Bool
  )
    throws(DecisionStop) -> JSONValue
  {
    guard let sent = R4.Encounter(json: entry.json), let stored = R4.Encounter(json: before.body) else {
      return entry.json
    }
    let previous: R4.Encounter? = last.flatMap { R4.Encounter(json: $0) }
    let fields: [OperationField] = OperationField.allCases.filter {
      before.body.operationFields.contains($0) || $0.hasChanged(in: stored, since: previous)
    }
    try requireSameCall(sent, as: stored, entry.record, keepsEnd: fields.contains(.status))
    // A sender that ends its visit must learn that it is still open, and standard FHIR clients do not show warnings. In a
    // larger transaction a refusal would block the other entries, so there the warning must do.
    if isAlone, fields.contains(.status), sent.status?.isTerminal == true, stored.status?.isTerminal == false {
      let text: String =
        "the visit was not replaced, because an operation has set its status: end it with $closeEncounter or $cancelEncounter"
      throw .refused(EncounterError(.notOwner, text, about: [entry.reference]))
    }
    var visit: R4.Encounter = sent
    for field in fields { field.copy(from: stored, to: &visit) }
    if fields.contains(.status), visit.json["period"] != stored.json["period"] { visit.fitStatusHistoryToPeriod() }
    let marks: [JSONValue] = fields.map { ["url": .string(OperationField.url), "valueCode": .string($0.rawValue)] }
    let extensions: [JSONValue] =
      visit.json.elements("extension").filter { !$0.isQuartetExtension }
      + before.body.withoutOperationFields.elements("extension").filter(\.isQuartetExtension) + marks
    visit.json.setExtensions(extensions)
    visit.remember(sent)
    if visit.repeatCaller == .yes { visit.raiseToCallback() }
    // The history of statuses follows the period, so a copy that the sender has read back is not a request to set it.
    var stated: JSONValue = entry.json
    if stated["statusHistory"] == before.body["statusHistory"] { stated.setMember("statusHistory", to: nil) }
    warnOfReplaced(
      in: stated, by: visit.json, at: entry.type, of: VersionedID(type: entry.type, id: entry.record, version: 1))
    return visit.json.withSortedMembers == before.body.withSortedMembers ? before.body : visit.json
  }
}
