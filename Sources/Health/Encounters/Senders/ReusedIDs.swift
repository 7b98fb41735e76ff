import QuartetBase
import QuartetJSON

// A system that has restored a backup may give a new call the id of an earlier one. The new version would then replace
// that call, and take over its ambulance. The call's start is the one field that always tells the two apart.
extension DecisionView {
  /// How long after a task's request a corrected start may lie.
  private static let lateStartSeconds: Int64 = 600

  /// Refuses a version of a call that began well after help was requested, or well after the stored call and for another
  /// complaint. Warns of any other new start.
  mutating func requireSameCall(_ staged: Staged) throws(DecisionStop) {
    guard let new = R4.Encounter(json: staged.body), let old = staged.before.flatMap({ R4.Encounter(json: $0.body) }),
      new.json["period"]?["start"] != old.json["period"]?["start"],
      new.start == nil || new.start != old.start
    else { return }
    let about: [String] = ["\(staged.type)/\(staged.id)"]
    try requireSameCall(new, as: old, staged.id, keepsEnd: false)
    let text: String =
      "the start of the call has changed. If this is another call, it has replaced the first: "
      + "send the earlier version from '_history' again, and use a new id"
    warnings.append(EncounterWarning(.contradiction, text, about: about))
  }

  /// - Parameter keepsEnd: whether the stored end stays, so that the new version cannot move the whole call.
  mutating func requireSameCall(_ new: R4.Encounter, as old: R4.Encounter, _ id: ResourceID, keepsEnd: Bool)
    throws(DecisionStop)
  {
    guard let before = old.toldStart.earliest, let after = new.toldStart.earliest, after > before else { return }
    func refusal(_ cause: String) -> DecisionStop {
      let text: String =
        "the stored call \(cause) before this version's start, so this seems to be "
        + "another call: use a new id for a new call, or resend the stored start"
      return .refused(EncounterError(.anothersRecord, text, about: ["\(R4.Encounter.type)/\(id)"]))
    }
    if old.status != .planned, after.seconds(since: before) > Self.lateStartSeconds, !old.json.complaint.isEmpty,
      !new.json.complaint.isEmpty, old.json.complaint != new.json.complaint
    {
      throw refusal("has another complaint, and began well")
    }
    if keepsEnd, let end = old.end, after > end { throw refusal("ended") }
    for requested in try requestTimes(ofOpenTasksIn: id) {
      let wasBefore: Bool = before.seconds(since: requested) <= Self.clockSlackSeconds
      if wasBefore, after.seconds(since: requested) > Self.lateStartSeconds {
        throw refusal("has an open task that was requested")
      }
    }
  }

  /// For a task that was handed over, the time is that of the original.
  private mutating func requestTimes(ofOpenTasksIn call: ResourceID) throws(DecisionStop) -> [Instant] {
    var times: [Instant] = []
    for entry in try sharedRow(from: row(Keys.openWork(call))).entries where try !openTasks(among: [entry]).isEmpty {
      guard let id = ResourceID(entry.id, at: home),
        let time = try loadUnlessDamaged(R4.Task.self, id)?.resource.json["authoredOn"]?.instant
      else { continue }
      times.append(time)
    }
    return times
  }
}
