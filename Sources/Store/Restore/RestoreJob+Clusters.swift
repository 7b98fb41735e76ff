import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetWire

/// Decides which cluster is restored, and which of the other clusters in sight count as later.
///
/// No backup names the cluster that its own was restored from. So every other cluster that wrote after the recovery
/// point counts as later, unless `--without` names it.
extension RestoreJob {
  private var leftOutClusters: Set<Identifier> { Set(leftOut.compactMap { Identifier($0) }) }

  // MARK: The cluster to restore

  /// Returns the cluster to restore: that of the survivors, or the one whose own directory was given, or the only one.
  func clusterToRestore(_ allSurvivors: [SurvivingNode]) throws(ArchiveError) -> Identifier {
    let excluded: Set<Identifier> = leftOutClusters
    let survivors: [SurvivingNode] = allSurvivors.filter { !excluded.contains($0.genesis.cluster) }
    let given: [BackupRepository] = repositories.filter { $0.origin != .beside && !excluded.contains($0.cluster) }
    let named: Set<Identifier> = Set(given.filter { $0.origin == .named }.map(\.cluster))
    let onlyNamed: Identifier? = named.count == 1 ? named.first : nil
    guard let first = survivors.first else {
      if let onlyNamed { return onlyNamed }
      return try onlyCluster(of: given)
    }

    let stranger: SurvivingNode? = survivors.first { $0.genesis != first.genesis }
    let hasOwnBackups: Bool = given.contains { $0.cluster == first.genesis.cluster }
    // If the directory of one cluster is given with the data directories of another, the latter is a later cluster.
    if let cluster = onlyNamed, stranger != nil || !hasOwnBackups {
      let own: [SurvivingNode] = survivors.filter { $0.genesis.cluster == cluster }
      if own.allSatisfy({ $0.genesis == own[0].genesis }) { return cluster }
    }
    if let stranger {
      throw ArchiveError(.contradiction, "'\(first.path)' and '\(stranger.path)' belong to different clusters")
    }
    return first.genesis.cluster
  }

  private func onlyCluster(of given: [BackupRepository]) throws(ArchiveError) -> Identifier {
    guard let first = given.first else {
      throw ArchiveError(.refused, "--without leaves out every cluster that was given: name the one to restore")
    }
    if given.allSatisfy({ $0.cluster == first.cluster }) { return first.cluster }

    let choices: [String] = given.map { "\n\($0.directory)  (last written \(UTCText.time($0.written)))" }
    throw ArchiveError(
      .refused,
      "there are backups of several clusters; name the directory of the one that ran at the recovery point. "
        + "Give any other repository as a whole:" + choices.joined())
  }

  /// Refuses a time before a restored cluster began. Its history lacks what its predecessor wrote after the earlier
  /// recovery point, so the restore would give the state of another time.
  func checkExisted(_ cluster: Identifier, _ survivors: [SurvivingNode]) throws {
    let all: [BackupSeries] = Self.keyspaces.flatMap { selectedSeries(of: $0, in: cluster) }
    let firstBackup: Int64 = all.compactMap { $0.files.first?.label.began }.earliest?.milliseconds ?? .max
    var doubtful: WallTime?
    for (keyspace, point) in points {
      guard case .time(let time) = point, time.milliseconds < firstBackup else { continue }
      let history: SurvivingHistory? = try SurvivingHistory(
        of: keyspace, among: survivors, mayBeForged: compromised != nil, warn: { _ in })
      var sources: RestoreSourceSelector = sources(
        of: keyspace, selectedSeries(of: keyspace, in: cluster), survivors: history)
      let choice = try sources.choose(point)
      guard let skipped = choice.source.outline.header?.skipped.last else { return }
      // The first backups may have been pruned, so a row of the cluster's own also shows that it existed.
      if choice.revision > skipped.upperBound,
        try choice.source.rows(at: choice.revision).contains(where: { !$0.isWrittenByRestore })
      {
        return
      }
      doubtful = time
    }
    guard let doubtful else { return }
    let former: [String] = repositories.filter { $0.cluster != cluster }.map {
      "\n\($0.directory)  (last written \(UTCText.time($0.written)))"
    }
    throw ArchiveError(
      .refused,
      "cluster \(cluster) came from a restore, and did not exist at \(UTCText.time(doubtful)). Name the directory of the "
        + "cluster that ran then, or give this one's revisions with --at" + former.joined())
  }

  // MARK: The other clusters

