import Glibc
import QuartetBase
import QuartetClient
import QuartetModel
import QuartetNetwork
import QuartetOperating
import QuartetRestore
import QuartetSystem

/// `quartet restore`
enum RestoreCommand {
  private static let reportName = "report.txt"
  /// The number of attempts to delete the temporary files after a signal. The restore keeps running during the
  /// deletion, and may create another file.
  private static let removalAttempts = 3
  /// By shell convention, a process killed by a signal exits with this value plus the signal's number.
  private static let signalExitBase: Int32 = 128

  static let keyOption = OptionSpec(
    "--key", "FILES", "The private keys that decrypt the backups, comma-separated.")

  private static var fromNode: OptionSpec {
    var option = OptionSpec("--from-node", nil, "The sources are, or include, the data directories of stopped nodes.")
    option.mayRepeat = true
    return option
  }

  static let spec = CommandSpec(
    "restore", "Restore data for a new cluster from backups or stopped nodes",
    discussion: """
      Works without a running cluster, and only reads its sources. It writes a file restored-KEYSPACE.db for each \
      keyspace. If it fails, it writes none of them. Copy all of them into the empty data directories of a majority of \
      the new nodes, start the nodes, and run 'quartet cluster init --restored'. 'quartet dev --restored DIR' does \
      that on this machine.

      Give every source you have. They are compared, and one fills in where another is corrupt. The restore also reads \
      what happened after the recovery point. It lists the requests from that period in undone.csv, and the new \
      cluster refuses retries of them. Access that was removed in that period (by a revocation, an isolation or a \
      withdrawn grant) stays removed. Later restrictions and legal holds are kept, and a patient who was later erased \
      is restricted. An isolated supplier's files are left out. The report says what may be lost, and is kept as \
      report.txt.

      If a repository holds several clusters, name the directory of the one to restore. Every other cluster in the \
      given repositories that wrote after the recovery point counts as later. The restore lists its requests as undone \
      too, keeps its revocations, and starts above its revisions. Backups are not signed, so it first shows those \
      clusters and asks; without a terminal it needs --yes. --without leaves a cluster out. Exit code 75: the files \
      are written, but the report names something that could not be read.

      --plan prints the report, asks nothing, and writes nothing. If a source is a node's data directory, --plan makes a temporary \
      copy of it. After the theft of an administrator's key, read the plan's "Who has access" first.
      """,
    arguments: [ArgumentSpec("SOURCE", "A backup repository, or the data directory of a stopped node.", .any)],
    options: [
      OptionSpec("--into", "DIR", "A new or empty directory for the results. They hold patient data."),
      keyOption,
      OptionSpec(
        "--index-keys", "FILE", "For encrypted data: the key file with all its data keys. Default: $QUARTET_INDEX_KEYS."
      ),
      fromNode,
      OptionSpec("--time", "TIME", "Recovery point: 2026-01-10T09:30:00Z, '10/1/2026 09:30', 2h ago. Default: latest."),
      OptionSpec("--at", "POINTS", "Recovery points by keyspace, such as england:412000, comma-separated."),
      OptionSpec("--keyspace", "NAME", "Only this nation and 'system'. The others start empty.", .keyspace),
      OptionSpec("--writer", "NODE", "Use only the backups of this node."),
      OptionSpec(
        "--without", "SERIES", "Leave out these series (KEYSPACE/SERIES), writers or clusters (by id), comma-separated."
      ),
      OptionSpec("--with", "NODES", "Use these nodes' files although their supplier is isolated, comma-separated."),
      OptionSpec("--yes", nil, "Accept the later clusters without asking."),
      OptionSpec("--administrator", "NAME", "The new cluster's only administrators, comma-separated."),
      OptionSpec(
        "--distrust", "NAME",
        "A person whose key was stolen. Revokes the name, and ignores the permission changes that it made after "
          + "the recovery point."),
      OptionSpec(
        "--compromised", "SUPPLIER",
        "A supplier whose nodes may have forged data. Leaves out its sources, isolates it, and trusts no revocation "
          + "after the recovery point. Needs --rules, or --at for 'system'."),
      OptionSpec("--rules", "FILE", "With --compromised: take all access rules from this rules file."),
      OptionSpec(
        "--cluster", "FILE",
        "With --compromised: the cluster or topology file that names each node's supplier. Default: as for other commands."
      ),
      OptionSpec("--plan", nil, "Show what a restore would do, and write nothing."),
      OptionSpec("--scratch", "DIR", "Where --plan puts its temporary copies. Default: $TMPDIR or /var/tmp."),
    ],
    examples: [
      .init("quartet restore /mnt/backup/quartet --key backup.key --into restored", "Restore everything."),
      .init(
        "quartet restore /mnt/a /mnt/b --key backup.key --into restored --time '10/1/2026 02:30'",
        "Restore to a given time, such as just before an attack."),
      .init(
        "quartet restore /mnt/a --key backup.key --time '2h ago' --plan",
        "Show what a restore to two hours ago would lose."),
      .init(
        "quartet restore --from-node england-1 wales-1 wales-2 --into restored",
        "After quorum loss, restore from the surviving nodes' data directories."),
    ],
    action: .blocking { try run($0) })

