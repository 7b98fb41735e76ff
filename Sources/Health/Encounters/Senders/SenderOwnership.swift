import QuartetBase
import QuartetJSON

/// Whether a sender may replace a stored resource, as determined from who wrote its versions.
enum SenderOwnership {
  case replaceable
  /// The sender created the resource, but replacing it would lose somebody else's later change. `sent` is the sender's
  /// last version, if known.
  case changed(sent: JSONValue?)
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
  ]
  /// Operations that edit the stored version of a resource.
  ///
  /// If the sender itself made such an edit, the ownership check goes on to the earlier versions, to look for changes
  /// by other callers. The sender edited Quartet's copy, so the copy in its own system may still lack those changes,
  /// and would overwrite them.
  private static let amendments: Set<String> = [AmendPatient.name, ReviseFinding.name]
  private static let versionsMax: UInt64 = 16

  mutating func ownership(of type: String, _ id: ResourceID, _ current: ResourceHead, by sender: ResourceSender)
    throws(DecisionStop) -> SenderOwnership
  {
    guard try writer(ofVersion: 1, type, id, current).map(sender.hasSent) == true else { return .foreign }
    if type == R4.Encounter.type, !current.isImported { return .call }
    var isChanged: Bool = false
    for version in (1...current.version).suffix(Int(Self.versionsMax)).reversed() {
      guard let record = try writer(ofVersion: version, type, id, current) else { break }
      if sender.hasSent(record) {
        guard isChanged else { return .replaceable }
        return .changed(sent: try row(Keys.oldBody(type, id, version)).flatMap { try? JSONValue(parsing: $0) })
      }
      let isOwnAmendment: Bool = sender.hasMade(record) && Self.amendments.contains(record.operation)
      if !isOwnAmendment, !Self.preserved.contains(record.operation) { isChanged = true }
    }
    return .changed(sent: Optional.none)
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
