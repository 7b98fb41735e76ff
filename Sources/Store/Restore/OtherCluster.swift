import QuartetBackup
package import QuartetBase

/// A cluster whose backups or data directories a restore can see, other than the one that it restores.
package struct OtherCluster {
  package enum Standing: String {
    /// The cluster wrote after the recovery point, or may have. The restore undoes its requests, keeps its revocations
    /// and starts above its revisions.
    case later
    /// The cluster had stopped by the recovery point, and is not read.
    case earlier
    /// The cluster is named by `--without`, and is not read.
    case leftOut = "left out"
  }

  package let id: Identifier
  package internal(set) var standing: Standing = .later
  /// The time of the cluster's last known write, or nil if its sources do not show one.
  package let written: WallTime?
  let repositories: [BackupRepository]
  let survivors: [SurvivingNode]
  /// The directories of its backups and of its stopped nodes.
  package let directories: [String]

  init(_ id: Identifier, repositories: [BackupRepository], survivors: [SurvivingNode]) throws {
    self.id = id
    self.repositories = repositories
    self.survivors = survivors
    directories = repositories.map(\.directory) + survivors.map(\.path)

    // Take the rows' times too, because they come from the cluster's time, and a writer's own clock may be slow.
    let series: [BackupSeries] = repositories.flatMap { $0.series.values.joined() }
    let rowTimes: [WallTime] = series.compactMap { $0.lastRowTime(through: $0.end) }
    let logTimes: [WallTime] = try survivors.compactMap { try $0.lastCommandTime() }
    written = (repositories.map(\.written) + rowTimes + logTimes).filter { $0 != .zero }.latest
  }

  /// The folders of this cluster's backups that cannot be listed. They may hold its latest writes.
  var unreadableFolders: [ArchiveError] { repositories.flatMap(\.unreadable).map(\.error) }

  func mayHaveWritten(after time: WallTime) -> Bool {
    guard let written, unreadableFolders.isEmpty else { return true }
    return written.milliseconds > time.milliseconds
  }

  /// Builds the error that names this cluster as unreadable, and says how to go on without it.
  func refusal(_ cause: ArchiveError) -> ArchiveError {
    ArchiveError(
      cause.code,
      "the later cluster \(id) cannot be read: \(cause)\n"
        + "To restore without its requests and revocations, leave it out: --without \(id)")
  }
}
