internal import QuartetBase
internal import QuartetRaft
internal import QuartetSQLite
internal import QuartetWire

/// What could be read of a damaged `raft.db`, on its way into another file.
///
/// A damaged tree must not be written on. What stands in it out of order is found by no deletion: each later start took the
/// log for damaged at the same entry, and dropped everything that had been acknowledged behind it (profile disk, seed
/// 6401413).
struct LogSalvage {
  private let source: Connection
  private let opened: LogOpening.Opened
  private let buried: [(group: GroupID, from: LogIndex)]

  init(from source: Connection, _ opened: LogOpening.Opened, _ buried: [(group: GroupID, from: LogIndex)]) {
    self.source = source
    self.opened = opened
    self.buried = buried
  }

  /// - Throws: `.full`: the damaged file is as it was, and the next start finds the damage again.
  func write(to file: LogFile) throws(StorageError) {
    try file.make { (target) throws(SQLiteError) in
      // Buried rows are copied as they are, so the version stays.
      try target.execute("PRAGMA user_version=\(try source.pragma("user_version"))")
      try LogFile.save(opened.identity, target)
      if let genesis = opened.genesis { try LogFile.save(genesis, target) }
      if let control = opened.control { try ControlTable(connection: target).save(control) }
      let savePeer = try target.prepare("INSERT INTO peers(store, record) VALUES (?1, ?2)")
      for peer in opened.peers {
        try savePeer.bind(1, peer.store.bytes)
        try savePeer.run(blob: peer.encoded, at: 2)
      }
      for (_, shape) in opened.groups { try copyLog(shape, to: target) }
      try bury(in: target)
      try BuriedHistory(connection: source).copyRecords(to: target)
    }
  }

  /// The entries that were found right, and no more.
  private func copyLog(_ shape: GroupShape, to target: Connection) throws(SQLiteError) {
    try GroupTable.create(shape, target)
    guard shape.last.index >= shape.first else { return }
    let table = try GroupTable(shape.group, target, sweptFrom: shape.first)
    let select = try entries(of: shape.group, from: shape.first)
    defer { select.reset() }
    var next = shape.first
    while next <= shape.last.index {
      guard try select.step() else { throw .damaged }
      for entry in GroupTable.readableEntries(select.bytes(1)).entries where entry.index == next && next <= shape.last.index {
        try table.insert(next, StoredEntry.bytes(of: entry))
        next = next + 1
      }
    }
  }

  private func entries(of group: GroupID, from first: LogIndex) throws(SQLiteError) -> Statement {
    let select = try source.prepare("SELECT idx, entry FROM \(GroupTable.name(group)) WHERE idx >= ?1 ORDER BY idx")
    try select.bind(1, Int64(first.rawValue))
    return select
  }

  /// Keeps entries that cannot be offered, as they were found, and those of earlier: as far as anything can be read there.
  private func bury(in target: Connection) throws(SQLiteError) {
    let insert = try target.prepare("INSERT INTO buried(boot, replica, idx, entry) VALUES (?1, ?2, ?3, ?4)")
    func keep(boot: Int64, _ group: Int64, _ index: Int64, _ entry: [UInt8]) throws(SQLiteError) {
      try insert.bind(1, boot)
      try insert.bind(2, group)
      try insert.bind(3, index)
      try insert.run(blob: entry, at: 4)
    }
    if let earlier = try? source.prepare("SELECT boot, replica, idx, entry FROM buried") {
      while (try? earlier.step()) ?? false {
        try keep(boot: earlier.int64(0), earlier.int64(1), earlier.int64(2), earlier.bytes(3))
      }
    }
    for (group, from) in buried {
      guard let select = try? entries(of: group, from: from) else { continue }
      while (try? select.step()) ?? false {
        try keep(
          boot: Int64(opened.identity.bootCount), Int64(group.rawValue), select.int64(0), select.bytes(1))
      }
    }
  }
}
