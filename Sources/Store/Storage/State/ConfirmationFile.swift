internal import QuartetBase
internal import QuartetReplica
internal import QuartetSQLite

/// Stores a state's ``Confirmation`` next to the state file. It is never synced, because losing it only makes the state
/// look staler than it is.
struct ConfirmationFile {
  private let path: String
  private let files: any Files

  init(of stateFile: String, in directory: String, files: any Files) {
    path = "\(directory)/\(stateFile)\(StateFileName.confirmedSuffix)"
    self.files = files
  }

  /// Returns nil if the file is missing, torn or unreadable.
  func read() -> Confirmation? {
    guard (try? files.exists(path)) == true, let file = try? files.open(path, .readOnly) else { return nil }
    defer { file.close() }
    guard let bytes = try? file.bytes(at: 0, count: 256) else { return nil }
    return try? SealedRow.open(bytes, "a confirmation") { reader throws(DecodeError) in
      Confirmation(index: LogIndex(try reader.u64("index")), date: WallTime(milliseconds: try reader.i64("date")))
    }
  }

  func write(_ confirmation: Confirmation) throws(StorageError) {
    let bytes = SealedRow.seal { writer in
      writer.u64(confirmation.index.rawValue)
      writer.i64(confirmation.date.milliseconds)
    }
    let file = try files.open(path, .create)
    defer { file.close() }
    try file.write(bytes, at: 0)
  }
}
