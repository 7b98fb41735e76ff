import QuartetEncounters
import QuartetJSON

extension EncounterCommands {
  static let book = DeskCommand(
    "book", "Book a slot, or cancel a booking",
    discussion: """
      The slot becomes busy and the appointment booked in one transaction. A slot that is not free is refused. Find slots \
      with 'quartet encounter list --slots'.
      """,
    arguments: [ArgumentSpec("SLOT", "The slot's id; with --cancel the appointment's.")],
    options: [
      OptionSpec("--encounter", "ID", "The encounter that it is for."),
      OptionSpec("--patient", "ID", "The patient, if there is no encounter."),
      OptionSpec("--cancel", nil, "Cancel the appointment, with --reason: its slot is free again."), DeskWords.reason,
      DeskWords.despiteDeath,
    ] + DeskWords.writing,
    examples: [
      .init("quartet encounter book SLOT --encounter ID", "Prints the appointment's id."),
      .init(
        "quartet encounter book APPOINTMENT --cancel --reason 'cannot come'", "Cancel a booking, and free its slot."),
    ],
    work: { try await $0.book() })
}

extension EncounterDesk {
  fileprivate func book() async throws -> ExitCode {
    let word = invocation.required(0)
    if invocation.has("--cancel") { return try await cancelAppointment() }
    let slot = try await resource(R4.Slot.type, word, called: "SLOT")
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