  private static func run(_ invocation: Invocation) throws -> ExitCode {
    let target = invocation.text("--into")
    let isPlan = invocation.has("--plan")
    guard target != nil || isPlan, invocation.argument(0) != nil else {
      throw CommandFailure.usage("specify at least one SOURCE, and either --into DIR or --plan")
    }
    var restoring = try restoring(invocation)
    restoring.progress = RestoreProgress.reporter(on: invocation.console)
    let keys = invocation.has("--index-keys") ? try IndexKeyFile(invocation) : try? IndexKeyFile(invocation)

    let report: RestoreReport
    if let target, !isPlan {
      restoring.confirm = { try OtherCluster.confirm($0, restoring: $1, invocation) }
      report = try restore(restoring, into: target, keys, invocation)
    } else {
      report = try plan(restoring, keys, invocation)
    }
    invocation.console.clearProgress()
    if isPlan, keys?.path != nil {
      invocation.console.say("--plan does not check the key file. To check it, run 'quartet backup verify --key'.")
    }

    if invocation.isJSON {
      invocation.console.json(report.json)
    } else {
      invocation.console.write(report.text)
    }
    let isComplete = report.undone.unreadable == 0 && report.keyMisfits.isEmpty && report.outcome.omissions.isEmpty
    return isComplete ? .ok : .partly
  }

  private static func restore(
    _ restoring: RestoreJob, into target: String, _ keys: IndexKeyFile?, _ invocation: Invocation
  ) throws
    -> RestoreReport
  {
    let work = try WorkDirectory(for: target)
    try removeOnSignal(work.leftovers, invocation)

    let list = try UndoneRequestsFile(in: work.path)
    let begun = Clock.now()
    let undone = UndoneRequestCounter(list: list, keys: keys)
    var report = try run(restoring, in: work.path, undone, target: target)
    let states = try RestoredStateReader(in: work.path)
    try list.finish(progress: { restoring.progress(UndoneRequestsFile.name, $0, $1) }) { key, keyspace in
      guard let value = try states.value(of: key, in: keyspace), let nation = Nation(keyspace) else { return nil }
      return undone.opened(value, at: key, of: nation)
    }
    if let keys { report.keyMisfits = try states.misfits(of: keys, readsAllRows: false) }
    report.took = Clock.now() - begun

    try LocalFiles.replace("\(work.path)/\(reportName)", with: Array(report.text.utf8))
    try work.publish([UndoneRequestsFile.name, reportName] + RestoreJob.keyspaces.map(RestoreJob.fileName))
    return report
  }

  private static func plan(_ restoring: RestoreJob, _ keys: IndexKeyFile?, _ invocation: Invocation) throws
    -> RestoreReport
  {
    let scratch: String = scratchDirectory(invocation)
    var restoring = restoring
    restoring.isPlan = true

    var work: WorkDirectory?
    if !restoring.nodeDirectories.isEmpty {
      work = try WorkDirectory(for: scratch)
      try removeOnSignal(scratch, invocation)
    }
    return try withExtendedLifetime(work) {
      try run(restoring, in: work?.path ?? scratch, UndoneRequestCounter(list: nil, keys: keys), target: nil)
    }
  }

