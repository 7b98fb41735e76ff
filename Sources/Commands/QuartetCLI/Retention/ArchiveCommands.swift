import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetRetention

/// `quartet archive …`
enum ArchiveCommands {
  static let group: DeskGroup = DeskGroup(
    "archive", "Move old calls into encrypted files, and bring them back",
    discussion: "The files are the only copies of these calls. cluster/ARCHIVE.md has the set-up.",
    examples: [
      .init(
        "quartet archive run /mnt/a /mnt/b --key archive.key --after 35d --plan",
        "Show what would be archived, and change nothing."),
      .init("quartet archive recall /mnt/a --key archive.key --patient ID", "Bring a patient's calls back."),
    ], commands: [run, verify, recall, acknowledgeLoss])

  private static let directory: ArgumentSpec = ArgumentSpec("DIR", "Either copy of the archive.")

  private static let run: DeskCommand = DeskCommand(
    "run", "Archive the calls that ended long ago",
    discussion: """
      It first compares both directories with the cluster's inventory of files, reads back a share of the files, and \
      repairs a missing or corrupt copy from the other one. Exit code 75: a problem remains.

      It writes the calls to a file in each of the two directories, and reads both back. Then it replaces each call \
      with a stub that names the file. Patients, allergies and alerts stay. A call is archived only after its history \
      is compacted. You can interrupt the command, and the next run resumes. The first run asks for confirmation.
      """,
    arguments: RetentionOptions.directories(.one),
    options: [
      RetentionOptions.key,
      OptionSpec("--after", "TIME", "Archive calls that have not changed for this long. At least 7d.", .duration),
      OptionSpec("--rate", "N", "Maximum calls per second. Default 50.", .wholeNumber), RetentionOptions.plan,
      RetentionOptions.yes,
    ] + DeskWords.reading,
    examples: [
      .init(
        "quartet archive run /mnt/a /mnt/b --key archive.key --after 35d",
        "Archive the ended calls that have not changed for 35 days.")
    ],
    work: { try await $0.runArchive() })

  private static let verify: DeskCommand = DeskCommand(
    "verify", "Check one copy of the archive against the cluster",
    discussion: """
      It checks that the directory has every file of the cluster's inventory, decrypts each, and checks that each \
      archived call is in its file. It changes nothing. Exit code 1: it found a problem.
      """,
    arguments: [directory], options: [RetentionOptions.key] + DeskWords.reading,
    examples: [
      .init("quartet archive verify /mnt/a --key archive.key", "Verify one copy. Repeat this for the other copy.")
    ],
    work: { try await $0.verifyArchive() })

  private static let recall: DeskCommand = DeskCommand(
    "recall", "Put archived calls back into the cluster",
    discussion: """
      The calls come back with all their versions and their access log. They can be archived again only after \
      compaction has passed the revision of the recall. A recall stops any 'quartet archive run' that is under way. \
      Exit code 75: something could not be put back.
      """,
    arguments: [directory],
    options: [
      RetentionOptions.key,
      OptionSpec("--patient", "ID", "All calls of this patient and of merged and related records."),
      OptionSpec("--encounter", "ID", "This call."),
      OptionSpec("--file", "NAME", "All calls of this file, or with --encounter only that one."), DeskWords.purpose,
      DeskWords.reader,
    ] + DeskWords.reading,
    examples: [
      .init(
        "quartet archive recall /mnt/a --key archive.key --encounter ID", "Bring one call back, to read or correct it.")
    ],
    work: { try await $0.recallFromArchive() })

  private static let acknowledgeLoss: DeskCommand = DeskCommand(
    "acknowledge-loss", "Accept that a file is lost, so that runs succeed again",
    discussion: """
      It lists the calls that are lost with the file, and records the loss in the inventory. It needs an administrator, \
      and refuses if a directory has an intact copy. It deletes nothing, and a run that finds the file lists it again. \
      First try to recover the calls: see 'A file is lost' in cluster/ARCHIVE.md.
      """,
    arguments: RetentionOptions.directories(.one),
    options: [
      RetentionOptions.key, OptionSpec("--file", "NAME", "The lost file, as DAY/NAME."),
      OptionSpec("--reason", "TEXT", "The incident's reference. It is stored unencrypted."), RetentionOptions.plan,
      RetentionOptions.yes, RetentionOptions.user,
    ] + DeskWords.reading,
    examples: [
      .init(
        "quartet archive acknowledge-loss /mnt/a /mnt/b --key archive.key --file DAY/NAME --plan",
        "List the calls of a lost file, and change nothing.")
    ],
    work: { try await $0.acknowledgeLostFile() })
}

