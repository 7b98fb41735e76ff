package import QuartetBase

/// What a node with a `[backup]` table tells of its backups.
package struct BackupStatus: Hashable, Sendable {
  package struct Keyspace: Hashable, Sendable {
    package var name: String
    /// The backup can be restored through this revision. It is zero until a full copy is complete.
    package var revision = Revision.zero
    /// Writes of so long ago are in the backup. Without a complete copy it is the time since the node's start.
    package var lag = Interval.zero
    /// A full copy is being written, and how far the files have come.
    package var isCopying = true
    package var copied = Revision.zero

    package init(name: String) { self.name = name }
  }

  package var keyspaces: [Keyspace] = []
  /// Why the last attempt failed. It is empty if it did not.
  package var problem = ""

  package init() {}

  package var lag: Interval { keyspaces.map(\.lag).max() ?? .zero }
  package subscript(keyspace: String) -> Keyspace? { keyspaces.first { $0.name == keyspace } }
}

/// Keyspaces (a list), problem.
extension BackupStatus: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.list(keyspaces)
    writer.prose(problem)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    keyspaces = try reader.list("backup's keyspaces", limit: Bounds.groupsMax, each: 29)
    problem = try reader.prose("backup's problem")
  }
}

/// Name, revision (8), lag (8), is copying (1), copied (8).
extension BackupStatus.Keyspace: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.text(name)
    writer.u64(revision.rawValue)
    writer.interval(lag)
    writer.bool(isCopying)
    writer.u64(copied.rawValue)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    name = try reader.name("backup's keyspace")
    revision = try reader.revision("backup's revision")
    lag = try reader.interval("backup's lag")
    isCopying = try reader.bool("backup's full copy")
    copied = try reader.revision("backup's progress")
  }
}
