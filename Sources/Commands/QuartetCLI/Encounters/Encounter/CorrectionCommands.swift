import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON

extension EncounterCommands {
  private static let complaint: OptionSpec = OptionSpec("--complaint", "TEXT", "The patient's presenting complaint.")
  private static let telephone: OptionSpec = OptionSpec("--telephone", "NUMBER", "The number to ring about this call.")

  // The options for the patient's details deliberately have no `ValueKind`. The parser would validate them, and a
  // typing mistake would then stop the call from being taken.
  static let take: DeskCommand = .operation(
    "take", "Open an encounter from what the caller says",
    discussion: """
      Patient details are optional, and invalid ones do not block the call. If the details match an existing patient \
      record with certainty, the call uses that record. Otherwise the command creates a new record, and warns of \
      possible matches. If one of those proves to be the patient, attach the call to it with 'quartet patient link'.
      """,
    options: [
      OptionSpec("--service", "NATION/ODS", "The service that takes the call.", .service),
      OptionSpec("--number", "NUMBER", "NHS, CHI or H&C number."),
      OptionSpec("--given", "NAME", "First name."), OptionSpec("--family", "NAME", "Last name."),
      OptionSpec("--birth-date", "DATE", "As 12/4/1961 or 1961-04-12: the day before the month."),
      OptionSpec("--gender", "GENDER", "male, female, other or unknown."),
      OptionSpec("--postcode", "POSTCODE", "Home postcode."), telephone, complaint,
      OptionSpec(
        "--class", "CLASS", "virtual (default), emergency, ambulatory, home or field.",
        .word(EncounterDesk.classes.map(\.word))),
    ] + DeskWords.making,
    examples: [
      .init(
        "quartet encounter take --service england/X26 --number 9434765919 --complaint 'chest pain'",
        "Prints the encounter's id.")
    ],
    make: { try $0.taking() }, answer: { _, opened in EncounterDesk.answer(opened) })

  static let amend: DeskCommand = .operation(
    "amend", "Correct a live call's complaint, address, telephone or scene, or add a note",
    discussion: """
      The call's tasks keep their positions in their queues. A detail is unchanged if you omit its option or leave it \
      blank. 'quartet encounter show --details' shows the result, and 'quartet patient link' corrects the patient.
      """,
    arguments: [DeskWords.encounter],
    options: [
      complaint,
      OptionSpec("--to", "TEXT", "The patient's location. It replaces the whole address, with its postcode."),
      OptionSpec("--postcode", "POSTCODE", "With --to: the location's postcode.", .postcode), telephone,
      OptionSpec("--note", "TEXT", "Adds a note."), OptionSpec("--danger", "TEXT", "Adds a danger at the scene."),
      OptionSpec("--safe", nil, "The scene is safe: this ends all dangers."),
    ] + DeskWords.writing,
    examples: [
      .init(
        "quartet encounter amend ID --to '71 Mill Lane' --danger 'loose dog'",
        "Correct the address and record a danger, on the call and its open tasks.")
    ],
    make: { try await $0.amending() }, answer: { _, result in DeskAnswer("encounter", result.encounter, "amended") })

  static let correct: DeskCommand = .operation(
    "correct", "Correct a call's outcome, start, end, clinician or practice, also after it has ended",
    discussion: """
      If the call's message to the practice is still unsent, it is replaced. If it was claimed or sent, a correction \
      follows it. 'quartet encounter show --history' lists the earlier versions. To correct the complaint or the address, \
      use 'quartet encounter amend', and for the patient 'quartet patient link'.
      """,
    arguments: [DeskWords.encounter],
    options: [
      DeskWords.reason, OptionSpec("--outcome", "CODE", "How the call ended, as a SNOMED CT code."),
      OptionSpec("--outcome-system", "URL", "With --outcome: another code system."),
      OptionSpec("--start", "TIME", "When the call began. Tasks that have waited since then move with it.", .moment),
      OptionSpec("--end", "TIME", "When the call ended.", .moment),
      OptionSpec("--clinician", "NAME", "Who dealt with the call."),
      OptionSpec("--tell", "ODS[,ODS…]", "Queue the closed call's message for these practices.", .organisations),
    ] + DeskWords.writing,
    examples: [
      .init(
        "quartet encounter correct ID --outcome 182992009 --reason 'chose the wrong line'",
        "Correct the outcome of a closed call.")
    ],
    make: { try await $0.correcting() },
    answer: { _, result in
      let message: VersionedID? = result.made["message"]
      return DeskAnswer(
        [JSONMember("encounter", result.encounter.json), JSONMember("message", message?.json ?? .null)],
        message.map { "corrected; the message \($0.id) is queued for the practice" } ?? "corrected")
    })

