import QuartetEncounters
import QuartetJSON

extension EncounterCommands {
  static let close = DeskCommand(
    "close", "End an encounter",
    discussion: """
      To close an encounter, give its --outcome, and either a GP practice to notify (--tell) or a reason to notify \
      nobody (--tell-nobody). The encounter must have no outstanding work.

      If the caller hung up, use 'quartet encounter cancel'. For an encounter that should never have been recorded, \
      use 'quartet encounter entered-in-error'.
      """,
    arguments: [DeskWords.encounter],
    options: [
      OptionSpec("--outcome", "CODE", "How it ended, such as 182992009 (treatment completed) in SNOMED CT."),
      OptionSpec("--outcome-system", "URI", "Its code system. Default SNOMED CT."),
      OptionSpec(
        "--tell", "ODS[,ODS…]",
        "The organisations that get a summary of the encounter (post event message). The first is asked to act on "
          + "it.", .organisations),
      OptionSpec("--tell-nobody", "REASON", "Why nobody is notified."),
    ] + DeskWords.writing,
    examples: [
      .init(
        "quartet encounter close ID --outcome 182992009 --tell W97003", "Close it as treated, and notify the practice.")
    ],
    work: { try await $0.close() })

  static let cancel = DeskCommand(
    "cancel", "Cancel an abandoned or duplicate encounter",
    discussion: """
      For a duplicate, --duplicate-of names the encounter to keep, which gets this one's priority, danger and details. \
      Prescriptions and bookings stay active, and a warning lists them. An encounter with outstanding work cannot be \
      cancelled: add --stand-down to end its waiting tasks and callbacks too.
      """,
    arguments: [DeskWords.encounter],
    options: [
      DeskWords.reason, OptionSpec("--duplicate-of", "ID", "The encounter that is kept."),
      OptionSpec("--stand-down", nil, "End its waiting tasks and callbacks too, within one nation."),
    ] + DeskWords.writing,
    examples: [
      .init("quartet encounter cancel ID --reason 'caller hung up'", "Cancel a call that the caller abandoned."),
      .init(
        "quartet encounter cancel ID --reason 'two callers' --duplicate-of OTHER",
        "Cancel ID as a duplicate of the encounter OTHER."),
    ],
    work: { try await $0.cancel() })

  static let enterInError = DeskCommand(
    "entered-in-error", "Mark an encounter as entered in error",
    discussion: """
      The encounter is kept but hidden. It no longer counts as a call, and allows no further steps. Its open orders, \
      such as prescriptions, are cancelled, and its findings, triage and advice are marked as entered in error too. If \
      a warning says that some were left out, run the command again.
      """,
    arguments: [DeskWords.encounter], options: [DeskWords.reason] + DeskWords.writing,
    examples: [
      .init(
        "quartet encounter entered-in-error ID --reason 'typed for another patient'",
        "Hide an encounter that was recorded by mistake.")
    ],
    work: { try await $0.enterInError() })
}

extension EncounterDesk {
  fileprivate func close() async throws -> ExitCode {
    let outcome = try outcome()
    let message = try message()
    let encounter = try await subject(R4.Encounter.type, "ENCOUNTER")
    let done = try await perform(CloseEncounter(encounter, outcome: outcome, message: message))
    report(
      done,
      [
        JSONMember("encounter", done.result.encounter.json),
        JSONMember("message", done.result.made["message"]?.json ?? .null),
      ], ["closed"])
    return .ok
  }

  /// Parses `--outcome` as a SNOMED CT code. With `--outcome-system`, the code is accepted without validation.
  func outcome() throws(CommandFailure) -> Coding {
    let code = try need("--outcome", "a SNOMED CT code, such as 182992009 (treatment completed)").trimmed
    if let system = invocation.text("--outcome-system") { return Coding(system: system, code: code) }
    guard code.utf8.allSatisfy({ (0x30...0x39).contains($0) }) else {
      throw .usage(
        "--outcome takes a SNOMED CT code, such as 182992009 (treatment completed); "
          + "for another code system, add --outcome-system")
    }
    return Coding(system: "http://snomed.info/sct", code: code)
  }

  private func message() throws(CommandFailure) -> CloseEncounter.Message {
    switch (invocation.text("--tell"), invocation.text("--tell-nobody")) {
    case (let text?, nil): return .send(to: text.split(separator: ",").map(String.init))
    case (nil, let reason?): return .suppressed(reason: reason)
    default: throw .usage("specify either --tell ODS to notify the patient's practice, or --tell-nobody REASON")
    }
  }

  fileprivate func cancel() async throws -> ExitCode {
    let reason = try need("--reason", "the reason for the cancellation")
    let encounter = try await subject(R4.Encounter.type, "ENCOUNTER")
    let duplicate = try await resource(R4.Encounter.type, option: "--duplicate-of")
    var cancelling = CancelEncounter(encounter, reason: reason, duplicateOf: duplicate)
    if invocation.has("--stand-down") { cancelling.standsDown = true }
    let done = try await perform(cancelling)
    report(done, DeskAnswer("encounter", done.result, "cancelled"))
    return .ok
  }

  fileprivate func enterInError() async throws -> ExitCode {
    let reason = try need("--reason", "why the encounter should never have been recorded")
    let marking = MarkEnteredInError(try await subject(R4.Encounter.type, "ENCOUNTER"), reason: reason)
    let done = try await perform(marking)
    report(done, DeskAnswer("encounter", done.result, "marked as entered in error; the encounter is kept but hidden"))
    return done.exit
  }
}
