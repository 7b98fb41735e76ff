import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetReplica
import QuartetStorage

/// Appends files to one backup series. After a restart it resumes from the label of the last intact file.
struct SeriesWriter {
  /// The reason why a series cannot be continued.
  enum EndReason: String, Error {
    case compacted = "compaction has deleted rows that were not backed up"
    case otherHistory = "the node's history has diverged from its backup. To restore, you must choose between them"
  }

  struct WrittenFile {
    let path: String
    let label: RowFileMetadata
  }

  let name: SeriesName
  private let directory: String
  private let files: any Files
  private var nextNumber = 0
  /// The file that the full copy begins with.
  private var firstFile: WrittenFile?
  private(set) var lastFile: WrittenFile?
  /// A time at which `lastFile` was known to exist. If the node's state is confirmed as up to date after this time, it
  /// must contain that file's revisions.
  private var knownSince: Moment
  private(set) var hasBacklog = true
  /// The writer has written everything that was committed before this moment.
  private(set) var asOf: Moment?

  var position: Revision { lastFile?.label.through ?? .zero }
  var hasCaughtUp: Bool { lastFile?.label.hasCaughtUp == true }
  /// True if the series' first file is gone. Storage that expires files by age removes the full copy first.
  var hasLostBeginning: Bool { lastFile != nil && firstFile == nil }

  /// Opens a series, and finds its first file and its last intact file, if it has any.
  init(
    _ name: SeriesName, in keyspaceDirectory: String, _ files: any Files, at now: Moment
  ) throws {
    self.name = name
    self.files = files
    directory = "\(keyspaceDirectory)/\(name)"
    knownSince = now

    try files.visitNewestFirst(in: directory, suffix: ".rows") { file in
      let number = SeriesName.number(ofFile: file.path) ?? 0
      nextNumber = max(nextNumber, number + 1)
      guard let label = Self.labelIfWhole(file) else { return true }

      // Sync the file, because the process that wrote it may have been killed before doing so.
      let opened = try files.open(file.path, .readOnly)
      defer { opened.close() }
      try opened.sync()
      try files.syncDirectory(parentDirectory(of: file.path))

      lastFile = WrittenFile(path: file.path, label: label)
      return false
    }
    firstFile = try findFirstFile()
  }

  private func findFirstFile() throws(StorageError) -> WrittenFile? {
    for folder in try files.folders(in: directory) {
      for file in try files.labelledFiles(in: folder, suffix: ".rows") {
        guard let rowFile = try? RowFile(file) else { continue }
        return rowFile.label.after == .zero ? WrittenFile(path: file.path, label: rowFile.label) : nil
      }
    }
    return nil
  }

  private static func labelIfWhole(_ file: LabelledFile) -> RowFileMetadata? {
    guard let rowFile = try? RowFile(file) else { return nil }
    let isBodyIntact = (try? rowFile.body()) != nil
    return isBodyIntact ? rowFile.label : nil
  }

  /// Writes at most one file, and returns it.
  mutating func step(
    _ task: BackupPace.Task, from state: any RowExporter, _ setting: BackupWriter.WriterConfiguration
  ) throws -> LabelledFile.FileWriteResult? {
    var export = try state.export(after: position)
    let isStateBehindBackup = export.header.revision < position
    if isStateBehindBackup {
      // The node's state has a lower revision than its own backup. That is normal while it catches up after a restart,
      // so wait. But if the state has since been confirmed as up to date, the backup holds revisions that the cluster
      // lacks, so the histories have diverged.
      if let confirmed = task.source.asOf, confirmed > knownSince { throw EndReason.otherHistory }
      hasBacklog = false
      return nil
    }

    try checkContinuity(export)
    try extend(&export, from: state, toBytes: setting.fileBytes)

    let isAtEnd = export.batch.through == export.header.revision
    let written = export.batch.through > position ? try write(export, isAtEnd: isAtEnd, task, setting) : nil
    hasBacklog = !isAtEnd
    if isAtEnd { asOf = task.source.asOf ?? asOf }
    return written
  }

  /// Returns false if the storage has lost the beginning or the end of the series.
  var isInPlace: Bool {
    [firstFile, lastFile].compactMap(\.self).allSatisfy { (try? RowFile(LabelledFile($0.path, files))) != nil }
  }

  /// Checks that `export` continues the history in the last file, with no rows lost in between.
  private func checkContinuity(_ export: RowExport) throws(EndReason) {
    guard let label = lastFile?.label else { return }
    guard !hasLostRows(export, sweptBefore: label.swept) else { throw .compacted }

    // The anchor is the last row that was backed up. If it was a deletion, compaction may have
    // removed it, and the export then starts from an earlier row.
    let anchor = label.anchor
    let isAnchorRemovable = anchor.id.isDeletion && anchor.id <= export.swept
    let isAnchorSwept = isAnchorRemovable && export.start.id < anchor.id
    let isSameHistory = export.start == anchor || isAnchorSwept
    guard isSameHistory else { throw .otherHistory }
  }

  /// Returns true if compaction has advanced since `sweptBefore`, into rows that are not backed up yet. Earlier
  /// compaction is harmless: a full copy of a compacted state can continue as long as nothing more is deleted.
  private func hasLostRows(_ export: RowExport, sweptBefore: RowID) -> Bool {
    let hasCompactionMoved = export.swept != sweptBefore
    let isBeyondBackup = export.swept > RowID(lastOf: position)
    return hasCompactionMoved && isBeyondBackup
  }

  /// Adds further rows to `export`, until it reaches the state's newest revision or `limit` bytes.
  private func extend(
    _ export: inout RowExport, from state: any RowExporter, toBytes limit: Int
  ) throws {
    while export.batch.through < export.header.revision {
      guard export.batch.byteCount < limit else { return }

      let next = try state.export(after: export.batch.through)
      if hasLostRows(next, sweptBefore: export.swept) { return }

      export.batch.append(next.batch)
      export.header = next.header
      export.end = next.end
    }
  }

  private mutating func write(
    _ export: RowExport, isAtEnd: Bool, _ task: BackupPace.Task, _ setting: BackupWriter.WriterConfiguration
  ) throws -> LabelledFile.FileWriteResult {
    let label = makeLabel(for: export, isAtEnd: isAtEnd, task, setting)
    let recipients = try EncryptionRecipients(paths: setting.certificates(label.keyspace))

    let fileName = SeriesName.path(ofFile: nextNumber, after: label.after, through: label.through)
    let file = LabelledFile("\(directory)/\(fileName)", files)
    // A write that fails uses up its number too, because it may leave a file behind.
    nextNumber += 1
    let written = try RowFile.write(export.batch, label, to: file, in: setting.repository, for: recipients)

    lastFile = WrittenFile(path: file.path, label: label)
    if label.after == .zero { firstFile = lastFile }
    knownSince = setting.clock().now
    return written
  }

  private func makeLabel(
    for export: RowExport, isAtEnd: Bool, _ task: BackupPace.Task, _ setting: BackupWriter.WriterConfiguration
  ) -> RowFileMetadata {
    var label = RowFileMetadata(cluster: setting.cluster, keyspace: task.source.keyspace, export)
    label.written = setting.clock().wall
    label.began = (lastFile ?? firstFile)?.label.began ?? label.written
    label.hasCaughtUp = hasCaughtUp || isAtEnd

    label.digests = task.digests.filter { label.holds($0.revision) }
    if isAtEnd {
      let header = label.header
      label.digests.append(
        StateDigest(label.through, chainHead: header.chainHead, setHash: header.setHash))
    }
    return label
  }
}
