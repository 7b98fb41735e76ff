import QuartetAdministration
import QuartetArchive
import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetStorage

/// Writes the restored state of one keyspace: the rows through the point, then what must be known of the time after it.
final class KeyspaceRestore {
  /// The first revision of a restored cluster lies above a multiple of this.
  private static let step: UInt64 = 1 << 32

  private let restoring: Restoring
  private let sources: KeyspaceSources
  private let file: RestoredStateFile
  private(set) var report: Restoring.Report
  /// The revision of the last row that the restore itself has written.
  private var own: Revision
  private let gapEnd: Revision
  private let stamp: Stamp
  private var witnesses: ArraySlice<(name: String, digest: StateDigest)> = []
  private var (floor, position) = (Revision.zero, Revision.zero)
  /// The revision at which a witness had another state.
  private(set) var contradicted: Revision?
  private var control: (atPoint: RestoredControl.Rows, newest: RestoredControl.Rows) = ([:], [:])
  private var leasedKeys: Set<Key> = []
  private var isSystem: Bool { sources.keyspace == ControlKey.keyspace }

  init(_ sources: KeyspaceSources, in directory: String, _ restoring: Restoring) throws {
    self.sources = sources
    self.restoring = restoring
    file = try RestoredStateFile(of: sources.keyspace, in: directory, files: restoring.files)
    report = Restoring.Report(keyspace: sources.keyspace)
    // The old cluster may have gone on beyond what anybody has.
    own = Revision(((sources.known.rawValue + Self.step / 2) / Self.step + 1) * Self.step)
    gapEnd = Revision(own.rawValue - 1)
    let outlines = sources.all.map(\.outline)
    let time = WallTime(milliseconds: outlines.map(\.time.milliseconds).max() ?? 0)
    stamp = Stamp(time: time, writer: ProvenWriter(name: "restore"))
    file.header.logTime = outlines.compactMap(\.header?.logTime).max() ?? .zero
  }

  func restore(from source: any RowSource, through point: Revision) throws {
    let outline = source.outline
    (report.source, report.revision, report.known) = (outline.name, point, sources.known)
    report.certain = min(point, sources.all.map(\.outline.certain).max() ?? point)
    report.completeUntil = sources.all.compactMap(\.outline.asOf).max { $0.milliseconds < $1.milliseconds }
    witnesses = sources.witnesses(besides: source).filter { $0.digest.revision <= point }[...]
    (floor, file.header.compacted) = (outline.floor, outline.floor)
    report.series = (source as? FileChain)?.series.name
    file.header.skipped = (outline.header?.skipped ?? []).filter { $0.upperBound < point }
    let rowCount = (source as? FileChain)?.links.reduce(0) { $0 + Int($1.file.label.rowCount) }
    var done = 0
    for source in [source] + sources.all where source.outline.end > position {
      if position > .zero, source.outline.floor > position { noteGap(through: source.outline.floor) }
      try source.read(after: position) { batch, header in
        if batch.after > position { noteGap(through: batch.after) }
        if position < point { try keep(batch.part(after: position, through: point)) }
        if header.revision <= point { file.header.compacted = max(file.header.compacted, header.compacted) }
        if batch.through > point { try undo(batch.part(after: point, through: batch.through)) }
        position = batch.through
        done += batch.rows.count
        restoring.progress(sources.keyspace, done, rowCount)
      }
    }
    if position < sources.known { noteGap(through: sources.known) }
  }

  private func noteGap(through end: Revision) {
    report.warnings.append(
      "the revisions \(position.rawValue + 1) to \(end) of \(sources.keyspace) are not whole in any source, so "
        + (isSystem ? "revocations of that time may be missing: check them" : "their requests may run again"))
  }

  // MARK: Through the point

  private func keep(_ batch: RowBatch) throws {
    for row in batch.rows {
      if let next = witnesses.first, next.digest.revision < row.revision {
        try compare(through: Revision(row.revision.rawValue - 1))
      }
      try file.add(row)
      if row.lease != nil { leasedKeys.insert(row.key) } else if !leasedKeys.isEmpty { leasedKeys.remove(row.key) }
      if isSystem, let key = ControlKey(row.key) {
        (control.atPoint[key], control.newest[key]) = (row.value, row.value)
      }
    }
    try compare(through: batch.through)
    for (id, remembered) in batch.requests where isWorthKeeping(remembered) {
      try file.remember(id, remembered)
    }
    for compaction in batch.compactions {
      try file.record(compaction)
      file.header.compacted = max(file.header.compacted, compaction.target)
    }
    report.rows += batch.rows.count
    report.time = batch.rows.last?.stamp?.time ?? report.time
  }

  /// Sessions end with a restore, so the requests that opened them go too.
  private func isWorthKeeping(_ remembered: Remembered) -> Bool {
    if case .session? = try? remembered.answer() { return false }
    return remembered.keepUntil >= file.header.logTime
  }

  private func compare(through revision: Revision) throws(ArchiveError) {
    while let (name, digest) = witnesses.first, digest.revision <= revision {
      guard digest.setHash == file.header.setHash else {
        contradicted = digest.revision
        file.abandon()
        throw ArchiveError(
          .contradiction,
          "the rows of \(sources.keyspace) from \(report.source) do not give the state that \(name) had at revision "
            + "\(digest.revision). One of them was wrong: try each writer alone with --writer, or an earlier point")
      }
      report.confirmed[name] = digest.revision
      witnesses.removeFirst()
    }
  }

  // MARK: After the point

  private func undo(_ batch: RowBatch) throws {
    var rest = batch.rows[...]
    while let first = rest.first {
      let rows = Array(rest.prefix { $0.revision == first.revision })
      rest = rest.dropFirst(rows.count)
      report.undoneRevisions += 1
      for row in rows where isSystem { if let key = ControlKey(row.key) { control.newest[key] = row.value } }
      if let (key, value) = try restoring.undoRows(sources.keyspace, rows), try file.head(key) == nil {
        try write(key, value)
      }
    }
    for (id, remembered) in batch.requests where isWorthKeeping(remembered) {
      try file.remember(id, remembered.undone)
      try restoring.undoRequest(sources.keyspace, id, remembered.revision)
    }
  }

  private func write(_ key: Key, _ value: Value?) throws(StorageError) {
    own = Revision(own.rawValue + 1)
    let before = try file.head(key)
    try file.add(
      StateRow(
        revision: own, ordinal: 0, key: key, value: value,
        createRevision: value == nil ? .zero : before?.createRevision ?? own,
        version: value == nil ? 0 : (before?.version ?? 0) + 1, stamp: stamp))
  }

  /// Also ends a keyspace that was not restored: it is empty, but its revisions do not go back.
  func finish() throws {
    // Backups hold no leases, so nothing else would ever delete their keys.
    for key in leasedKeys.sorted() { try write(key, nil) }
    let wanted = RestoredControl(atPoint: control.atPoint, newest: control.newest)
    for key in Set(control.atPoint.keys).union(wanted.rows.keys).sorted(by: { $0.key < $1.key })
    where wanted.rows[key] != control.atPoint[key] {
      try write(key.key, wanted.rows[key])
    }
    report.warnings += wanted.notes
    file.header.skipped.append(Revision(report.revision.rawValue + 1)...gapEnd)
    file.header.base = own.rawValue
    try file.finish(floor: floor)
    (report.keys, report.goesOnAfter) = (file.header.liveKeys, own)
  }
}
