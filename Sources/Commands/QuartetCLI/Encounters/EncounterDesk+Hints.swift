import QuartetBase
import QuartetEncounters
import QuartetIdentifiers

/// Adds a next step to errors that come from a wrong id, or from a command that the resource's status does not allow.
///
/// All generated ids look alike, so people give a call's id where its task's is needed. A bare "no such Task" would
/// suggest that the task is lost. The hints give no patient's details, because this lookup is not in the access log.
extension EncounterDesk {
  private static let typesWithIDArguments: [String] = [
    R4.Encounter.type, R4.Patient.type, R4.Task.type, R4.MedicationRequest.type, R4.Appointment.type, R4.Slot.type,
    R4.AllergyIntolerance.type,
  ]

  /// Extends a not-found failure with a hint such as "That id belongs to Encounter/ID", if a resource of another type
  /// has the missing id, or else with the command that lists such ids. Lookups that fail are ignored.
  func namingActualType(in failure: CommandFailure) async -> CommandFailure {
    guard let parts = failure.resources.first?.split(separator: "/"), parts.count == 2,
      let id = ResourceID(String(parts[1]))
    else { return failure }
    let listing: String? = listingHint(for: String(parts[0]))
    guard id.home != nil else { return adding(listing, to: failure) }
    for type in Self.typesWithIDArguments where type != parts[0] {
      guard let found = try? await store.within(.seconds(1)).current(type, id) else { continue }
      let named: CommandFailure = failure.adding("That id belongs to \(type)/\(id)")
      if type == R4.Patient.type {
        return named.adding("'quartet encounter list --patient \(id)' lists the patient's encounters")
      }
      guard let call = type == R4.Encounter.type ? id : R4.Task(json: found.json)?.encounter else {
        return adding(listing, to: named)
      }
      return named.adding("'quartet encounter show \(call)' lists the call's patient, tasks and orders")
    }
    return adding(listing, to: failure)
  }

  /// Appends `hint` to the failure's message, except under `--json`.
  func adding(_ hint: String?, to failure: CommandFailure) -> CommandFailure {
    guard let hint, !invocation.isJSON else { return failure }
    return failure.adding(hint)
  }

  /// Names the command that prints the ids of resources of `type`.
  func listingHint(for type: String) -> String? {
    switch type {
    case R4.Encounter.type: return "'quartet encounter list --open NATION/ODS' lists the ids of open encounters"
    case R4.Patient.type: return "'quartet patient find NUMBER' or 'quartet patient match' prints a patient's id"
    case R4.Task.type:
      if invocation.command.path.first == "callback" {
        return "'quartet callback list NATION/ODS' lists waiting callbacks"
      }
      return "'quartet dispatch units NATION/ODS' shows which unit is on which task, and "
        + "'quartet dispatch list NATION/ODS' lists the tasks that wait for 'quartet encounter allocate'"
    case R4.MedicationRequest.type: return "'quartet prescription list ODS' lists the ids of a pharmacy's items"
    case R4.MedicationDispense.type: return "'quartet prescription status NUMBER' lists the ids of dispenses"
    case R4.Appointment.type: return "'quartet appointment list DOS-ID --nation NATION' lists the ids of bookings"
    case R4.Slot.type: return "'quartet appointment search DOS-ID --nation NATION' lists the ids of free slots"
    case R4.AllergyIntolerance.type: return "'quartet allergy list PATIENT' lists the ids of a patient's allergies"
    case R4.Communication.type: return "'quartet outbox list --nation NATION' lists the ids of messages that are due"
    default: return nil
    }
  }

  /// Suggests what to do after a refusal. One error code covers several causes, so each hint must hold for all of them.
  func nextStep(after failure: CommandFailure) -> String? {
    let group: String = invocation.command.path.first ?? ""
    let name: String = invocation.command.path.last ?? ""
    if failure.code == EncounterError.Code.conflict.name, group == "dispatch", name == "reject" {
      return "'quartet dispatch units NATION/ODS' shows which unit is on which task"
    }
    if failure.code == EncounterError.Code.invariant.name, name == "allocate" {
      return
        "'quartet dispatch units NATION/ODS' lists the busy units. To divert one, use 'quartet dispatch reject'. Enter a finished job from paper once the unit is clear"
    }
    if failure.resources.contains(where: { $0.hasPrefix("\(R4.Task.type)/") }), group == "encounter",
      ["close", "cancel", "entered-in-error"].contains(name)
    {
      return "End an ambulance task with 'quartet dispatch unit TASK --unit CALLSIGN --status clear' or "
        + "'quartet dispatch stand-down TASK --reason TEXT', and a callback with 'quartet callback complete' or 'cancel'"
    }
    guard failure.code == EncounterError.Code.invalidTransition.name else { return nil }
    switch (group, name) {
    case ("encounter", "reopen"), ("encounter", "close"), ("encounter", "cancel"), ("encounter", "entered-in-error"):
      return "'quartet encounter show ENCOUNTER' shows the call's status, tasks and orders"
    case ("encounter", "book"):
      return "'quartet encounter show ENCOUNTER' shows the call's status and bookings"
    case ("dispatch", "release"): return "Only a task claimed with 'quartet dispatch claim' can be released"
    case ("dispatch", "move"):
      return "Only a waiting task can be moved: 'quartet dispatch reject' requeues one that has a unit"
    case ("dispatch", _), ("encounter", "allocate"):
      return "'quartet dispatch units NATION/ODS' shows the units on each task. "
        + "If the task has ended and an ambulance is still needed, use 'quartet encounter dispatch'"
    case ("encounter", _), ("callback", "request"):
      return "If the call is finished or cancelled, 'quartet encounter reopen ENCOUNTER' continues it under a new id"
    case ("callback", "complete"), ("callback", "put-back"):
      return "A waiting callback needs 'quartet callback claim' first. "
        + "If it has ended, 'quartet callback request' makes a new one"
    case ("callback", _): return "If the callback has ended, 'quartet callback request' makes a new one"
    case ("appointment", "withdraw"): return listingHint(for: R4.Slot.type)
    case ("appointment", "seen"): return "If the arrival is not recorded yet, run 'quartet appointment arrived' first"
    case ("appointment", _): return "If the patient needs a new booking, use 'quartet encounter book'"
    case ("prescription", "void"): return listingHint(for: R4.MedicationDispense.type)
    case ("prescription", "cancel"), ("prescription", "cancel-item"):
      return "An item that has ended cannot be cancelled. If it was dispensed, contact the pharmacy and the patient. "
        + "'quartet encounter prescribe' issues a new one"
    case ("prescription", _):
      return "'quartet prescription status NUMBER' lists items and dispenses. If a dispense was recorded by mistake, "
        + "use 'quartet prescription void'; for a new item, 'quartet encounter prescribe'"
    case ("outbox", "acknowledge"), ("outbox", "put-back"):
      return "A waiting message needs 'quartet outbox claim' first; 'quartet outbox list --nation NATION' lists them"
    case ("outbox", _): return listingHint(for: R4.Communication.type)
    default: return nil
    }
  }

  /// Returns a hint if `word` is a patient's or a prescription's number, and nil otherwise.
  static func hint(forNumber word: String) -> String? {
    if (try? PatientNumber(word)) != nil {
      return "That is a patient's number, not an id: 'quartet patient find NUMBER' prints the patient's id"
    }
    guard (try? PrescriptionNumber(word)) != nil else { return nil }
    return "That is a prescription's number, not an id: 'quartet prescription status NUMBER' prints its items' ids"
  }
}
