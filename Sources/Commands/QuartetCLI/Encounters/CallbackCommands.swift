import QuartetEncounters
import QuartetJSON

/// `quartet callback …`: the queue of a clinical assessment service.
enum CallbackCommands {
  static let group = DeskGroup(
    "callback", "Call patients back: request, claim, complete",
    discussion: """
      A clinician claims a callback for a limited time, and passes the claim number to later commands. A newer claim \
      invalidates that number. To give up a claim without ringing, use 'quartet dispatch release'.
      """,
    examples: [
      .init("quartet callback request ENCOUNTER --service england/X26 --priority callback-1h", "Prints the callback's id."),
      .init("quartet callback list england/X26", "Waiting callbacks, most urgent first."),
    ],
    commands: [list, request, claim, complete, putBack, move, cancel])

  private static let callback = ArgumentSpec("CALLBACK", "Its id, or Task/ID.")

  private static let list = DeskCommand(
    "list", "List waiting callbacks, most urgent first",
    arguments: [DeskWords.queue], options: [DeskWords.follow, DeskWords.limit, DeskWords.at] + DeskWords.asking,
    examples: [.init("quartet callback list england/X26 --json", "Print the callback queue as JSON.")],
    work: { desk in
      try await desk.listCallbacks(try desk.service(desk.invocation.required(0), called: "NATION/ODS"))
      return .ok
    })

  private static let request = DeskCommand.operation(
    "request", "Add an encounter to a callback queue",
    discussion: """
      If the patient is a repeat caller, a priority less urgent than callback-4h is changed to callback-4h. If the \
      encounter already has an open callback with the same label, the request is merged into it. Exit code 75: that \
      open callback is in another service's queue.
      """,
    arguments: [DeskWords.encounter],
    options: [
      OptionSpec("--service", "NATION/ODS", "The service, in the encounter's nation.", .service), DeskWords.priority,
      OptionSpec("--due", "TIME", "When the call is due. Default: set by the priority.", .moment),
      OptionSpec("--label", "TEXT", "Work other than a telephone call, such as 'home visit'. Lists show it."),
    ] + DeskWords.writing,
    examples: [
      .init("quartet callback request ID --service england/X26 --priority callback-20m",
        "Request a callback within twenty minutes.")
    ],
    make: { desk in
      let service = try desk.neededService("--service", "the service that will call back")
      let priority = try desk.neededPriority(service.nation)
      let due = try desk.moment("--due")
      var request = RequestCallback(
        for: try await desk.subject(R4.Encounter.type, "ENCOUNTER"), by: service, priority, due: due)
      request.label = desk.invocation.text("--label")
      return request
    },
    answer: { _, result in
      let task = result.made["task"]
      var answer = DeskAnswer(
        [
          JSONMember("encounter", result.encounter.json), JSONMember("callback", task?.json ?? .null),
          JSONMember("merged", .bool(result.wasMerged)),
        ], task?.id.text ?? "")
      if result.wasMerged { answer.lines.append("merged into the open callback") }
      return answer
    })

  private static let claim = DeskCommand.operation(
    "claim", "Claim a callback for a limited time",
    discussion: """
      Prints the claim number, for --lease in later commands. While the claim lasts, only the same --user can claim \
      the callback again (or, without --user, a retry with the same --request-id).
      """,
    arguments: [callback],
    options: [OptionSpec("--for", "TIME", "How long, in whole seconds. Default 20m.", .duration)] + DeskWords.writing,
    examples: [.init("quartet callback claim ID --user 555086689106", "Claim it for twenty minutes.")],
    make: { desk in
      ClaimCallback(
        try await desk.subject(R4.Task.type, "CALLBACK"), holder: try desk.holder(),
        seconds: try desk.seconds("--for") ?? 1_200)
    },
    answer: { _, claimed in DeskAnswer("callback", claimed) })

  private static let complete = DeskCommand.operation(
    "complete", "Record that the call was made",
    arguments: [callback],
    options: [DeskWords.lease, OptionSpec("--outcome", "TEXT", "How it ended.")] + DeskWords.writing,
    examples: [.init("quartet callback complete ID --lease 1 --outcome 'advice given'",
      "Complete the callback, using claim number 1.")],
    make: { desk in
      let lease = try desk.neededLease()
      let outcome = try desk.need("--outcome", "how the call ended")
      return CompleteCallback(try await desk.subject(R4.Task.type, "CALLBACK"), lease: lease, outcome: outcome)
    },
    answer: { _, callback in DeskAnswer("callback", callback, "completed") })

  private static let putBack = DeskCommand.operation(
    "put-back", "Requeue an unanswered callback",
    discussion: "Once it is due again, it returns to its original place in the queue.",
    arguments: [callback],
    options: [DeskWords.lease, OptionSpec("--due", "TIME", "When to retry.", .moment), DeskWords.reason]
      + DeskWords.writing,
    examples: [
      .init(
        "quartet callback put-back ID --lease 1 --due 2026-01-10T10:00:00Z --reason 'no answer'",
          "Requeue it for another attempt at 10:00.")
    ],
    make: { desk in
      let lease = try desk.neededLease()
      guard let due = try desk.moment("--due") else {
        throw CommandFailure.usage("--due is needed: specify when to retry, such as 2026-01-10T09:30:00Z")
      }
      let reason = try desk.need("--reason", "why the callback is requeued")
      return PutBackCallback(
        try await desk.subject(R4.Task.type, "CALLBACK"), lease: lease, due: due, reason: reason)
    },
    answer: { operation, callback in DeskAnswer("callback", callback, "back in the queue, due \(operation.due)") })

  private static let move = DeskCommand.operation(
    "move", "Move a waiting callback to another service of the same nation",
    arguments: [callback],
    options: [OptionSpec("--to-service", "NATION/ODS", "New service.", .service), DeskWords.reason] + DeskWords.writing,
    examples: [.init("quartet callback move ID --to-service england/X26 --reason mistyped",
      "Move the callback to X26's queue, keeping its due time.")],
    make: { desk in
      let (service, reason) = (try desk.neededService("--to-service", "the service that takes over"), try desk.need("--reason", "why the callback is being moved"))
      return MoveCallback(try await desk.subject(R4.Task.type, "CALLBACK"), to: service, reason: reason)
    },
    answer: { operation, callback in DeskAnswer("callback", callback, "moved to the queue of \(operation.provider)") })

  private static let cancel = DeskCommand.operation(
    "cancel", "Cancel a callback",
    arguments: [callback], options: [DeskWords.reason] + DeskWords.writing,
    examples: [.init("quartet callback cancel ID --reason 'patient came in'",
      "Cancel a callback that is no longer needed.")],
    make: { desk in
      let reason = try desk.need("--reason", "why the callback is no longer needed")
      return CancelCallback(try await desk.subject(R4.Task.type, "CALLBACK"), reason: reason)
    },
    answer: { _, callback in DeskAnswer("callback", callback, "cancelled") })
}

extension EncounterDesk {
  fileprivate func listCallbacks(_ provider: Service) async throws {
    if invocation.has("--follow") { return try await follow(QueueFeed(.callback, of: provider, in: store.allowingEachRead(invocation.timeout()))) }
    let (limit, timeout, now) = (try readLimit(), try invocation.timeout(), try await clusterTime(provider.nation))
    let items = try await reading { () async throws(EncounterError) in
      try await store.within(timeout).callbackQueue(of: provider, limit: limit)
    }
    printQueue(try limited(items), at: now)
  }
}
