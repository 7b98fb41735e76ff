import QuartetBase
import QuartetJSON

// A call's report is its message to the patient's practice.
extension DecisionView {
  /// The most versions of a call that are searched for its report. Each adds three conditions to the transaction.
  private static let reportVersionsMax: Int = 24

  /// Brings a corrected call's report up to date, and returns the message that this queues.
  mutating func correctReport(of call: Loaded<R4.Encounter>) throws(DecisionStop) -> VersionedID? {
    func warn(_ code: EncounterWarning.Code, _ cause: String, _ about: String) {
      let text: String = "no correction was queued, because \(cause): tell any practice that knows of the call"
      warnings.append(EncounterWarning(code, text, about: [about]))
    }
    guard let last = try latestReport(of: call.id) else {
      warn(.unchecked, "the call's message to the practice was not found", call.reference)
      return nil
    }
    guard last.resource.status != .notDone else { return nil }
    // The recipients are the practices of the patient for whom the message was queued, and must not learn of another.
    guard try firstPatient(of: last) == call.resource.patient else {
      warn(.notMoved, "the call was linked to another patient after its message was queued", last.reference)
      return nil
    }
    guard last.resource.status != .stopped else {
      warn(.superseded, "the call's message was given up", last.reference)
      return nil
    }
    var next: R4.Communication = R4.Communication(
      .postEvent, about: .reference(R4.Encounter.type, call.id), encounter: call.id,
      patient: call.resource.json["subject"],
      recipients: last.resource.json.elements("recipient").compactMap(\.organisationCode), at: at)
    // A message that was put back has been claimed, and may have arrived although its sender saw a failure.
    if last.resource.lease != nil || last.resource.topic != nil { next.setTopic(.correctEncounter) }
    if last.resource.status == .preparation {
      var replaced: R4.Communication = last.resource
      replaced.setStatus(.stopped, reason: "its encounter was corrected, and another message replaces it")
      try update(last, replaced)
    }
    return try createInMinute(next, role: "message")
  }

  /// Finds the latest report through the call's history. The request that queues a report also writes a version of the
  /// call, and the message's id is derived from that request's.
  private mutating func latestReport(of call: ResourceID) throws(DecisionStop) -> Loaded<R4.Communication>? {
    var head: ResourceHead? = try stored(R4.Encounter.type, call)?.head
    for _ in 0..<Self.reportVersionsMax {
      guard let version = head else { break }
      // Releases before 0.3.0 used the second form.
      let ids: [ResourceID] = [
        ResourceID(home: home, inMinuteOf: version.request, role: "message"),
        ResourceID(home: home, request: version.request, role: "message"),
      ]
      try need(ids.map { Keys.head(R4.Communication.type, $0) })
      for id in ids where try row(Keys.head(R4.Communication.type, id)) != nil {
        return try require(R4.Communication.self, id)
      }
      guard version.version > 1 else { break }
      head = try row(Keys.oldHead(R4.Encounter.type, call, version.version - 1)).flatMap { ResourceHead($0) }
    }
    return nil
  }

  private mutating func firstPatient(of message: Loaded<R4.Communication>) throws(DecisionStop) -> ResourceID? {
    var first: JSONValue? = message.resource.json
    if message.version > 1 {
      first = try row(Keys.oldBody(R4.Communication.type, message.id, 1)).flatMap { try? JSONValue(parsing: $0) }
    }
    return first?["subject"]?.referenced(R4.Patient.type)
  }
}
