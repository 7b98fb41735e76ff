import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetStorage
import QuartetSystem
import QuartetWire

/// The data directory of a stopped node. It is locked and never changed: all work is on a copy.
final class SurvivingNode {
  /// A survivor's state and log of one keyspace.
  struct Replica {
    let node: SurvivingNode
    let group: GroupRecord
  }

  struct EntrySummary {
    let hash: Digest
    /// The entry's timestamp. Zero if it has none, or if a snapshot has replaced the entry.
    let time: WallTime
  }

  /// The suffixes of the marker files that record whether a state file was confirmed, disputed by other nodes, or found
  /// unusable.
  private static let markerSuffixes = [".confirmed", ".disputed", ".condemned"]
  private static let batchBytesMax = 4 << 20

  let path: String
  let genesis: Genesis
  private let record: NodeRecord
  private let copy: String
  private let files: any Files
  private let store: SQLiteNodeStore
  private let log: any LogReader
  private var lock: (any DirectoryLock)?

  var storeID: Identifier { record.store }

  static func isDataDirectory(_ path: String) -> Bool { LocalFiles.exists("\(path)/raft.db") }

  /// Copies the log into the directory `copy`, and opens it there. A state is copied only when it
  /// is opened.
  init(_ path: String, copy: String, files: any Files) throws {
    self.path = path
    self.copy = copy
    self.files = files

    do throws(StorageError) {
      lock = try files.lockDirectory(path)
    } catch {
      // Ignore other errors: a read-only directory cannot be locked, but no node can be running in it either.
      if case .locked = error {
        throw ArchiveError(.refused, "'\(path)' is \(error): stop its node first")
      }
    }

    do throws(StorageError) {
      try files.createDirectory(copy)
      try files.copy(from: path, to: copy, Self.isLogOrMarker)

      var random = SystemRandomNumberGenerator()
      let (record, store) = try SQLiteNodeStore.open(
        directory: copy, files: files, random: &random, options: .init(reserveBytes: 0))
      self.record = record
      self.store = store
      log = try store.log.makeReader()
    } catch {
      lock?.release()
      throw ArchiveError(.damaged, "'\(path)' cannot be used; leave it out, or fix this: \(error)")
    }

    guard let genesis = record.genesis else {
      lock?.release()
      throw ArchiveError(.notThere, "the data directory '\(path)' belongs to no cluster: leave it out")
    }
    self.genesis = genesis
  }

  deinit { lock?.release() }

  private static func isLogOrMarker(_ name: String) -> Bool {
    name.hasPrefix("raft.") || markerSuffixes.contains(where: name.hasSuffix)
  }

  /// Returns the time of the last command in any of the node's logs, or nil if they hold none.
  func lastCommandTime() throws(StorageError) -> WallTime? {
    var times: [WallTime] = []
    for group in record.groups {
      let time: WallTime = try Replica(node: self, group: group).timeOfLastCommand(through: group.last.index)
      if time != .zero { times.append(time) }
    }
    return times.latest
  }

  /// Returns nil if the node has no replica of `keyspace`.
  func replica(of keyspace: String) -> Replica? {
    let id = genesis.groups.first { $0.keyspace == keyspace }?.group
    guard let group = record.groups.first(where: { $0.group == id }) else { return nil }
    return Replica(node: self, group: group)
  }
}

extension SurvivingNode.Replica {
  func openState() throws(StorageError) -> any StateStore {
    let names = [group.stateFile, group.stateFile + "-wal", group.stateFile + ".held"]
    try node.files.copy(from: node.path, to: node.copy) { names.contains($0) }
    let state = try node.store.openState(group.group, file: group.stateFile)
    state.recoverHeldBatches(of: group, from: node.store)
    return state
  }

  func discard(_ state: any StateStore) {
    state.close()
    // The whole copy is removed at the end, so a failure here only costs space until then.
    try? node.store.remove(group.stateFile)
  }

  /// Returns one batch of the log's entries, beginning at `index`.
  func entries(from index: LogIndex) throws(StorageError) -> [Entry] {
    try node.log.entries(
      group.group, from: index, through: group.last.index, bytesMax: SurvivingNode.batchBytesMax)
  }

  /// Returns the time of the last command at or before `last`, or zero. It searches backwards, because other log
  /// entries have no timestamp.
  func timeOfLastCommand(through last: LogIndex) throws(StorageError) -> WallTime {
    var index = last
    while let entry = try entry(at: index) {
      index = index - 1
      if entry.time != .zero { return entry.time }
    }
    return .zero
  }

  /// Returns nil if the log does not have that index.
  func entry(at index: LogIndex) throws(StorageError) -> SurvivingNode.EntrySummary? {
    let snapshot = group.snapshot.mark
    if index == snapshot.index { return SurvivingNode.EntrySummary(hash: snapshot.hash, time: .zero) }

    let isInLog = index > snapshot.index && index <= group.last.index
    guard isInLog else { return nil }

    let entries = try node.log.entries(group.group, from: index, through: index, bytesMax: 0)
    guard let entry = entries.first else { return nil }
    return SurvivingNode.EntrySummary(hash: entry.hash, time: entry.header.wallTime)
  }
}
