import QuartetBase
import QuartetRaft
import QuartetReplica
import QuartetRig
import QuartetStorage
import QuartetWire
import Testing

@Suite("Files that are taken from a running node")
struct MissingFilesTests {
  private let files = MemoryFiles()
  private let store: SQLiteNodeStore
  private let state: any StateStore
  private let stateFile = GroupRecord.foundingFile(LogScript.genesis.groups[0])

  init() throws {
    var random = SplitMix64(seed: 6)
    let options = SQLiteNodeStore.Options(reserveBytes: 1 << 20)
    (_, store) = try SQLiteNodeStore.open(directory: "/node", files: files, random: &random, options: options)
    try store.createState(LogScript.group1, file: stateFile, genesis: LogScript.genesis)
    state = try store.openState(LogScript.group1, file: stateFile)
  }

  @Test("Only the open databases and their WALs count, and only until their paths match again")
  func eachFile() throws {
    let watched = ["raft.db", "raft.db-wal", stateFile, stateFile + "-wal"]
    let names = try files.list("/node")
    try #require(Set(watched).isStrictSubset(of: names))
    for name in names {
      let (path, expected) = ("/node/\(name)", watched.contains(name) ? [name] : [])
      try files.rename(path, to: "/elsewhere")
      #expect(store.checkFiles().missing == expected)
      try files.open(path, .create).close()
      #expect(store.checkFiles().missing == expected, "a replaced file")
      try files.rename("/elsewhere", to: path)
      #expect(store.checkFiles().missing == [])
    }
  }

  @Test("A check that fails changes no verdict")
  func failedCheck() throws {
    let error = StorageError.io(code: 5, what: "a lookup")
    for hides in [false, true] {
      files.hidesPaths = hides
      let before = store.checkFiles().missing
      #expect(before.count == (hides ? 4 : 0))
      files.failCall(1, with: error)
      let (missing, failure) = store.checkFiles()
      #expect(missing == before && failure == error)
    }
  }

  @Test("A state file that the node has closed and removed is not missed")
  func ownSwitch() throws {
    state.close()
    try store.remove(stateFile)
    #expect(store.checkFiles().missing == [])
  }

  @Test(
    "A snapshot that loses its directory fails, at whichever step, and leaves the state in service", arguments: 0..<2)
  func snapshot(stepsBefore: Int) throws {
    let worker = StateWorker(store, states: [(LogScript.group1, stateFile, state)])
    _ = try worker.run(.export(LogScript.group1, name: "snapshot-1.db"))
    for _ in 0..<stepsBefore { _ = try worker.housekeep() }
    files.hidesPaths = true
    var done: [StateDone] = []
    while worker.hasHousekeeping { done += try worker.housekeep().done }
    #expect(done.contains(.exportFailed(LogScript.group1, .missing)) && worker.isSound(LogScript.group1), "\(done)")
  }

  @Test("Closing deletes no saved copy that somebody has put in a WAL's place")
  func savedCopy() throws {
    let paths = ["/node/raft.db-wal", "/node/\(stateFile)-wal"]
    for path in paths {
      try files.delete(path)
      let copy = try files.open(path, .create)
      try copy.write([1, 2, 3], at: 0)
      copy.close()
    }
    state.close()
    store.close()
    #expect(paths.map(files.contents) == [[1, 2, 3], [1, 2, 3]])
  }
}
