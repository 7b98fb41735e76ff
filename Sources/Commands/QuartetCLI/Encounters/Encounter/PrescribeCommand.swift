import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON

extension EncounterCommands {
  static let prescribe = DeskCommand(
    "prescribe", "Issue a prescription, once",
    discussion: """
      Of one medicine, or of one to four items out of a file; to a pharmacy electronically, or on a paper form. Without \
      --number an electronic one gets a number that follows from the request id, so that a repeat has the same. A number \
      that was used before is refused: an electronic one wherever it was, a form's in the nation whose form it is.

      It warns of the patient's active allergies, and issues the prescription all the same. Quartet knows no drug classes.
      """,
    arguments: [DeskWords.encounter],
    options: [
      OptionSpec("--medicine", "CODE", "Its dm+d code.", .medicine),
      OptionSpec("--display", "TEXT", "With --medicine: its name."),
      OptionSpec("--dosage", "TEXT", "With --medicine: as the patient is to read it."),
      OptionSpec("--items", "FILE", "A MedicationRequest or a list of them instead; '-' for standard input."),
      OptionSpec("--pharmacy", "ODS", "Who is to dispense it; an electronic one needs it.", .organisation),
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
    let items = try items()
    let paper = invocation.text("--paper")
    guard paper == nil || invocation.text("--number") == nil else {
      throw CommandFailure.usage("a paper form has the number that --paper gives: leave --number out")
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
      guard invocation.text("--medicine") == nil else { throw CommandFailure.usage("give --items or --medicine") }
      return items
    }
    let code = try need("--medicine", "its dm+d code; or --items FILE")
    do throws(IdentifierFault) {
      _ = try SNOMEDCode(code)
    } catch {
      throw CommandFailure.usage("--medicine takes a dm+d code; this one \(error)")
    }
    let medicine = Coding(system: "https://dmd.nhs.uk", code: code, display: invocation.text("--display"))
    return [R4.MedicationRequest(medicine, dosage: try need("--dosage", "as the patient is to read it"))]
  }

  /// A number that follows from the request, so that a repeat has the same.
  private func newNumber() throws -> String {
    let organisation = try need(
      "--organisation", "a new number carries the code of the prescriber's organisation; or give --number")
    let digest = Digest(of: requestID.bytes + Array("prescription number".utf8))
    do throws(IdentifierFault) {
      return try PrescriptionNumber(
        first: UInt32(digest.word0 >> 40), organisation: organisation, last: UInt32(digest.word1 >> 44)
      ).text
    } catch {
      throw CommandFailure.usage("--organisation: for a number it is at most 6 of A-Z and 0-9")
    }
  }
}
