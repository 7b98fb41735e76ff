import QuartetEncounters
import QuartetJSON

/// `quartet appointment …`: slots and what is booked in them.
enum AppointmentCommands {
  static let group = DeskGroup(
    "appointment", "Publish slots and manage appointments",
    discussion: "'quartet encounter book' books a slot. A slot has at most one booking, even under concurrent requests.",
    examples: [
      .init("quartet appointment search 2000001 --nation england", "Free slots of the next seven days."),
      .init("quartet appointment arrived APPOINTMENT", "The patient has arrived."),
    ],
    commands: [publish, withdraw, search, list, rebook, cancel, arrived, seen, noShow])

  private static let appointment = ArgumentSpec("APPOINTMENT", "Its id, or Appointment/ID.")

  private static let publish = DeskCommand.operation(
    "publish", "Open slots for booking",
    discussion: """
      One request opens up to \(PublishSlots.slotsMax) consecutive slots, starting at --from. They belong to a new \
      schedule of a healthcare service, or to an existing one with --schedule. Prints the schedule and the slots.
      """,
    arguments: [],
    options: [
      OptionSpec("--nation", "NATION", "The keyspace.", .nation),
      OptionSpec("--dos-service", "DOS-ID", "The healthcare service, by its id in the directory of services."),
      OptionSpec("--name", "TEXT", "With --dos-service: its name."),
      OptionSpec("--schedule", "ID", "Add slots to this existing schedule."),
      OptionSpec("--from", "TIME", "When the first slot begins.", .moment),
      OptionSpec("--each", "TIME", "Slot length. Default 15m.", .duration),
      OptionSpec("--slots", "N", "How many. Default 1.", .wholeNumber),
    ] + DeskWords.making,
    examples: [
      .init(
        "quartet appointment publish --nation england --schedule ID --from 2026-01-10T09:00:00Z --slots 8",
        "Add eight 15-minute slots to an existing schedule."),
      .init(
        "quartet appointment publish --nation wales --dos-service 2 --name 'Urgent care' --from 2026-01-10T09:00:00Z",
        "Create a schedule with one slot.")
    ],
    make: { try await $0.publishing() },
    answer: { operation, written in
      let slots = written.resources.filter { $0.type == R4.Slot.type }
      var schedule = written.resources.first { $0.type == R4.Schedule.type }.map { "\($0.id)" }
      if case .existing(let id) = operation.schedule { schedule = "\(id)" }
      var answer = DeskAnswer([
        JSONMember("schedule", schedule.map { .string("Schedule/\($0)") } ?? .null),
        JSONMember("slots", .array(slots.map(\.json))),
      ])
      answer.lines = ["schedule \(schedule ?? "")"] + slots.map { "slot \($0.id)" }
      return answer
    })

  private static let withdraw = DeskCommand.operation(
    "withdraw", "Withdraw a free slot",
    discussion: "A booked slot is refused: cancel or move its appointment first.",
    arguments: [ArgumentSpec("SLOT", "Its id, or Slot/ID.")], options: [DeskWords.reason] + DeskWords.writing,
    examples: [.init("quartet appointment withdraw SLOT --reason 'clinic closed'",
      "Withdraw a slot, so that nobody can book it.")],
    make: { desk in
      let reason = try desk.need("--reason", "why the slot is being withdrawn")
      return WithdrawSlot(try await desk.subject(R4.Slot.type, "SLOT"), reason: reason)
    },
    answer: { _, slot in DeskAnswer("slot", slot, "withdrawn") })

