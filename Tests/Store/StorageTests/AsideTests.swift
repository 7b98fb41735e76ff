import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetRig
import QuartetSQLite
import QuartetStorage
import QuartetWire
import Testing

/// A node's stores on a disk that can lose its power.
protocol NodeUnderTest: AnyObject {
  var store: any NodeStore { get }
  /// Loses the power, and starts again.
  func losePower() throws -> NodeRecord
}

enum NodeKind: String, CaseIterable, Sendable {
  case sqlite, memory

  func make() throws -> any NodeUnderTest {
    switch self {
    case .sqlite: try SQLiteNodeUnderTest()
    case .memory: MemoryNodeUnderTest()
    }
  }
}

final class SQLiteNodeUnderTest: NodeUnderTest {
  static let directory = "/srv/quartet"
  let files: MemoryFiles
  private var random = SplitMix64(seed: 6)
  private var opened: SQLiteNodeStore?
  var store: any NodeStore { opened! }

  init(_ files: MemoryFiles = MemoryFiles()) throws {
    self.files = files
    _ = try open()
  }

  private func open() throws -> NodeRecord {
    let options = SQLiteNodeStore.Options(reserveBytes: 0)
    let (record, store) = try SQLiteNodeStore.open(
      directory: Self.directory, files: files, random: &random, options: options)
    opened = store
    return record
  }

  func losePower() throws -> NodeRecord { try losePower(.tears) }

  func losePower(_ loss: MemoryFiles.PowerLoss) throws -> NodeRecord {
    files.cutPower()
    opened?.close()
    opened = nil
    files.restorePower(loss)
    return try open()
  }
}

final class MemoryNodeUnderTest: NodeUnderTest {
  private let memory = MemoryNodeStore()
  private var random = SplitMix64(seed: 6)
  var store: any NodeStore { memory }

  init() { _ = memory.open(random: &random) }

  func losePower() throws -> NodeRecord {
    memory.powerLoss()
    return memory.open(random: &random)
  }
}

/// A divergent history of three writes, which is set aside and replaced by a snapshot.
struct GivenUp {
  static let group = LogScript.group1
  static let old = GroupRecord.foundingFile(LogScript.genesis.groups[0])
  static let new = "state-k1-7.db"
  static let keys = [Key([0xFF, 0]), Key("b"), Key("c")]

  let aside = SetAside(
    group: group, keyspace: "k1", from: LogIndex(3), through: LogIndex(4), keys: 2, base: 0, stateFile: old,
    at: WallTime(milliseconds: 1_000))
  let entries: [Entry]
  let operations: [LogOperation]

  /// Bootstraps the node's storage, and durably writes a row and a log entry at each of the indexes 2, 3 and 4.
  init(in store: any NodeStore) throws {
    for group in LogScript.genesis.groups {
      try store.createState(group.group, file: GroupRecord.foundingFile(group), genesis: LogScript.genesis)
    }
    try store.log.perform([.genesis(LogScript.genesis)])
    var script = LogScript()
    let write = script.append(Self.group, term: 2, count: 3, bytes: 50)
    try store.log.perform([.write([write])])
    entries = write.persist.entries
    let state = try store.openState(Self.group, file: Self.old)
    for (key, entry) in zip(Self.keys, entries) {
      let revision = Revision(entry.index.rawValue)
      var header = state.header
      header.applied = entry.index.rawValue
      header.entryHash = entry.hash
      try state.begin()
      let effect = StateEffect.put(
        ordinal: 0, key: key, value: Value([0, 0xFE, UInt8(entry.index.rawValue)]), createRevision: revision,
        version: 1, replaced: nil)
      try state.apply([effect], revision: revision)
      header.absorb([effect], revision: revision)
      try state.commit(header)
    }
    guard try state.checkpoint() == LogIndex(4) else { throw StorageError.missing }
    state.close()
    // A new state file stands in for the received snapshot.
    try store.createState(Self.group, file: Self.new, genesis: LogScript.genesis)
    operations = [.setAside(aside), script.install(Self.group, at: LogIndex(40), term: 5, file: Self.new)]
  }

  /// Returns true if all the divergent entries and rows can still be read.
  func isWhole(in store: any NodeStore) throws -> Bool {
    guard try store.setAside() == [aside] else { return false }
    guard try store.log.entries(of: aside) == Array(entries[1...]) else { return false }
    let rows = try store.openAside(aside).changes(after: Revision(2), limit: 10)
    return rows.map(\.key) == Array(Self.keys[1...]) && rows.map(\.revision.rawValue) == [3, 4]
      && rows[1].value?.bytes == [0, 0xFE, 4]
  }
}

