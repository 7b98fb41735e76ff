import QuartetAdministration
import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetStorage

/// The history of one keyspace in a later cluster. A restore undoes the part that it has not met in another cluster.
final class LaterHistory {
  let cluster: OtherCluster
  private let sources: RestoreSourceSelector
  /// The sources that can be decrypted, in the order in which they are read. The least compacted backups come first.
  /// The surviving nodes come last, because their logs may end with entries that were never committed.
  private let readable: [any RestoreSource]
  /// A sentence for each part of this history that could not be read.
  private(set) var omissions: [String] = []
  /// True if compaction had removed rows from the part that was read. Deletions may then be missing from it.
  private(set) var wasCompacted: Bool = false
  private var firstGapAfter: Revision?

  init(of cluster: OtherCluster, _ sources: RestoreSourceSelector) {
    self.cluster = cluster
    self.sources = sources
    let chains: [BackupFileChain] = sources.ranked.compactMap { $0 as? BackupFileChain }.filter(\.hasKeys)
    readable = chains.sorted { $0.outline.floor < $1.outline.floor } + [sources.survivors].compactMap(\.self)
  }

  /// Throws unless the keys decrypt the newest backups. An older series may need a retired key, and is then skipped.
  static func checkKeys(_ keys: [PrivateKey], fit sources: RestoreSourceSelector) throws(ArchiveError) {
    guard let newest = sources.ranked.first as? BackupFileChain else { return }
    for link in newest.links { _ = try link.file.key(among: keys) }
  }

  /// The highest revision that the cluster is known to have reached in this keyspace.
  var lastRevision: Revision {
    // Without a source for this keyspace, go by the others: a restore starts them all at about the same revision.
    let series: [BackupSeries] =
      sources.ranked.isEmpty ? cluster.repositories.flatMap { $0.series.values.joined() } : sources.series
    let labelled: [Revision] = series.compactMap { $0.files.last?.label.header.revision }
    return max(sources.plausibleLastRevision, labelled.max() ?? .zero)
  }

  /// The cluster's log time at the end of its sources.
  var logTime: LogTime { readable.compactMap(\.outline.header?.logTime).max() ?? .zero }

  /// This history as far as it is known to have no gap, or nil if it has no source.
  var extent: ReadHistory? {
    guard let source = readable.first else { return nil }
    return ReadHistory(source: source, end: firstGapAfter ?? readable.map(\.outline.end).max() ?? .zero)
  }

  /// Whether `revision` lies in a gap that a restore has left. An idempotency key there marks an undone request.
  func hasSkipped(_ revision: Revision) -> Bool { readable.first?.outline.hasSkipped(revision) ?? false }

  /// Calls `take` for each batch after the last revision that this history shares with any of `earlier`.
  func read(beyond earlier: [ReadHistory], _ take: (RowBatch) throws -> Void) throws {
    guard let extent else {
      omissions.append("the later cluster \(cluster.id) has no usable backup of \(sources.keyspace), so \(consequence)")
      return
    }
    var position: Revision = try earlier.map(extent.lastRevision(sharedWith:)).max() ?? .zero

    for source in readable where source.outline.end > position {
      if source.outline.floor > position { wasCompacted = true }
      try source.read(after: position) { batch, _ in
        if batch.after > position { noteGap(after: position, through: batch.after) }
        try take(batch)
        position = batch.through
      }
    }
    if position < sources.known { noteGap(after: position, through: sources.known) }

    if let found = try sources.disagreement(with: furthest ?? extent.source, through: position) {
      omissions.append("in the later cluster \(cluster.id), \(found.warning)")
    }
  }

  /// Returns the keys of the cluster metadata that exist at the end of this history.
  func liveMetadataKeys() throws -> Set<ControlKey> {
    var keys: Set<ControlKey> = []
    try furthest?.read(after: .zero) { batch, _ in
      for row in batch.rows {
        guard let key = ControlKey(row.key) else { continue }
        if row.value == nil { keys.remove(key) } else { keys.insert(key) }
      }
    }
    return keys
  }

  private var furthest: (any RestoreSource)? { readable.max { $0.outline.reach < $1.outline.reach } }

  private var consequence: String {
    sources.keyspace == ControlKey.keyspace
      ? "revocations may be missing: check them" : "requests may be missing from the list, and run again if retried"
  }

  private func noteGap(after position: Revision, through end: Revision) {
    firstGapAfter = firstGapAfter ?? position
    omissions.append(
      "no intact file of the later cluster \(cluster.id) has the revisions \(position.rawValue + 1) to \(end) "
        + "of \(sources.keyspace), so \(consequence)")
  }
}
