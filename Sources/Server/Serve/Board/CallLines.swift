import QuartetBase
import QuartetEncounters
import QuartetJSON

extension CallOverview {
  /// Whether anything was prescribed, supplied or booked, or a task was completed.
  var hasCare: Bool {
    let types: Set<String> = [R4.MedicationRequest.type, R4.MedicationDispense.type, R4.Appointment.type]
    return !unreadTypes.isDisjoint(with: types)
      || parts.contains { types.contains($0.type) || R4.Task(json: $0.json)?.status == .completed }
  }

  /// Returns lines of text that describe the call's resources other than `task`, and notes on what could not be read.
  func lines(besides task: ResourceID) -> JSONValue {
    let known = parts.filter { $0.id != task && !$0.json.isEnteredInError }.flatMap(\.lines)
    let kinds = [R4.MedicationRequest.type: "a prescription", R4.Appointment.type: "an appointment"]
    let gaps =
      unreadTypes.subtracting([R4.MedicationDispense.type]).sorted().map {
        "This call has \(kinds[$0] ?? "a \($0)") that you cannot read here."
      }
      + silent.map { "The parts of this call that are stored in '\($0)' could not be read." }
    return [
      "lines": .array(known.map { .string($0.shortened(to: AmendEncounter.textBytesMax)) }),
      "gaps": .array(gaps.map { .string($0) }),
    ]
  }
}
