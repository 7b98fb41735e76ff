import QuartetBase
import QuartetEncounters
import QuartetJSON

/// `quartet dispatch …`: tasks in the queue of an ambulance service, and the units on them.
enum DispatchCommands {
  static let group = DeskGroup(
    "dispatch", "Manage ambulance tasks: list, claim, upgrade, stand down, hand over",
    discussion: """
      'quartet encounter dispatch' puts a task into a queue. A dispatcher claims it for a limited time, and passes the \
      claim number to later commands. That number is invalid once the claim has expired and another dispatcher has \
      claimed the task. 'quartet encounter allocate' claims a task and sends a unit in one command.
      """,
    examples: [
      .init("quartet dispatch list england/RX6", "Waiting calls, most urgent first."),
      .init("quartet dispatch unit TASK --unit A1 --status on-scene", "Record that unit A1 has arrived."),
    ],
    commands: [list, queues, units, claim, release, upgrade, downgrade, unit, withdraw, find, reject, standDown, move, mutualAid])

  private static let list = DeskCommand(
    "list", "List tasks waiting for a unit, most urgent first",
    discussion: """
      While a task is being handed over to another nation, it is marked 'being handed over', and can appear in both \
      nations' lists. This command also completes or rolls back handovers that were interrupted more than a minute \
      ago.
      """,
    arguments: [DeskWords.queue],
    options: [
      OptionSpec("--breaching-in", "TIME", "Tasks whose target falls within this time, soonest first.", .duration),
      DeskWords.follow, DeskWords.limit, DeskWords.at,
    ] + DeskWords.asking,
    examples: [.init("quartet dispatch list wales/RT4 --breaching-in 5m",
      "List tasks due to miss their response target within five minutes.")],
    work: { desk in
      try await desk.listDispatch(try desk.service(desk.invocation.required(0), called: "NATION/ODS"))
      return .ok
    })

  private static let claim = DeskCommand.operation(
    "claim", "Claim a task for a limited time",
    discussion: """
      Prints the claim number, for --lease in later commands. While the claim lasts, only the same --user can claim \
      the task again (or, without --user, a retry with the same --request-id). During a handover to another nation, \
      claim the task in the receiving nation once it has arrived there. If it has not arrived, the sending nation can \
      claim it after a minute, or at once if the receiving nation is known to be partitioned.
      """,
    arguments: [DeskWords.task],
    options: [OptionSpec("--for", "TIME", "How long, in whole seconds. Default 2m.", .duration)] + DeskWords.writing,
    examples: [.init("quartet dispatch claim TASK --user 'desk 7'",
      "Reserve the task for this dispatcher for two minutes.")],
    make: { desk in
      ClaimTask(
        try await desk.subject(R4.Task.type, "TASK"), holder: try desk.holder(),
        seconds: try desk.seconds("--for") ?? 120)
    },
    answer: { _, claimed in DeskAnswer("task", claimed) })

  private static let release = DeskCommand.operation(
    "release", "Return a claimed task or callback to the queue",
    arguments: [DeskWords.task], options: [DeskWords.lease] + DeskWords.writing,
    examples: [.init("quartet dispatch release TASK --lease 1",
      "Give up claim 1, so that another dispatcher can claim the task.")],
    make: { desk in
      let lease = try desk.neededLease()
      return ReleaseTask(try await desk.subject(R4.Task.type, "TASK"), lease: lease)
    },
    answer: { _, task in DeskAnswer("task", task, "back in the queue") })

  private static let upgrade = DeskCommand.operation(
    "upgrade", "Make a task more urgent",
    discussion: """
      The task's waiting time still counts from its original start, so it never moves back in the queue. A less urgent \
      code is refused: use downgrade.
      """,
    arguments: [DeskWords.task], options: [DeskWords.priority, DeskWords.reason] + DeskWords.writing,
    examples: [.init("quartet dispatch upgrade TASK --priority C1 --reason 'not breathing'",
      "Change the task's priority to C1, the most urgent.")],
    make: { desk in
      let (task, priority, reason) = try await desk.reprioritising()
      return UpgradePriority(of: task, to: priority, reason: reason)
    },
    answer: { operation, task in DeskAnswer("task", task, "\(operation.priority)") })

