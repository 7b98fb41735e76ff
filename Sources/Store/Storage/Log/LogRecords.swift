package import QuartetBase
internal import QuartetRaft
internal import QuartetWire

/// Rows of `raft.db` that stand for themselves: version first, SHA-256 of all before it last. A row whose checksum does
/// not fit is refused, for each of them would have the node promise what it cannot keep.
enum SealedRow {
  static let version: UInt16 = 1

  static func seal(_ write: (inout ByteWriter) -> Void) -> [UInt8] {
    var writer = ByteWriter()
    writer.u16(version)
    write(&writer)
    writer.digest(Digest(of: writer.bytes))
    return writer.bytes
  }

  /// Checks `bytes` and reads what stands between version and checksum.
  /// - Throws: `.corrupt` with `what`, `.unknownFormat` for a row of a newer program.
  static func open<Value>(
    _ bytes: [UInt8], _ what: StaticText, _ read: (inout ByteReader) throws(DecodeError) -> Value
  ) throws(StorageError) -> Value {
    do throws(DecodeError) {
      guard bytes.count >= 34 else { throw .truncated(field: what) }
      let body = bytes.count - 32
      var checksum = ByteReader(bytes, body..<bytes.count)
      guard try checksum.digest(what) == Digest(of: Array(bytes[..<body])) else { throw .invalid(field: what) }
      var reader = ByteReader(bytes, 0..<body)
      let found = try reader.u16(what)
      guard found == version else { throw .unknownVersion(found) }
      let value = try read(&reader)
      try reader.finish()
      return value
    } catch {
      throw error.storage(what)
    }
  }
}

extension DecodeError {
  /// What bytes of our own that do not decode mean: a newer program's, or damaged.
  package func storage(_ what: StaticText) -> StorageError {
    if case .unknownVersion(let version) = self { return .unknownFormat(version: UInt32(version)) }
    return .corrupt(what: what)
  }
}

/// Who the store is.
package struct StoreIdentity: Hashable {
  package var store: Identifier
  package var bootCount: UInt64
  /// What was found damaged and has not been caught up; empty when nothing.
  package var damage: String

  package static let damageBytesMax = 4_096

  package var row: [UInt8] {
    SealedRow.seal { writer in
      writer.identifier(store)
      writer.u64(bootCount)
      writer.text(damage)
    }
  }

  package init(store: Identifier, bootCount: UInt64, damage: String) {
    self.store = store
    self.bootCount = bootCount
    self.damage = damage
  }

  package init(row: [UInt8]) throws(StorageError) {
    self = try SealedRow.open(row, StorageWords.identity) { (reader) throws(DecodeError) in
      StoreIdentity(
        store: try reader.identifier("store"), bootCount: try reader.u64("boot count"),
        damage: try reader.text("damage", limit: Self.damageBytesMax))
    }
  }

  /// Adds `text`, which holds nobody's data, as long as there is room.
  package mutating func addDamage(_ text: String) {
    guard !damage.contains(text) else { return }
    let joined = damage.isEmpty ? text : damage + "; " + text
    if joined.utf8.count <= Self.damageBytesMax { damage = joined }
  }
}

/// Where a group's log begins and which state file is in force.
extension GroupShape {
  var placeRow: [UInt8] {
    SealedRow.seal { writer in
      writer.u32(group.rawValue)
      writer.u64(snapshot.mark.index.rawValue)
      writer.u64(snapshot.mark.term.rawValue)
      writer.digest(snapshot.mark.hash)
      writer.i64(snapshot.mark.logTime.nanoseconds)
      snapshot.configuration.write(to: &writer)
      writer.u64(snapshot.configurationIndex.rawValue)
      writer.u64(base)
      writer.text(stateFile)
    }
  }

  init(group expected: GroupID, hardStateRow: [UInt8], placeRow: [UInt8]) throws(StorageError) {
    let hard: HardStateRecord
    do throws(DecodeError) { hard = try HardStateRecord(decoding: hardStateRow) } catch {
      throw error.storage(StorageWords.hardState)
    }
    guard hard.group == expected else { throw .corrupt(what: StorageWords.hardState) }
    self = try SealedRow.open(placeRow, StorageWords.place) { (reader) throws(DecodeError) in
      guard GroupID(try reader.u32("group")) == expected else { throw .invalid(field: "group") }
      let mark = LogMark(
        index: LogIndex(try reader.u64("index")), term: Term(try reader.u64("term")),
        hash: try reader.digest("hash"), logTime: LogTime(nanoseconds: try reader.i64("log time")))
      let snapshot = SnapshotMark(
        mark: mark, configuration: try Configuration(from: &reader),
        configurationIndex: LogIndex(try reader.u64("configuration index")))
      return GroupShape(
        expected, hard.state, snapshot, base: try reader.u64("base"), stateFile: try reader.text("state file"))
    }
  }

  private init(
    _ group: GroupID, _ hardState: HardState, _ snapshot: SnapshotMark, base: UInt64, stateFile: String
  ) {
    self.group = group
    self.hardState = hardState
    self.snapshot = snapshot
    self.base = base
    self.stateFile = stateFile
    last = snapshot.mark
  }
}

/// What an administrator is told when `raft.db` cannot be trusted. One remedy: another copy of the data is elsewhere,
/// another copy of this node's promises is not.
package enum StorageWords {
  package static let identity: StaticText =
    "raft.db: the node's identity; move the directory aside, start with an empty one and run 'quartet cluster replace'"
  package static let hardState: StaticText =
    "raft.db: a term and vote; move the directory aside, start with an empty one and run 'quartet cluster replace'"
  package static let place: StaticText =
    "raft.db: a log's start position; move the directory aside, start with an empty one and run 'quartet cluster replace'"
  package static let genesis: StaticText =
    "raft.db: the genesis record; move the directory aside, start with an empty one and run 'quartet cluster replace'"
  package static let impossibleGenesis: StaticText = "an inconsistent genesis record; the cluster was not bootstrapped"
  package static let peers: StaticText =
    "raft.db: the records of peers; move the directory aside, start with an empty one and run 'quartet cluster replace'"
  package static let file: StaticText =
    "raft.db: the file's structure; move the directory aside, start with an empty one and run 'quartet cluster replace'"
  package static let foreign: StaticText = "raft.db is another program's database; use a different data directory"
  package static let missing: StaticText =
    "raft.db is missing, but other data files exist; move them aside, start without them and run 'quartet cluster replace'"
  package static let foundedDamaged: StaticText =
    "raft.db lost data before the cluster was bootstrapped; move the directory aside and start with an empty one"
}
