import Glibc
import QuartetArchive
import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetNetwork
import QuartetRestore
import QuartetSystem

/// `quartet backup verify`
enum BackupVerifyCommand {
  static let spec = CommandSpec(
    "verify", "Check every file of a repository; with a key, try a restore",
    discussion: """
      Finds damaged, cut and missing files, and writers whose states differ. That needs no key. With --key it also restores \
      every keyspace into a scratch directory, compares the rows with the digests that the writers have noted, and leaves a \
      proof in the repository for 'prune'. Only that shows that the backups can be used. Exit code 1: it found a fault.
      """,
    arguments: [BackupCommands.repository],
    options: [
      RestoreCommand.keyOption, OptionSpec("--keyspace", "NAME", "This nation and 'system' alone.", .keyspace),
      OptionSpec("--scratch", "DIR", "Where the trial holds patient data for a while. Default: $TMPDIR or /tmp."),
    ],
    examples: [
      .init("quartet backup verify /mnt/backup/quartet", "Checksums and gaps."),
      .init("quartet backup verify /mnt/backup/quartet --key backup.key --scratch /var/tmp", "A whole trial."),
    ],
    action: .blocking { try run($0) })

  private static func run(_ invocation: Invocation) throws -> ExitCode {
    let (console, begun) = (invocation.console, Clock.now())
    let (keyspaces, keys) = (try RestoreCommand.keyspaces(invocation), try RestoreCommand.keys(invocation))
    let parent = invocation.text("--scratch") ?? getenv("TMPDIR").map { String(cString: $0) } ?? "/tmp"
    let scratch = "\(parent)/quartet-verify-\(Identifier.random().hex)"
    if !keys.isEmpty { try RestoreCommand.removeOnSignal(scratch) }
    var all = Repository.Verdict()
    var rows: Int?
    for repository in try Repository.all(in: invocation.required(0)) {
      var verdict = try repository.verify(keyspaces, keys: keys) {
        if $0 % 64 == 0 { console.progress("\($0) files are checked", isMilestone: false) }
      }
      if !keys.isEmpty, verdict.faults.isEmpty {
        var trial = Restoring()
        (trial.repositories, trial.keys, trial.progress) = ([repository], keys, RestoreCommand.progress(console))
        trial.points = Dictionary(uniqueKeysWithValues: keyspaces.map { ($0, .end) })
        rows = (rows ?? 0) + (try prove(repository, by: trial, in: try WorkDirectory(for: scratch), &verdict))
      }
      (all.fileCount, all.faults, all.notes) = (
        all.fileCount + verdict.fileCount, all.faults + verdict.faults, all.notes + verdict.notes
      )
    }
    console.clearProgress()
    let took = Clock.now() - begun
    if invocation.isJSON {
      console.json([
        "ok": .bool(all.faults.isEmpty), "files": .integer(all.fileCount),
        "restored_rows": rows.map { .integer($0) } ?? .null,
        "took_ms": .integer(took.milliseconds), "notes": .array(all.notes.map { .string($0) }),
        "faults": .array(all.faults.map { ["kind": .string($0.code.rawValue), "message": .string($0.description)] }),
      ])
    } else {
      let end =
        !all.faults.isEmpty
        ? "Faults: \(all.faults.count). While the cluster runs, 'quartet backup create --base' makes a new full copy."
        : rows.map { "A trial has restored \($0) rows. Services also need their index keys, which no backup holds." }
          ?? "None is damaged or missing. Only --key proves that they can be restored."
      let summary = "\(all.fileCount) files were checked in \(Quantities.text(took)). \(end)"
      console.write((all.faults.map { "FAULT  \($0)" } + all.notes.map { "note   \($0)" } + [summary]).page)
    }
    return all.faults.isEmpty ? .ok : .no
  }

  /// Returns how many rows were restored.
  private static func prove(
    _ repository: Repository, by trial: Restoring, in work: WorkDirectory, _ verdict: inout Repository.Verdict
  )
    throws -> Int
  {
    let reports: [Restoring.Report]
    do {
      reports = try withExtendedLifetime(work) { try trial.run(in: work.path).reports }
    } catch let error as ArchiveError {
      verdict.faults.append(error)
      return 0
    }
    do { try repository.recordProof(of: reports, at: Clock.wall()) } catch {
      verdict.notes.append("no proof can be written there, so 'prune' will refuse: \(CommandFailure(error).message)")
    }
    return reports.reduce(0) { $0 + $1.rows }
  }
}
