internal import QuartetBase
internal import QuartetReplica
internal import QuartetSQLite

/// Stores an unresolved digest mismatch (``Dispute``) next to the state file. An administrator can declare the state
/// correct by deleting this file.
struct DisputeFile {
  private static let bytesMax = 4_096
  private let directory: String
  private let path: String
  private let files: any Files

  init(of stateFile: String, in directory: String, files: any Files) {
    self.directory = directory
    path = "\(directory)/\(stateFile)\(StateFileName.disputedSuffix)"
    self.files = files
  }

  func read() throws(StorageError) -> Dispute? {
    guard try files.exists(path) else { return nil }
    let file = try files.open(path, .readOnly)
    defer { file.close() }
    let bytes = try file.bytes(at: 0, count: Self.bytesMax)
    let dispute = try? SealedRow.open(bytes, "a dispute") { reader throws(DecodeError) in
      var dispute = Dispute(index: LogIndex(try reader.u64("index")), opponents: [])
      for _ in 0..<(try reader.u16("opponents")) { dispute.opponents.append(ReplicaID(try reader.u64("opponent"))) }
      return dispute
    }
    // A torn file still proves that there was a dispute, so return one without details.
    return dispute ?? Dispute(index: .zero, opponents: [])
  }

  func write(_ dispute: Dispute?) throws(StorageError) {
    if let dispute {
      let bytes = SealedRow.seal { writer in
        writer.u64(dispute.index.rawValue)
        writer.u16(UInt16(dispute.opponents.count))
        for opponent in dispute.opponents { writer.u64(opponent.rawValue) }
      }
      let file = try files.open(path, .create)
      defer { file.close() }
      try file.write(bytes, at: 0)
      try file.truncate(to: Int64(bytes.count))
      try file.sync()
    } else {
      guard try files.exists(path) else { return }
      try files.delete(path)
    }
    try files.syncDirectory(directory)
  }
}
