import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON

extension EncounterCommands {
  static let prescribe = DeskCommand(
    "prescribe", "Issue a prescription, once",
    discussion: """
      Prescribes one medicine, or one to four items from a file, electronically or on paper. Without --number, an \
      electronic prescription's number is derived from the request id, so a retry gets the same one. Electronic \
      numbers must be unique across all nations, and paper serial numbers within their nation.

      Read 'quartet encounter safety' first: Quartet does not judge whether a medicine is safe. This command names the \
      patient's active allergies and warns of a missing quantity or prescriber, but only after it has issued the \
      prescription.
      """,
    arguments: [DeskWords.encounter],
    options: [
      OptionSpec("--medicine", "CODE", "Its dm+d code.", .medicine),
      OptionSpec("--display", "TEXT", "With --medicine: its name."),
      OptionSpec("--dosage", "TEXT", "With --medicine: instructions for the patient."),
      OptionSpec("--quantity", "AMOUNT", "With --medicine: how much, as 21 or '100 ml'."),
      OptionSpec("--prescriber", "NAME", "The prescriber, for items that name none."),
      OptionSpec("--valid-until", "TIME", "With --medicine: when it expires. Default after six months.", .moment),
      OptionSpec("--items", "FILE", "A MedicationRequest or a list of them instead; '-' for standard input."),
      OptionSpec("--pharmacy", "ODS", "The dispensing pharmacy. Required if electronic.", .organisation),
      OptionSpec("--number", "NUMBER", "An electronic prescription's number.", .prescription),
      OptionSpec("--paper", "SERIAL", "On a paper form with this serial number."), DeskWords.despiteDeath,
    ] + DeskWords.writing,
    examples: [
      .init(
        "quartet encounter prescribe ID --items items.json --pharmacy FH123 --organisation X26",
        "Prints the number and the ids of its items.")
    ],
    work: { try await $0.prescribe() })
}

extension EncounterDesk {
  fileprivate func prescribe() async throws -> ExitCode {
    let encounter = try await resource(R4.Encounter.type, invocation.required(0), called: "ENCOUNTER")
    var items = try items()
    if let prescriber = invocation.text("--prescriber")?.unlessBlank {
      for place in items.indices where items[place].json["requester"] == nil { items[place].setPrescriber(prescriber) }
    }
    let paper = invocation.text("--paper")
    guard paper == nil || invocation.text("--number") == nil else {
      throw CommandFailure.usage("--paper already gives the prescription's number: leave --number out")
    }
    let number = try paper ?? invocation.text("--number") ?? newNumber()
    var issuing = IssuePrescription(
      for: encounter, number: number, paper == nil ? .electronic : .paper, items, to: invocation.text("--pharmacy"))
    if invocation.has("--despite-death") { issuing.despiteDeath = true }
    let issued = try await perform(issuing)
    let written = issued.result.resources.filter { $0.type == R4.MedicationRequest.type }
    report(
      issued, [JSONMember("number", .string(number)), JSONMember("items", .array(written.map(\.json)))],
      [number] + written.map { "item \($0.id)" })
    return .ok
  }

  private func items() throws -> [R4.MedicationRequest] {
    if let items = try documents("--items", as: R4.MedicationRequest.self) {
      for option in ["--medicine", "--quantity", "--valid-until"] where invocation.has(option) {
        throw CommandFailure.usage("give --items or \(option), not both")
      }
      return items
    }
    let medicine = try medicine(need("--medicine", "the medicine's dm+d code, or use --items FILE"))
    var item = R4.MedicationRequest(medicine, dosage: try need("--dosage", "the instructions for the patient"))
    if let (number, unit) = try quantity() { item.setQuantity(number, unit: unit) }
    if let end = try moment("--valid-until") { item.setValidity(until: end) }
    return [item]
  }

  func medicine(_ code: String) throws(CommandFailure) -> Coding {
    do throws(IdentifierFault) {
      _ = try SNOMEDCode(code)
    } catch {
      throw .usage("--medicine takes a dm+d code; this one \(error)")
    }
    return Coding(system: "https://dmd.nhs.uk", code: code, display: invocation.text("--display"))
  }

  func quantity() throws(CommandFailure) -> (number: JSONNumber, unit: String?)? {
    guard let text = invocation.text("--quantity")?.trimmed else { return nil }
    let digits = String(text.prefix { $0.isNumber || $0 == "." || $0 == "," })
    let unit = String(text.dropFirst(digits.count)).trimmed
    guard let number = JSONNumber(digits), let amount = Double(digits), amount > 0, !unit.contains(where: \.isNumber)
    else {
      throw .usage("--quantity must be a positive number with an optional unit, such as '21 capsules' or '2.5 ml'")
    }
    return (number, unit.unlessBlank)
  }

  /// Derives a prescription number from the request id, so that a retry gets the same number.
  private func newNumber() throws -> String {
    let organisation = try need(
      "--organisation", "the prescribing organisation's code to generate a prescription number, or use --number"
    )
    let digest = Digest(of: requestID.bytes + Array("prescription number".utf8))
    do throws(IdentifierFault) {
      return try PrescriptionNumber(
        first: UInt32(digest.word0 >> 40), organisation: organisation, last: UInt32(digest.word1 >> 44)
      ).text
    } catch {
      throw CommandFailure.usage(
        "--organisation is part of the prescription number, so it takes at most 6 characters from A-Z and 0-9")
    }
  }
}
