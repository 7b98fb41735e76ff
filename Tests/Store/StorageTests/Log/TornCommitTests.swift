import QuartetBase
import QuartetRig
import QuartetSQLite
import Testing

@testable import QuartetStorage

/// A commit of which the disk kept some sectors and lost others. SQLite repeats its last frame, and syncs within the
/// repetition (`WALScanner`).
@Suite("A commit that was not over when the power went")
struct TornCommitTests {
  private static let path = "/a.db"

  /// A table whose only page ends in the same bytes whatever is stored in it.
  private static func made(_ files: MemoryFiles) throws -> Connection {
    let vfs = try VFS.register(name: uniqueName("torn"), files: files)
    let connection = try Connection(path, vfs: vfs, mode: .create)
    try connection.execute("PRAGMA journal_mode=WAL; PRAGMA synchronous=FULL")
    try connection.execute("CREATE TABLE t(id INTEGER PRIMARY KEY, v); INSERT INTO t VALUES(1, NULL)")
    return connection
  }

  private static func store(_ number: Int, _ connection: Connection) throws(SQLiteError) {
    try connection.execute("UPDATE t SET v = CAST('\(100 + number)' || hex(zeroblob(300)) AS BLOB)")
  }

  @Test("is torn and never damage, also where an earlier life of the log left the very bytes that end it")
  func neverDamage() throws {
    var damaged: [Int] = []
    var torn = 0
    for seed in 0..<1_200 {
      let files = MemoryFiles(seed: UInt64(seed))
      let connection = try Self.made(files)
      // A life of the log that is just as long as what comes of it next.
      for number in 1...3 {
        _ = try connection.checkpoint(.restart)
        try Self.store(number, connection)
      }
      _ = try connection.checkpoint(.restart)
      files.cutPower(at: 1 + seed % 12)
      _ = try? Self.store(4, connection)
      files.cutPower()
      connection.close()
      files.restorePower(.tears)
      var scanner = try WALScanner(try files.open(Self.path + "-wal", .readOnly))
      switch try scanner.scan() {
      case .damaged: damaged.append(seed)
      case .torn: torn += 1
      case .clean: break
      }
    }
    #expect(damaged == [])
    #expect(torn > 100)
  }

  @Test("costs one sync, however many pages end like those that stood in their places before")
  func syncsOnce() throws {
    let files = MemoryFiles()
    let connection = try Self.made(files)
    for life in 1...3 {
      _ = try connection.checkpoint(.restart)
      let before = files.counts.syncs
      for number in 1...100 { try Self.store(number, connection) }
      // The header's, and one that makes sure of the old bytes of all frames.
      #expect(files.counts.syncs - before <= 102, "life \(life)")
    }
  }
}
