import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetReplica
import QuartetStorage

/// Adds files to one series. It remembers nothing that the series' last file does not tell.
struct SeriesWriter {
  /// Why a series cannot go on.
  enum Break: String, Error {
    case compacted = "compaction has deleted rows that were not backed up"
    case otherHistory = "the node has another history than its backup"
  }

  let name: SeriesName
  private let directory: String
  private let files: any Files
  private var nextNumber = 0
  private(set) var last: (path: String, label: RowLabel)?
  /// When the last file was known to exist. A state that was confirmed later must have its revisions.
  private var knownSince: Moment
  private(set) var hasBacklog = true
  /// It holds everything that was committed before this moment.
  private(set) var asOf: Moment?

  var position: Revision { last?.label.through ?? .zero }
  var hasCaughtUp: Bool { last?.label.hasCaughtUp ?? false }

  /// Finds the last whole file, if the series has one.
  init(_ name: SeriesName, in keyspaceDirectory: String, _ files: any Files, at now: Moment) throws {
    self.name = name
    self.files = files
    directory = "\(keyspaceDirectory)/\(name)"
    knownSince = now
    try files.visitNewestFirst(in: directory, suffix: ".rows") { file in
      nextNumber = max(nextNumber, (SeriesName.number(ofFile: file.path) ?? 0) + 1)
      guard let found = try? RowFile(file), (try? file.body()) != nil else { return true }
      // Its writer may have been killed before the sync.
      let opened = try files.open(file.path, .readOnly)
      defer { opened.close() }
      try opened.sync()
      try files.syncDirectory(parentDirectory(of: file.path))
      last = (file.path, found.label)
      return false
    }
  }

  /// Writes at most one file.
  mutating func step(_ task: BackupPace.Task, from state: any RowExporter, _ setting: BackupWriter.Setting) throws {
    if let last, try !files.exists(last.path) {
      throw ArchiveError(.gap, "the file that was written last is gone: is the storage still mounted?")
    }
    var export = try state.export(after: position)
    guard export.header.revision >= position else {
      if let asOf = task.source.asOf, asOf > knownSince { throw Break.otherHistory }
      hasBacklog = false
      return
    }
    try checkContinuity(export)
    while export.batch.through < export.header.revision, export.batch.byteCount < setting.fileBytes {
      let next = try state.export(after: export.batch.through)
      guard next.swept == export.swept || next.swept <= RowID(lastOf: position) else { break }
      export.batch.append(next.batch)
      (export.header, export.end) = (next.header, next.end)
    }
    let isAtEnd = export.batch.through == export.header.revision
    if export.batch.through > position { try write(export, isAtEnd: isAtEnd, task, setting) }
    hasBacklog = !isAtEnd
    if isAtEnd { asOf = task.source.asOf ?? asOf }
  }

  private func checkContinuity(_ export: RowExport) throws(Break) {
    guard let label = last?.label else { return }
    // A full copy of a compacted state goes on for as long as no more is deleted.
    guard export.swept <= RowID(lastOf: position) || export.swept == label.swept else { throw .compacted }
    let isAnchorSwept =
      label.anchor.id.isDeletion && label.anchor.id <= export.swept && export.start.id < label.anchor.id
    guard export.start == label.anchor || isAnchorSwept else { throw .otherHistory }
  }

  private mutating func write(
    _ export: RowExport, isAtEnd: Bool, _ task: BackupPace.Task, _ setting: BackupWriter.Setting
  ) throws {
    var label = RowLabel(cluster: setting.cluster, keyspace: task.source.keyspace, export)
    label.written = setting.clock().wall
    label.began = last?.label.began ?? label.written
    label.hasCaughtUp = hasCaughtUp || isAtEnd
    label.digests = task.digests.filter { $0.revision > label.after && $0.revision <= label.through }
    if isAtEnd {
      label.digests.append(StateDigest(label.through, chainHead: label.header.chainHead, setHash: label.header.setHash))
    }
    let recipients = try Recipients(paths: setting.certificates(label.keyspace))
    let path = "\(directory)/\(SeriesName.path(ofFile: nextNumber, after: label.after, through: label.through))"
    nextNumber += 1
    try RowFile.write(export.batch, label, to: LabelledFile(path, files), in: setting.repository, for: recipients)
    (last, knownSince) = ((path, label), setting.clock().now)
  }
}
