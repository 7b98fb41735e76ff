import QuartetBase
import QuartetIdentifiers
import QuartetJSON

/// Whether a sender may replace a stored resource, as determined from who wrote its versions.
enum SenderOwnership {
  case replaceable
  /// The sender may replace the resource, but amended it at this time. `sent` is its last version before that.
  case amended(at: Instant, sent: JSONValue?)
  /// The sender created the resource, but replacing it would lose somebody else's later change. `sent` is the sender's
  /// last version, if known.
  case changed(sent: JSONValue?)
  /// The resource is the sender's visit, and operations have changed it. `sent` is as above.
  case operatedOn(sent: JSONValue?)
  /// The resource is an encounter that the sender's POST opened as a call, so Quartet's operations manage its status.
  case call
  /// The sender did not create the resource.
  case foreign
}

extension DecisionView {
  /// Normally a sender cannot replace its resource once an operation has changed it, because that change would be lost.
  /// These operations are exempt: their changes are carried over to the sender's next version, or that version is
  /// refused for contradicting them.
  private static let preserved: Set<String> = [
    MergePatients.name, AnnounceMerge.name, CorrectNumber.name, LinkPatient.name, RelinkResource.name,
    FinishPatientCopy.name,
  ]
  /// Operations that edit the stored version of a resource.
  ///
  /// If the sender itself made such an edit, the ownership check goes on to the earlier versions, to look for changes
  /// by other callers. The sender edited Quartet's copy, so the copy in its own system may still lack those changes,
  /// and would overwrite them.
  private static let amendments: Set<String> = [AmendPatient.name, ReviseFinding.name]
  private static let versionsMax: UInt64 = 16

  /// Returns the version to store in place of `before`, or nil if the entry is skipped with a warning. Refuses a
  /// resource that the sender may not replace.
  ///
  /// - Parameter isAlone: whether the request has no other entry.
  mutating func replacement(
    of before: StoredResource, by entry: ReceiveResources.Entry, from sender: ResourceSender, isAlone: Bool = false
  ) throws(DecisionStop) -> JSONValue? {
    let isAmendable: Bool = ([R4.Patient.type] + SaveResources.findingTypes).contains(entry.type)
    let advice: String =
      "omit this entry, or " + (isAmendable ? ReceiveResources.amendingAdvice : "use a FHIR $operation")
    let cause: String
    switch try ownership(of: entry.type, entry.record, before.head, by: sender) {
    case .amended(let time, let sent) where entry.json.predates(amendmentAt: time, of: sent):
      let text: String = "this version was skipped, because it is older than your amendment of the resource"
      warnings.append(EncounterWarning(.olderVersion, text, about: [entry.reference]))
      return Optional.none
    case .amended(_, let sent?) where entry.type == R4.Patient.type && sent.hasSameContent(as: entry.json):
      warnings.append(.sentBefore(entry.reference))
      return Optional.none
    case .amended(_, let sent) where entry.type == R4.Patient.type:
      try rememberUnlessKnown(sent, of: entry.record, by: sender)
      return try version(received: entry, after: before.body)
    case .replaceable where !before.body.operationFields.isEmpty:
      return try visit(entry, after: before, lastSent: before.body, isAlone: isAlone)
    case .replaceable, .amended: return try version(received: entry, after: before.body)
    // The patient's details are added to the record instead, so that somebody else's correction does not block the request.
    case .changed(let sent) where entry.type == R4.Patient.type && entry.expectedVersion == nil:
      try rememberUnlessKnown(sent, of: entry.record, by: sender)
      return Optional.none
    case _ where entry.type == R4.Patient.type && entry.expectedVersion == nil: return Optional.none
    case .changed(let sent?) where entry.expectedVersion == nil && sent.hasSameContent(as: entry.json),
      .operatedOn(let sent?) where entry.expectedVersion == nil && sent.hasSameContent(as: entry.json):
      warnings.append(.sentBefore(entry.reference))
      return Optional.none
    case .operatedOn(let sent): return try visit(entry, after: before, lastSent: sent, isAlone: isAlone)
    case .changed: cause = "an operation or another caller has changed it: \(advice)"
    case .foreign: cause = "it was not originally sent by this caller: \(advice)"
    case .call:
      cause =
        "it was created by POST, so Quartet manages it as a call: end the call with $closeEncounter. "
        + "To manage an encounter yourself, create it with PUT"
    }
    throw .refused(
      EncounterError(.notOwner, "the resource was not replaced, because \(cause)", about: [entry.reference]))
  }

  /// Takes the sender's last stored version as its last statement, since creating a patient writes no row for that.
  private mutating func rememberUnlessKnown(_ sent: JSONValue?, of record: ResourceID, by sender: ResourceSender)
    throws(DecisionStop)
  {
    guard let patient = sent.flatMap({ R4.Patient(json: $0) }), try lastStated(of: record, by: sender.source) == nil
    else { return }
    try remember(patient, of: record, by: sender.source)
  }

