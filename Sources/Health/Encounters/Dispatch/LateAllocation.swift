import QuartetBase

extension AllocateUnit {
  /// Records when a unit was sent, without putting it on the task. That is right for a request from paper if the unit
  /// has been on the task already or has since been sent to another, or if the task has ended.
  ///
  /// - Returns: nil if the unit is to be put on the task.
  func recordIfPast(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID? {
    guard view.request.isFromPaper, unit.service.nation == view.home else { return nil }
    let loaded: Loaded<R4.Task> = try view.task(task, .dispatch)
    let own: Attendance? = try view.attendances(on: loaded).first {
      $0.isOf(unit) && $0.times[.clear].orLatest > view.at
    }
    if let own {
      let next: Instant? = UnitStatus.allCases.compactMap { own.times[$0] }.min()
      if let next, view.at.seconds(since: next) > DecisionView.clockSlackSeconds {
        let text: String =
          "the unit cannot have been sent at that time, because it had moved on by \(next): check the time"
        throw .refused(EncounterError(.invalidTransition, text, about: [loaded.reference]))
      }
    } else {
      guard loaded.resource.service == unit.service.code, try isPastJob(loaded.resource, &view) else { return nil }
      let text: String =
        "this was recorded as a past job, and the unit was not put on the task. "
        + "The task stays open until you enter the unit's arrival and 'clear' with their times"
      if loaded.resource.status?.isQueued == true {
        view.warnings.append(EncounterWarning(.taskStands, text, about: [loaded.reference]))
      }
    }
    var changed: R4.Task = loaded.resource
    changed.add(
      R4.Task.MissedStatus(callsign: own?.callsign ?? unit.callsign, at: view.at, service: unit.service.code))
    if let member = changed.member(unit), member.status == nil, own?.times[.clear] == nil {
      changed.noteStatusTime(of: unit, view.at)
    }
    return try view.update(loaded, changed)
  }

  private func isPastJob(_ job: R4.Task, _ view: inout DecisionView) throws(DecisionStop) -> Bool {
    guard job.status?.isOpen == true else { return job.successor == nil && view.at < job.changed.orEarliest }
    // The unit that this one supports was entered as a past job, so the task has no leading unit.
    if part == .support, job.lead == nil, job.missedStatuses.contains(where: { $0.status == nil }) { return true }
    return try (presentAttendance(&view)?.times[nil]).orEarliest > view.at
  }

  /// Returns the unit's attendance on the task that it is on now.
  private func presentAttendance(_ view: inout DecisionView) throws(DecisionStop) -> Attendance? {
    for spelling in unit.spellings {
      guard let holder = try view.row(Keys.task(ofUnit: spelling, service: unit.service.code)),
        let id = LocalReference(String(decoding: holder, as: UTF8.self))?.id, id.text != task.text
      else { continue }
      return try view.attendances(on: view.require(R4.Task.self, id)).last { $0.isOf(unit) }
    }
    return nil
  }
}
