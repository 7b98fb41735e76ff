import QuartetBase

// Checks for cross-nation requests (handovers, rebookings and merges) that were left unfinished.
extension RowCheck {
  /// Collects a resource's stored intent, so that its request can be completed or rolled back. Also detects requests
  /// left unfinished by older library versions, which stored no intent.
  mutating func checkBorders(_ name: ResourceName, _ head: ResourceHead, _ facts: CheckedFields) {
    if let intent = facts.intent {
      found.unfinished.append(Unfinished(type: name.type, id: name.id, intent: intent))
      return note(name, "a cross-nation request is only partly completed")
    }
    // Skip a resource that changed in the last minute, because its request may still be in progress.
    guard !head.isImported, now.seconds(since: head.at) >= BorderIntent.patience else { return }
    switch name.type {
    case R4.Task.type: checkOriginalTaskEnded(name, facts)
    case R4.Appointment.type: checkBookedTwice(name, facts)
    case R4.Patient.type: checkMergeCompleted(name, facts)
    default: break
    }
  }

  private mutating func note(_ name: ResourceName, _ message: String, _ others: [String] = []) {
    let rule = [R4.Task.type: 4, R4.Appointment.type: 2][name.type] ?? 10
    report(rule, message, name, others, isNote: true)
  }

  /// Reports a handover that did not end the original task, so that both tasks are open or completed. Two services
  /// would then send, or have sent, an ambulance.
  private mutating func checkOriginalTaskEnded(_ name: ResourceName, _ facts: CheckedFields) {
    func isAnswered(_ facts: CheckedFields) -> Bool {
      let status = facts.status.flatMap { TaskStatus(rawValue: $0) }
      return status?.isOpen == true || status == .completed
    }
    guard facts.kind == .dispatch, isAnswered(facts), let id = facts.origin, let home = id.home, home != nation,
      let origin = self.facts(name.type, id), origin.successor != name.id, isAnswered(origin)
    else { return }
    report(
      4, "a handover created this task, but did not cancel the original task: stand down the one that is not needed",
      name,
      ["\(name.type)/\(id)"])
  }

  /// Reports a booking that was moved to another nation, but whose old appointment still holds its slot.
  ///
  /// The new appointment does not name the old one. To find it, this tries each appointment of the call as the argument
  /// of `CreateReplacementBooking`, and compares the digest with the one recorded for the request that created the new
  /// appointment.
  private mutating func checkBookedTwice(_ name: ResourceName, _ facts: CheckedFields) {
    guard let first = versionHead(name, 1), let record = rows.record(first.request, of: nation),
      record.operation == CreateReplacementBooking.name, facts.status == AppointmentStatus.booked.rawValue,
      let slot = facts.slot,
      let encounter = facts.encounter
    else { return }
    for nation in Nation.allCases {
      for key in rows.keys(Keys.ofEncounter(encounter, name.type), of: nation) {
        guard let id = key.lastPart.flatMap({ ResourceID($0, at: nation) }), id != name.id,
          ArgumentDigest.of(CreateReplacementBooking(origin: id, slot: slot)) == record.arguments,
          let other = rows.body(ResourceName(type: name.type, id: id), of: nation)?.facts, other.intent == nil,
          other.status == AppointmentStatus.booked.rawValue
        else { continue }
        note(
          name, "a booking was moved, but the old appointment still holds its slot: cancel one of the two",
          ["\(name.type)/\(id)"])
      }
    }
  }

  /// Reports an incomplete merge: this record says that it replaces another nation's record, which shows no sign of the
  /// merge.
  private mutating func checkMergeCompleted(_ name: ResourceName, _ facts: CheckedFields) {
    for id in facts.replaced {
      guard let home = id.home, home != nation, let other = self.facts(name.type, id), other.successor == nil,
        other.intent == nil
      else { continue }
      note(
        name, "a merge of another patient record into this one is unfinished: merge the two again",
        ["\(name.type)/\(id)"])
    }
  }
}
