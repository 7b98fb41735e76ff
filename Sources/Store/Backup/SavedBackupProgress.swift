package import QuartetBase

/// A backup writer's record of its progress, kept in the node's data directory. Without it, backup storage that was
/// replaced while the node was down would look as if it had never been used.
package struct SavedBackupProgress: Hashable, Sendable {
  /// The number of a keyspace's newest backup series, and the last revision written to it.
  struct SeriesPosition: Hashable, Sendable {
    let series: Int
    let revision: Revision
  }

  private static let fileName: String = "backup.memory"
  private static let version: UInt16 = 1
  private static let bytesMax: Int = 1 << 16

  var ends: [String: SeriesPosition] = [:]
  /// When the writer found that files were missing from the repository. A request for new full copies resets it to nil.
  package internal(set) var lossNoticed: WallTime?

  package init() {}

  /// Loads the record. A missing or corrupt file gives an empty record, so that backups can continue.
  package init(readFrom directory: String, _ files: any Files, warn: (String) -> Void = { _ in }) {
    do {
      self = try SavedBackupProgress(bytes: files.contents(of: "\(directory)/\(Self.fileName)", limit: Self.bytesMax))
    } catch {
      guard (error as? StorageError)?.isMissing != true else { return }
      warn("cannot read \(Self.fileName), so it cannot tell whether the backup storage was replaced: \(error)")
    }
  }

  /// Decodes the file. Its fields, with sizes in bytes: version (2), loss flag (1), time of the loss if flagged (8),
  /// and a list of keyspace, series (4) and revision (8).
  private init(bytes: [UInt8]) throws(DecodeError) {
    var reader = ByteReader(bytes)
    let version = try reader.u16("version")
    guard version == Self.version else { throw .unknownVersion(version) }

    if try reader.bool("has a loss") { lossNoticed = try reader.time() }
    for _ in 0..<(try reader.u16("keyspaces")) {
      let keyspace = try reader.text("keyspace")
      let series = Int(try reader.u32("series"))
      ends[keyspace] = SeriesPosition(series: series, revision: Revision(try reader.u64("revision")))
    }
  }

  package func write(to directory: String, _ files: any Files) throws(StorageError) {
    var writer = ByteWriter()
    writer.u16(Self.version)
    writer.bool(lossNoticed != nil)
    if let lossNoticed { writer.i64(lossNoticed.milliseconds) }
    writer.u16(UInt16(ends.count))
    for (keyspace, end) in ends {
      writer.text(keyspace)
      writer.u32(UInt32(clamping: end.series))
      writer.u64(end.revision.rawValue)
    }

    let path = "\(directory)/\(Self.fileName)"
    let file = try files.open(path + ".new", .create)
    defer { file.close() }
    try file.write(writer.bytes, at: 0)
    try file.truncate(to: Int64(writer.bytes.count))
    try file.sync()
    try files.rename(path + ".new", to: path)
  }
}
