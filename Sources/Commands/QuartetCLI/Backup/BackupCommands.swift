import QuartetArchive
import QuartetBase
import QuartetJSON
import QuartetNetwork
import QuartetOperating
import QuartetRestore

/// `quartet backup …`
enum BackupCommands {
  static let spec = CommandSpec(
    "backup", "Look after the backups that nodes write",
    discussion:
      "Every node with a [backup] table in its settings writes backups all the time. 'quartet restore' uses them.",
    examples: [
      .init("quartet backup list /mnt/backup/quartet", "What can be restored."),
      .init("quartet backup verify /mnt/backup/quartet --key backup.key", "Prove it."),
    ],
    children: [create, list, BackupVerifyCommand.spec, prune])

  static let repository = ArgumentSpec("REPO", "The directory that the nodes' [backup] tables name, or a copy of it.")

  private static let create = CommandSpec(
    "create", "Back up all that has been written until now",
    discussion: """
      Waits until every writer that answers has it, and prints the point for 'quartet restore --at'. It needs the role \
      administrator. Exit code 75: only some writers have it.
      """,
    options: [
      OptionSpec("--base", nil, "Also write new full copies, and wait for them."),
      OptionSpec("--timeout", "TIME", "How long a writer may get no further. Default 10s.", .duration),
      CommandTree.clusterOption,
    ],
    examples: [.init("quartet backup create", "Before an upgrade.")], action: .asynchronous { try await runCreate($0) })

  private static let list = CommandSpec(
    "list", "Show what a repository can restore",
    discussion: """
      Prints a line for each series, which is one writer's full copy of a keyspace with the changes since. It names gaps \
      and unfinished files. It needs no key, and reads only the files' labels.
      """,
    arguments: [repository],
    examples: [.init("quartet backup list /mnt/backup/quartet", "From when to when, by writer.")],
    action: .blocking { try runList($0) })

  private static let prune = CommandSpec(
    "prune", "Remove the backups that newer full copies have replaced",
    discussion: """
      Removes whole series that have ended before the time to keep. It leaves the series that 'verify --key' has proven \
      last, and the one before. It refuses without such a proof of the last 7 days. Run it on a machine that is no node.
      """,
    arguments: [repository],
    options: [
      OptionSpec("--keep", "TIME", "Every moment of so long ago stays restorable. Default 35d.", .duration),
      OptionSpec("--plan", nil, "Show what would go, and remove nothing."), OptionSpec("--yes", nil, "Do not ask."),
    ],
    examples: [.init("quartet backup prune /mnt/backup/quartet --keep 90d --plan", "What would go.")],
    action: .blocking { try runPrune($0) })

  private static func runCreate(_ invocation: Invocation) async throws -> ExitCode {
    let console = invocation.console
    let backup = try await invocation.withClient { client, cluster in
      try await ImmediateBackup(
        client, cluster, wantsBase: invocation.has("--base"), patience: try invocation.timeout()
      ) {
        console.progress($0, isMilestone: false)
      }
    }
    console.clearProgress()
    let failures = backup.failed.map { "\($0.node) has written no backup: \($0.reason)" }.joined(separator: "\n")
    guard !backup.done.isEmpty else { throw CommandFailure(.unavailable, "noBackup", failures) }
    let point = backup.revisions.map { "\($0.keyspace):\($0.revision)" }.joined(separator: ",")
    if invocation.isJSON {
      console.json([
        "writers": .array(backup.done.map { .string($0) }), "at": .string(point),
        "revisions": .object(backup.revisions.map { JSONMember($0.keyspace, .integer($0.revision.rawValue)) }),
      ])
    } else {
      console.line("Backed up by \(WriteProblem.list(backup.done)). To restore this point: --at \(point)")
    }
    guard failures.isEmpty else { throw CommandFailure(.partly, "noBackup", failures) }
    return .ok
  }