  /// Warns if an amendment takes a national number from a patient whom another system sent or registered. That system
  /// still has the old number, and nothing tells it.
  mutating func warnOfRenumbering(_ loaded: Loaded<R4.Patient>, to patient: R4.Patient) throws(DecisionStop) {
    let sender = ResourceSender(software: request.agent.software)
    guard !Set(loaded.resource.numbers.map(\.number)).isSubset(of: patient.numbers.map(\.number)),
      let head = try stored(R4.Patient.type, loaded.id)?.head,
      let first = try writer(ofVersion: 1, R4.Patient.type, loaded.id, head), !sender.hasMade(first),
      [StoreResources.name, SaveResources.name, RegisterPatient.name].contains(first.operation),
      try adopter(of: R4.Patient.type, loaded.id) != sender.source
    else { return }
    let text: String =
      "another system sent this patient with the number that you have changed, and its calls and findings stay on this "
      + "record: tell its supplier. If they are another person's, restore the number and register your patient separately"
    warnings.append(EncounterWarning(.contradiction, text, about: [loaded.reference]))
  }

  /// Returns true if the sender's version was skipped as outdated, so that its alerts and identifiers do not count.
  func hasSkippedAsOlder(_ reference: String) -> Bool {
    warnings.contains { $0.code == .olderVersion && $0.about == [reference] }
  }

  private mutating func ownership(of type: String, _ id: ResourceID, _ current: ResourceHead, by sender: ResourceSender)
    throws(DecisionStop) -> SenderOwnership
  {
    guard let first = try writer(ofVersion: 1, type, id, current) else { return .foreign }
    let isAdopted: Bool = !sender.hasSent(first)
    if isAdopted, try adopter(of: type, id) != sender.source { return .foreign }
    if type == R4.Encounter.type, !current.isImported { return .call }
    var isChanged: Bool = false
    var isOperatedVisit: Bool = type == R4.Encounter.type && !current.isHidden
    var amendedAt: Instant?
    for version in (1...current.version).suffix(Int(Self.versionsMax)).reversed() {
      guard let record = try writer(ofVersion: version, type, id, current) else { break }
      // A mere addition is not the sender's copy, so it must not hide an earlier change by somebody else.
      if type == R4.Patient.type, try isAddition(version, of: id, by: record.operation) { continue }
      if sender.hasSent(record) || isAdopted && record.operation == StoreResources.name {
        guard isChanged || amendedAt != nil else { return .replaceable }
        let sent: JSONValue? = try row(Keys.oldBody(type, id, version)).flatMap { try? JSONValue(parsing: $0) }
        guard !isChanged, let amendedAt else { return isOperatedVisit ? .operatedOn(sent: sent) : .changed(sent: sent) }
        return .amended(at: amendedAt, sent: sent)
      }
      if record.operation == StoreResources.name { isOperatedVisit = false }
      let isOwnAmendment: Bool = sender.hasMade(record) && Self.amendments.contains(record.operation)
      if isOwnAmendment { amendedAt = amendedAt ?? record.at }
      if !isOwnAmendment, !Self.preserved.contains(record.operation) { isChanged = true }
    }
    return isOperatedVisit ? .operatedOn(sent: Optional.none) : .changed(sent: Optional.none)
  }

  mutating func adopter(of type: String, _ id: ResourceID) throws(DecisionStop) -> String? {
    try row(secrets.key(of: .adopter(of: type, id))).flatMap { SourceIDMappingRow($0) }?.source
  }

  private mutating func writer(ofVersion version: UInt64, _ type: String, _ id: ResourceID, _ current: ResourceHead)
    throws(DecisionStop) -> RequestRecord?
  {
    var head: ResourceHead? = current
    if version != current.version { head = try row(Keys.oldHead(type, id, version)).flatMap { ResourceHead($0) } }
    guard let request = head?.request, let bytes = try row(Keys.request(request)) else { return nil }
    return RequestRecord(bytes, request: request, home: home)
  }
}

extension EncounterWarning {
  fileprivate static func sentBefore(_ reference: String) -> EncounterWarning {
    let text: String =
      "this version was skipped, because it was sent before, and storing it again would undo a later change to the resource"
    return EncounterWarning(.olderVersion, text, about: [reference])
  }
}

extension JSONValue {
  /// Returns true if this version's `meta.lastUpdated` shows that it was made before an amendment of `sent`. The sender's
  /// clock may be a little behind the cluster's, so within that margin the sender's own times decide.
  fileprivate func predates(amendmentAt amendment: Instant, of sent: JSONValue?) -> Bool {
    guard let time = lastUpdated else { return false }
    // A delayed message may be the only one that reports a death or a restriction, which matters more than the amendment.
    let known: R4.Patient? = sent.flatMap { R4.Patient(json: $0) }
    let bringsAlert: Bool = known.flatMap { R4.Patient(json: self)?.alerts(missingIn: $0).first } != nil
    if !bringsAlert, amendment.seconds(since: time) > DecisionView.clockSlackSeconds { return true }
    guard let sent, let sentTime = sent.lastUpdated else { return false }
    return time < sentTime || time == sentTime && hasSameContent(as: sent)
  }
}