  private static func run(
    _ restoring: RestoreJob, in directory: String, _ undone: UndoneRequestCounter, target: String?
  ) throws -> RestoreReport {
    var restoring = restoring
    restoring.undoRows = undone.add
    restoring.undoRequest = undone.add
    restoring.laterRows = undone.protections.rows

    let begun = Clock.now()
    let outcome = try restoring.run(in: directory)
    let report = RestoreReport(
      outcome: outcome, points: restoring.points, undone: undone, directory: target, took: Clock.now() - begun)
    try report.checkTime()
    return report
  }

  /// Returns the path of a new directory for temporary files.
  static func scratchDirectory(_ invocation: Invocation) -> String {
    let parent = invocation.text("--scratch") ?? LocalFiles.scratchDirectory
    return "\(parent)/quartet-scratch-\(Identifier.random().hex)"
  }

  /// On SIGINT, SIGTERM or SIGHUP, deletes `path` and exits, so that an interrupted restore leaves no patient data.
  static func removeOnSignal(_ path: String, _ invocation: Invocation) throws {
    var signals = Signals.heard(among: [SIGINT, SIGTERM, SIGHUP])
    signals.block()
    _ = try WorkerThread(name: "signals") { [signals] in
      let signal = signals.wait()
      for _ in 0..<removalAttempts { try? LocalFiles.remove(path) }
      invocation.console.say(raw: invocation.interruptNotice("interrupted. The backups are unchanged: run it again"))
      _exit(signalExitBase + signal)
    }
  }

  // MARK: Options

  /// Returns the restore that the command line describes.
  private static func restoring(_ invocation: Invocation) throws -> RestoreJob {
    var restoring = RestoreJob()
    restoring.points = try points(invocation)
    restoring.writer = invocation.text("--writer")
    restoring.leftOut = words("--without", invocation)
    restoring.trustsIsolated = Set(words("--with", invocation) + words("--writer", invocation)).contains
    restoring.administrators = try people("--administrator", invocation)
    restoring.distrusted = try people("--distrust", invocation)
    if let both = restoring.administrators.first(where: restoring.distrusted.contains) {
      throw CommandFailure.usage("\(both) cannot be both distrusted and an administrator: name another person")
    }
    restoring.compromised = try compromisedSupplier(invocation, points: restoring.points)
    try addSources(to: &restoring, invocation)

    restoring.keys = try keys(invocation)
    let lacksKey = !restoring.repositories.isEmpty && restoring.keys.isEmpty
    if lacksKey {
      throw CommandFailure.usage(
        "--key FILE is needed to decrypt the backups: give their private key, such as .quartet/backup.key")
    }
    return restoring
  }

  private static func compromisedSupplier(_ invocation: Invocation, points: [String: RestoreJob.RequestedRecoveryPoint])
    throws -> CompromisedSupplier?
  {
    guard let name = invocation.text("--compromised")?.trimmed else {
      guard invocation.has("--rules") || invocation.has("--cluster") else { return nil }
      throw CommandFailure.usage("--rules and --cluster need --compromised SUPPLIER")
    }
    let rules = try invocation.text("--rules").map(MasterRules.read)
    // A time is not enough, because a compromised leader also chooses the times of its entries.
    let hasRevision: Bool = if case .revision? = points["system"] { true } else { false }
    guard rules != nil || hasRevision else {
      throw CommandFailure.usage(
        "the supplier's nodes may have forged the latest permissions. Give the rules file with --rules, or a revision "
          + "from before the attack with --at system:REVISION: see 'Restore without the supplier' in RECOVERY.md")
    }
    let nodes = try invocation.discovery().find().cluster.nodes
    return try CompromisedSupplier(
      name, suppliers: Dictionary(nodes.map { ($0.name, $0.supplier) }) { first, _ in first }, rules: rules)
  }

