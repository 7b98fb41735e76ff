import QuartetEncounters

extension PrescriptionCommands {
  static let supply: DeskCommand = .operation(
    "supply", "Record a supply that has no prescription, such as an emergency supply",
    discussion: """
      Read 'quartet encounter safety' first: this command warns of the patient's allergies only after it has recorded \
      the supply. It prints the supply's id, which 'quartet prescription void' takes.
      """,
    options: [
      OptionSpec("--encounter", "ID", "The call that led to the supply, even if it has ended."),
      OptionSpec("--patient", "ID", "The patient, if there is no call."),
      OptionSpec("--pharmacy", "ODS", "The pharmacy or service that supplied it.", .organisation),
      OptionSpec("--medicine", "CODE", "Its dm+d code.", .medicine), OptionSpec("--display", "TEXT", "Its name."),
      OptionSpec("--quantity", "AMOUNT", "How much was handed over, as 14 or '50 ml'."),
      OptionSpec("--dosage", "TEXT", "The instructions for the patient."),
    ] + DeskWords.making,
    examples: [
      .init(
        "quartet prescription supply --encounter ID --pharmacy FH123 --display 'Salbutamol inhaler' --quantity 1",
        "Record an emergency supply.")
    ],
    make: { try await $0.supplying() }, answer: { _, supply in DeskAnswer("dispense", supply, supply.id.text) })
}

extension EncounterDesk {
  fileprivate func supplying() async throws -> RecordDispense.Supply {
    guard invocation.has("--encounter") || invocation.has("--patient") else {
      throw CommandFailure.usage("--encounter or --patient is needed: specify who was given the medicine")
    }
    let pharmacy: String = try need("--pharmacy", "the ODS code of the pharmacy or service that supplied it")
    let code: Coding? = try invocation.text("--medicine").map(medicine)
    let name: String? =
      code == nil ? try need("--display", "the medicine's name, or its dm+d code with --medicine") : nil
    let supply: R4.MedicationDispense = R4.MedicationDispense(
      of: code, text: name, quantity: try quantity().map { RecordDispense.Quantity($0.number, unit: $0.unit) },
      dosage: invocation.text("--dosage"))
    return RecordDispense.Supply(
      supply, by: pharmacy, encounter: try await resource(R4.Encounter.type, option: "--encounter"),
      patient: try await resource(R4.Patient.type, option: "--patient"))
  }
}
