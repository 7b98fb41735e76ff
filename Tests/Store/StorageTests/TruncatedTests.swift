import QuartetBase
import QuartetRaft
import QuartetReplica
import QuartetRig
import QuartetSQLite
import QuartetStorage
import QuartetWire
import Synchronization
import Testing

private final class Warnings: Sendable {
  let lines = Mutex<[String]>([])
}

/// A bootstrapped node whose first group's log is written by a `LogScript`.
private final class TruncatingNode {
  static let directory = "/data"
  let group = LogScript.group1
  let files: MemoryFiles
  var script = LogScript()
  private var options = SQLiteNodeStore.Options(reserveBytes: 0)
  private var random = SplitMix64(seed: 1)
  private var store: SQLiteNodeStore
  private let logged = Warnings()

  init(level: UInt16 = 4, cap: Int = 1 << 20, seed: UInt64 = 0) throws {
    files = MemoryFiles(seed: seed)
    script.level = level
    options.truncatedBytesMax = cap
    options.warn = { [logged] line in logged.lines.withLock { $0.append(line) } }
    store = try SQLiteNodeStore.open(directory: Self.directory, files: files, random: &random, options: options).1
    try perform(.genesis(LogScript.genesis))
  }

  var warnings: [String] { logged.lines.withLock { $0 } }
  var truncated: TruncatedFiles { TruncatedFiles(Self.directory, files) }
  var paths: [String] { files.paths.filter { $0.contains("truncated") } }

  func perform(_ operations: LogOperation...) throws { try store.log.perform(operations) }

  /// Returns the log indexes in each file of truncated entries.
  func kept() throws -> [[UInt64]] { try truncated.list().map { try truncated.read($0).records.map(\.index) } }

  @discardableResult
  func append(_ count: Int, term: UInt64 = 2, bytes: Int = 10) throws -> [Entry] {
    let write = script.append(group, term: term, count: count, bytes: bytes)
    try perform(.write([write]))
    return write.persist.entries
  }

  func truncation(from index: UInt64) -> LogOperation {
    script.truncate(group, from: LogIndex(index))
    return .write([LogScript.write(group, truncateFrom: LogIndex(index))])
  }

  func install(commit: UInt64) -> LogOperation {
    script.install(group, at: LogIndex(40), term: 5, file: "state-k1-7.db", commit: LogIndex(commit))
  }

  @discardableResult
  func losePower(_ loss: MemoryFiles.PowerLoss = .dropsUnsynced) throws -> NodeRecord {
    files.cutPower()
    store.close()
    files.restorePower(loss)
    let opened = try SQLiteNodeStore.open(directory: Self.directory, files: files, random: &random, options: options)
    store = opened.1
    return opened.0
  }

  /// SQLite keeps `user_version` in bytes 60 to 63 of the file.
  func version() throws -> UInt8? {
    try losePower()
    return files.contents(Self.directory + "/raft.db")?[63]
  }
}

@Suite("Commands that are truncated from the log")
struct TruncatedTests {
  @Test("An append keeps the commands that it deletes, and they are no history that is set aside")
  func byAppend() throws {
    let node = try TruncatingNode()
    let first = try node.append(3)
    let change = node.script.entry(node.group, term: 2, bytes: 0, configuration: LogScript.configuration(2))
    try node.perform(.write([LogScript.write(node.group, entries: [change])]))
    let second = try node.append(1)
    #expect(node.paths == [])
    try node.perform(node.truncation(from: 6), node.truncation(from: 3))
    #expect(try node.losePower().groups[0].setAside == [])
    #expect(try node.kept() == [[3, 4, 6]])
    let name = try #require(try node.truncated.list().first)
    #expect(name.id.hasPrefix("k1-3-6-"))
    #expect(try node.truncated.read(name).records.map(\.payload) == (first[1...] + second).map(\.payload))
    #expect(node.warnings == [])
  }

  @Test("A snapshot keeps a history's tail, or all of it if its state is unreadable", arguments: [true, false])
  func beyondHistory(isReadable: Bool) throws {
    let node = try TruncatingNode()
    try node.append(5)
    let aside = SetAside(
      group: node.group, keyspace: "k1", from: LogIndex(3), through: LogIndex(4), keys: isReadable ? 2 : nil, base: 0,
      stateFile: GivenUp.old, at: .zero)
    try node.perform(.setAside(aside), node.install(commit: 4))
    #expect(try node.kept() == [isReadable ? [5, 6] : [3, 4, 5, 6]])
  }

