import QuartetBase
import QuartetEncounters
import QuartetIdentifiers

/// Explains a `not-found` error that comes from the wrong kind of id.
///
/// All generated ids look alike, so people give a call's id where its task's is needed. A bare "no such Task" would
/// suggest that the task is lost. The hints give no patient's details, because this lookup is not in the access log.
extension EncounterDesk {
  private static let typesWithIDArguments: [String] = [
    R4.Encounter.type, R4.Patient.type, R4.Task.type, R4.MedicationRequest.type, R4.Appointment.type, R4.Slot.type,
    R4.AllergyIntolerance.type,
  ]

  /// Extends a not-found failure with a hint such as "That id belongs to Encounter/ID", if a resource of another type
  /// has the missing id. Lookups that fail are ignored.
  func namingActualType(in failure: CommandFailure) async -> CommandFailure {
    guard let parts = failure.missingResource?.split(separator: "/"), parts.count == 2,
      let id = ResourceID(String(parts[1])), id.home != nil
    else { return failure }
    for type in Self.typesWithIDArguments where type != parts[0] {
      guard let found = try? await store.current(type, id, timeout: .seconds(1)) else { continue }
      let named: CommandFailure = failure.adding("That id belongs to \(type)/\(id)")
      if type == R4.Patient.type {
        return named.adding("'quartet encounter list --patient \(id)' lists the patient's encounters")
      }
      guard let call = type == R4.Encounter.type ? id : R4.Task(json: found.json)?.encounter else { return named }
      return named.adding("'quartet encounter show \(call)' lists the call's patient, tasks and orders")
    }
    return failure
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
