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
    ], commands: [run, verify, recall])

  private static let directory: ArgumentSpec = ArgumentSpec("DIR", "Either copy of the archive.")

  private static let run: DeskCommand = DeskCommand(
    "run", "Archive the calls that ended long ago",
    discussion: """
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
    discussion:
      "It decrypts every file, and checks that each archived call is in its file. Exit code 1: it found a problem.",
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
      RetentionOptions.key, OptionSpec("--patient", "ID", "All calls of this patient and of merged records."),
      OptionSpec("--encounter", "ID", "This call."),
      OptionSpec("--file", "NAME", "The call's file, if 'archive verify' says to give it."), DeskWords.purpose,
      DeskWords.reader,
    ] + DeskWords.reading,
    examples: [
      .init(
        "quartet archive recall /mnt/a --key archive.key --encounter ID", "Bring one call back, to read or correct it.")
    ],
    work: { try await $0.recallFromArchive() })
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
    let cluster: RetentionClient<AnyKeyspace> = try retention()
    if !options.isPlan, try await !cluster.hasArchive() {
      try confirm(
        "This starts archiving. Services built with Quartet 0.4.0 or earlier will show records without their archived "
          + "tasks, medicines and access log entries, and give no warning. "
          + "If the archive's key is lost, so are the archived calls.")
    }
    let show: (@autoclosure () -> String) -> Void = progressLine()
    let report: ArchiveReport = try await resumable {
      try await cluster.archive(into: storage, options) { show("\($0.examined) calls examined; \($0.counts) so far") }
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
    let verdict: String = report.problems.isEmpty ? "none is missing" : counted(report.problems.count, "problem")
    _ = invocation.report(
      [
        "files": .integer(report.files), "calls": .integer(report.stubs), "problems": report.problems.jsonTexts,
        "leftovers": report.leftovers.jsonTexts,
      ],
      report.problems
        + report.leftovers.map { "'\($0)' is truncated, and no call needs it: delete it unless a job is running" }
        + ["\(counted(report.files, "intact file")) for \(counted(report.stubs, "archived call")): \(verdict)."])
    return report.problems.isEmpty ? .ok : .no
  }

  fileprivate func recallFromArchive() async throws -> ExitCode {
    guard invocation.has("--patient") != invocation.has("--encounter") else {
      throw CommandFailure.usage("give either --patient or --encounter")
    }
    guard invocation.has("--encounter") || !invocation.has("--file") else {
      throw CommandFailure.usage("--file needs --encounter")
    }
    let storage: ArchiveStorage = try archiveStorage(invocation.command.arguments)
    let report: RecallReport = try await resumable {
      if let patient = try await resource(R4.Patient.type, option: "--patient") {
        return try await retention().recall(patient: patient, from: storage)
      }
      let call: ResourceID = try await resource(
        R4.Encounter.type, need("--encounter", "the call"), called: "--encounter")
      return try await retention().recall(encounter: call, file: invocation.text("--file"), from: storage)
    }
    for call in report.calls {
      var access: Access = try invocation.access(to: .everybody(call.nation))
      access.shown += " of \(call)"
      accesses.note(access)
    }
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