  private static let search = DeskCommand(
    "search", "Find slots of a healthcare service by time",
    arguments: [
      ArgumentSpec("DOS-ID", "The service's id in the directory of services. If it has none: ID or SOURCE/ID of its record.")
    ],
    options: [
      OptionSpec("--nation", "NATION", "The keyspace.", .nation),
      OptionSpec("--at", "TIME", "Start of the period. Default now.", .moment),
      OptionSpec("--within", "TIME", "Length of the period. Default 7d.", .duration),
      OptionSpec("--status", "STATUS", "free (default), busy, or all.", .word(["free", "busy", "all"])), DeskWords.limit,
    ] + DeskWords.asking,
    examples: [
      .init("quartet appointment search 2000001 --nation wales --at 2026-01-10T09:00:00Z --within 4h",
        "List the free slots in the four hours from 09:00."),
    ],
    work: { desk in
      let nation = try desk.neededNation("the service's nation")
      let status = try desk.invocation.choice("--status", of: ["free", "busy", "all"], default: "free")
      try await desk.listSlots(desk.invocation.required(0), in: nation, status: SlotStatus(rawValue: status))
      return .ok
    })

  private static let list = DeskCommand(
    "list", "List who is booked with a healthcare service",
    discussion: "The list starts six hours ago, to include the patients who are late or still waiting.",
    arguments: [ArgumentSpec("DOS-ID", "The service, as for 'quartet appointment search'.")],
    options: [
      OptionSpec("--nation", "NATION", "The keyspace.", .nation), OptionSpec("--at", "TIME", "Begin at this time instead.", .moment),
      OptionSpec("--within", "TIME", "How far ahead. Default 24h.", .duration), DeskWords.limit,
    ] + DeskWords.asking,
    examples: [.init("quartet appointment list 2000001 --nation england", "List the booked patients, by time.")],
    work: { try await $0.listAppointments() })

  private static let rebook = DeskCommand(
    "rebook", "Move a booking to another slot",
    discussion: """
      Within a nation this is one transaction. Across nations the new slot is booked before the old one is cancelled, \
      so the patient always has a booking. If interrupted, repeat the command with the same --request-id, or run \
      'encounters check' after a minute. Prints the new appointment's id.
      """,
    arguments: [appointment],
    options: [OptionSpec("--to-slot", "SLOT", "The slot's id."), DeskWords.reason] + DeskWords.writing,
    examples: [.init("quartet appointment rebook ID --to-slot SLOT --reason 'earlier'",
      "Move the booking, and free its old slot.")],
    work: { try await $0.rebook() })

  private static let cancel = DeskCommand(
    "cancel", "Cancel a booking and free its slot",
    discussion: "Use it also if the patient left without being seen.",
    arguments: [appointment], options: [DeskWords.reason] + DeskWords.writing,
    examples: [.init("quartet appointment cancel ID --reason 'cannot come'", "Cancel the booking, and free its slot.")],
    work: { try await $0.cancelAppointment() })

  private static let arrived = attendance(
    "arrived", "Record that the patient has arrived, even after a no-show", .arrived,
    .init("quartet appointment arrived ID --organisation FH123", "Record the patient's arrival at FH123."))
  private static let seen = attendance(
    "seen", "Record that the patient has been seen", .fulfilled,
    .init("quartet appointment seen ID", "The appointment is fulfilled."))
  private static let noShow = attendance(
    "no-show", "Record that the patient did not attend", .noShow,
    .init("quartet appointment no-show ID", "Record a missed appointment. Its slot is not freed."))

  private static func attendance(
    _ name: String, _ summary: String, _ attendance: MarkAttendance.Attendance, _ example: CommandSpec.Example
  ) -> DeskCommand {
    .operation(
      name, summary, arguments: [appointment], options: DeskWords.writing, examples: [example],
      make: { MarkAttendance(try await $0.subject(R4.Appointment.type, "APPOINTMENT"), attendance) },
      answer: { _, result in DeskAnswer("appointment", result, name) })
  }
}