  @Test("Commands of every level are kept", arguments: [1, 5] as [UInt16])
  func levels(level: UInt16) throws {
    let node = try TruncatingNode(level: level)
    try node.append(4)
    try node.perform(node.truncation(from: 4))
    #expect(try node.kept() == [[4, 5]])
  }

  @Test("After a loss of power at any moment they are in the log or kept, and only once", arguments: [true, false])
  func powerLoss(bySnapshot: Bool) throws {
    for number in 1... {
      let node = try TruncatingNode(seed: UInt64(number))
      try node.append(3)
      let operation = bySnapshot ? node.install(commit: 2) : node.truncation(from: 3)
      node.files.cutPower(at: number)
      try? node.perform(operation)
      let isDone = node.files.isPowered
      let record = try node.losePower(number % 2 == 0 ? .tears : .dropsUnsynced)
      if record.groups[0].last.index == LogIndex(4) { try node.perform(operation) }
      #expect(try node.kept() == [[3, 4]] && node.paths.count == 1, "at \(number)")
      if isDone { return #expect(number > 5) }
    }
  }

  @Test("A file that cannot be written is logged, and the log goes on", arguments: [true, false])
  func unwritable(isFull: Bool) throws {
    let node = try TruncatingNode()
    try node.append(3)
    if isFull { node.files.options.capacity = 1 << 20 } else { node.files.failSync(1) }
    try node.perform(node.truncation(from: 3))
    #expect(node.paths == [])
    #expect(
      node.warnings.map { $0.hasPrefix("could not save a copy of truncated log entries 3 to 4 of 'k1'") } == [true])
    #expect(try node.losePower().groups[0].last.index == LogIndex(2))
  }

  @Test("A truncation that waits for space loses and logs nothing")
  func retried() throws {
    let node = try TruncatingNode()
    try node.append(3)
    let operation = node.truncation(from: 3)
    node.files.fillUp(atWrite: 1)
    #expect(throws: StorageError.self) { try node.perform(operation) }
    node.files.makeRoom()
    try node.perform(operation)
    #expect(try node.kept() == [[3, 4]] && node.warnings == [])
  }

  @Test("The cap drops the oldest files, also damaged ones, and the oldest commands of a long tail")
  func cap() throws {
    let node = try TruncatingNode(cap: 10_000)
    for term in UInt64(2)...5 {
      try node.append(2, term: term, bytes: 1_000)
      try node.perform(node.truncation(from: 2))
    }
    let before = try node.truncated.list()
    try #require(before.count == 4 && node.warnings == [])
    #expect(node.files.flipBit(800, of: node.paths[0]))
    try node.losePower()
    try node.append(5, term: 6, bytes: 1_000)
    try node.perform(node.truncation(from: 2))
    #expect(try node.kept() == [[2, 3], [2, 3], [2, 3], [5, 6]])
    #expect(
      node.warnings == [
        "deleted the saved copy of truncated log entries \(before[0].id) to limit disk usage",
        "could not save a copy of truncated log entries 2 to 4 of 'k1': the commands exceed the size limit",
      ])
  }

  @Test("The number of files is capped too")
  func manyFiles() throws {
    let node = try TruncatingNode()
    for number in 2...257 { try node.files.open("/data/truncated-\(number)-k2-1-\(number)-ab", .create).close() }
    try node.append(1)
    try node.perform(node.truncation(from: 2))
    #expect(node.paths.count == 256)
    #expect(node.warnings == ["deleted the saved copy of truncated log entries k2-1-2-ab to limit disk usage"])
  }

  @Test("raft.db keeps version 4 through later entries of level 3 and through a salvage")
  func salvage() throws {
    let node = try TruncatingNode()
    try node.append(1)
    try node.losePower()
    node.script.level = 3
    for _ in 0..<2 { try node.append(3, bytes: 5_000) }
    #expect(try node.version() == 4)
    for _ in 0..<2 { try node.append(3, bytes: 5_000) }
    #expect(node.files.flipBit(8 * 2_056, of: "/data/raft.db-wal"))
    #expect(try !node.losePower().damage.isEmpty)
    #expect(try node.version() == 4)
  }
}