@Suite("A history that a node gives up")
struct AsideTests {
  @Test("stays with its state and its entries, whatever starts and losses of power come", arguments: NodeKind.allCases)
  func kept(_ kind: NodeKind) throws {
    let node = try kind.make()
    let history = try GivenUp(in: node.store)
    try node.store.log.perform(history.operations)
    try node.store.keep(history.aside)
    try node.store.keep(history.aside)
    #expect(try history.isWhole(in: node.store))
    for _ in 0..<2 {
      let record = try node.losePower()
      #expect(record.groups[0].stateFile == GivenUp.new && record.groups[0].setAside == [history.aside])
      #expect(record.groups[1].setAside == [])
      #expect(try history.isWhole(in: node.store))
    }
    try node.store.removeAllBut([GivenUp.new])
    #expect(try history.isWhole(in: node.store))
  }

  @Test("is kept also when the power goes before its state was put aside", arguments: NodeKind.allCases)
  func finishedAtStart(_ kind: NodeKind) throws {
    let node = try kind.make()
    let history = try GivenUp(in: node.store)
    try node.store.log.perform(history.operations)
    #expect(try node.losePower().groups[0].setAside == [history.aside])
    #expect(try history.isWhole(in: node.store))
  }

  @Test("At any moment a loss of power leaves the old state in force, or the new one and the old one set aside")
  func powerLossAnywhere() throws {
    var outcomes: [String: Int] = [:]
    var number = 1
    while true {
      let files = MemoryFiles(seed: UInt64(number))
      let node = try SQLiteNodeUnderTest(files)
      let history = try GivenUp(in: node.store)
      files.cutPower(at: number)
      var isDone = false
      do throws(StorageError) {
        try node.store.log.perform(history.operations)
        try node.store.keep(history.aside)
        isDone = files.isPowered
      } catch {}
      let record = try node.losePower(number % 2 == 0 ? .tears : .dropsUnsynced)
      let group = record.groups[0]
      if group.stateFile == GivenUp.old {
        let state = try node.store.openState(GivenUp.group, file: GivenUp.old)
        let isWhole = try state.row(GivenUp.keys[2]) != nil && group.last == history.entries[2].mark
        state.close()
        outcomes[isWhole && group.setAside.isEmpty ? "old" : "lost at \(number)", default: 0] += 1
      } else {
        outcomes[try history.isWhole(in: node.store) ? "new" : "lost at \(number)", default: 0] += 1
      }
      if isDone { break }
      number += 1
    }
    #expect(Set(outcomes.keys) == ["old", "new"], "\(outcomes)")
    #expect(number > 10)
  }

  @Test("outlives damage of the log: its record and entries go along into the file that replaces raft.db")
  func salvaged() throws {
    let node = try SQLiteNodeUnderTest()
    let history = try GivenUp(in: node.store)
    try node.store.log.perform(history.operations)
    try node.store.keep(history.aside)
    _ = try node.losePower()
    var script = LogScript()
    for _ in 0..<2 {
      try node.store.log.perform([.write([script.append(LogScript.group2, term: 2, count: 3, bytes: 5_000)])])
    }
    node.files.cutPower()
    node.store.close()
    node.files.restorePower(.dropsUnsynced)
    // A flipped bit in an entry of another group.
    let path = SQLiteNodeUnderTest.directory + "/raft.db-wal"
    let file = try node.files.open(path, .readWrite)
    let size = try file.size()
    let byte = try file.bytes(at: 32 + 24 + 2_000, count: 1)
    try #require(size > 10_000)
    try file.write([byte[0] ^ 1], at: 32 + 24 + 2_000)
    try file.sync()
    file.close()
    let record = try node.losePower(.dropsUnsynced)
    #expect(!record.damage.isEmpty)
    #expect(try history.isWhole(in: node.store))
  }

  @Test("goes when a person has discarded it: the state at once, the entries at the next start, the note never")
  func discarded() throws {
    let node = try SQLiteNodeUnderTest()
    let history = try GivenUp(in: node.store)
    try node.store.log.perform(history.operations)
    try node.store.keep(history.aside)
    let directory = AsideDirectory(SQLiteNodeUnderTest.directory, node.files)
    #expect(try directory.export(of: history.aside) == nil)
    try directory.noteExport(of: history.aside, "to a file")
    #expect(try directory.export(of: history.aside) == "to a file")
    try directory.discard(history.aside, "by A. Jones")
    #expect(try node.store.setAside() == [])
    #expect(try node.losePower().groups[0].setAside == [])
    #expect(try node.store.log.entries(of: history.aside) == [])
    let names = try node.files.list(SQLiteNodeUnderTest.directory).filter { $0.hasPrefix("aside-") }
    #expect(names == ["aside-k1-4.discarded", "aside-k1-4.exported"])
    #expect(node.files.contents(SQLiteNodeUnderTest.directory + "/" + names[0]) == Array("by A. Jones".utf8))
    #expect(try node.losePower().groups[0].setAside == [])
  }
}