  /// Returns every cluster in sight except `cluster`, in the order of their last writes.
  func clusters(otherThan cluster: Identifier, _ survivors: [SurvivingNode]) throws -> [OtherCluster] {
    let ids: Set<Identifier> = Set(repositories.map(\.cluster) + survivors.map(\.genesis.cluster))
    let excluded: Set<Identifier> = leftOutClusters
    if let unknown = excluded.subtracting(ids).min() {
      throw ArchiveError(
        .notThere, "the sources have no cluster \(unknown) to leave out; 'quartet backup list' shows the clusters")
    }

    var others: [OtherCluster] = try ids.subtracting([cluster]).map { id in
      try OtherCluster(
        id, repositories: repositories.filter { $0.cluster == id },
        survivors: survivors.filter { $0.genesis.cluster == id })
    }
    guard !others.isEmpty else { return [] }
    others.sort { ($0.written?.milliseconds ?? .max, $0.id) < ($1.written?.milliseconds ?? .max, $1.id) }

    let own: [SurvivingNode] = survivors.filter { $0.genesis.cluster == cluster }
    let point: WallTime = try timeOfRecoveryPoint(of: cluster, own)
    for (index, other) in others.enumerated() {
      if excluded.contains(other.id) {
        others[index].standing = .leftOut
      } else if !other.mayHaveWritten(after: point) {
        others[index].standing = .earlier
      }
    }
    try checkRelevance(of: others, to: cluster, own)
    return others
  }

  /// Refuses data directories and backups that have nothing to do with each other, because one of the paths is wrong.
  private func checkRelevance(of others: [OtherCluster], to cluster: Identifier, _ own: [SurvivingNode]) throws {
    let hasOwnBackups: Bool = repositories.contains { $0.cluster == cluster }
    let areBackupsUnused: Bool = !hasOwnBackups && others.allSatisfy { $0.standing == .earlier }
    let unused: [SurvivingNode] = others.filter { $0.standing == .earlier }.flatMap(\.survivors)
    guard let node = unused.first ?? (areBackupsUnused ? own.first : nil) else { return }
    throw ArchiveError(.contradiction, "the backups and '\(node.path)' belong to different clusters")
  }

  /// Returns the time of the recovery point. If the keyspaces have different points, it is that of the earliest.
  private func timeOfRecoveryPoint(of cluster: Identifier, _ survivors: [SurvivingNode]) throws -> WallTime {
    var times: [WallTime] = [try timeOfEnd(of: cluster, survivors)]
    for (keyspace, point) in points {
      switch point {
      case .end:
        break
      case .time(let time):
        times.append(time)
      case .revision(let revision):
        // A keyspace may be idle for months, so use the time of the first row that is undone, not the last one kept.
        let history: SurvivingHistory? = try SurvivingHistory(
          of: keyspace, among: survivors, mayBeForged: compromised != nil, warn: { _ in })
        var sources: RestoreSourceSelector = sources(
          of: keyspace, selectedSeries(of: keyspace, in: cluster), survivors: history)
        let candidates: [any RestoreSource] = [try sources.choose(point).source] + sources.ranked.prefix(1)
        for source in candidates {
          guard let row = try source.firstRow(after: revision) else { continue }
          times.append(row.stamp?.time ?? .zero)
          break
        }
      }
    }
    // A time in the future comes from a wrong clock, and would hide every later cluster.
    let time: WallTime = times.earliest ?? .zero
    return time.milliseconds <= now.milliseconds ? time : .zero
  }

  /// Returns the time of the cluster's last change, or of its first backup if it has changed nothing since.
  ///
  /// The marks (progress files) do not count. A writer that has lost its quorum goes on writing them, perhaps for longer
  /// than the cluster that replaced it has lived.
  private func timeOfEnd(of cluster: Identifier, _ survivors: [SurvivingNode]) throws -> WallTime {
    let series: [BackupSeries] = Self.keyspaces.flatMap { selectedSeries(of: $0, in: cluster) }
    let rowTimes: [WallTime] = series.compactMap { $0.lastRowTime(through: $0.end) }
    let logTimes: [WallTime] = try survivors.compactMap { try $0.lastCommandTime() }
    let firstBackup: WallTime? = series.compactMap { $0.files.first?.label.began }.earliest
    return (rowTimes + logTimes + [firstBackup ?? .zero]).latest ?? .zero
  }

  // MARK: Checking the later clusters

  /// Throws if the labels show that a later cluster cannot be read: it has no usable file, or a key is missing.
  func checkReadable(_ other: OtherCluster) throws(ArchiveError) {
    let series: [BackupSeries] = points.keys.sorted().flatMap { selectedSeries(of: $0, in: other.id) }
    if other.survivors.isEmpty, series.allSatisfy(\.files.isEmpty) {
      let cause: ArchiveError? = other.unreadableFolders.first ?? series.flatMap(\.faults).first?.error
      throw other.refusal(
        cause ?? ArchiveError(.notThere, "its files are missing, or --writer or --without excludes all of them"))
    }
    for keyspace in points.keys.sorted() {
      do throws(ArchiveError) {
        try LaterHistory.checkKeys(keys, fit: sources(of: keyspace, series.filter { $0.keyspace == keyspace }))
      } catch {
        throw other.refusal(error)
      }
    }
  }

  /// Verifies the checksums of a later cluster's files, so that another writer's files can replace the corrupt ones.
  func discardDamagedFiles(of other: OtherCluster) throws(ArchiveError) {
    for series in points.keys.flatMap({ selectedSeries(of: $0, in: other.id) }) {
      for file in series.files { series.discardIfDamaged(file) }
    }
    try checkReadable(other)
  }
}
