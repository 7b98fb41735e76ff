import QuartetBase
import QuartetEncounters
import QuartetJSON

/// `quartet outbox …`: manages the messages that are waiting to be sent to other organisations.
enum MessageCommands {
  static let group = DeskGroup(
    "outbox", "List, claim and acknowledge outgoing messages",
    discussion: """
      Closing an encounter queues a message to the patient's practice (channel pem). An electronic prescription queues \
      one to the prescription service (eps). Quartet sends nothing itself: a sender claims a message, sends it, and \
      acknowledges it.
      """,
    examples: [.init("quartet outbox list --nation england", "List England's messages that are due to be sent.")],
    commands: [list, letters, claim, acknowledge, putBack, giveUp])

  private static let message = ArgumentSpec("MESSAGE", "Its id, or Communication/ID.")

  private static let list = DeskCommand(
    "list", "List the messages that are due, soonest first",
    options: [
      OptionSpec("--nation", "NATION", "The outbox's nation.", .nation),
      OptionSpec("--channel", "CHANNEL", "pem or eps. Default both.", .word(OutboxChannel.allCases.map(\.rawValue))),
      OptionSpec("--within", "TIME", "Also those that become due within this time.", .duration), DeskWords.limit,
    ] + DeskWords.asking,
    examples: [.init("quartet outbox list --nation wales --channel eps", "Unsent prescriptions.")],
    work: { desk in
      let nation = try desk.neededNation("the nation whose outbox to list")
      let channels = try desk.member("--channel", of: OutboxChannel.self).map { [$0] } ?? OutboxChannel.allCases
      let (limit, timeout) = (try desk.readLimit(), try desk.invocation.timeout())
      let within = try desk.invocation.interval("--within") ?? .zero
      let end = try await desk.clusterTime(nation).adding(seconds: within.milliseconds / 1_000 + 1)
      var due: [(channel: OutboxChannel, found: MessageFound)] = []
      for channel in channels {
        due += try await desk.store.within(timeout).outbox(channel, of: nation, before: end, limit: limit).map {
          (channel, $0)
        }
      }
      due = try desk.limited(due.sorted { $0.found.due < $1.found.due })
      if desk.invocation.isJSON {
        let rows: [JSONValue] = due.map {
          [
            "message": .string("Communication/\($0.found.message)"), "channel": .string($0.channel.rawValue),
            "due": .string("\($0.found.due)"),
          ]
        }
        desk.console.json(["messages": .array(rows)])
      } else {
        var table = TextTable(["MESSAGE", "CHANNEL", "DUE"])
        for (channel, found) in due { table.add([found.message.text, channel.rawValue, found.due.shown]) }
        desk.console.write(table.text)
        if due.isEmpty { desk.reportEmptyList(check: "--nation and --channel; --within adds messages due later") }
      }
      return .ok
    })

  private static let claim = DeskCommand.operation(
    "claim", "Claim a message in order to send it",
    discussion: "Prints the claim number, for --lease. 'quartet kv get r/Communication/ID' has the message.",
    arguments: [message],
    options: [OptionSpec("--for", "TIME", "How long, in whole seconds. Default 1m.", .duration)] + DeskWords.writing,
    examples: [.init("quartet outbox claim ID --user sender-1", "Reserve the message for this sender for a minute.")],
    make: { desk in
      ClaimMessage(
        try await desk.subject(R4.Communication.type, "MESSAGE"), holder: try desk.holder(),
        seconds: try desk.seconds("--for") ?? 60)
    },
    answer: { _, claimed in DeskAnswer("message", claimed) })

  private static let acknowledge = DeskCommand.operation(
    "acknowledge", "Record that a message was sent",
    arguments: [message], options: [DeskWords.lease] + DeskWords.writing,
    examples: [
      .init("quartet outbox acknowledge ID --lease 1", "Mark the message as sent, which removes it from the outbox.")
    ],
    make: { desk in
      let lease = try desk.neededLease()
      return AcknowledgeMessage(try await desk.subject(R4.Communication.type, "MESSAGE"), lease: lease)
    },
    answer: { _, message in DeskAnswer("message", message, "sent") })

  private static let putBack = DeskCommand.operation(
    "put-back", "Requeue a message that could not be sent",
    arguments: [message],
    options: [DeskWords.lease, OptionSpec("--due", "TIME", "When to retry.", .moment)] + DeskWords.writing,
    examples: [
      .init(
        "quartet outbox put-back ID --lease 1 --due 2026-01-10T10:00:00Z", "Requeue it for another attempt at 10:00.")
    ],
    make: { desk in
      let lease = try desk.neededLease()
      guard let due = try desk.moment("--due") else {
        throw CommandFailure.usage("--due is needed: specify when to retry")
      }
      return PutBackMessage(try await desk.subject(R4.Communication.type, "MESSAGE"), lease: lease, due: due)
    },
    answer: { operation, message in DeskAnswer("message", message, "back in the outbox, due \(operation.due.shown)") })

  private static let giveUp = DeskCommand.operation(
    "give-up", "Remove a message from the outbox for manual delivery",
    arguments: [message], options: [DeskWords.reason] + DeskWords.writing,
    examples: [
      .init("quartet outbox give-up ID --reason 'told by telephone'", "Remove the message without sending it.")
    ],
    make: { desk in
      let reason = try desk.need("--reason", "why the message will not be sent")
      return GiveUpMessage(try await desk.subject(R4.Communication.type, "MESSAGE"), reason: reason)
    },
    answer: { _, message in DeskAnswer("message", message, "removed from the outbox without being sent") })
}
