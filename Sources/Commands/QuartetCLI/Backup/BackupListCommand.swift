import QuartetBackup
import QuartetBase
import QuartetJSON
import QuartetRestore

/// `quartet backup list`
enum BackupListCommand {
  static let spec = CommandSpec(
    "list", "Show what a repository can restore",
    discussion: """
      Prints a line for each series, which is one node's full backup of a keyspace with the changes since. It reports \
      missing files. It needs no key and opens few files, so only 'verify' finds all corruption.
      """,
    arguments: [BackupCommands.repository],
    examples: [.init("quartet backup list /mnt/backup/quartet", "Show the periods that each node's backups cover.")],
    action: .blocking { try run($0) })

  private static func run(_ invocation: Invocation) throws -> ExitCode {
    let repositories = try BackupRepository.all(in: invocation.required(0))
    if invocation.isJSON {
      invocation.console.json(["clusters": .array(repositories.map(json))])
    } else {
      for repository in repositories { invocation.console.write(text(repository)) }
    }
    return .ok
  }

  private static func text(_ repository: BackupRepository) -> String {
    var lines = ["Cluster \(repository.cluster), last written \(UTCText.time(repository.written))"]
    lines += BackupSeries.table(repository.allSeries).lines

    let warnings = warnings(repository)
    if !warnings.isEmpty {
      lines.append("Warnings:")
      lines += warnings.map { "  \($0)" }
    }
    lines.append("")
    return lines.page
  }

  private static func json(_ repository: BackupRepository) -> JSONValue {
    [
      "cluster": .string(repository.cluster.description),
      "directory": .string(repository.directory),
      "series": .array(repository.allSeries.map(\.json)),
      "warnings": .array(warnings(repository).map { .string($0) }),
    ]
  }

  private static func warnings(_ repository: BackupRepository) -> [String] {
    var warnings = repository.unreadWarnings
    for series in repository.allSeries {
      let name = "\(series.keyspace)/\(series.name)"
      warnings += series.gaps.map { "\(name) lacks the revisions \($0.lowerBound) to \($0.upperBound)" }
      warnings += series.faults.map(\.error.description)
    }
    return warnings
  }
}

extension BackupRepository {
  fileprivate var allSeries: [BackupSeries] { keyspaces.flatMap { series[$0] ?? [] } }
}