  private static func words(_ option: String, _ invocation: Invocation) -> [String] {
    guard let text = invocation.text(option) else { return [] }
    return text.split(separator: ",", omittingEmptySubsequences: false).map { String($0).trimmed }
  }

  /// Parses a comma-separated list of people. Other kinds of principal are refused, because only a person's certificate
  /// can change the cluster metadata.
  private static func people(_ option: String, _ invocation: Invocation) throws(CommandFailure) -> [Principal] {
    try words(option, invocation).map { (word) throws(CommandFailure) in
      guard let name = Principal(Invocation.principalText(word)), name.kind == .person else {
        throw .usage("\(option) must be a person's full principal name, such as health/person/on-call")
      }
      return name
    }
  }

  private static func addSources(to restoring: inout RestoreJob, _ invocation: Invocation) throws {
    let paths = Set(try invocation.command.arguments.map(LocalFiles.absolute))
    let expectsOnlyNodes = invocation.has("--from-node") && !invocation.has("--key")
    var repositories: [String] = []
    // Skip lost+found, which a shell pattern such as survivors/* matches at the root of a volume.
    let given = paths.sorted().filter { paths.count == 1 || !$0.hasSuffix("/lost+found") }
    let excluded = restoring.leftOut
    for path in try restoring.compromised?.trusted(among: given, excluded: excluded) ?? given {
      if RestoreJob.isNodeDirectory(path) {
        restoring.nodeDirectories.append(path)
      } else if expectsOnlyNodes {
        throw CommandFailure.badData(
          "'\(path)' is not a node's data directory: it has no raft.db. Give its path, such as .quartet/wales-1")
      } else {
        repositories.append(path)
      }
    }
    restoring.repositories = try BackupRepository.inSight(of: repositories)
  }

  static func keys(_ invocation: Invocation) throws -> [PrivateKey] {
    let paths = (invocation.text("--key") ?? "").split(separator: ",")
    return try invocation.advising("--key takes the path of a private key, such as backup.key or archive.key") {
      try paths.map { try PrivateKey(path: String($0)) }
    }
  }

  static func keyspaces(_ invocation: Invocation) throws(CommandFailure) -> [String] {
    guard let name = invocation.text("--keyspace") else { return RestoreJob.keyspaces }
    guard RestoreJob.keyspaces.contains(name) else {
      throw .usage("--keyspace takes one of \(RestoreJob.keyspaces.joined(separator: ", "))")
    }
    return RestoreJob.keyspaces.filter { $0 == name || $0 == "system" }
  }

  /// Returns the recovery point of each keyspace to restore. `--at` overrides `--time`.
  private static func points(_ invocation: Invocation) throws(CommandFailure) -> [String: RestoreJob
    .RequestedRecoveryPoint]
  {
    let common = try commonPoint(invocation)
    var points = Dictionary(uniqueKeysWithValues: try keyspaces(invocation).map { ($0, common) })
    guard let list = invocation.text("--at") else { return points }

    for word in list.split(separator: ",", omittingEmptySubsequences: false) {
      let parts = word.split { $0 == ":" || $0 == "@" }.map { String($0).trimmed }
      guard parts.count == 2,
        let keyspace = try? ValueKind.keyspace.reading(parts[0]),
        let revision = UInt64(parts[1]),
        points.keys.contains(keyspace)
      else {
        throw .usage(
          "--at must be KEYSPACE:REVISION for a keyspace that is being restored, such as england:412000")
      }
      points[keyspace] = .revision(Revision(revision))
    }
    return points
  }

  private static func commonPoint(_ invocation: Invocation) throws(CommandFailure) -> RestoreJob.RequestedRecoveryPoint
  {
    guard let time = try AuditCommand.time("--time", invocation) else { return .end }
    let isInFuture = time.milliseconds > Clock.wall().milliseconds
    if isInFuture {
      throw .usage(
        "--time is in the future: \(UTCText.time(time)). Leave it out to restore the latest data")
    }
    return .time(time)
  }
}
