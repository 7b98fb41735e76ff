import QuartetArchive
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetStorage
import QuartetSystem
import QuartetWire

/// The data directory of a stopped node. It is locked and never changed: all work is done on a copy.
final class Survivor {
  let path: String
  let genesis: Genesis
  private let record: NodeRecord
  private let copy: String
  private let files: any Files
  private let store: SQLiteNodeStore
  private let log: any LogReader
  private var lock: (any DirectoryLock)?

  static func isOne(_ path: String) -> Bool { LocalFiles.exists("\(path)/raft.db") }

  init(_ path: String, copy: String, files: any Files) throws {
    (self.path, self.copy, self.files) = (path, copy, files)
    do throws(StorageError) { lock = try files.lockDirectory(path) } catch {
      // A directory that cannot be written has no node at work either.
      if case .locked = error { throw ArchiveError(.refused, "'\(path)' is \(error): stop its node first") }
    }
    do throws(StorageError) {
      try files.createDirectory(copy)
      try files.copy(from: path, to: copy) { name in
        name.hasPrefix("raft.") || [".confirmed", ".disputed", ".condemned"].contains(where: name.hasSuffix)
      }
      var random = SystemRandomNumberGenerator()
      (record, store) = try SQLiteNodeStore.open(
        directory: copy, files: files, random: &random, options: .init(reserveBytes: 0))
      log = try store.log.makeReader()
    } catch {
      lock?.release()
      throw ArchiveError(.damaged, "'\(path)' cannot be used; leave it out, or mend this: \(error)")
    }
    guard let genesis = record.genesis else {
      lock?.release()
      throw ArchiveError(.notThere, "the node of '\(path)' belongs to no cluster: leave it out")
    }
    self.genesis = genesis
  }

  deinit { lock?.release() }

  func group(_ keyspace: String) -> GroupRecord? {
    let id = genesis.groups.first { $0.keyspace == keyspace }?.group
    return record.groups.first { $0.group == id }
  }

  func openState(_ group: GroupRecord) throws(StorageError) -> any StateStore {
    try files.copy(from: path, to: copy) { [group.stateFile, group.stateFile + "-wal"].contains($0) }
    return try store.openState(group.group, file: group.stateFile)
  }

  func discard(_ state: any StateStore, _ group: GroupRecord) {
    state.close()
    // The whole copy is removed at the end, so a failure here only costs space until then.
    try? store.remove(group.stateFile)
  }

  func entries(_ group: GroupRecord, from index: LogIndex) throws(StorageError) -> [Entry] {
    try log.entries(group.group, from: index, through: group.last.index, bytesMax: 4 << 20)
  }

  /// Returns nil if the log does not have that index.
  func entry(_ group: GroupRecord, at index: LogIndex) throws(StorageError) -> (hash: Digest, time: WallTime)? {
    guard index > group.snapshot.mark.index else {
      return index == group.snapshot.mark.index ? (group.snapshot.mark.hash, .zero) : nil
    }
    guard index <= group.last.index else { return nil }
    return try log.entries(group.group, from: index, through: index, bytesMax: 0).first.map {
      ($0.hash, $0.header.wallTime)
    }
  }
}

/// The best history of one keyspace that some survivors have.
///
/// The furthest state is known to be committed. Of the logs that agree with it, the one with the highest last term wins,
/// then the longest. All of that log is kept, because any of it may have been acknowledged.
final class SurvivingHistory: RowSource {
  private typealias Replica = (node: Survivor, group: GroupRecord)

  private(set) var outline = SourceOutline(name: "the survivors")
  private let owner: Replica
  private let state: any StateStore
  private var reader: (any RowExporter)?

  /// Returns nil if no survivor has a state that can be read.
  init?(of keyspace: String, among survivors: [Survivor], warn: (String) -> Void) throws {
    let replicas: [Replica] = survivors.compactMap { node in node.group(keyspace).map { (node, $0) } }
    var best: (replica: Replica, state: any StateStore)?
    var applied: [(replica: Replica, header: StateHeader)] = []
    for replica in replicas {
      let state: any StateStore
      do throws(StorageError) { state = try replica.node.openState(replica.group) } catch {
        if case .full = error { throw error }
        warn("the state of \(keyspace) in '\(replica.node.path)' cannot be used: \(error)")
        continue
      }
      if replica.group.dispute != nil {
        warn("other nodes have disputed the state of \(keyspace) in '\(replica.node.path)'")
      }
      // A node of a restored cluster has an empty state until it gets its first snapshot.
      let isPlaceholder = replica.node.genesis.restoration != nil && state.header.base == 0
      if !isPlaceholder { applied.append((replica, state.header)) }
      var other: (replica: Replica, state: any StateStore)? = (replica, state)
      if !isPlaceholder, state.header.applied > best?.state.header.applied ?? 0 { swap(&best, &other) }
      if let other { other.replica.node.discard(other.state, other.replica.group) }
    }
    guard let best else { return nil }
    (owner, state) = best
    try checkAgreement(applied, keyspace)
    let certain = state.header
    outline.certain = certain.revision
    outline.asOf = try timeOfCertainty(certain, replicas)
    outline.digests = applied.map { StateDigest($1.revision, chainHead: $1.chainHead, setHash: $1.setHash) }
    let kept = try applyBestLog(of: replicas)
    for (node, group) in replicas where group.last.index.rawValue > certain.applied {
      let hashes = try kept.compactMap { try $0.node.entry($0.group, at: group.last.index)?.hash }
      guard hashes.first != group.last.hash else { continue }
      warn(
        "the log of \(keyspace) in '\(node.path)' ends with entries that the kept history lacks: keep that directory")
    }
    reader = try state.makeReader() as? any RowExporter
    let header = state.header
    (outline.reach, outline.end, outline.header) = (header.revision, header.revision, header)
    outline.floor = try reader?.export(after: header.revision).swept.revision ?? .zero
    outline.time = outline.asOf ?? .zero
  }

