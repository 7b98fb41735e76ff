import QuartetBase
import QuartetJSON
import QuartetOperating

/// `quartet backup create`
enum BackupCreateCommand {
  static let spec = CommandSpec(
    "create", "Back up everything written so far",
    discussion: """
      Nodes write backups to the repositories configured in their [backup] settings, so this command takes no file \
      name. It waits until each such node that is reachable has backed up everything written so far. Then it prints \
      the recovery point, for 'quartet restore --at'.

      It needs the role administrator. Exit code 75: only some of those nodes completed the backup.
      """,
    options: [
      OptionSpec("--base", nil, "Also write new full backups, and wait for them."),
      OptionSpec(
        "--timeout", "TIME", "Give up on a node whose backup makes no progress for this long. Default 10s.", .duration),
      CommandTree.clusterOption,
    ],
    examples: [.init("quartet backup create", "Bring the backups up to date, for example before an upgrade.")],
    action: .asynchronous { try await run($0) })

  private static func run(_ invocation: Invocation) async throws -> ExitCode {
    let console = invocation.console
    let backup = try await invocation.withClient { client, cluster in
      try await ImmediateBackup(
        client, cluster, wantsBase: invocation.has("--base"), patience: try invocation.timeout(),
        progress: console.progressReporter())
    }
    console.clearProgress()

    let failures = backup.failed.map { "\($0.node) has written no backup: \($0.reason)" }
    let failureText = failures.joined(separator: "\n")
    guard !backup.done.isEmpty else { throw CommandFailure(.unavailable, "noBackup", failureText) }

    show(backup, invocation)
    for node in backup.silent {
      console.warn("\(node) does not answer. If it writes backups, they lack this recovery point")
    }
    for warning in backup.keyWarnings { console.warn(warning) }
    guard failures.isEmpty else { throw CommandFailure(.partly, "noBackup", failureText) }
    return .ok
  }

  private static func show(_ backup: ImmediateBackup, _ invocation: Invocation) {
    let point = backup.revisions.map { "\($0.keyspace):\($0.revision)" }.joined(separator: ",")
    if invocation.isJSON {
      let revisions = backup.revisions.map { JSONMember($0.keyspace, .integer($0.revision.rawValue)) }
      invocation.console.json([
        "writers": .array(backup.done.map { .string($0) }),
        "at": .string(point),
        "revisions": .object(revisions),
      ])
    } else {
      let writers = WriteProblem.list(backup.done)
      invocation.console.line("Backed up by \(writers). To restore this point: --at \(point)")
      invocation.console.say(
        "backups go to the directory in each node's [backup] settings, or that of 'quartet dev --backup'. "
          + "'quartet backup list DIR' shows them")
    }
  }
}
