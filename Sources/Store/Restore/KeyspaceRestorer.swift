import QuartetAdministration
import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetStorage

/// Writes the restored state file of one keyspace.
///
/// It copies the rows up to the recovery point, and checks them against the sources' digests. It then reads on, to mark
/// later requests as undone and to collect later changes to the cluster metadata. It does the same with the histories of
/// the later clusters.
///
/// A dry run (`--plan`) writes no state, and reads only what the report needs.
final class KeyspaceRestorer {
  /// A restored cluster's revision numbers jump ahead to a multiple of this value, so that it reuses none of the old
  /// cluster's. See `newBase(above:of:)`.
  private static let revisionStep: UInt64 = 1 << 32
  /// A restore fails if a source claims this revision or a higher one. The new cluster starts above the claimed
  /// revision, and if that were much higher, its own backup files would be rejected as implausible.
  private static let revisionLimit: UInt64 = 1 << 46

  private let restoring: RestoreJob
  private let sources: RestoreSourceSelector
  private let later: [LaterHistory]
  /// Nil in a dry run.
  private let writer: RestoreWriter?
  private let logTime: LogTime
  private(set) var report: RestoreJob.KeyspaceOutcome

  /// The new cluster skips all revisions after the recovery point, up to and including this one.
  private let lastSkippedRevision: Revision

  /// The last revision that has been read.
  private var position = Revision.zero
  /// The last revision before the first gap in what has been read, or nil if there was none.
  private var firstGapAfter: Revision?
  /// The revision under which the last undone idempotency key was stored.
  private var lastUndoneRevision = Revision.zero

  private var control: MetadataHistory
  /// The number of rows that distrusted principals wrote up to the recovery point, and the time of the last. Cluster
  /// metadata is not counted.
  private var distrustedRows: (count: Int, last: WallTime) = (0, .zero)
  private var leasedKeys: Set<Key> = []

  private var file: RestoredStateFile? { writer?.file }
  private var isSystem: Bool { sources.keyspace == ControlKey.keyspace }

  init(_ sources: RestoreSourceSelector, _ later: [LaterHistory], in directory: String, _ restoring: RestoreJob) throws
  {
    self.later = later
    self.sources = sources
    self.restoring = restoring
    control = MetadataHistory(distrusting: restoring.distrusted)
    report = RestoreJob.KeyspaceOutcome(keyspace: sources.keyspace)

    var ownRevision = try Self.newBase(above: sources.plausibleLastRevision, of: sources.keyspace)
    for history in later {
      do throws(ArchiveError) {
        ownRevision = max(ownRevision, try Self.newBase(above: history.lastRevision, of: sources.keyspace))
      } catch {
        throw history.cluster.refusal(error)
      }
    }
    lastSkippedRevision = Revision(ownRevision.rawValue - 1)

    let outlines = sources.ranked.map(\.outline)
    let time = outlines.map(\.time).latest ?? .zero
    writer =
      try restoring.isPlan
      ? nil
      : RestoreWriter(
        RestoredStateFile(of: sources.keyspace, in: directory, files: restoring.files), after: ownRevision, at: time)
    logTime = outlines.compactMap(\.header?.logTime).max() ?? .zero
    file?.header.logTime = logTime
    report.lastKnownChange = time
  }

  /// Returns the new cluster's starting revision: the next multiple of `revisionStep` that is more than half a step
  /// above `known`. The gap avoids reusing revisions that the old cluster wrote but that no source contains.
  private static func newBase(above known: Revision, of keyspace: String) throws(ArchiveError) -> Revision {
    guard known.rawValue < revisionLimit else {
      throw ArchiveError(
        .damaged,
        "a file of \(keyspace) claims revision \(known), which is implausibly high. "
          + "Find its series with 'quartet backup list', and exclude it with --without")
    }
    let steps = (known.rawValue + revisionStep / 2) / revisionStep + 1
    return Revision(steps * revisionStep)
  }

  // MARK: Reading the sources

  /// Reads the chosen source to its end, then every other source that goes further, and then the later clusters.
  /// - Throws: ``HistoryDivergence`` if a digest does not match. That happens before any request is reported as undone.
  func restore(_ choice: RestoreSourceSelector.SelectedSource) throws {
    prepare(for: choice)
    let rowsInAll = (choice.source as? BackupFileChain)?.rowCount
    var rowsRead = 0

    for source in [choice.source] + sources.ranked where source.outline.end > position {
      let isCompactedAhead = position >= choice.revision && source.outline.floor > position
      if isCompactedAhead { warnOfGap(through: source.outline.floor) }

      try source.read(after: position) { batch, header in
        try take(batch, header, choice)
        rowsRead += batch.rows.count
        restoring.progress(sources.keyspace, rowsRead, file == nil ? nil : rowsInAll)
      }
    }

    try indexAndCompare(choice, through: position)
    if position < sources.known { warnOfGap(through: sources.known) }

    try undoLaterClusters(after: ReadHistory(source: choice.source, end: firstGapAfter ?? position))
  }