  private static let downgrade = DeskCommand.operation(
    "downgrade", "Make a task less urgent",
    discussion: "A repeat caller's priority is never set lower than that of a callback from a clinician.",
    arguments: [DeskWords.task], options: [DeskWords.priority, DeskWords.reason] + DeskWords.writing,
    examples: [.init("quartet dispatch downgrade TASK --priority C3 --reason 'validated by CAS'",
      "Lower the task's priority to C3 after a clinical review.")],
    make: { desk in
      let (task, priority, reason) = try await desk.reprioritising()
      return DowngradePriority(of: task, to: priority, reason: reason)
    },
    answer: { operation, task in DeskAnswer("task", task, "\(operation.priority)") })

  private static let unit = DeskCommand(
    "unit", "Update a unit's status",
    discussion: """
      A task can have several units, and takes its status from the leading one. The status on-scene also sets the \
      encounter to in-progress, if it is stored in the same nation. The status clear frees only the named unit. If \
      that was the leading unit, another takes the lead, and clearing the last unit ends the task. If nobody has reached \
      the patient, the task returns to the queue instead. A status cannot go backwards, but with --at you can enter one \
      that the unit missed. A missed arrival completes a task that went back to the queue, unless another unit was sent. \
      With --at, the status sent corrects the time at which the unit was sent.
      """,
    arguments: [DeskWords.task],
    options: [
      OptionSpec("--unit", "CALLSIGN", "Which unit.", .callsign),
      OptionSpec("--service", "NATION/ODS", "The unit's service. Default the task's.", .service),
      OptionSpec("--status", "STATUS", "sent, mobile, on-scene, conveying, at-hospital or clear.",
        .word(Attendance.steps.map(Attendance.name))),
    ] + DeskWords.writing,
    examples: [
      .init("quartet dispatch unit TASK --unit A1 --status conveying",
        "Record that A1 is taking the patient to hospital."),
      .init("quartet dispatch unit TASK --unit A1 --status clear", "Record that A1 has finished and is free."),
    ],
    work: { desk in
      let status = try desk.neededUnitStep()
      guard status != nil || desk.invocation.has("--at") else {
        throw CommandFailure.usage("--status sent needs --at. To send a unit now, use 'quartet encounter allocate'")
      }
      let task = try await desk.subject(R4.Task.type, "TASK")
      let unit = try await desk.unit(of: task)
      let done =
        if let status { try await desk.perform(UpdateUnitStatus(unit, on: task, status)) } else {
          try await desk.perform(AllocateUnit(unit, to: task, lease: nil))
        }
      desk.report(done, DeskAnswer("task", done.result, "\(unit.callsign) \(Attendance.name(of: status))"))
      return done.exit
    })

  private static let withdraw = DeskCommand.operation(
    "withdraw", "Withdraw a unit's status that was entered by mistake",
    discussion: """
      If it is the unit's current status, the unit returns to its previous one. If it was the only arrival, the patient \
      no longer counts as reached. To correct only a time, use 'quartet dispatch unit' with --at.
      """,
    arguments: [DeskWords.task],
    options: [
      OptionSpec("--unit", "CALLSIGN", "Which unit.", .callsign),
      OptionSpec("--service", "NATION/ODS", "The unit's service. Default the task's.", .service),
      OptionSpec("--status", "STATUS", "mobile, on-scene, conveying or at-hospital; or sent, for all its times.",
        .word(Attendance.steps.map(Attendance.name))),
    ] + DeskWords.writing,
    examples: [.init("quartet dispatch withdraw TASK --unit A1 --status on-scene", "Record that A1 has not arrived.")],
    make: { desk in
      let status = try desk.neededUnitStep()
      let task = try await desk.subject(R4.Task.type, "TASK")
      return WithdrawUnitStatus(try await desk.unit(of: task), on: task, status)
    },
    answer: { operation, task in
      DeskAnswer("task", task, "\(operation.unit.callsign) \(Attendance.name(of: operation.status)) is withdrawn")
    })

