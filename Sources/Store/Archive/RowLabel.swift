package import QuartetBase
package import QuartetModel
package import QuartetReplica
package import QuartetStorage

/// What a row file tells without a key. It holds no patient's data.
package struct RowLabel: Sendable {
  package var cluster: Identifier
  package var keyspace: String
  /// The file has the revisions after `after` through `through`.
  package var after: Revision
  package var through: Revision
  package var rowCount: UInt64
  /// The size of the database within.
  var imageBytes: UInt64 = 0
  /// Compaction had deleted rows through this one when they were read.
  package var swept: RowID
  var anchor: RowExport.Anchor
  /// The state's header when the last rows were read. It may be of a later revision.
  package var header: StateHeader
  /// When the series began, and when this file was written, by the writer's clock.
  package var began = WallTime.zero
  package var written = WallTime.zero
  /// The time of the last row. It is nil without rows, and below feature level 2.
  package var stamped: WallTime?
  /// The series has reached the newest revision, with this file or before.
  package var hasCaughtUp = false
  package var digests: [StateDigest] = []
  /// The hashes of the keys that open the file.
  package var recipients: [Digest] = []

  init(cluster: Identifier, keyspace: String, _ export: RowExport) {
    self.cluster = cluster
    self.keyspace = keyspace
    (after, through, rowCount) = (export.batch.after, export.batch.through, UInt64(export.batch.rows.count))
    (swept, anchor, header) = (export.swept, export.end, export.header)
    header.configuration = []
    stamped = export.batch.rows.last?.stamp?.time
  }

  /// Returns a time at which `revision` had surely been written, if this file tells one.
  package func time(reaching revision: Revision) -> WallTime? {
    anchor.id.revision >= revision && stamped != nil ? stamped : hasCaughtUp ? written : nil
  }

  /// No row of the file is later.
  package var time: WallTime { stamped ?? written }

  func write(to writer: inout ByteWriter) {
    writer.identifier(cluster)
    writer.text(keyspace)
    for number in [after.rawValue, through.rawValue, rowCount, imageBytes, anchor.checksum] { writer.u64(number) }
    for number in [swept.rawValue, anchor.id.rawValue, began.milliseconds, written.milliseconds] { writer.i64(number) }
    writer.i64(stamped?.milliseconds ?? -1)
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
    (cluster, keyspace) = (try reader.identifier("cluster"), try reader.text("keyspace"))
    (after, through) = (Revision(try reader.u64("after")), Revision(try reader.u64("through")))
    (rowCount, imageBytes) = (try reader.u64("rows"), try reader.u64("image's size"))
    anchor = RowExport.Anchor()
    anchor.checksum = try reader.u64("anchor")
    (swept, anchor.id) = (RowID(rawValue: try reader.i64("swept")), RowID(rawValue: try reader.i64("anchor")))
    (began, written) = (try reader.time(), try reader.time())
    let last = try reader.time()
    stamped = last.milliseconds < 0 ? nil : last
    hasCaughtUp = try reader.bool("has caught up")
    header = try StateHeader(from: &reader)
    for _ in 0..<(try reader.count("digests", limit: 1 << 16, each: 72)) {
      let revision = Revision(try reader.u64("digest's revision"))
      digests.append(StateDigest(revision, chainHead: try reader.digest("chain"), setHash: try reader.digest("set")))
    }
    for _ in 0..<(try reader.count("recipients", limit: 1 << 16, each: 32)) {
      recipients.append(try reader.digest("key"))
    }
    let limit = RowID.revisionMax / 2
    guard after < through, max(through.rawValue, header.applied, header.base) < limit,
      max(rowCount, imageBytes) <= UInt64(LabelledFile.bytesMax)
    else { throw .invalid(field: "a row file's label") }
  }
}

extension ByteReader {
  mutating func time() throws(DecodeError) -> WallTime {
    let milliseconds = try i64("time")
    guard milliseconds.magnitude < 1 << 48 else { throw .invalid(field: "time") }
    return WallTime(milliseconds: milliseconds)
  }
}
