import QuartetEncounters
import QuartetJSON

extension EncounterCommands {
  static let book = DeskCommand(
    "book", "Book a slot",
    discussion: """
      The slot becomes busy and the appointment booked in one transaction. A slot that is not free is refused. Find slots \
      with 'quartet appointment search'.
      """,
    arguments: [ArgumentSpec("SLOT", "The slot's id.")],
    options: [
      OptionSpec("--encounter", "ID", "The encounter that it is for."),
      OptionSpec("--patient", "ID", "The patient, if there is no encounter."),
      DeskWords.despiteDeath,
    ] + DeskWords.writing,
    examples: [.init("quartet encounter book SLOT --encounter ID", "Prints the appointment's id.")],
    work: { try await $0.book() })
}

extension EncounterDesk {
  fileprivate func book() async throws -> ExitCode {
    let slot = try await resource(R4.Slot.type, invocation.required(0), called: "SLOT")
    let encounter = try await resource(R4.Encounter.type, option: "--encounter")
    let patient = try await resource(R4.Patient.type, option: "--patient")
    guard encounter != nil || patient != nil else {
      throw CommandFailure.usage("a booking needs a patient: specify --encounter, --patient or both")
    }
    var booking = BookAppointment(slot, for: encounter, patient: patient)
    if invocation.has("--despite-death") { booking.despiteDeath = true }
    let booked = try await perform(booking)
    report(booked, [JSONMember("appointment", booked.result.json)], ["\(booked.result.id)"])
    return .ok
  }
}
