import QuartetBackup
import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetNetwork
import QuartetRestore
import QuartetSystem

/// `quartet backup verify`
enum BackupVerifyCommand {
  static let spec = CommandSpec(
    "verify", "Check every file of a repository; with a key, test a restore",
    discussion: """
      Without a key, it finds corrupt, truncated and missing files, and nodes whose backups disagree.

      With --key it also runs a test restore: it restores every keyspace into a scratch directory, compares the rows \
      with the digests that the nodes recorded, and saves the result in the repository for 'quartet backup prune'. \
      Only a test restore shows that the backups can be used, and up to what time.

      With --index-keys as well, it checks that this key file opens the restored rows, and has the retired keys that \
      the oldest recovery point needs. It warns if a writer's newest backups are encrypted to another key than the \
      other writers', or than the first of --key.

      If the repository holds several clusters, --cluster-id names the running one, to which --max-age and the key file \
      apply. Without it, any cluster can satisfy --max-age, and the key file must fit the one that wrote last. Exit \
      code 1: it found a fault.
      """,
    arguments: [BackupCommands.repository],
    options: [
      RestoreCommand.keyOption,
      OptionSpec("--index-keys", "FILE", "With --key: the key file with all data keys. Default: $QUARTET_INDEX_KEYS."),
      OptionSpec(
        "--max-age", "TIME",
        "With --key: fail if the newest recovery point was older than this when the command started.", .duration
      ),
      OptionSpec("--cluster-id", "ID", "The running cluster's id, as 'quartet cluster status --json' gives it."),
      OptionSpec("--keyspace", "NAME", "Only this nation and 'system'.", .keyspace),
      OptionSpec("--scratch", "DIR", "Temporary directory for restored patient data. Default: $TMPDIR or /var/tmp."),
    ],
    examples: [
      .init("quartet backup verify /mnt/backup/quartet", "Check for corrupt and missing files."),
      .init("quartet backup verify /mnt/backup/quartet --key backup.key --scratch /var/tmp", "A full test restore."),
    ],
    action: .blocking { try run($0) })

  /// The results for all repositories together.
  private struct VerificationTotals {
    var verdict = BackupRepository.FileVerificationResult()
    /// The number of rows that the test restores produced, or nil if none was run.
    var restoredRows: Int?
    /// The latest time to which every keyspace of one repository can be restored.
    var recoveryPoint: WallTime?
    var hasCheckedKeyFile = false
    var warnings: [String] = []

    mutating func add(_ other: BackupRepository.FileVerificationResult) {
      verdict.fileCount += other.fileCount
      verdict.faults += other.faults
      verdict.notes += other.notes
    }
  }

  private static let filesPerProgressLine = 64