  static let finishLinks: DeskCommand = DeskCommand(
    "finish-links", "Move the remaining resources of linked calls to the correct patient",
    discussion: """
      When 'quartet patient link' assigns a call to another patient, it skips any of the call's resources that the \
      user lacks permission to change. Earlier releases skipped all of them. The skipped resources still name the \
      former patient, and 'quartet encounters check' reports them.

      This command corrects them. Run it with the role 'records', which has permission to change them all. Exit code \
      75: some remain, and warnings name them.
      """,
    options: [OptionSpec("--encounter", "ID", "Only this call. Default: search for all calls that were linked.")]
      + DeskWords.making,
    examples: [
      .init(
        "quartet encounters finish-links",
        "Correct all linked calls, after an upgrade or if 'encounters check' reports rule 18.")
    ],
    work: { try await $0.finishLinks() })
}

extension EncounterDesk {
  /// Returns the location given by `--to` and `--postcode`, or nil if there is none.
  func location() throws(CommandFailure) -> R4.Location? {
    if let text = invocation.text("--to"), !text.isEmpty {
      return R4.Location(text, postcode: invocation.text("--postcode"))
    }
    guard !invocation.has("--postcode") else {
      throw .usage("--to is needed with --postcode: specify the full address")
    }
    return nil
  }

  private func said(_ option: String) -> String? { invocation.text(option)?.trimmed.unlessBlank }

  fileprivate func taking() throws -> TakeCall {
    var patient = R4.Patient(
      Demographics(
        given: said("--given"), family: said("--family"), birthDate: said("--birth-date"), gender: said("--gender"),
        postcode: said("--postcode")))
    if let number = said("--number") {
      patient.json.setMember(
        "identifier", to: [["system": .string(PatientNumber.Scheme.nhs.system), "value": .string(number)]])
    }
    if let phone = said("--telephone") {
      patient.json.setMember("contact", to: R4.Patient(unknown: Caller(phone: phone)).json["contact"])
    }
    var encounter = R4.Encounter(Self.classes.first { $0.word == invocation.text("--class") }?.class ?? .virtual)
    if let complaint = said("--complaint") {
      encounter.json.setMember("reasonCode", to: [["text": .string(complaint)]])
    }
    return TakeCall(at: try neededService("--service", "the service that takes the call"), about: patient, encounter)
  }

  fileprivate func amending() async throws -> AmendEncounter {
    guard said("--danger") == nil || !invocation.has("--safe") else {
      throw CommandFailure.usage("give --danger or --safe, not both")
    }
    let (location, texts) = (try location(), ["--complaint", "--to", "--telephone", "--note", "--danger"])
    guard invocation.has("--safe") || texts.contains(where: { said($0) != nil }) else {
      throw CommandFailure.usage(
        "specify at least one of \(texts.joined(separator: ", ")) or --safe. Blank values are ignored")
    }
    return AmendEncounter(
      try await subject(R4.Encounter.type, "ENCOUNTER"), complaint: said("--complaint"), location: location,
      telephone: said("--telephone"), note: said("--note"),
      scene: invocation.has("--safe") ? .safe : said("--danger").map(SceneSafety.danger))
  }

  fileprivate func correcting() async throws -> AmendEncounter.Correction {
    let details: [String] = ["--outcome", "--start", "--end", "--clinician", "--tell"]
    guard details.contains(where: { said($0) != nil }) else {
      throw CommandFailure.usage("specify at least one of \(details.joined(separator: ", "))")
    }
    let reason: String = try need("--reason", "why the call is being corrected")
    let outcome: Coding? = invocation.has("--outcome") || invocation.has("--outcome-system") ? try outcome() : nil
    let (start, end): (Instant?, Instant?) = (try moment("--start"), try moment("--end"))
    return AmendEncounter.Correction(
      try await subject(R4.Encounter.type, "ENCOUNTER"), reason: reason, outcome: outcome, start: start, end: end,
      clinician: said("--clinician"), sendTo: said("--tell")?.split(separator: ",").map(String.init))
  }

  fileprivate func finishLinks() async throws -> ExitCode {
    if let call = try await resource(R4.Encounter.type, option: "--encounter") {
      let done = try await perform(FinishLink(of: call))
      report(done, DeskAnswer([], "resources written: \(done.result.resources.count)"))
      return done.warnings.contains { $0.code == .notMoved } ? .partly : .ok
    }
    let (timeout, console) = (try invocation.timeout(), console)
    let found = try await despiteSilence {
      try await $0.allowingEachRead(timeout).unfinishedLinks() {
        console.progress("\($0) requests searched", isMilestone: false)
      }
    }
    let calls = found.value
    console.clearProgress()
    var written: [VersionedID] = []
    var warnings: [EncounterWarning] = []
    for call in calls {
      let done = try await perform(FinishLink(of: call), step: "finish \(call)")
      written += done.result.resources
      warnings += done.warnings
      if !invocation.isJSON { show(done.warnings) }
    }
    if invocation.isJSON {
      console.json([
        "encounters": .array(calls.map { .string("Encounter/\($0)") }), "resources": .array(written.map(\.json)),
        "warnings": .array(warnings.map(\.json)), "silent": found.silent.json,
      ])
    } else {
      console.line("calls examined: \(calls.count); resources written: \(written.count)")
    }
    return report(silent: found.silent) == .partly || warnings.contains { $0.code == .notMoved } ? .partly : .ok
  }
}
