import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetRig
import QuartetSQLite
import Testing

@testable import QuartetStorage

/// A reader that finds the index of a WAL half written takes the writer's lock for a moment.
@Suite("Writers that find their file locked")
struct BusyWriterTests {
  /// Holds a file's write lock until somebody waits for it: all on the test's thread, as SQLite calls it from there.
  private final class Holder: @unchecked Sendable {
    private var connection: Connection?
    private(set) var waits = 0

    func hold(_ path: String, _ vfs: VFS) throws {
      let connection = try Connection(path, vfs: vfs, mode: .readWrite)
      try connection.begin(.immediate)
      self.connection = connection
    }

    func letGo() {
      waits += 1
      connection?.rollback()
      connection = nil
    }
  }

  private func setUp(_ name: String) throws -> (files: MemoryFiles, vfs: VFS, holder: Holder) {
    let (files, holder) = (MemoryFiles(), Holder())
    try files.createDirectory("/data")
    let clock = VFS.Clock(now: { 0 }, sleep: { _ in holder.letGo() })
    return (files, try VFS.register(name: name, files: files, clock: clock, sealsPages: false), holder)
  }

  @Test("A state takes its entries as soon as the lock is free")
  func state() throws {
    let (files, vfs, holder) = try setUp("busy-state")
    var work = StateWorkload(seed: 14)
    let path = "/data/state-1.db"
    try StateFile.create(path: path, header: work.founding, files: files, vfs: vfs)
    let store = try SQLiteStateStore.open(path: path, files: files, vfs: vfs)
    try holder.hold(path, vfs)
    _ = try Applier.apply(work.batch(3), to: store)
    #expect(holder.waits > 0)
    store.close()
  }

  @Test("So does the log")
  func log() throws {
    let (files, vfs, holder) = try setUp("busy-log")
    var random = SplitMix64(seed: 1)
    let (_, log) = try SQLiteLogStore.open(directory: "/data", files: files, vfs: vfs, random: &random)
    try holder.hold("/data/raft.db", vfs)
    try log.perform([.genesis(LogScript.genesis)])
    #expect(holder.waits > 0)
    log.close()
  }
}