  private static let find = DeskCommand(
    "where", "Find the task that a unit is on",
    discussion: "Exit code 1: the unit is not assigned to a task.",
    arguments: [
      ArgumentSpec("NATION/ODS", "The unit's service.", .one, .service), ArgumentSpec("CALLSIGN", "The unit.", .one, .callsign),
    ],
    options: DeskWords.asking, examples: [.init("quartet dispatch where england/RX6 A1", "Prints the task's id.")],
    work: { try await $0.whereUnit() })

  private static let reject = DeskCommand(
    "reject", "Requeue a task that its unit cannot start or finish",
    discussion: """
      Frees the unit. Any other units stay on the task; if there are none, the task returns to its old position in the \
      queue. It needs --unit or --lease, so that a delayed command is refused if the task has since passed to another unit \
      or claim. A unit cannot reject a task once the patient is on board.
      """,
    arguments: [DeskWords.task],
    options: [
      DeskWords.reason, OptionSpec("--unit", "CALLSIGN", "The unit that cannot go.", .callsign), DeskWords.lease,
    ] + DeskWords.writing,
    examples: [.init("quartet dispatch reject TASK --unit A1 --reason 'broken down'",
      "Take A1 off the task, so that another unit can be sent.")],
    work: { desk in
      let reason = try desk.need("--reason", "why the unit cannot go")
      let task = try await desk.subject(R4.Task.type, "TASK")
      let rejection = RejectTask(
        task, reason: reason, unit: desk.invocation.has("--unit") ? try await desk.unit(of: task) : nil,
        lease: try desk.invocation.integer("--lease", in: 1...UInt64.max))
      let done = try await desk.perform(rejection)
      let stored = try? await desk.store.within(desk.invocation.timeout()).read(R4.Task.self, task, version: done.result.version)
      let goesOn = stored?.resource.status != .requested
      desk.report(done, DeskAnswer("task", done.result, goesOn ? "the unit is free" : "back in the queue; its units are free"))
      return .ok
    })

  private static let standDown = DeskCommand.operation(
    "stand-down", "Cancel a task that no longer needs an ambulance",
    discussion: "Frees its units.",
    arguments: [DeskWords.task], options: [DeskWords.reason] + DeskWords.writing,
    examples: [.init("quartet dispatch stand-down TASK --reason 'went by car'",
      "Cancel the task, and free its units.")],
    make: { desk in
      let reason = try desk.need("--reason", "why no ambulance is needed any more")
      return StandDown(try await desk.subject(R4.Task.type, "TASK"), reason: reason)
    },
    answer: { _, task in stoodDown(task) })

  private static func stoodDown(_ task: VersionedID) -> DeskAnswer {
    DeskAnswer("task", task, "stood down; its units are free")
  }

  private static let move = DeskCommand(
    "move", "Move a waiting task to the queue of another service",
    discussion: "The task keeps its urgency, waiting time and deadline. The same as 'quartet dispatch mutual-aid'.",
    arguments: [DeskWords.task],
    options: [OptionSpec("--to-service", "NATION/ODS", "New service.", .service), DeskWords.reason] + DeskWords.writing,
    examples: [.init("quartet dispatch move TASK --to-service england/RX6 --reason mistyped",
      "Move a task that was queued for the wrong service.")],
    work: { try await $0.mutualAid() })

  private static let mutualAid = DeskCommand(
    "mutual-aid", "Hand a task over to another service, of this nation or another",
    discussion: """
      Within a nation, the task moves to the other service's queue. Across nations, a new task in the receiving nation \
      replaces it, with the same urgency, waiting time and deadline. The new task can be claimed once the old one has \
      ended. If the handover is interrupted, the task stays listed, and at most one nation can claim it. To finish, \
      repeat the command with the same --request-id, or run 'dispatch list' or 'encounters check' after a minute. \
      Prints the id of the active task.
      """,
    arguments: [DeskWords.task],
    options: [OptionSpec("--to-service", "NATION/ODS", "New service.", .service), DeskWords.reason] + DeskWords.writing,
    examples: [
      .init("quartet dispatch mutual-aid TASK --to-service wales/RT4 --reason 'nearer'",
        "Hand the task over to a Welsh service.")
    ],
    work: { try await $0.mutualAid() })
}

