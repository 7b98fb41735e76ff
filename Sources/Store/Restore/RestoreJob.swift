import QuartetAdministration
import QuartetBackup
package import QuartetBase
package import QuartetModel
package import QuartetNetwork
import QuartetStorage
import QuartetSystem
import QuartetWire

/// Builds the state files from which a new cluster is bootstrapped. Its inputs are backup repositories and the data
/// directories of stopped nodes (the survivors).
///
/// ``run(in:)`` decides which cluster to restore, and which others count as later. It then restores each keyspace by
/// itself, in four steps:
///
/// 1. It gathers the sources. The survivors together are one source, a ``SurvivingHistory``. Each
///    series of backups is another, a ``BackupFileChain``.
/// 2. ``RestoreSourceSelector`` ranks them, and chooses the source and the revision for the ``RequestedRecoveryPoint``.
/// 3. ``KeyspaceRestorer`` writes the rows up to that revision, then scans later ones for requests and revocations.
/// 4. It scans each later cluster's ``LaterHistory`` in the same way.
package struct RestoreJob {
  /// The recovery point that the operator has requested for a keyspace.
  package enum RequestedRecoveryPoint: Hashable {
    /// The default: the last revision that any source knows of.
    case end
    /// `--time`: the last revision at or before this time.
    case time(WallTime)
    /// `--at`: exactly this revision.
    case revision(Revision)
  }

  /// The rows of one revision that the restore adds.
  package typealias Rows = [(key: Key, value: Value)]
  /// Reads a range of a keyspace's restored state.
  package typealias RowReader = (String, KeyRange) throws -> [KeyValue]

  /// The outcome for one keyspace.
  package struct KeyspaceOutcome {
    package let keyspace: String
    /// The name of the chosen source. It is empty if the keyspace was left out.
    package var source = ""
    var series: SeriesName?
    /// The state file's writer, until that file is complete.
    var writer: RestoreWriter?
    /// The revision that was restored, and the time of the last change at or before it.
    package var revision = Revision.zero
    package var time: WallTime?
    /// The revision up to which the restored data is certain to contain every write that the old cluster acknowledged.
    package var certain = Revision.zero
    /// The last revision that any source is known to have held.
    package var known = Revision.zero
    /// The highest revision that the old cluster is known to have reached. If it is above `known`, the revisions in
    /// between existed, but are in no intact file.
    package var seen = Revision.zero
    /// The sources have every write from before this time.
    package var completeUntil: WallTime?
    /// The timestamp of the last row in any source, or zero if unknown.
    var lastKnownChange = WallTime.zero
    /// The revisions of the new cluster begin after this one.
    package var goesOnAfter = Revision.zero
    package var rows = 0
    package var keys: UInt64 = 0
    package var undoneRevisions = 0
    /// For each writer, the last revision at which its digest matched the restored rows.
    package var confirmed: [String: Revision] = [:]
    package var warnings: [String] = []
    /// A sentence for each part of a later cluster's history that could not be read.
    var omissions: [String] = []
    /// Who has access to the new cluster. It is set only in the report for `system`.
    package var access: RestoredAccessReport?
  }

  package struct Outcome {
    package let cluster: Identifier
    package let reports: [KeyspaceOutcome]
    /// Warnings that are not specific to one keyspace, such as backups that were not read.
    package let warnings: [String]
    /// The other clusters in sight, in the order of their last writes.
    package let others: [OtherCluster]
    /// A sentence for each part of a later cluster that could not be read. Requests or revocations may be missing.
    package let omissions: [String]
  }

  /// The names of all keyspaces in display order: the nations, then `system`.
  package static let keyspaces = Nation.allCases.map(\.description) + ["system"]

  package var repositories: [BackupRepository] = []
  package var nodeDirectories: [String] = []
  package var keys: [PrivateKey] = []
  /// The keyspaces to restore. The others begin empty.
  package var points: [String: RequestedRecoveryPoint] = [:]
  /// If this is set, only the backups of that node are used.
  package var writer: String?
  /// The series, nodes or clusters to exclude (`--without`). Series are named as in the error about divergent histories.
  package var leftOut: [String] = []
  /// Whether the operator has named this node, so that its files are used although its supplier is isolated.
  package var trustsIsolated: (String) -> Bool = { _ in false }
  /// The nodes whose files are left out because their supplier is isolated, by the ids of their data directories.
  var isolatedNodes: [Identifier: String] = [:]
  /// If not empty, only these principals are administrators of the new cluster.
  package var administrators: [Principal] = []
  /// Principals to revoke in the new cluster. Their metadata changes after the recovery point are ignored.
  package var distrusted: [Principal] = []
  /// The supplier whose nodes may have forged the cluster metadata. The caller has left out its sources.
  package var compromised: CompromisedSupplier?
  /// True for a dry run, which writes no state files. Its reports lack row counts, key counts and digest checks.
  package var isPlan = false
  package var now = Clock.wall()
  package var files: any Files = PosixFiles()
  /// Receives the name of a keyspace or its index, the number of rows read so far, and their total if that is known.
  package var progress: (String, Int, Int?) -> Void = { _, _, _ in }
  /// Called with the keyspace and the rows of each revision that the restore discards because it is after the recovery
  /// point. It returns rows to add to the restored state, such as one that stops a retry of the discarded request.
  package var undoRows: (String, [StateRow]) throws -> Rows = { _, _ in [] }
  /// Called once the later revisions of all keyspaces have gone to `undoRows`, unless this is a dry run. It returns
  /// revisions to add to the restored states.
  package var laterRows: (RowReader) throws -> [(keyspace: String, rows: Rows)] = { _ in [] }
  /// Called with the keyspace, idempotency key and revision of each request that was applied after the recovery point.
  package var undoRequest: (String, Identifier, Revision) throws -> Void = { _, _, _ in }
  /// Called with the later clusters and the cluster to restore, before any row of a later cluster is read. It throws to
  /// stop the restore. Backups are not signed, so anybody who can write to a repository can add a cluster to it.
  package var confirm: ([OtherCluster], Identifier) throws -> Void = { _, _ in }

  package init() {}

  package static func isNodeDirectory(_ path: String) -> Bool { SurvivingNode.isDataDirectory(path) }
  package static func fileName(_ keyspace: String) -> String { RestoredStateFile.name(keyspace) }

  /// Copies the restored state files into a blank node's data directory.
  package static func copyStates(from directory: String, to data: String) throws {
    let files = PosixFiles()
    try files.createDirectory(data)
    try files.copy(from: directory, to: data) { keyspaces.map(fileName).contains($0) }
  }

  /// Writes a state file for every keyspace into `directory`, which the caller must remove if this throws. A dry run
  /// uses the directory only for copies of the surviving nodes' files.
  package func run(in directory: String) throws -> Outcome {
    let survivors = try nodeDirectories.enumerated().map { number, path in
      try SurvivingNode(path, copy: "\(directory)/nodes/\(number)", files: files)
    }
    let cluster = try clusterToRestore(survivors)
    let own = survivors.filter { $0.genesis.cluster == cluster }
    let ownRepositories = repositories.filter { $0.cluster == cluster }
    var unread = ownRepositories.flatMap(\.unreadWarnings) + ownRepositories.compactMap(\.warningOfHiddenNeighbours)

    do {
      try checkNames(in: cluster)
      if own.isEmpty { try checkSources(in: cluster) }
      try checkExisted(cluster, own)

      let others = try clusters(otherThan: cluster, survivors)
      let later = others.filter { $0.standing == .later }
      for other in later { try checkReadable(other) }
      if !later.isEmpty { try confirm(later, cluster) }
      for other in later { try discardDamagedFiles(of: other) }

      var job: RestoreJob = self
      job.isolatedNodes = try untrustedNodes(of: cluster, own, later, in: directory)
      unread += job.warningsOfIsolated(in: cluster, own)
      let trusted: [SurvivingNode] = own.filter { job.isolatedNodes[$0.storeID] == nil }
      let reports = try job.restoreAll(of: cluster, trusted, later, in: directory)
      let hidden = later.flatMap { other in other.unreadableFolders.map { "in the later cluster \(other.id), \($0)" } }
      return Outcome(
        cluster: cluster, reports: reports,
        warnings: unread + (compromised?.warnings ?? []),
        others: others, omissions: hidden + reports.flatMap(\.omissions))
    } catch let disagreement as HistoryDivergence {
      throw HistoryDivergence.refusal(of: [disagreement], at: now)
    } catch let error as ArchiveError where [.gap, .notThere].contains(error.code) {
      throw ArchiveError(error.code, ([error.description] + unread).joined(separator: "\n"))
    }
  }

  /// Returns the nodes of isolated suppliers that the operator has not named. It finds them by a dry run of `system`.
  private func untrustedNodes(
    of cluster: Identifier, _ survivors: [SurvivingNode], _ later: [OtherCluster], in directory: String
  ) throws -> [Identifier: String] {
    // A compromised supplier could have forged the isolation of all others.
    guard compromised == nil else { return [:] }
    var dryRun: RestoreJob = self
    dryRun.isPlan = true
    dryRun.undoRows = { _, _ in [] }
    dryRun.undoRequest = { _, _, _ in }
    let series: [BackupSeries] = selectedSeries(of: ControlKey.keyspace, in: cluster)
    let access = try dryRun.restore(ControlKey.keyspace, series, survivors, later, in: directory).access
    return access?.isolatedNodes.filter { !trustsIsolated($0.value) } ?? [:]
  }

  private func restoreAll(
    of cluster: Identifier, _ survivors: [SurvivingNode], _ later: [OtherCluster], in directory: String
  ) throws -> [KeyspaceOutcome] {
    // Restore `system` first. It is small, so a problem with the new cluster's administrators is reported early.
    var reports: [KeyspaceOutcome] = []
    for keyspace in Self.keyspaces.reversed() {
      var report = try restore(keyspace, selectedSeries(of: keyspace, in: cluster), survivors, later, in: directory)
      warnOfSeriesLeftOut(&report, in: cluster)
      reports.insert(report, at: 0)
    }

    if !isPlan { try finish(&reports) }

    // Cap `completeUntil` at the time of the cluster's last write, because a node's clock may have been fast.
    guard let lastChange = reports.map(\.lastKnownChange).latest, lastChange != .zero else { return reports }
    for index in reports.indices {
      guard let claimed = reports[index].completeUntil else { continue }
      reports[index].completeUntil = [claimed, lastChange].earliest
    }
    return reports
  }

  /// Completes the state files. They stay open until now, because a protection in one keyspace can cover rows of another.
  private func finish(_ reports: inout [KeyspaceOutcome]) throws {
    func writer(of keyspace: String) -> RestoreWriter? { reports.first { $0.keyspace == keyspace }?.writer }
    for (keyspace, rows) in try laterRows({ try writer(of: $0)?.file.rows(in: $1) ?? [] }) {
      try writer(of: keyspace)?.write(rows.map { ($0.key, $0.value) })
    }
    for index in reports.indices {
      guard let writer = reports[index].writer.take() else { continue }
      try writer.finish()
      reports[index].keys = writer.file.header.liveKeys
      reports[index].goesOnAfter = writer.revision
    }
  }

  // MARK: Gathering the sources

  func allSeries(of keyspace: String, in cluster: Identifier) -> [BackupSeries] {
    repositories.filter { $0.cluster == cluster }.flatMap { $0.series[keyspace] ?? [] }
  }

  func selectedSeries(of keyspace: String, in cluster: Identifier) -> [BackupSeries] {
    allSeries(of: keyspace, in: cluster).filter(isSelected)
  }

  func sources(
    of keyspace: String, _ series: [BackupSeries], survivors: (any RestoreSource)? = nil, isCompared: Bool = false
  ) -> RestoreSourceSelector {
    // Even a dry run reads all rows of `system`, to rebuild the cluster metadata. With `--distrust` it reads all rows
    // of every keyspace, to count the distrusted writes. A comparison with a later cluster may read any of them.
    let readsAllRows = !isPlan || keyspace == ControlKey.keyspace || !distrusted.isEmpty || isCompared
    return RestoreSourceSelector(keyspace, series: series, survivors: survivors, keys: keys, readsAllRows: readsAllRows)
  }

  func isSelected(_ series: BackupSeries) -> Bool {
    let isOfWriter = writer == nil || series.name.node == writer
    return isOfWriter && !leftOut.contains(where: series.hasTitle) && !isolatedNodes.values.contains(series.name.node)
  }

  private func checkNames(in cluster: Identifier) throws(ArchiveError) {
    let all = Self.keyspaces.flatMap { allSeries(of: $0, in: cluster) }
    if let writer, !all.contains(where: { $0.name.node == writer }) {
      throw ArchiveError(
        .notThere,
        "\(writer) has written no backups in the given repositories; 'quartet backup list' shows the writers")
    }
    let inSight = repositories.flatMap { $0.series.values.joined() }
    for title in leftOut where Identifier(title) == nil && !inSight.contains(where: { $0.hasTitle(title) }) {
      throw ArchiveError(
        .notThere,
        "there is no series '\(title)': --without takes a node, a cluster's id, or KEYSPACE/SERIES "
          + "as 'quartet backup list' shows them")
    }
  }

  /// Fails early on an unavailable recovery point, a wrong key or divergent sources, before hours are spent on the
  /// first keyspace.
  private func checkSources(in cluster: Identifier) throws {
    var disagreements: [HistoryDivergence] = []
    for (keyspace, point) in points.sorted(by: { $0.key < $1.key }) {
      let series = selectedSeries(of: keyspace, in: cluster)
      var sources = sources(of: keyspace, series)
      let choice = try sources.choose(point)

      guard let chain = choice.source as? BackupFileChain else { continue }
      for link in chain.links { _ = try link.file.key(among: keys) }
      if let found = try sources.disagreement(with: chain, through: choice.revision) { disagreements.append(found) }
    }
    guard disagreements.isEmpty else { throw HistoryDivergence.refusal(of: disagreements, at: now) }
  }

  // MARK: Restoring one keyspace

  private func restore(
    _ keyspace: String, _ series: [BackupSeries], _ survivors: [SurvivingNode], _ later: [OtherCluster],
    in directory: String
  ) throws -> KeyspaceOutcome {
    var warnings: [String] = []
    let history = try SurvivingHistory(of: keyspace, among: survivors, mayBeForged: compromised != nil) {
      warnings.append($0)
    }
    let laterHistories = try later.map { try laterHistory(of: keyspace, in: $0) { warnings.append($0) } }

    func attempt() throws -> KeyspaceOutcome {
      let sources = sources(of: keyspace, series, survivors: history, isCompared: !later.isEmpty)
      return try restore(from: sources, laterHistories, in: directory)
    }

    var report: KeyspaceOutcome
    do {
      report = try attempt()
    } catch let disagreement as HistoryDivergence {
      guard let history, disagreement.chosen.hasSurvivors else { throw disagreement }
      let isInUncertainTail = disagreement.revision > history.outline.certain
      guard isInUncertainTail else { throw disagreement }

      // A backup holds only committed entries, so it overrides the possibly uncommitted tail of the survivors' logs.
      // Retry without that tail.
      history.keepOnlyCommitted()
      report = try attempt()
      warnings.append(
        "the surviving nodes' logs of \(keyspace) end with entries that were never committed; "
          + "they are left out")
    }
    report.warnings += warnings
    return report
  }

  private func laterHistory(of keyspace: String, in other: OtherCluster, warn: (String) -> Void) throws -> LaterHistory
  {
    let survivors: SurvivingHistory?
    do {
      survivors = try SurvivingHistory(of: keyspace, among: other.survivors, warn: warn)
    } catch let error as ArchiveError {
      throw other.refusal(error)
    }
    let sources = sources(of: keyspace, selectedSeries(of: keyspace, in: other.id), survivors: survivors)
    if points[keyspace] != nil {
      warningsOfSeriesLeftOut(of: keyspace, in: other, known: sources.known).forEach(warn)
      warningsOfUnusedFiles(in: sources.series, known: sources.known).forEach(warn)
    }
    return LaterHistory(of: other, sources)
  }

  private func restore(from sources: RestoreSourceSelector, _ later: [LaterHistory], in directory: String) throws
    -> KeyspaceOutcome
  {
    guard let point = points[sources.keyspace] else {
      let empty = try KeyspaceRestorer(sources, later, in: directory, self)
      try empty.finish()
      return empty.report
    }

    var sources = sources
    let choice = try sources.choose(point)
    if let found = try sources.disagreement(with: choice.source, through: choice.revision) { throw found }

    let work = try KeyspaceRestorer(sources, later, in: directory, self)
    try work.restore(choice)
    try work.finish()

    var report = work.report
    let reach = choice.source.outline.reach
    if choice.revision < reach, let found = try sources.disagreement(with: choice.source, through: reach) {
      report.warnings.append(found.warning)
    }
    if case .time(let time) = point, choice.revision == reach, reach < report.known {
      report.warnings += warningsOfEnd(of: choice.source, in: sources.keyspace, before: time)
    }
    report.warnings += warningsOfUnusedFiles(in: sources.series, known: report.known)
    report.warnings += sources.series.compactMap(\.indexWarning)
    return report
  }
}
