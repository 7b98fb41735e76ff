import QuartetBase
import QuartetEncounters
import QuartetJSON

/// `quartet allergy …`: records, lists and ends a patient's allergies.
enum AllergyCommands {
  static let group: DeskGroup = DeskGroup(
    "allergy", "Record, list and end a patient's allergies",
    discussion: """
      'quartet encounter safety' shows them, and prescribing and dispensing warn of every active one. Quartet gives no \
      clinical decision support: it does not know that amoxicillin is a penicillin.
      """,
    examples: [
      .init("quartet allergy record PATIENT --substance 764146007 --display penicillin", "Prints the allergy's id."),
      .init("quartet allergy list PATIENT", "List the patient's allergies from all four nations."),
    ],
    commands: [record, list, end])

  private static let record: DeskCommand = .operation(
    "record", "Record an allergy or intolerance",
    discussion: "Give --substance, --display or both, or a whole resource with --file.",
    arguments: [PatientCommands.patient],
    options: [
      OptionSpec("--substance", "CODE", "Its code in SNOMED CT or dm+d.", .medicine),
      OptionSpec("--display", "TEXT", "The substance in words."),
      OptionSpec("--file", "FILE", "An AllergyIntolerance resource instead; '-' for standard input."),
      OptionSpec("--encounter", "ID", "The encounter in which it became known."),
    ] + DeskWords.making,
    examples: [
      .init("quartet allergy record PATIENT --display 'bee stings'", "Record an allergy in words, without a code.")
    ],
    make: { desk in
      let allergy = try desk.allergy()
      return RecordAllergy(
        allergy, of: try await desk.subject(R4.Patient.type, "PATIENT"),
        in: try await desk.resource(R4.Encounter.type, option: "--encounter"))
    },
    answer: { _, allergy in DeskAnswer("allergy", allergy, allergy.id.text) })

  private static let list: DeskCommand = DeskCommand(
    "list", "List a patient's allergies",
    discussion: "The same as 'quartet patient list PATIENT allergies'.",
    arguments: [PatientCommands.patient], options: DeskWords.asking,
    examples: [.init("quartet allergy list PATIENT --json", "Print the allergies as full FHIR resources.")],
    work: { try await $0.listOfPatient(R4.AllergyIntolerance.type) })

  private static let end: DeskCommand = .operation(
    "end", "End an allergy, so that prescribers are not warned of it",
    arguments: [ArgumentSpec("ALLERGY", "Its id, or AllergyIntolerance/ID.")],
    options: [
      OptionSpec(
        "--as", "STATUS", "resolved, refuted or entered-in-error.", .word(EndAllergy.Ending.allCases.map(\.rawValue))),
      DeskWords.reason,
    ] + DeskWords.writing,
    examples: [
      .init(
        "quartet allergy end ID --as refuted --reason 'negative challenge test'",
        "Mark an allergy as disproved. Its history is kept.")
    ],
    make: { desk in
      guard let ending = try desk.member("--as", of: EndAllergy.Ending.self) else {
        throw CommandFailure.usage("--as is needed: resolved, refuted or entered-in-error")
      }
      let reason = try desk.need("--reason", "why the allergy has ended")
      return EndAllergy(try await desk.subject(R4.AllergyIntolerance.type, "ALLERGY"), as: ending, reason: reason)
    },
    answer: { operation, allergy in DeskAnswer("allergy", allergy, operation.ending.rawValue) })
}

extension EncounterDesk {
  fileprivate func allergy() throws(CommandFailure) -> R4.AllergyIntolerance {
    let code = invocation.text("--substance")
    let words = invocation.text("--display").map(\.trimmed).flatMap { $0.isEmpty ? nil : $0 }
    let file = try document("--file", as: R4.AllergyIntolerance.self)
    guard (file == nil) != (code == nil && words == nil) else {
      throw .usage("specify the allergen either with --substance and/or --display, or with --file")
    }
    return file
      ?? R4.AllergyIntolerance(to: code.map { Coding(system: "http://snomed.info/sct", code: $0) }, text: words)
  }
}
