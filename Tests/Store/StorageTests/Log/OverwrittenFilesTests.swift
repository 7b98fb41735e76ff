import Glibc
import QuartetBase
import QuartetRaft
import QuartetReplica
import QuartetSQLite
import QuartetSystem
import QuartetTestSupport
import QuartetWire
import Synchronization
import Testing

@testable import QuartetStorage

@Suite("Files that another program overwrites under a running node")
struct OverwrittenFilesTests {
  private let directory: TemporaryDirectory
  private let files = PosixFiles()

  init() throws { directory = try TemporaryDirectory() }

  private func write(_ bytes: [UInt8], over name: String) throws {
    let file = try files.open("\(directory.path)/\(name)", .readWrite)
    defer { file.close() }
    try file.write(bytes, at: 0)
  }

  @Test("Each open database and WAL is reported until it is closed, even if its header comes back")
  func eachFile() throws {
    var random = SplitMix64(seed: 6)
    let (_, store) = try SQLiteNodeStore.open(
      directory: directory.path, files: files, random: &random, options: .init(reserveBytes: 0))
    let stateFile = GroupRecord.foundingFile(LogScript.genesis.groups[0])
    try store.createState(LogScript.group1, file: stateFile, genesis: LogScript.genesis)
    let state = try store.openState(LogScript.group1, file: stateFile)
    var expected: [String] = []
    for name in ["raft.db", "raft.db-wal", stateFile, stateFile + "-wal"] {
      #expect(store.checkHeaders().overwritten == expected)
      let header = Array(try LocalFiles.contents(of: "\(directory.path)/\(name)").prefix(16))
      try write(Array("all your files are encrypted".utf8.prefix(16)), over: name)
      expected.append(name)
      #expect(store.checkHeaders().overwritten == expected)
      try write(header, over: name)
    }
    #expect(store.checkHeaders().overwritten == expected && store.checkFiles().missing == [])
    state.close()
    #expect(store.checkHeaders().overwritten == ["raft.db", "raft.db-wal"])
  }

  @Test("Writes, checkpoints and restarts of the WAL raise no alarm, and the database stays locked")
  func ownWrites() throws {
    let path = directory.path + "/a.db"
    let connection = try Connection(path, vfs: try VFS.sealing(files, clock: .system), mode: .create)
    try connection.execute("PRAGMA journal_mode=WAL; PRAGMA synchronous=OFF; CREATE TABLE t(v)")
    let inForce = FilesInForce(in: directory.path, files)
    try inForce.add("a.db")
    let isDone = Atomic(false)
    let checks = Atomic(0)
    let checking: @Sendable () -> Void = {
      while !isDone.load(ordering: .relaxed) {
        let (overwritten, failure) = inForce.checkHeaders()
        #expect(overwritten == [] && failure == nil)
        checks.add(1, ordering: .relaxed)
      }
    }
    try withThreads([checking]) {
      defer { isDone.store(true, ordering: .relaxed) }
      var round = 0
      while round < 300 || checks.load(ordering: .relaxed) < 300 {
        round += 1
        try connection.execute("DELETE FROM t; INSERT INTO t VALUES(randomblob(\(round % 7 * 5_000)))")
        _ = try connection.checkpoint(round.isMultiple(of: 2) ? .truncate : .full)
      }
    }
    #expect(throws: StorageError.self) { try PosixFiles().open(path, .readWrite, use: .database) }
  }

  @Test("A header that was never whole, as after a power loss, is not reported")
  func tornHeader() throws {
    try LocalFiles.replace(directory.path + "/a.db", with: [UInt8](repeating: 0, count: 4_096))
    try LocalFiles.replace(directory.path + "/a.db-wal", with: [])
    let inForce = FilesInForce(in: directory.path, files)
    try inForce.add("a.db")
    for _ in 0..<2 { #expect(inForce.checkHeaders().overwritten == []) }
  }
}
