import QuartetBase
import QuartetEncounters
import QuartetJSON

extension EncounterCommands {
  static let open = DeskCommand(
    "open", "Open an encounter, and check for a repeat caller",
    discussion: """
      Identify the patient with --patient (an existing record), --number (looked up in all four nations, or registered \
      with --new) or --patient-file (a new record). If the patient is unknown, omit all three. To find the patient \
      from the name, date of birth and other details that a caller gives, use 'quartet encounter take' instead.

      The command also checks whether the patient is a repeat caller, with two or more earlier calls in the last 96 \
      hours. The result is 'yes', 'no' or 'partial'. 'partial' means that the earlier calls match only some of the \
      patient's details, so ask the caller to confirm them. The output names any nation whose calls could not be \
      checked.
      """,
    options: [
      OptionSpec("--service", "NATION/ODS", "The service that takes the call.", .service),
      OptionSpec("--patient", "ID", "An existing patient."),
      OptionSpec("--number", "NUMBER", "NHS, CHI or H&C number."),
      OptionSpec("--new", nil, "With --number: create a record."),
      OptionSpec("--verified", nil, "With --new: the number was verified (traced) as this person's."),
      OptionSpec("--patient-file", "FILE", "A Patient resource to register; '-' for standard input."),
      OptionSpec(
        "--class", "CLASS", "virtual (default), emergency, ambulatory, home or field.",
        .word(EncounterDesk.classes.map(\.word))),
      OptionSpec("--status", "STATUS", "planned, arrived or in-progress (default).", .word(EncounterDesk.openings)),
    ] + DeskWords.writing,
    examples: [
      .init("quartet encounter open --service wales/7A1AU --class emergency", "A 999 call for an unknown patient."),
      .init(
        "quartet encounter open --service england/X26 --number 9434765919 --new", "A new patient with an NHS number."),
    ],
    work: { try await $0.open() })

  static let reopen = DeskCommand.operation(
    "reopen", "Continue an encounter that has ended",
    discussion: """
      The old encounter stays ended. A new encounter is opened and linked to it (FHIR's partOf), for the same patient \
      and in the same keyspace, and the two count as one call.
      """,
    arguments: [DeskWords.encounter],
    options: [
      OptionSpec("--status", "STATUS", "planned, arrived or in-progress (default).", .word(EncounterDesk.openings))
    ]
      + DeskWords.writing,
    examples: [.init("quartet encounter reopen ID", "Prints the new encounter's id.")],
    make: { desk in
      let status = try desk.invocation.choice("--status", of: EncounterDesk.openings, default: "in-progress")
      return ReopenEncounter(
        try await desk.subject(R4.Encounter.type, "ENCOUNTER"), status: EncounterStatus(rawValue: status) ?? .inProgress
      )
    },
    answer: { _, result in EncounterDesk.answer(result) })
}

extension EncounterDesk {
  fileprivate func open() async throws -> ExitCode {
    let service = try neededService("--service", "the service that takes the call")
    let word = try invocation.choice("--class", of: Self.classes.map(\.word), default: "virtual")
    let kind = Self.classes.first { $0.word == word }?.class ?? .virtual
    let status = try invocation.choice("--status", of: Self.openings, default: "in-progress")
    let opened = try await perform(
      OpenEncounter(
        at: service, for: try await subject(at: service.nation), R4.Encounter(kind),
        status: EncounterStatus(rawValue: status) ?? .inProgress))
    report(opened, Self.answer(opened.result))
    return .ok
  }

  static var openings: [String] { ["planned", "arrived", "in-progress"] }

  /// Builds the output for an encounter that was opened or linked to another patient: its id, its patient and the
  /// result of the repeat-caller check.
  static func answer(_ opened: Opened) -> DeskAnswer {
    let caller = opened.repeatCaller
    let unheard = caller.unheard.map(\.description)
    let earlier = caller.earlier.isEmpty ? "" : "; earlier calls \(caller.earlier.map(\.text).joined(separator: ", "))"
    var answer = DeskAnswer(
      [
        JSONMember("encounter", opened.encounter.json), JSONMember("patient", .string("Patient/\(opened.patient)")),
        JSONMember("repeat_caller", .string(caller.answer.rawValue)),
        JSONMember("earlier", .array(caller.earlier.map { .string("Encounter/\($0)") })),
        JSONMember("unheard", .array(unheard.map { .string($0) })),
      ],
      "\(opened.encounter.id)", "patient \(opened.patient)", "repeat caller: \(caller.answer.text)\(earlier)")
    if !unheard.isEmpty {
      answer.lines.append(
        "the call history may be incomplete. Ask the caller about calls in: \(unheard.joined(separator: ", "))")
    }
    return answer
  }

  static var classes: [(word: String, class: R4.Encounter.Class)] {
    [
      ("virtual", .virtual), ("emergency", .emergency), ("ambulatory", .ambulatory), ("home", .homeHealth),
      ("field", .field),
    ]
  }

  /// Returns the patient for the new encounter: an existing record, or one to create.
  ///
  /// Whether a record is created depends only on the options (such as `--new`), because a retry must send the same
  /// operation as the first attempt. If a search decided it, the retry would find the record that the first attempt
  /// created, and send a different operation.
  private func subject(at nation: Nation) async throws -> OpenEncounter.Subject {
    let ways = ["--patient", "--number", "--patient-file"].filter { invocation.text($0) != nil }
    guard ways.count <= 1 else { throw CommandFailure.usage("give only one of \(ways.joined(separator: " and "))") }
    if let patient = try await resource(R4.Patient.type, option: "--patient") { return .patient(patient) }
    if let patient = try document("--patient-file", as: R4.Patient.self) { return .new(patient) }
    guard let text = invocation.text("--number") else { return .new(R4.Patient(unknown: nil)) }
    let number = try patientNumber(text, called: "--number")
    if invocation.has("--new") {
      return .new(R4.Patient(number, isVerified: invocation.has("--verified"), tracedIn: nation))
    }
    let timeout = try invocation.timeout()
    let found = try await reading { () async throws(EncounterError) in
      try await store.within(timeout).findPatients(number)
    }
    var active: [ResourceID] = []
    for match in found.patients {
      let patient = try await reading { () async throws(EncounterError) in
        try await store.within(timeout).active(match.patient)
      }
      if let patient, !active.contains(patient) { active.append(patient) }
    }
    switch active.count {
    case 1: return .patient(active[0])
    case 0:
      if let inactive = found.patients.first { throw CommandFailure(EncounterError.inactive(inactive.patient)) }
      let former = found.formerHolders.map { "; it is an old number of \($0), whom you can select with --patient" }
      throw CommandFailure(
        .notApplied, "not-found",
        "no patient has this number on record: add --new to make a record with it" + former.joined())
    default:
      throw CommandFailure(
        .notApplied, "ambiguous",
        "several patients have this number: choose one with --patient \(active.map(\.text).joined(separator: " or "))")
    }
  }
}
