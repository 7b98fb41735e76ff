package import QuartetBase
package import QuartetModel
package import QuartetReplica
package import QuartetStorage

/// The part of a row file that can be read without a key. It holds no patient's data.
package struct RowFileMetadata: Sendable {
  /// This is stored in place of the time if the last row has none.
  private static let noTime: Int64 = -1
  /// Limits and element sizes for validating the lists in a label when it is decoded.
  private static let listCountMax = 1 << 16
  private static let stateDigestBytes = 72
  private static let keyHashBytes = 32

  package var cluster: Identifier
  package var keyspace: String
  /// The file covers the revisions from `after` (exclusive) to `through` (inclusive).
  package var after: Revision
  package var through: Revision
  package var rowCount: UInt64
  /// The uncompressed size of the file's SQLite database.
  var imageBytes: UInt64 = 0
  /// How far compaction had progressed when the rows were exported. Obsolete rows up to this id are missing.
  package var swept: RowID
  /// Identifies the newest row at or before `through`. The writer compares it with the node's state to detect a
  /// divergent history.
  package var anchor: RowExport.RowFingerprint
  /// The header of the node's state file at the time when this file's last rows were exported. Its revision is above
  /// `through` if the backup was lagging behind the node.
  package var header: StateHeader
  /// When the series began, and when this file was written, by the writer's clock. That clock may be wrong, so a
  /// restore uses `began` only to distinguish two series with the same name.
  package var began = WallTime.zero
  package var written = WallTime.zero
  /// The time of the last row. It is nil without rows, and below feature level 2.
  package var stamped: WallTime?
  /// True if the series' initial full copy is complete, as of this file or an earlier one.
  package var hasCaughtUp = false
  package var digests: [StateDigest] = []
  /// The hashes of the keys that can decrypt the file.
  package var recipients: [Digest] = []

  init(cluster: Identifier, keyspace: String, _ export: RowExport) {
    self.cluster = cluster
    self.keyspace = keyspace
    after = export.batch.after
    through = export.batch.through
    rowCount = UInt64(export.batch.rows.count)
    swept = export.swept
    anchor = export.end
    header = export.header
    header.configuration = []
    stamped = export.batch.rows.last?.stamp?.time
  }

  func holds(_ revision: Revision) -> Bool { revision > after && revision <= through }

  /// Returns a time by which `revision` had been written, if this label shows one.
  package func time(reaching revision: Revision) -> WallTime? {
    if let stamped, anchor.id.revision >= revision { return stamped }
    return hasCaughtUp ? written : nil
  }

  /// An upper bound on the time of the file's rows: the last row's timestamp, or else the time when the file was
  /// written.
  package var time: WallTime { stamped ?? written }

  // MARK: Coding

  func write(to writer: inout ByteWriter) {
    writer.identifier(cluster)
    writer.text(keyspace)
    writer.u64(after.rawValue)
    writer.u64(through.rawValue)
    writer.u64(rowCount)
    writer.u64(imageBytes)
    writer.u64(anchor.checksum)
    writer.i64(swept.rawValue)
    writer.i64(anchor.id.rawValue)

    writer.i64(began.milliseconds)
    writer.i64(written.milliseconds)
    writer.i64(stamped?.milliseconds ?? Self.noTime)
    writer.bool(hasCaughtUp)
    header.write(to: &writer)

    writer.u32(UInt32(digests.count))
    for digest in digests {
      writer.u64(digest.revision.rawValue)
      writer.digest(digest.chainHead)
      writer.digest(digest.setHash)
    }
    writer.u32(UInt32(recipients.count))
    for hash in recipients { writer.digest(hash) }
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    cluster = try reader.identifier("cluster")
    keyspace = try reader.text("keyspace")
    after = Revision(try reader.u64("after"))
    through = Revision(try reader.u64("through"))
    rowCount = try reader.u64("rows")
    imageBytes = try reader.u64("image's size")
    anchor = RowExport.RowFingerprint()
    anchor.checksum = try reader.u64("anchor")
    swept = RowID(rawValue: try reader.i64("swept"))
    anchor.id = RowID(rawValue: try reader.i64("anchor"))

    began = try reader.time()
    written = try reader.time()
    let lastRowTime = try reader.time()
    stamped = lastRowTime.milliseconds < 0 ? nil : lastRowTime
    hasCaughtUp = try reader.bool("has caught up")
    header = try StateHeader(from: &reader)

    let countMax = Self.listCountMax
    let digestCount = try reader.count("digests", limit: countMax, each: Self.stateDigestBytes)
    for _ in 0..<digestCount {
      let revision = Revision(try reader.u64("digest's revision"))
      let chainHead = try reader.digest("chain")
      let setHash = try reader.digest("set")
      digests.append(StateDigest(revision, chainHead: chainHead, setHash: setHash))
    }
    let recipientCount = try reader.count("recipients", limit: countMax, each: Self.keyHashBytes)
    for _ in 0..<recipientCount { recipients.append(try reader.digest("key")) }

    guard isPlausible else { throw .invalid(field: "a row file's label") }
  }

  /// Whether the label's numbers are within sane bounds. Files are not signed, so a valid checksum does not guarantee
  /// that.
  private var isPlausible: Bool {
    let hasRevisions = after < through
    // Allow only half of the maximum revision, because a cluster restored from this file needs unused revision numbers
    // above it.
    let revisionsFit = max(through.rawValue, header.applied, header.base) < RowID.revisionMax / 2
    let sizesFit = max(rowCount, imageBytes) <= UInt64(LabelledFile.bytesMax)
    return hasRevisions && revisionsFit && sizesFit
  }
}

extension ByteReader {
  /// The limit on a decoded time, about 8,900 years from 1970. It keeps sums and differences of times from overflowing.
  private static let millisecondsLimit: UInt64 = 1 << 48

  mutating func time() throws(DecodeError) -> WallTime {
    let milliseconds = try i64("time")
    guard milliseconds.magnitude < Self.millisecondsLimit else { throw .invalid(field: "time") }
    return WallTime(milliseconds: milliseconds)
  }
}
