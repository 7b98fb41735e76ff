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
      missing files, and writers that encrypt to different keys. It needs no key and opens few files, so only 'verify' \
      finds all corruption.
      """,
    arguments: [BackupCommands.repository],
    examples: [.init("quartet backup list /mnt/backup/quartet", "Show the periods that each node's backups cover.")],
    action: .blocking { try run($0) })

  private static func run(_ invocation: Invocation) throws -> ExitCode {
    let repositories = try BackupRepository.all(in: invocation.required(0))
    let findings = repositories.map { repository in
      let isLast = repository.cluster == repositories.last?.cluster
      return (repository, warnings(repository) + (isLast ? repository.keyWarningsUnlessFormer() : []))
    }
    if invocation.isJSON {
      invocation.console.json(["clusters": .array(findings.map(json))])
    } else {
      for (repository, warnings) in findings { invocation.console.write(text(repository, warnings)) }
    }
    return .ok
  }

  private static func text(_ repository: BackupRepository, _ warnings: [String]) -> String {
    var lines = ["Cluster \(repository.cluster), last written \(UTCText.time(repository.written))"]
    lines += BackupSeries.table(repository.allSeries).lines

    if !warnings.isEmpty {
      lines.append("Warnings:")
      lines += warnings.map { "  \($0)" }
    }
    lines.append("")
    return lines.page
  }

  private static func json(_ repository: BackupRepository, _ warnings: [String]) -> JSONValue {
    [
      "cluster": .string(repository.cluster.description),
      "directory": .string(repository.directory),
      "series": .array(repository.allSeries.map(\.json)),
      "warnings": .array(warnings.map { .string($0) }),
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
