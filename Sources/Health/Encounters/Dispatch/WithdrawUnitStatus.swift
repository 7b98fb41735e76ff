import QuartetBase
import QuartetJSON

/// Withdraws a status that was entered for a unit by mistake. If it is the unit's current status, the unit returns to
/// its previous one. If it was the task's only arrival, the patient no longer counts as reached.
///
/// A task that has ended stays ended, so `clear` cannot be withdrawn.
public struct WithdrawUnitStatus: EncounterOperation, Decodable {
  public static let name: String = "withdrawUnitStatus"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var task: ResourceID
  public var unit: Unit
  /// Nil withdraws that the unit was sent, with all its times. A unit that is still on an open task needs ``RejectTask``.
  public var status: UnitStatus?

  public init(_ unit: Unit, on task: ResourceID, _ status: UnitStatus?) {
    self.task = task
    self.unit = unit
    self.status = status
  }

  public var home: Nation? { task.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let loaded: Loaded<R4.Task> = try view.task(task, .dispatch)
    guard status != .clear else {
      let text: String =
        "'clear' cannot be withdrawn, because it has freed the unit. If only its time is wrong, enter it again with "
        + "the right time. If the unit is still at work, send it again, after a new request if the task has ended"
      throw .refused(EncounterError(.invalidTransition, text, about: [loaded.reference]))
    }
    guard status != nil || loaded.resource.status?.isOpen != true || loaded.resource.member(unit) == nil else {
      let text: String = "the unit is still on the task: divert it or reject the task for it first"
      throw .refused(EncounterError(.invalidTransition, text, about: [loaded.reference]))
    }
    var attendances: [Attendance] = try view.attendances(on: loaded)
    guard unit.service.nation == view.home,
      let place = attendances.lastIndex(where: { $0.isOf(unit) && $0.times[status] != nil })
    else {
      let text: String =
        "this unit has no status '\(Attendance.name(of: status))' on the task: check the callsign and the status"
      throw .refused(EncounterError(.conflict, text, about: [loaded.reference]))
    }
    let before: Attendance = attendances[place]
    attendances.withdraw(status, at: place)
    var changed: R4.Task = loaded.resource
    changed.add(
      R4.Task.MissedStatus(
        callsign: before.callsign, status: status, at: view.now, service: unit.service.code),
      isWithdrawal: true)
    stepBack(on: &changed, after: before, at: view.at)
    if status == nil, unit.answers(to: changed.clearedUnit) { changed.clearedUnit = nil }
    if before.hasReachedPatient, !attendances.contains(where: \.hasReachedPatient) {
      changed.setNotReached()
      if changed.status == .completed {
        let text: String =
          "the task has ended, and no unit has reached the patient: if an ambulance is still needed, request it again"
        view.warnings.append(EncounterWarning(.notReached, text, about: [loaded.reference]))
      }
    }
    return try view.update(loaded, changed)
  }

  private func stepBack(on task: inout R4.Task, after attendance: Attendance, at now: Instant) {
    guard let status, let member = task.member(unit), member.status == status else { return }
    let previous: UnitStatus? = UnitStatus.allCases.last { $0.order < status.order && attendance.times[$0] != nil }
    if member.callsign == task.lead {
      task.setUnitStatus(previous)
    } else {
      task.setSupporters(task.supporters.map { $0 == member ? .init(callsign: $0.callsign, status: previous) : $0 })
    }
    task.noteStatusTime(of: unit, attendance.times[previous] ?? now)
  }
}