  private static func runList(_ invocation: Invocation) throws -> ExitCode {
    var clusters: [JSONValue] = []
    for repository in try Repository.all(in: invocation.required(0)) {
      let all = repository.allSeries
      let notes = all.flatMap { one in
        one.gaps.map { "\(one.keyspace)/\(one.name) lacks the revisions \($0.lowerBound) to \($0.upperBound)" }
          + one.faults.map(\.error.description)
      }
      clusters.append([
        "cluster": .string(repository.cluster.description), "directory": .string(repository.directory),
        "series": .array(all.map(\.json)), "warnings": .array(notes.map { .string($0) }),
      ])
      guard !invocation.isJSON else { continue }
      let lines = ["Cluster \(repository.cluster), last written \(UTCText.time(repository.written))"] + table(all).lines
      invocation.console.write((lines + (notes.isEmpty ? [] : ["Look at:"] + notes.map { "  \($0)" }) + [""]).page)
    }
    if invocation.isJSON { invocation.console.json(["clusters": .array(clusters)]) }
    return .ok
  }

  private static func table(_ all: [Series]) -> TextTable {
    var table = TextTable(["KEYSPACE", "SERIES", "FROM", "UNTIL", "REVISIONS", ">FILES", ">SIZE"])
    for one in all {
      let span = [
        one.earliest.map(UTCText.time) ?? "the beginning", one.asOf.map(UTCText.time) ?? "-",
        "\(one.floor)..\(one.reach)",
      ]
      table.add(
        [one.keyspace, "\(one.name)"] + (one.isRestorable ? span : ["-", "-", "not complete"])
          + ["\(one.files.count)", Quantities.bytes(one.bytes)])
    }
    return table
  }

  private static func runPrune(_ invocation: Invocation) throws -> ExitCode {
    let (console, keep) = (invocation.console, try invocation.interval("--keep") ?? .seconds(35 * 86_400))
    let repositories = try Repository.all(in: invocation.required(0))
    let plans = try repositories.map { try Pruning($0, keep: keep, at: Clock.wall()) }
    let unproven = zip(repositories, plans).filter { !$1.unproven.isEmpty }.map {
      "\(WriteProblem.list($1.unproven)) of cluster \($0.cluster): 'quartet backup verify --key' has not proven a restore in the last 7 days"
    }
    guard zip(repositories, plans).contains(where: { $1.unproven.count < $0.keyspaces.count }) else {
      throw CommandFailure(.notApplied, "notProven", "nothing was removed.\n" + unproven.joined(separator: "\n"))
    }
    for line in unproven { console.say("Nothing goes of \(line)") }
    let series = plans.flatMap(\.series)
    let amount = "\(series.count) series with \(Quantities.bytes(series.reduce(0) { $0 + $1.bytes }))"
    if !invocation.isJSON, !series.isEmpty { console.write(table(series).text) }
    if !invocation.has("--plan") {
      if !series.isEmpty, !invocation.has("--yes") { try Confirmation("This removes \(amount).").obtain(console) }
      for plan in plans { try plan.run() }
    }
    if invocation.isJSON {
      console.json(["removed": .bool(!invocation.has("--plan")), "series": .array(series.map(\.json))])
    } else {
      console.line("\(invocation.has("--plan") ? "Would remove" : "Removed") \(amount).")
    }
    return .ok
  }
}

extension Repository {
  var allSeries: [Series] { keyspaces.flatMap { series[$0] ?? [] } }
}

extension Series {
  fileprivate var bytes: UInt64 { UInt64(files.reduce(0) { $0 + $1.bytes }) }
  fileprivate var isRestorable: Bool { hasCaughtUp && reach > .zero && reach >= floor }

  fileprivate var json: JSONValue {
    func time(_ time: WallTime?) -> JSONValue { time.map { .string(UTCText.time($0)) } ?? .null }
    return [
      "keyspace": .string(keyspace), "name": .string("\(name)"), "writer": .string(name.node),
      "restorable": .bool(isRestorable),
      "first_revision": .integer(floor.rawValue), "last_revision": .integer(reach.rawValue), "from": time(earliest),
      "until": time(asOf), "files": .integer(files.count), "bytes": .integer(bytes),
      "gaps": .array(gaps.map { [.integer($0.lowerBound.rawValue), .integer($0.upperBound.rawValue)] }),
      "unusable_files": .array(faults.map { .string($0.path) }),
    ]
  }
}