  private static func run(_ invocation: Invocation) throws -> ExitCode {
    let console = invocation.console
    let begun = Clock.now()
    // Measure the recovery point's age from this time, when the files are listed. The test restore may take hours.
    let listed = Clock.wall()
    let keyspaces = try RestoreCommand.keyspaces(invocation)
    let keys = try RestoreCommand.keys(invocation)
    let wantsTrial = !keys.isEmpty
    let maxAge = try invocation.interval("--max-age")
    if !wantsTrial, maxAge != nil || invocation.has("--index-keys") {
      throw CommandFailure.usage("--max-age and --index-keys need --key, because they apply to a test restore")
    }
    let running = try runningCluster(invocation)
    let keyFile = wantsTrial ? try IndexKeyFile(invocation) : nil

    let scratch = RestoreCommand.scratchDirectory(invocation)
    if wantsTrial { try RestoreCommand.removeOnSignal(scratch, invocation) }

    var findings = VerificationTotals()
    let repositories: [BackupRepository] = try BackupRepository.all(in: invocation.required(0))
    let current: BackupRepository? = repositories.last { running == nil || $0.cluster == running }
    for repository in repositories {
      var verdict = try repository.verify(keyspaces, keys: keys) { count in
        guard count.isMultiple(of: filesPerProgressLine) else { return }
        console.progress("\(count) files checked", isMilestone: false)
      }
      if wantsTrial, verdict.faults.isEmpty {
        let trial = trial(of: keyspaces, from: repository, keys: keys, console)
        let isFormer: Bool = repository.cluster != current?.cluster
        let reports = try prove(
          repository, isFormer: isFormer, by: trial, keyFile, in: try WorkDirectory(for: scratch), &verdict)
        findings.restoredRows = (findings.restoredRows ?? 0) + reports.reduce(0) { $0 + $1.rows }
        let times = reports.filter { keyspaces.contains($0.keyspace) }.compactMap(\.completeUntil?.milliseconds)
        let counts: Bool = running == nil || !isFormer
        let reached: Int64 = findings.recoveryPoint?.milliseconds ?? 0
        if counts, let reach = times.min(), reach > reached {
          findings.recoveryPoint = WallTime(milliseconds: reach)
        }
        if counts { findings.hasCheckedKeyFile = keyFile?.path != nil }
      }
      findings.add(verdict)
    }
    if let running, current == nil {
      findings.verdict.faults.append(
        ArchiveError(
          .notThere, "the repository holds no backups of cluster \(running): see 'Backups are behind' in RECOVERY.md"))
    }
    findings.warnings = warnings(of: repositories, running: running, hasMaxAge: maxAge != nil, keys: keys)
    let age = listed.milliseconds - (findings.recoveryPoint?.milliseconds ?? 0)
    if let maxAge, findings.verdict.faults.isEmpty, age > maxAge.milliseconds {
      let point = findings.recoveryPoint.map { "is \(UTCText.time($0))" } ?? "is unknown"
      findings.verdict.faults.append(
        ArchiveError(.notThere, "the newest recovery point \(point): see 'Backups are behind' in RECOVERY.md"))
    }
    console.clearProgress()
    for warning in findings.warnings { console.warn(warning) }

    let took = Clock.now() - begun
    if invocation.isJSON {
      console.json(json(findings, took: took))
    } else {
      console.write(text(findings, took: took))
    }
    return findings.verdict.faults.isEmpty ? .ok : .no
  }

  private static func runningCluster(_ invocation: Invocation) throws(CommandFailure) -> Identifier? {
    guard let text = invocation.text("--cluster-id") else { return nil }
    guard let id = Identifier(text.trimmed) else {
      throw .usage("--cluster-id takes a cluster's id of 32 hexadecimal digits, as 'quartet backup list' shows it")
    }
    return id
  }

  private static func warnings(
    of repositories: [BackupRepository], running: Identifier?, hasMaxAge: Bool, keys: [PrivateKey]
  ) -> [String] {
    // With a single key, a file that is encrypted to another one is a fault already.
    let newestKey: PrivateKey? = keys.count > 1 ? keys.first : nil
    if let running {
      return repositories.filter { $0.cluster == running }.flatMap { $0.keyWarnings(newestKey: newestKey) }
    }
    var warnings: [String] = repositories.last?.keyWarningsUnlessFormer(newestKey: newestKey) ?? []
    if hasMaxAge, repositories.count > 1 {
      warnings.append(
        "the repository holds \(repositories.count) clusters, and --max-age passes if any of them is recent enough: "
          + "name the running one with --cluster-id")
    }
    return warnings
  }

  // MARK: The trial restore

  private static func trial(
    of keyspaces: [String], from repository: BackupRepository, keys: [PrivateKey], _ console: Console
  ) -> RestoreJob {
    var trial = RestoreJob()
    trial.repositories = [repository]
    trial.keys = keys
    trial.trustsIsolated = { _ in true }
    trial.progress = RestoreProgress.reporter(on: console)
    trial.points = Dictionary(uniqueKeysWithValues: keyspaces.map { ($0, .end) })
    return trial
  }