extension EncounterDesk {
  fileprivate func runArchive() async throws -> ExitCode {
    guard let age = try invocation.interval("--after"), age >= ArchiveOptions.ageMin else {
      throw CommandFailure.usage("--after must be 7d or more, such as 35d or 6mo. Clinicians must choose this period")
    }
    var options: ArchiveOptions = ArchiveOptions(age: age)
    options.callsPerSecond = try invocation.integer("--rate", in: 1...10_000) ?? options.callsPerSecond
    options.isPlan = invocation.has("--plan")
    let storage: ArchiveStorage = try archiveStorage(invocation.command.arguments)
    try await requireSeparateKey(for: storage)
    let cluster: RetentionClient = try retention()
    if !options.isPlan, try await !cluster.hasArchive() {
      try confirm("This starts archiving. If the archive's key is lost, so are the archived calls.")
    }
    let show: (@autoclosure () -> String) -> Void = progressLine()
    var printed: Int = 0
    let report: ArchiveReport = try await resumable {
      try await cluster.archive(into: storage, options) {
        // Print each problem at once, so that a run that later fails or times out has still named it.
        for problem in $0.problems.dropFirst(printed) where !invocation.isJSON {
          console.clearProgress()
          console.line(problem)
        }
        printed = $0.problems.count
        show("\($0.comparison.files) files compared, \($0.examined) calls examined; \($0.counts) so far")
      }
    }
    _ = invocation.report(report.json(isPlan: options.isPlan), report.lines(isPlan: options.isPlan))
    return report.problems.isEmpty ? .ok : .partly
  }

  fileprivate func verifyArchive() async throws -> ExitCode {
    let show: (@autoclosure () -> String) -> Void = progressLine()
    let report: ArchiveVerificationReport = try await resumable {
      try await retention().verify(archiveStorage(invocation.command.arguments)) {
        show("\($0.stubs) archived calls found, \($0.files) files read")
      }
    }
    let losses: String =
      report.acknowledged.isEmpty
      ? "none is missing" : "\(counted(report.acknowledged.count, "file")) lost, and no other problem"
    let verdict: String = report.problems.isEmpty ? losses : counted(report.problems.count, "problem")
    _ = invocation.report(
      [
        "files": .integer(report.files), "calls": .integer(report.stubs), "problems": report.problems.jsonTexts,
        "leftovers": report.leftovers.jsonTexts, "acknowledged": report.acknowledged.jsonTexts,
      ],
      report.problems + report.acknowledged
        + report.leftovers.map { "'\($0)' is truncated, and no call needs it: delete it unless a job is running" }
        + ["\(counted(report.files, "intact file")) for \(counted(report.stubs, "archived call")): \(verdict)."])
    return report.problems.isEmpty ? .ok : .no
  }

  fileprivate func acknowledgeLostFile() async throws -> ExitCode {
    let isPlan: Bool = invocation.has("--plan")
    let name: String = try need("--file", "the lost file").trimmed
    let reason: String = isPlan ? "" : try reference("the incident's reference")
    let cluster: RetentionClient = try retention()
    let file: LostFile = try await cluster.lostFile(
      name, in: archiveStorage(invocation.command.arguments), holds: legalHolds())
    let loss: String =
      "The file '\(file.name)' is lost, with \(counted(file.calls.count, "archived call")) "
      + "and any access log entries and free slots that it held."
    if !isPlan {
      try confirm("\(loss) This ends the alert for it.")
      try await resumable { try await cluster.acknowledge(file, reason: reason) }
    }
    return invocation.report(
      ["plan": .bool(isPlan), "file": .string(file.name), "calls": file.calls.jsonTexts],
      file.calls.map(\.description) + [
        loss, isPlan ? "Nothing was changed." : "The loss is recorded in the inventory.",
      ])
  }

  fileprivate func recallFromArchive() async throws -> ExitCode {
    let file: String? = invocation.text("--file")?.trimmed
    guard invocation.has("--patient") != (invocation.has("--encounter") || file != nil) else {
      throw CommandFailure.usage("give one of --patient, --encounter and --file")
    }
    let storage: ArchiveStorage = try archiveStorage(invocation.command.arguments)
    let report: RecallReport = try await resumable {
      if let patient = try await resource(R4.Patient.type, option: "--patient") {
        return try await retention().recall(patient: patient, from: storage)
      }
      if let file, !invocation.has("--encounter") { return try await retention().recall(file: file, from: storage) }
      let call: ResourceID = try await resource(
        R4.Encounter.type, need("--encounter", "the call"), called: "--encounter")
      return try await retention().recall(encounter: call, file: file, from: storage)
    }
    for call in report.calls {
      for subject in [Access.Subject.everybody(call.nation), .encounter(call.id, near: call.nation)] {
        var access: Access = try invocation.access(to: subject)
        access.shown += " of \(call)"
        accesses.note(access)
      }
    }
    // Allow more than the usual second, because a file has up to 1,000 calls. A failure is reported when the command ends.
    if invocation.recordsReads { try? await accesses.flush(timeout: invocation.timeout()) }
    let lines: [String] =
      report.calls.map { "\($0) is recalled" } + report.problems
      + report.differing.map {
        "\($0) has changed since it was archived, and was not overwritten: its archived version is only in the file"
      }
    _ = invocation.report(
      [
        "recalled": report.calls.jsonTexts, "differing": report.differing.jsonTexts,
        "problems": report.problems.jsonTexts,
      ],
      lines.isEmpty ? ["There is no archived call to recall."] : lines)
    return report.problems.isEmpty && report.differing.isEmpty ? .ok : .partly
  }
}
