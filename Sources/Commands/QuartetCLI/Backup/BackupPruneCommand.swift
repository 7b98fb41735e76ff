import QuartetBase
import QuartetJSON
import QuartetNetwork
import QuartetOperating
import QuartetRestore

/// `quartet backup prune`
enum BackupPruneCommand {
  private static let defaultKeep = Interval.seconds(35 * 86_400)
  private static let day = Interval.seconds(86_400)

  static let spec = CommandSpec(
    "prune", "Remove backups that newer full backups have replaced",
    discussion: """
      A series is a full backup together with the changes after it. This command removes the series that ended longer \
      ago than --keep. It keeps the series that last passed a test restore ('quartet backup verify --key'), and the \
      series before it. It removes a keyspace's backups only if a test restore has passed within the last 7 days. Run \
      it on a machine that is not a node.
      """,
    arguments: [BackupCommands.repository],
    options: [
      OptionSpec(
        "--keep", "TIME", "The retention period: 5w, 6mo, 1y. Default 35d.", .duration),
      OptionSpec("--plan", nil, "Only show what would be removed."),
      OptionSpec("--yes", nil, "Do not ask for confirmation."),
    ],
    examples: [
      .init(
        "quartet backup prune /mnt/backup/quartet --keep 90d --plan", "Show what would be deleted, and change nothing.")
    ],
    action: .blocking { try run($0) })

  private static func run(_ invocation: Invocation) throws -> ExitCode {
    let console = invocation.console
    let keep = try invocation.interval("--keep") ?? defaultKeep
    let repositories = try BackupRepository.all(in: invocation.required(0))
    let now = Clock.wall()
    let plans = try repositories.map { try BackupPruner($0, keep: keep, at: now) }
    for warning in Set(repositories.flatMap(\.unreadWarnings)).sorted() { console.warn(warning) }
    let cutoff = UTCText.time(plans[0].cutoff)
    try requireRecentTestRestore(of: repositories, plans, console)

    let series = plans.flatMap(\.series)
    let bytes = series.reduce(0) { $0 + $1.bytes }
    let amount = "\(series.count) series with \(Quantities.bytes(bytes))"
    if !invocation.isJSON {
      console.line("The cut-off is \(cutoff). Everything needed to restore to a later time is kept.")
      if !series.isEmpty { console.write(BackupSeries.table(series).text) }
    }
    if !series.isEmpty {
      for warning in warnings(keep: keep, cutoff: plans[0].cutoff, repositories) { console.warn(warning) }
    }

    let removes = !invocation.has("--plan")
    if removes {
      let needsConfirmation = !series.isEmpty && !invocation.has("--yes")
      if needsConfirmation {
        try ConfirmationPrompt("This removes \(amount), which ended before \(cutoff).").obtain(console)
      }
      for plan in plans { try plan.run() }
    }

    if invocation.isJSON {
      console.json(["removed": .bool(removes), "cutoff": .string(cutoff), "series": .array(series.map(\.json))])
    } else {
      console.line(removes ? "Removed \(amount)." : "Would remove \(amount).")
    }
    return .ok
  }

  /// Returns warnings for mistakes that would remove nearly all backups: a very short `--keep`, or a wrong clock.
  private static func warnings(keep: Interval, cutoff: WallTime, _ repositories: [BackupRepository]) -> [String] {
    if keep < day {
      return ["--keep is less than a day (\(Quantities.text(keep))). The unit m means minutes; use mo for months"]
    }
    let isAfterAll = repositories.allSatisfy { $0.written.milliseconds < cutoff.milliseconds }
    return isAfterAll ? ["the cut-off is later than every backup: check this machine's clock"] : []
  }

  /// Warns of each keyspace without a recent successful test restore, and throws if no keyspace has had one.
  private static func requireRecentTestRestore(
    of repositories: [BackupRepository], _ plans: [BackupPruner], _ console: Console
  ) throws(CommandFailure) {
    var warnings: [String] = []
    var isAnyProven = false
    for (repository, plan) in zip(repositories, plans) {
      if plan.unproven.count < repository.keyspaces.count { isAnyProven = true }
      if plan.unproven.isEmpty { continue }
      warnings.append(
        "\(WriteProblem.list(plan.unproven)) of cluster \(repository.cluster): "
          + "'quartet backup verify --key' has not completed a test restore in the last 7 days. "
          + "Run 'quartet backup verify REPO --key FILE' first")
    }

    guard isAnyProven else {
      let message = "nothing was removed.\n" + warnings.joined(separator: "\n")
      throw CommandFailure(.notApplied, "notProven", message)
    }
    for warning in warnings { console.say("Nothing is removed from \(warning)") }
  }
}