  /// Runs the test restore, and records its success in the repository for `backup prune`. Faults are added to
  /// `verdict`. Returns an empty array if the restore failed, or if the key file does not fit a former cluster.
  private static func prove(
    _ repository: BackupRepository, isFormer: Bool, by trial: RestoreJob, _ keyFile: IndexKeyFile?,
    in work: WorkDirectory, _ verdict: inout BackupRepository.FileVerificationResult
  ) throws -> [RestoreJob.KeyspaceOutcome] {
    defer { withExtendedLifetime(work) {} }
    let reports: [RestoreJob.KeyspaceOutcome]
    do {
      reports = try trial.run(in: work.path).reports
    } catch let error as ArchiveError {
      verdict.faults.append(error)
      return []
    }
    if let keyFile {
      let states = try RestoredStateReader(in: work.path)
      let misfits = try states.misfits(of: keyFile, readsAllRows: true)
      // A lost retired key does not prevent pruning, which removes the recovery points that need it.
      let problems = try misfits + states.missingRetiredKeys(of: keyFile, repository)
      if isFormer {
        // A restore leaves the former cluster's backups behind, and a later rotation retires the key that they need.
        verdict.notes += problems.map { "for the former cluster \(repository.cluster), \($0)" }
      } else {
        verdict.faults += problems.map { ArchiveError(.wrongKey, $0) }
      }
      // If the key file does not match the restored data, do not record the test restore as successful. Such a record
      // lets `backup prune` delete older backups, which could be the only ones that this key file decrypts.
      guard misfits.isEmpty else { return isFormer ? [] : reports }
    }

    do {
      try repository.recordProof(of: reports, at: Clock.wall())
    } catch {
      let reason = CommandFailure(error).message
      verdict.notes.append(
        "the test restore cannot be recorded in the repository, so 'prune' will refuse to run: \(reason)")
    }
    return reports
  }

  // MARK: Output

  private static func text(_ findings: VerificationTotals, took: Interval) -> String {
    let verdict = findings.verdict
    var lines = verdict.faults.flatMap { "FAULT  \($0)".split(separator: "\n").map(String.init) }
    lines += verdict.notes.map { "note   \($0)" }
    lines.append(
      "\(verdict.fileCount) files were checked in \(Quantities.text(took)). \(conclusion(findings))")
    return lines.page
  }

  private static func conclusion(_ findings: VerificationTotals) -> String {
    let faultCount = findings.verdict.faults.count
    let codes = Set(findings.verdict.faults.map(\.code))
    if faultCount > 0, codes.isSubset(of: [.wrongKey, .unreadable]) {
      return "Faults: \(faultCount). Repeat this with all keys, as a user who can read every folder."
    }
    if faultCount > 0, codes == [.gap] {
      return "Faults: \(faultCount). If the repository was copied during a backup, copy it again, "
        + "starting with the 'marks' directory. "
        + "Otherwise 'quartet backup create --base' makes a new full copy."
    }
    if faultCount > 0 {
      return "Faults: \(faultCount). "
        + "While the cluster runs, 'quartet backup create --base' makes a new full copy."
    }
    if let rows = findings.restoredRows {
      let point = findings.recoveryPoint.map { ", with every write before \(UTCText.time($0))" } ?? ""
      let keys =
        findings.hasCheckedKeyFile
        ? "The key file matches them."
        : "Services also need the key file, which no backup holds: --index-keys checks it."
      return "The test restore recovered \(rows) rows\(point). \(keys)"
    }
    return "None is corrupt or missing. To test a restore as well, add --key."
  }

  private static func json(_ findings: VerificationTotals, took: Interval) -> JSONValue {
    let verdict = findings.verdict
    var restoredRows = JSONValue.null
    if let rows = findings.restoredRows { restoredRows = .integer(rows) }
    let faults = verdict.faults.map { fault -> JSONValue in
      ["kind": .string(fault.code.rawValue), "message": .string(fault.description)]
    }
    return [
      "ok": .bool(verdict.faults.isEmpty),
      "files": .integer(verdict.fileCount),
      "restored_rows": restoredRows,
      "recovery_point": findings.recoveryPoint.map { .string(UTCText.time($0)) } ?? .null,
      "key_file_checked": .bool(findings.hasCheckedKeyFile),
      "took_ms": .integer(took.milliseconds),
      "notes": .array(verdict.notes.map { .string($0) }),
      "warnings": .array(findings.warnings.map { .string($0) }),
      "faults": .array(faults),
    ]
  }
}