  private func prepare(for choice: RestoreSourceSelector.SelectedSource) {
    let point = choice.revision
    let outline = choice.source.outline
    let outlines = sources.ranked.map(\.outline)

    report.source = outline.name
    report.series = (choice.source as? BackupFileChain)?.series.name
    report.revision = point
    report.known = sources.known
    report.seen = sources.seen
    report.certain = min(point, outlines.map(\.certain).max() ?? point)
    report.completeUntil = outlines.compactMap(\.asOf).latest

    guard let file else {
      position = sources.start(of: choice)
      return
    }
    writer?.floor = outline.floor
    file.header.compacted = outline.floor
    file.header.skipped = (outline.header?.skipped ?? []).filter { $0.upperBound < point }
  }

  /// Restores the part of `batch` up to the recovery point, and marks the rest as undone.
  private func take(_ batch: RowBatch, _ header: StateHeader, _ choice: RestoreSourceSelector.SelectedSource) throws {
    let point = choice.revision
    if batch.after > position { warnOfGap(through: batch.after) }

    if position < point { try keep(batch.part(after: position, through: point)) }
    if let file, header.revision <= point {
      file.header.compacted = max(file.header.compacted, header.compacted)
    }
    if batch.through > point {
      try indexAndCompare(choice, through: point)
      try undo(batch.part(after: point, through: batch.through))
    }

    position = batch.through
  }

  private func warnOfGap(through end: Revision) {
    firstGapAfter = firstGapAfter ?? position
    let consequence =
      isSystem
      ? "revocations from that period may be missing: check them" : "requests from that period may run again if retried"
    report.warnings.append(
      "the revisions \(position.rawValue + 1) to \(end) of \(sources.keyspace) "
        + "are not complete in any source, so \(consequence)")
  }

  // MARK: Up to the recovery point

  private func keep(_ batch: RowBatch) throws {
    report.rows += batch.rows.count
    if let stamp = batch.rows.last?.stamp { report.time = stamp.time }
    if isSystem { control.takeThroughPoint(batch.rows) }
    if !restoring.distrusted.isEmpty { countDistrusted(batch.rows) }
    guard let file else { return }

    for row in batch.rows { try keep(row, in: file) }

    for (id, remembered) in batch.requests where isWorthKeeping(remembered) {
      try file.remember(id, remembered)
    }
    for compaction in batch.compactions {
      try file.record(compaction)
      file.header.compacted = max(file.header.compacted, compaction.target)
    }
  }

  private func countDistrusted(_ rows: [StateRow]) {
    for row in rows where ControlKey(row.key) == nil {
      guard let stamp = row.stamp, control.distrusts(stamp.writer.name) else { continue }
      distrustedRows.count += 1
      distrustedRows.last = stamp.time
    }
  }

  private func keep(_ row: StateRow, in file: RestoredStateFile) throws {
    try file.add(row)

    if row.lease != nil {
      leasedKeys.insert(row.key)
    } else if !leasedKeys.isEmpty {
      leasedKeys.remove(row.key)
    }
  }

  /// Whether to restore an idempotency record. Expired records are dropped, as are those that opened a session, because
  /// a restore ends all sessions.
  private func isWorthKeeping(_ remembered: Remembered) -> Bool {
    !remembered.opensSession && remembered.keepUntil >= logTime
  }

  /// Builds the index once all rows up to the recovery point are copied, and compares the sources' digests with them.
  private func indexAndCompare(_ choice: RestoreSourceSelector.SelectedSource, through revision: Revision) throws {
    guard let file, !file.isIndexed else { return }
    let witnesses = sources.witnesses(for: choice.source).filter { $0.digest.revision <= revision }
    let hashes: [Digest] = try file.buildIndex(hashingAt: witnesses.map(\.digest.revision)) {
      [progress = restoring.progress, keyspace = sources.keyspace] in progress("index of \(keyspace)", $0, $1)
    }
    for (witness, hash) in zip(witnesses, hashes) {
      let digest = witness.digest
      guard digest.setHash == hash else {
        file.abandon()
        let differing = [witness.series].compactMap(\.self)
        throw sources.disagreement(
          of: differing, andSurvivors: differing.isEmpty, with: choice.source, at: digest.revision)
      }
      report.confirmed[witness.name] = digest.revision
    }
  }

  // MARK: After the recovery point

  private func undo(_ batch: RowBatch) throws {
    for rows in batch.rowsByRevision {
      report.undoneRevisions += 1
      if isSystem { control.takeAfterPoint(rows) }
      try undoRevision(rows)
    }

    for (id, remembered) in batch.requests where isWorthKeeping(remembered) {
      try file?.remember(id, remembered.undone)
      lastUndoneRevision = remembered.revision
      try restoring.undoRequest(sources.keyspace, id, remembered.revision)
    }
  }

  private func undoRevision(_ rows: [StateRow]) throws {
    let kept: RestoreJob.Rows = try restoring.undoRows(sources.keyspace, rows)
    try writer?.add(kept)
  }

