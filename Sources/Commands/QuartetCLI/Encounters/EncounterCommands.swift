import QuartetEncounters
import QuartetJSON

/// `quartet encounter …` and `quartet encounters …`: what the commands take. What they do stands in ``EncounterDesk``.
enum EncounterCommands {
  static let group = DeskGroup(
    "encounter", "Open, triage, dispatch, book, prescribe for or close an encounter",
    discussion: """
      Each command is one operation of the library QuartetEncounters, with its rules: an encounter moves along its \
      life cycle, a unit is on one task, a slot is booked once, a prescription's number is used once.

      Every change has an idempotency key (--request-id). A retry with the same key, from any machine at any time, \
      takes effect once and returns the same answer. If the outcome is unknown, the command prints the id to retry \
      with.

      An encounter is stored in the nation of the service that opened it. Its id identifies that nation.
      """,
    examples: [
      .init("quartet encounter open --service england/X26", "An unknown caller; prints the encounter's id."),
      .init("quartet encounter triage ID --disposition Dx11 --priority callback-1h", "Record the disposition."),
      .init("quartet encounter list --open england/X26", "The service's open encounters, oldest first."),
      .init("quartet encounter show ID", "Its status and related resources."),
    ],
    commands: [
      open, take, amend, correct, show, SafetyCommands.ofEncounter, list, report, triage, dispatch, allocate, prescribe, book, close, move, transfer, cancel, enterInError, reopen,
    ])

  static let storeGroup = DeskGroup(
    "encounters", "Check, reindex and encrypt all encounters",
    examples: [.init("quartet encounters check", "Check every invariant in all four nations.")],
    commands: [check, rebuild, finishLinks, SealCommand.command, EncryptCommand.command])

  private static let steps: KeyValuePairs<String, MoveEncounter.Step> = [
    "arrive": .arrive, "attend": .attend, "leave": .leave, "come-back": .comeBack,
  ]

  private static let move = DeskCommand.operation(
    "move", "Advance an encounter's status",
    discussion: """
      STEP says what has happened. Use 'arrive' when an expected patient has arrived and is waiting, and 'attend' when \
      a clinician is with the patient. Use 'leave' when the patient goes under observation, and 'come-back' when the \
      observation ends. To move an encounter to another service, use 'quartet encounter transfer'.
      """,
    arguments: [DeskWords.encounter, ArgumentSpec("STEP", "arrive, attend, leave or come-back.", .one, .word(steps.map(\.key)))],
    options: DeskWords.writing, examples: [.init("quartet encounter move ID attend",
      "Record that a clinician is with the patient.")],
    make: { desk in
      guard let step = steps.first(where: { $0.key == desk.invocation.required(1) })?.value else {
        throw CommandFailure.usage("STEP takes \(steps.map(\.key).joined(separator: ", "))")
      }
      return MoveEncounter(try await desk.subject(R4.Encounter.type, "ENCOUNTER"), step)
    },
    answer: { _, encounter in DeskAnswer("encounter", encounter, "status updated") })

  private static let transfer = DeskCommand.operation(
    "transfer", "Hand an encounter over to another service",
    discussion: """
      The other service, in any nation, takes over the open encounter. Its keyspace, status and tasks are unchanged. \
      To hand over an ambulance task, use 'quartet dispatch mutual-aid'.
      """,
    arguments: [DeskWords.encounter],
    options: [OptionSpec("--to-service", "NATION/ODS", "New service.", .service), DeskWords.reason] + DeskWords.writing,
    examples: [
      .init("quartet encounter transfer ID --to-service england/W97003 --reason 'own practice is open'",
        "Hand the encounter over to a GP practice.")
    ],
    make: { desk in
      let service = try desk.neededService("--to-service", "the service that takes over")
      let reason = try desk.need("--reason", "the reason for the handover")
      return TransferCare(try await desk.subject(R4.Encounter.type, "ENCOUNTER"), to: service, reason: reason)
    },
    answer: { operation, result in
      DeskAnswer(
        [
          JSONMember("encounter", result.encounter.json), JSONMember("referral", result.made["request"]?.json ?? .null),
        ], "with \(operation.service) now")
    })
}