extension EncounterDesk {
  /// - Parameter status: nil for all.
  fileprivate func listSlots(_ service: String, in nation: Nation, status: SlotStatus?) async throws {
    let (limit, timeout, from) = (try readLimit(), try invocation.timeout(), try await clusterTime(nation))
    let dosService = try await healthcareService(service, timeout)
    let within = try invocation.interval("--within") ?? .seconds(7 * 86_400)
    let found = try await reading { () async throws(EncounterError) in
      try await store.within(timeout).slots(
        ofService: dosService, at: nation, from: from, before: from.adding(seconds: within.milliseconds / 1_000),
        status: status, limit: limit)
    }
    let slots = try limited(found)
    let warnings = try await store.within(timeout).archiveWarnings(in: [nation], since: from)
    if invocation.isJSON {
      print(warning: warnings, [
        "slots": .array(
          slots.map {
            [
              "slot": .string("Slot/\($0.slot)"), "start": .string("\($0.start)"),
              "end": $0.end.map { .string("\($0)") } ?? .null, "status": .string($0.status.rawValue),
            ]
          })
      ])
      return
    }
    var table = TextTable(["SLOT", "START", "END", "STATUS"])
    for slot in slots { table.add([slot.slot.text, slot.start.shown, slot.end?.shown ?? "-", slot.status.rawValue]) }
    console.write(table.text)
    if slots.isEmpty {
      reportEmptyList(check: "the service's id, --nation, --at and --within. 'quartet appointment publish' adds slots")
    }
    show(warnings)
  }

  /// By what the slots of a service are found: its id in the directory of services, or that of its record.
  func healthcareService(_ word: String, _ timeout: Interval) async throws(CommandFailure) -> String {
    guard !word.allSatisfy(\.isNumber), let called = ResourceWord(word, type: R4.HealthcareService.type) else {
      return word
    }
    return try await reading { () async throws(EncounterError) in
      do throws(EncounterError) {
        return try await called.find(R4.HealthcareService.type, in: store, timeout: timeout).text
      } catch where error.code == .notFound {
        return word
      }
    }
  }

  fileprivate func cancelAppointment() async throws -> ExitCode {
    let appointment = try await subject(R4.Appointment.type, "APPOINTMENT")
    let done = try await perform(CancelAppointment(appointment, reason: try need("--reason", "the reason for the cancellation")))
    report(done, DeskAnswer("appointment", done.result, "cancelled; the slot is free"))
    return .ok
  }

  fileprivate func publishing() async throws -> PublishSlots {
    let nation = try neededNation("the nation that stores the slots")
    guard let from = try moment("--from") else {
      throw CommandFailure.usage("--from is needed: specify when the first slot begins, such as 2026-01-10T09:00:00Z")
    }
    let count = try invocation.integer("--slots", in: 1...Int64(PublishSlots.slotsMax)) ?? 1
    let each = try seconds("--each") ?? 900
    let times = (0..<count).map {
      SlotTimes(from.adding(seconds: $0 * each), from.adding(seconds: ($0 + 1) * each))
    }
    switch (invocation.text("--dos-service"), invocation.text("--schedule")) {
    case (let service?, nil):
      let name = try need("--name", "the service's name")
      return PublishSlots(at: nation, of: .new(R4.Schedule(dosService: service, name)), times)
    case (nil, _?):
      guard let schedule = try await resource(R4.Schedule.type, option: "--schedule") else { break }
      return PublishSlots(at: nation, of: .existing(schedule), times)
    default: break
    }
    throw CommandFailure.usage("use --dos-service and --name to create a schedule, or --schedule to add slots to an existing one")
  }

  fileprivate func rebook() async throws -> ExitCode {
    let reason = try need("--reason", "why the appointment is being moved")
    _ = try need("--to-slot", "the new slot")
    let appointment = try await subject(R4.Appointment.type, "APPOINTMENT")
    guard let slot = try await resource(R4.Slot.type, option: "--to-slot") else { return .usage }
    let rebooking = RebookAppointment(appointment, to: slot, reason: reason)
    let done = try await perform(rebooking)
    let new = done.result.resources.first
    let old = done.result.resources.dropFirst().first
    report(
      done,
      DeskAnswer(
        [JSONMember("appointment", new?.json ?? .null), JSONMember("cancelled", old?.json ?? .null)],
        new?.id.text ?? ""))
    return .ok
  }
}