  // MARK: The later clusters

  private func undoLaterClusters(after own: ReadHistory) throws {
    var read: [ReadHistory] = [own]
    for history in later {
      var rowsRead: Int = 0
      if isSystem { control.beginLaterCluster() }
      do {
        try history.read(beyond: read) { batch in
          try undo(batch, of: history)
          rowsRead += batch.rows.count
          restoring.progress("\(sources.keyspace) of cluster \(history.cluster.id)", rowsRead, nil)
        }
        // Compaction removes the record of a deletion, so a withdrawn grant or token shows only by its absence.
        if isSystem, history.wasCompacted { control.withdrawAccess(except: try history.liveMetadataKeys()) }
      } catch let error as ArchiveError {
        throw history.cluster.refusal(error)
      }
      report.omissions += history.omissions
      if let extent = history.extent { read.append(extent) }
    }
  }

  /// Undoes a batch of a later cluster. The requests that its own restore had undone did not run there, so they are not
  /// listed. Their markers are copied, unless the new cluster has the request itself.
  private func undo(_ batch: RowBatch, of history: LaterHistory) throws {
    for rows in batch.rowsByRevision {
      if isSystem { control.takeFromLaterCluster(rows) }
      // A marker is a single row. What else that restore added, such as a restriction, counts like any later write.
      if !rows[0].isWrittenByRestore || isSystem || rows.count > 1 {
        try undoRevision(rows)
      } else if let marker = rows[0].value {
        try writer?.add([(rows[0].key, marker)])
      }
    }

    for (id, remembered) in batch.requests where !remembered.opensSession {
      if !history.hasSkipped(remembered.revision) {
        try restoring.undoRequest(sources.keyspace, id, remembered.revision)
      }
      guard let file, try !file.remembers(id) else { continue }

      var marker: Remembered = remembered.undone
      // Each cluster has its own log time. Keep the key for at least as long as it had left in its cluster.
      let lag: Int64 = max(0, (logTime - history.logTime).nanoseconds)
      let (end, overflows) = marker.keepUntil.nanoseconds.addingReportingOverflow(lag)
      marker.keepUntil = LogTime(nanoseconds: overflows ? .max : end)
      marker.logTime = min(marker.logTime, logTime)
      // Backups need the keys in the order of their revisions, but two clusters may have used the same numbers.
      marker.revision = max(marker.revision, Revision(max(lastUndoneRevision, report.revision).rawValue + 1))
      lastUndoneRevision = marker.revision
      try file.remember(id, marker)
    }
  }

  // MARK: Finishing

  /// Adds the last rows that depend only on this keyspace, and puts the writer into the report. Call this for a keyspace
  /// that is not restored too: it starts empty, but must not reuse old revisions.
  func finish() throws {
    let controlChanges = try decideControlRows()
    if distrustedRows.count > 0 {
      report.warnings.append(
        "\(sources.keyspace) still contains rows written by principals named in --distrust "
          + "(\(distrustedRows.count), the last at "
          + "\(UTCText.time(distrustedRows.last))): restore to an earlier time, or revert them in the new cluster")
    }
    guard let writer, let file else { return }
    if !file.isIndexed { _ = try file.buildIndex(hashingAt: []) { _, _ in } }

    // Delete the leased keys. Backups hold no leases, so these keys would otherwise never expire.
    for key in leasedKeys.sorted() { try writer.write([(key, nil)]) }
    for change in controlChanges { try writer.write([change]) }

    file.header.skipped.append(Revision(report.revision.rawValue + 1)...lastSkippedRevision)
    try file.releaseMemory()
    report.writer = writer
  }

  /// Returns the writes that turn the cluster metadata at the recovery point into the new cluster's initial metadata.
  private func decideControlRows() throws(ArchiveError) -> [(key: Key, value: Value?)] {
    guard isSystem else { return [] }
    let wanted = RestoredMetadata(
      control, administrators: restoring.administrators, compromised: restoring.compromised, now: restoring.now)
    if let refusal = wanted.refusal { throw refusal }
    report.warnings += wanted.notes
    report.access = wanted.access

    let keys = Set(control.atPoint.keys).union(wanted.rows.keys).sorted { $0.key < $1.key }
    // Enough unknown rows would keep every server from reading the metadata.
    let junk: [Key] = restoring.compromised == nil ? [] : control.unknownKeys.sorted()
    return keys.filter { wanted.rows[$0] != control.atPoint[$0] }.map { ($0.key, wanted.rows[$0]) }
      + junk.map { ($0, nil) }
  }
}

extension Remembered {
  fileprivate var opensSession: Bool {
    if case .session? = try? answer() { true } else { false }
  }
}

extension RowBatch {
  fileprivate var rowsByRevision: [[StateRow]] {
    var groups: [[StateRow]] = []
    var rest = rows[...]
    while let first = rest.first {
      let group = Array(rest.prefix { $0.revision == first.revision })
      rest = rest.dropFirst(group.count)
      groups.append(group)
    }
    return groups
  }
}
