package import QuartetBase

/// The backup progress reported by a node whose settings have a `[backup]` table.
package struct BackupStatus: Hashable, Sendable {
  package struct Keyspace: Hashable, Sendable {
    package var name: String
    /// The backup can be restored through this revision. It is zero until a full copy is complete.
    package var revision = Revision.zero
    /// How far the backup is behind: writes older than this are in it. Until a full copy is complete, this is the
    /// node's uptime.
    package var lag = Interval.zero
    /// Whether a full copy is being written. `copied` is the last revision written so far.
    package var isCopying = true
    package var copied = Revision.zero
    /// The SHA-256 of each public key that new files are encrypted to, sorted. Empty if that is unknown, as it is before
    /// the writer's first run, and below protocol 8.
    package var keys: [Digest] = []

    package init(name: String) { self.name = name }
  }

  package var keyspaces: [Keyspace] = []
  /// The error of the last backup attempt, or empty if it succeeded.
  package var problem = ""

  package init() {}

  package var lag: Interval { keyspaces.map(\.lag).max() ?? .zero }
  package subscript(keyspace: String) -> Keyspace? { keyspaces.first { $0.name == keyspace } }
}

/// Wire format: a list of keyspaces, then the problem text.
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

/// Protocol 8 appends the keys to the status: a list of digests for each keyspace.
extension BackupStatus {
  private static let keysMax: Int = 256

  func writeKeys(to writer: inout ByteWriter) {
    for keyspace in keyspaces {
      writer.count(min(keyspace.keys.count, Self.keysMax))
      for key in keyspace.keys.prefix(Self.keysMax) { writer.digest(key) }
    }
  }

  mutating func readKeys(from reader: inout ByteReader) throws(DecodeError) {
    for index in keyspaces.indices {
      for _ in 0..<(try reader.count("backup's keys", limit: Self.keysMax, each: 32)) {
        keyspaces[index].keys.append(try reader.digest("backup's key"))
      }
    }
  }
}

/// Wire format (sizes in bytes): name, revision (8), lag (8), `isCopying` (1), copied revision (8).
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