  deinit {
    reader = nil
    owner.node.discard(state, owner.group)
  }

  /// What each survivor has applied was committed, so it must be a part of the furthest state's history.
  private func checkAgreement(_ applied: [(replica: Replica, header: StateHeader)], _ keyspace: String) throws {
    for (replica, header) in applied {
      let hash = try owner.node.entry(owner.group, at: LogIndex(header.applied))?.hash
      guard
        hash ?? header.entryHash != header.entryHash
          || (header.applied == state.header.applied && header.chainHead != state.header.chainHead)
      else { continue }
      throw ArchiveError(
        .contradiction,
        "'\(replica.node.path)' and '\(owner.node.path)' have different histories of \(keyspace): leave the wrong one out"
      )
    }
  }

  private func timeOfCertainty(_ certain: StateHeader, _ replicas: [Replica]) throws -> WallTime? {
    let confirmed = replicas.compactMap(\.group.confirmation).filter { $0.index.rawValue <= certain.applied }.map(
      \.date)
    // Only commands have a time.
    var (index, written) = (LogIndex(certain.applied), WallTime.zero)
    while written == .zero, let entry = try owner.node.entry(owner.group, at: index) {
      (index, written) = (index - 1, entry.time)
    }
    return (confirmed + [written]).filter { $0 != .zero }.max { $0.milliseconds < $1.milliseconds }
  }

  /// Returns the logs that were used, the last first. A second one goes on where it begins with the first one's end.
  private func applyBestLog(of replicas: [Replica]) throws -> [Replica] {
    var kept: [Replica] = []
    while true {
      let index = LogIndex(state.header.applied)
      let agreeing = try replicas.filter { try $0.node.entry($0.group, at: index)?.hash == state.header.entryHash }
      let winner = agreeing.max {
        ($0.group.last.term, $0.group.last.index) < ($1.group.last.term, $1.group.last.index)
      }
      guard let (node, group) = winner, group.last.index > index else { return kept }
      while case let entries = try node.entries(group, from: LogIndex(state.header.applied + 1)), !entries.isEmpty {
        do throws(ApplyError) {
          _ = try Applier.apply(ApplyBatch(group: group.group, entries: entries, resultsFrom: nil), to: state)
        } catch {
          throw ArchiveError(.damaged, "the log in '\(node.path)' cannot be applied: \(error)")
        }
        _ = try state.checkpoint()
      }
      guard state.header.applied > index.rawValue else { return kept }
      kept.insert((node, group), at: 0)
    }
  }

  func revision(at time: WallTime) throws -> Revision? {
    var (isTimed, isAboveFloor, point): (Bool, Bool, Revision?) = (true, outline.floor == .zero, nil)
    try read(after: .zero) { batch, _ in
      for row in batch.rows where point == nil {
        if row.stamp?.time.milliseconds ?? .min > time.milliseconds {
          point = Revision(row.revision.rawValue - 1)
        } else {
          (isTimed, isAboveFloor) = (row.stamp != nil, isAboveFloor || row.revision >= outline.floor)
        }
      }
      // Compaction removes deletions, so a time below the floor would seem to lie after them.
      isAboveFloor =
        isAboveFloor
        || batch.compactions.contains { $0.revision > outline.floor && $0.stamp.time.milliseconds <= time.milliseconds }
    }
    return isTimed && isAboveFloor ? point ?? outline.reach : nil
  }

  /// Gives up the entries that nobody knows to be committed.
  func keepOnlyCertain() {
    (outline.reach, outline.end) = (outline.certain, outline.certain)
  }

  func read(after position: Revision, _ take: (RowBatch, StateHeader) throws -> Void) throws {
    var position = position
    while position < outline.end, let reader {
      let export: RowExport
      do throws(ReadError) { export = try reader.export(after: position) } catch {
        throw ArchiveError(.damaged, "a state in '\(owner.node.path)' is damaged: leave that directory out")
      }
      try take(export.batch.part(after: position, through: outline.end), export.header)
      position = export.batch.through
    }
  }
}

extension Files {
  /// Copies the wanted files of one directory into another, durably.
  func copy(from: String, to: String, _ isWanted: (String) -> Bool) throws(StorageError) {
    for name in try list(from) where isWanted(name) {
      let (source, target) = (try open("\(from)/\(name)", .readOnly), try open("\(to)/\(name)", .create))
      defer { for file in [source, target] { file.close() } }
      var offset: Int64 = 0
      while case let bytes = try source.bytes(at: offset, count: 1 << 20), !bytes.isEmpty {
        try target.write(bytes, at: offset)
        offset += Int64(bytes.count)
      }
      try target.truncate(to: offset)
      try target.sync()
    }
    try syncDirectory(to)
  }
}
