import QuartetEncounters
import QuartetJSON

/// `quartet encounter …` and `quartet encounters …`: what the commands take. What they do stands in ``EncounterDesk``.
enum EncounterCommands {
  static let group = DeskGroup(
    "encounter", "Work with one encounter as a service does: open, triage, dispatch, book, prescribe, close",
    discussion: """
      Each command is one operation of the library QuartetEncounters, with its rules: an encounter moves along its life \
      cycle, a unit is on one task, a slot is booked once, a prescription's number is used once.

      Every change has a request id. Sent again under the same --request-id, from any machine and at any time, it has one \
      effect and gives the same answer. A command that does not know its outcome says the id to repeat it with.

      Where something is stored follows from its content: an encounter is at home with the service that opened it, and \
      its id tells where.
      """,
    examples: [
      .init("quartet encounter open --service england/X26", "A call from somebody unknown; prints the encounter's id."),
      .init("quartet encounter triage ID --disposition Dx11 --priority callback-1h", "What the triage led to."),
      .init("quartet encounter list --dispatch england/RX6", "Who waits for an ambulance, most urgent first."),
      .init("quartet encounter show ID", "Where it stands, and all that belongs to it."),
    ],
    commands: [
      open, show, list, triage, dispatch, allocate, prescribe, book, close, move, transfer, cancel, enterInError, reopen,
    ])

  static let storeGroup = DeskGroup(
    "encounters", "Verify what is recorded of all encounters, mend indexes, and encrypt",
    examples: [.init("quartet encounters check", "Every rule, over all four nations.")],
    commands: [check, rebuild, SealCommand.command, EncryptCommand.command])

  private static let steps: KeyValuePairs<String, MoveEncounter.Step> = [
    "arrive": .arrive, "attend": .attend, "leave": .leave, "come-back": .comeBack,
  ]

  private static let move = DeskCommand.operation(
    "move", "Move an encounter on in its life cycle",
    discussion: """
      arrive: a planned patient waits now. attend: a clinician is with the patient. leave: the patient is under \
      observation. come-back: that has ended. 'quartet encounter transfer' moves it to another service.
      """,
    arguments: [DeskWords.encounter, ArgumentSpec("STEP", "arrive, attend, leave or come-back.", .one, .word(steps.map(\.key)))],
    options: DeskWords.writing, examples: [.init("quartet encounter move ID attend", "A clinician has begun.")],
    make: { desk in
      guard let step = steps.first(where: { $0.key == desk.invocation.required(1) })?.value else {
        throw CommandFailure.usage("STEP takes \(steps.map(\.key).joined(separator: ", "))")
      }
      return MoveEncounter(try await desk.subject(R4.Encounter.type, "ENCOUNTER"), step)
    },
    answer: { _, encounter in DeskAnswer("encounter", encounter, "moved on") })

  private static let transfer = DeskCommand.operation(
    "transfer", "Hand an encounter over to another service",
    discussion: """
      The other service, of whichever nation, has it open from then on; the encounter stays at home where it is. Its status \
      stays too, and so do its tasks: an ambulance goes to another service by 'quartet dispatch mutual-aid'.
      """,
    arguments: [DeskWords.encounter],
    options: [OptionSpec("--to-service", "NATION/ODS", "Who takes over.", .service), DeskWords.reason] + DeskWords.writing,
    examples: [
      .init("quartet encounter transfer ID --to-service england/W97003 --reason 'own practice is open'", "To a practice.")
    ],
    make: { desk in
      let service = try desk.neededService("--to-service", "who takes over")
      let reason = try desk.need("--reason", "why it is handed over")
      return TransferCare(try await desk.subject(R4.Encounter.type, "ENCOUNTER"), to: service, reason: reason)
    },
    answer: { operation, result in
      DeskAnswer(
        [
          JSONMember("encounter", result.encounter.json), JSONMember("referral", result.made["request"]?.json ?? .null),
        ], "with \(operation.service) now")
    })
}
