import QuartetBase
import QuartetJSON

// A call's report is its message to the patient's practice.
extension DecisionView {
  /// The most versions of a call that are searched for its report. Each adds four conditions to the transaction.
  private static let reportVersionsMax: Int = 24

  func requireRecipients(_ codes: [String], at path: String) throws(DecisionStop) {
    try require(
      !codes.isEmpty && codes.allSatisfy(Service.isCode), path, "give at least one recipient, each as an ODS code")
  }

  /// Returns whether the call's latest report is for these practices, and still waits without ever having been claimed.
  mutating func isWaiting(_ call: Loaded<R4.Encounter>, to recipients: [String]) throws(DecisionStop) -> Bool {
    guard let last = try latestReport(of: call.id), last.resource.status == .preparation, last.resource.lease == nil
    else {
      return false
    }
    return try firstPatient(of: last) == call.resource.patient && last.resource.recipients == recipients.map(codeText)
  }

  /// Brings a corrected call's report up to date, and returns the message that this queues.
  /// - Parameter named: the recipients, or nil for those of the latest report.
  mutating func correctReport(of call: Loaded<R4.Encounter>, to named: [String]? = nil) throws(DecisionStop)
    -> VersionedID?
  {
    let last: Loaded<R4.Communication>? = try latestReport(of: call.id)
    guard let recipients = try named == nil ? recipients(of: last, about: call) : named else { return nil }
    var next: R4.Communication = R4.Communication(
      .postEvent, about: .reference(R4.Encounter.type, call.id), encounter: call.id,
      patient: call.resource.json["subject"], recipients: recipients, at: at)
    // A message that was put back has been claimed, and may have arrived although its sender saw a failure.
    if let last, last.resource.lease != nil || last.resource.topic != nil {
      let dropped: [String] = last.resource.recipients.filter { !next.recipients.contains($0) }
      if dropped.count < last.resource.recipients.count { next.setTopic(.correctEncounter) }
      if !dropped.isEmpty {
        let text: String =
          "\(dropped.joined(separator: ", ")) may have had a message about the call: tell them to disregard it"
        warnings.append(EncounterWarning(.superseded, text, about: [last.reference]))
      }
    }
    if let last, last.resource.status == .preparation {
      var replaced: R4.Communication = last.resource
      replaced.setStatus(.stopped, reason: "its encounter was corrected, and another message replaces it")
      try update(last, replaced)
    }
    // A sender's transaction can correct several calls.
    let isFirst: Bool = !staged.contains { $0.id == ResourceID(home: home, inMinuteOf: request.id, role: "message") }
    return try createInMinute(next, role: isFirst ? "message" : "message \(call.id)")
  }

  /// Returns the recipients of a correction of `last`, or nil if there are none.
  private mutating func recipients(of last: Loaded<R4.Communication>?, about call: Loaded<R4.Encounter>)
    throws(DecisionStop) -> [String]?
  {
    func warn(_ code: EncounterWarning.Code, _ cause: String, _ about: String) -> [String]? {
      let text: String = "no correction was queued, because \(cause): correct the call again, and name the practice"
      warnings.append(EncounterWarning(code, text, about: [about]))
      return nil
    }
    guard let last else { return warn(.unchecked, "the call's message to the practice was not found", call.reference) }
    guard last.resource.status != .notDone else { return nil }
    // The recipients are the practices of the patient for whom the message was queued, and must not learn of another.
    guard try firstPatient(of: last) == call.resource.patient else {
      return warn(.notMoved, "the call was linked to another patient after its message was queued", last.reference)
    }
    guard last.resource.status != .stopped else {
      return warn(.superseded, "the call's message was given up", last.reference)
    }
    return last.resource.recipients
  }

  /// Returns whether a message to the practice was ever queued or suppressed for the call.
  mutating func hasReport(_ call: ResourceID) throws(DecisionStop) -> Bool { try latestReport(of: call) != nil }

  /// Finds the latest report through the call's history. The request that queues a report also writes a version of the
  /// call, and the message's id is derived from that request's.
  private mutating func latestReport(of call: ResourceID) throws(DecisionStop) -> Loaded<R4.Communication>? {
    var head: ResourceHead? = try stored(R4.Encounter.type, call)?.head
    for _ in 0..<Self.reportVersionsMax {
      guard let version = head else { break }
      // Releases before 0.3.0 used the last form.
      let ids: [ResourceID] = [
        ResourceID(home: home, inMinuteOf: version.request, role: "message \(call)"),
        ResourceID(home: home, inMinuteOf: version.request, role: "message"),
        ResourceID(home: home, request: version.request, role: "message"),
      ]
      try need(ids.map { Keys.head(R4.Communication.type, $0) })
      for id in ids where try row(Keys.head(R4.Communication.type, id)) != nil {
        let message: Loaded<R4.Communication> = try require(R4.Communication.self, id)
        if message.resource.encounter == call { return message }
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
