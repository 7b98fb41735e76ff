internal import QuartetBase
internal import QuartetReplica
internal import QuartetSQLite

/// Stores a ``HeldMark`` next to the state file. The mark is written after each held batch, that is, a batch that is
/// applied but left uncommitted in SQLite. Batches that are committed at once do not update it.
///
/// Like the state's own commits, the file is not synced. It survives a process crash, but perhaps not a power loss.
struct HeldMarkFile {
  private let path: String
  private let files: any Files
  /// The file is kept open, because it is rewritten after every held batch.
  private var file: (any File)?

  init(ofStateAt path: String, files: any Files) {
    self.path = path + StateFileName.heldSuffix
    self.files = files
  }

  /// Returns nil if the file is missing, torn or unreadable.
  func read() -> HeldMark? {
    guard (try? files.exists(path)) == true, let file = try? files.open(path, .readOnly) else { return nil }
    defer { file.close() }
    guard let bytes = try? file.bytes(at: 0, count: 256) else { return nil }
    return try? SealedRow.open(bytes, "a held mark") { reader throws(DecodeError) in
      HeldMark(index: LogIndex(try reader.u64("index")), hash: try reader.digest("hash"))
    }
  }

  mutating func write(_ mark: HeldMark) throws(StorageError) {
    if file == nil { file = try files.open(path, .create) }
    let bytes = SealedRow.seal { writer in
      writer.u64(mark.index.rawValue)
      writer.digest(mark.hash)
    }
    try file?.write(bytes, at: 0)
  }

  mutating func close() {
    file?.close()
    file = nil
  }
}
