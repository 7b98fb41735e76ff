import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetSystem

extension MessageCommands {
  static let letters: DeskCommand = DeskCommand(
    "letters", "Write a service's waiting messages to practices as printable letters",
    discussion: """
      Writes each waiting pem message of the service's calls to FOLDER/RECIPIENT/MESSAGE.html, records that in the \
      access log, and then marks the message as sent. Delivering the files is up to you. If it is interrupted, run it \
      again. Run it with the role 'records', which may read every part of a call. Exit code 75: some messages still \
      wait, and warnings say why.
      """,
    arguments: [DeskWords.queue],
    options: [
      OptionSpec("--to", "FOLDER", "Where to write. Only you can read what the command puts there."),
      OptionSpec(
        "--break-glass", nil, "Also write the letters of restricted patients; with --reason, which is logged."),
      DeskWords.reason,
      DeskWords.purpose, DeskWords.reader,
    ] + DeskWords.reading,
    examples: [.init("quartet outbox letters england/X26 --to letters", "Write the letters of the service X26.")],
    work: { try await $0.writeLetters() })
}

extension EncounterDesk {
  fileprivate func writeLetters() async throws -> ExitCode {
    let service: Service = try service(invocation.required(0), called: "NATION/ODS")
    let folder: String = try need("--to", "the folder for the letters")
    let timeout: Interval = try invocation.timeout()
    try LocalFiles.makePrivateDirectory(folder)
    let end: Instant = try await clusterTime(service.nation).adding(seconds: 1)
    let waiting = try await despiteSilence { store in
      var found: [(message: ResourceID, call: ResourceID)] = []
      for nation in Nation.allCases {
        found += try await store.allowingEachRead(timeout).waitingLetters(of: service, in: nation, before: end)
      }
      return found
    }
    var files: [String] = []
    var left: [ResourceID] = []
    for (message, call) in waiting.value {
      do {
        let written: [String] = try await write(message, of: call, into: folder)
        if !invocation.isJSON { written.forEach(console.line) }
        files += written
      } catch let error as FileProblem {
        throw error
      } catch {
        let failure = CommandFailure(error)
        // Without a quorum, each further letter would wait for its whole timeout.
        guard failure.exit != .unavailable, failure.exit != .unknown else { throw failure }
        left.append(message)
        console.warn("the letter \(message) of Encounter/\(call) still waits: \(failure.message)")
      }
    }
    if invocation.isJSON {
      console.json([
        "files": .array(files.map { .string($0) }), "silent": waiting.silent.json,
        "waiting": .array(left.map { .string("\(R4.Communication.type)/\($0)") }),
      ])
    } else if waiting.value.isEmpty, waiting.silent.isEmpty {
      reportEmptyList(check: "the service's code, and 'quartet encounter report' for calls that have no message")
    }
    return report(silent: waiting.silent) == .partly || !left.isEmpty || gaps.hasOmission ? .partly : .ok
  }

  /// Writes one message's letters, and returns their paths.
  private func write(_ message: ResourceID, of call: ResourceID, into folder: String) async throws -> [String] {
    let timeout: Interval = try invocation.timeout()
    let subject: Access.Subject = .encounter(call, near: call.home ?? .england)
    // This context counts a corrupt row as a failure, because a letter must not silently lack a medicine.
    let (reader, log) = store.within(timeout).observed()
    let letter: Letter = try await reader.letter(message, of: call)
    if let row = log.damaged.first { throw EncounterError(.damaged, row.warning) }
    let restriction: RestrictionStatus = await store.within(timeout).restrictions(of: [subject])[subject] ?? .unchecked
    var access: Access = try invocation.access(to: subject)
    if restriction != .unrestricted {
      guard invocation.has("--break-glass"), let reason = invocation.text("--reason")?.unlessBlank else {
        let cause: String = restriction.isRestricted ? "is restricted" : "may be restricted, which could not be checked"
        throw EncounterError(
          .unauthorised, "the patient's record \(cause): to write it, add --break-glass and --reason")
      }
      access.breakGlass = reason
      access.isUnchecked = restriction == .unchecked
    }
    // The holder is the same in each run, so that a repeat need not wait for an interrupted run's claim to expire.
    let claim = ClaimMessage(message, holder: "letters, \(try agent().user.prefix(64))")
    let lease: UInt64 = try await perform(claim, step: "claim \(message)").result.lease
    accesses.note(access)
    try await accesses.flush(timeout: timeout)
    let paths: [String] = try letter.recipients.map { recipient in
      try LocalFiles.makePrivateDirectory("\(folder)/\(recipient)")
      let path: String = "\(folder)/\(recipient)/\(message).html"
      try LocalFiles.replace(path, with: Array(letter.html(for: recipient).utf8), mode: 0o600)
      return path
    }
    _ = try await perform(AcknowledgeMessage(message, lease: lease), step: "acknowledge \(message)")
    return paths
  }
}