extension EncounterDesk {
  fileprivate func listDispatch(_ service: Service) async throws {
    if invocation.has("--follow") {
      return try await follow(QueueFeed(.dispatch, of: service, in: store.allowingEachRead(invocation.timeout())), placesOf: service)
    }
    let (limit, timeout, now) = (try readLimit(), try invocation.timeout(), try await clusterTime(service.nation))
    let late = try invocation.interval("--breaching-in")
    let agent = try agent()
    func list() async throws(EncounterError) -> [QueueItem] {
      guard let late else { return try await store.within(timeout).dispatchQueue(of: service, limit: limit) }
      let end = now.adding(seconds: late.milliseconds / 1_000)
      return try await store.within(timeout).breaching(before: end, of: service, limit: limit)
    }
    var items = try await list()
    if await store.within(timeout).settleHandOvers(in: items, by: agent, at: now) { items = try await list() }
    items = try limited(items)
    printQueue(items, at: now, places: try await store.within(timeout).places(of: items.map(\.task), in: service.nation))
  }

  /// Whole seconds.
  func seconds(_ option: String) throws(CommandFailure) -> Int64? {
    guard let time = try invocation.interval(option) else { return nil }
    guard time.milliseconds > 0, time.milliseconds % 1_000 == 0 else {
      throw .usage("\(option) must be a duration in whole seconds, such as 90s or 2m")
    }
    return time.milliseconds / 1_000
  }

  /// Returns nil for `sent`.
  fileprivate func neededUnitStep() throws(CommandFailure) -> UnitStatus? {
    guard invocation.text("--status") != Attendance.name(of: nil) else { return nil }
    guard let status = try member("--status", of: UnitStatus.self) else {
      throw .usage("--status is needed: \(UnitStatus.allCases.map(\.rawValue).joined(separator: ", "))")
    }
    return status
  }

  func neededLease() throws(CommandFailure) -> UInt64 {
    guard let lease = try invocation.integer("--lease", in: 1...UInt64.max) else {
      throw .usage("--lease is needed: specify the claim number that the 'claim' command printed")
    }
    return lease
  }

  fileprivate func reprioritising() async throws(CommandFailure) -> (ResourceID, Priority, String) {
    let reason = try need("--reason", "why the priority is being changed")
    guard invocation.text("--priority") != nil else {
      throw .usage("--priority is needed, such as C2 in England or red in Wales")
    }
    let task = try await subject(R4.Task.type, "TASK")
    return (task, try neededPriority(task.home), reason)
  }

  fileprivate func whereUnit() async throws -> ExitCode {
    let service = try service(invocation.required(0), called: "NATION/ODS")
    let unit = try unit(invocation.required(1), of: service, called: "CALLSIGN")
    let timeout = try invocation.timeout()
    let task = try await reading { () async throws(EncounterError) in try await store.within(timeout).task(of: unit) }
    if invocation.isJSON {
      console.json(["unit": .string("\(unit)"), "task": task.map { .string("Task/\($0)") } ?? .null])
    } else if let task {
      console.line(task.text)
    } else {
      console.say("\(unit.callsign) is not assigned to a task: 'quartet dispatch units NATION/ODS' lists busy units")
    }
    return task == nil ? .no : .ok
  }

  fileprivate func mutualAid() async throws -> ExitCode {
    let service = try neededService("--to-service", "the service that takes over")
    let reason = try need("--reason", "the reason for the handover")
    let aid = MutualAid(try await subject(R4.Task.type, "TASK"), to: service, reason: reason)
    let done = try await perform(aid)
    report(done, DeskAnswer("task", done.result, "\(done.result.id)"))
    return .ok
  }
}
