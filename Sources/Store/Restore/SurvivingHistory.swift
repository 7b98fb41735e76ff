import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetStorage
import QuartetWire

/// The most complete history of one keyspace in the surviving nodes' data directories, as a source of rows for a
/// restore.
///
/// It begins with the furthest state, which is known to be committed (`outline.certain`). Of the
/// logs that agree with that state, the one with the highest last term wins, then the longest. All
/// of that log is applied (`outline.reach`), because any of it may have been acknowledged.
final class SurvivingHistory: RestoreSource {
  private typealias Replica = SurvivingNode.Replica

  private(set) var outline = RestoreSourceSummary(name: "the survivors")
  /// The replica that `state` was copied from.
  private let owner: Replica
  private let state: any StateStore
  private var reader: (any RowExporter)?
  /// Whether a compromised leader may have written the logs. An invalid entry then ends a log instead of failing.
  private let mayBeForged: Bool
  private var invalidEntry: LogIndex?

  /// Returns nil if no survivor has a state that can be used.
  init?(of keyspace: String, among survivors: [SurvivingNode], mayBeForged: Bool = false, warn: (String) -> Void) throws
  {
    self.mayBeForged = mayBeForged
    let replicas = survivors.compactMap { $0.replica(of: keyspace) }
    guard let states = try SurvivingStateFinder(of: keyspace, among: replicas, warn: warn) else {
      return nil
    }
    owner = states.furthest.replica
    state = states.furthest.state
    try states.checkAgreement()

    let certain = state.header
    outline.certain = certain.revision
    outline.time = try owner.timeOfLastCommand(through: LogIndex(certain.applied))
    outline.timedRevision = certain.revision
    outline.asOf = lastConfirmedTime(certain, replicas)
    outline.digests = states.digests

    let keptLogs = try applyBestLogs(of: replicas)
    if let invalidEntry {
      warn(
        "the surviving nodes' log of \(keyspace) is left out from entry \(invalidEntry) on, because that entry is invalid"
      )
    }
    for replica in replicas where replica.group.last.index.rawValue > certain.applied {
      let isKept = try Self.isLastEntry(of: replica, in: keptLogs)
      if isKept { continue }
      warn(
        "the log of \(keyspace) in '\(replica.node.path)' ends with entries that the restored history "
          + "does not include: do not delete that directory")
    }

    reader = try state.makeReader() as? any RowExporter
    let header = state.header
    outline.header = header
    outline.reach = header.revision
    outline.end = header.revision
    guard let export = try export(after: certain.revision) else { return }
    outline.floor = export.swept.revision
    let lastRevision = export.start.id.revision
    if lastRevision > .zero { outline.lastCertainRow = try rows(at: lastRevision).last }
  }

  deinit {
    reader = nil
    owner.discard(state)
  }

  /// Drops the log entries that are not known to be committed.
  func keepOnlyCommitted() {
    outline.reach = outline.certain
    outline.end = outline.certain
  }

  // MARK: The committed state

  /// Returns the latest time at which the committed state is known to have been up to date. Each node records, by its
  /// own clock, when its replica was last confirmed as up to date. A clock may be fast, so take the earliest of those
  /// times, or the time of the last row if that is later.
  private func lastConfirmedTime(_ certain: StateHeader, _ replicas: [Replica]) -> WallTime? {
    let confirmations = replicas.compactMap(\.group.confirmation)
    let confirmed = confirmations.filter { $0.index.rawValue <= certain.applied }.map(\.date).earliest
    return [confirmed ?? .zero, outline.time].filter { $0 != .zero }.latest
  }

  // MARK: The logs after the committed state

  /// Repeatedly applies the most up-to-date log that matches the state, because one log may continue where another
  /// ends. Returns the replicas whose logs were applied, in reverse order.
  private func applyBestLogs(of replicas: [Replica]) throws -> [Replica] {
    var kept: [Replica] = []
    while true {
      let start = LogIndex(state.header.applied)
      guard let best = try bestLog(of: replicas, agreeingAt: start) else { return kept }
      guard best.group.last.index > start else { return kept }

      try applyLog(of: best)
      guard state.header.applied > start.rawValue else { return kept }
      kept.insert(best, at: 0)
    }
  }

  /// Compares the logs that hold the state's last entry as an election does: by their last term,
  /// and then by their length.
  private func bestLog(of replicas: [Replica], agreeingAt index: LogIndex) throws -> Replica? {
    let agreeing = try replicas.filter { try $0.entry(at: index)?.hash == state.header.entryHash }
    return agreeing.max {
      ($0.group.last.term, $0.group.last.index) < ($1.group.last.term, $1.group.last.index)
    }
  }

  private func applyLog(of replica: Replica) throws {
    while true {
      let entries = try replica.entries(from: LogIndex(state.header.applied + 1)).prefix { $0.index != invalidEntry }
      if entries.isEmpty { return }

      let batch = ApplyBatch(group: replica.group.group, entries: Array(entries), resultsFrom: nil)
      do throws(ApplyError) {
        _ = try Applier.apply(batch, to: state)
      } catch {
        if mayBeForged, case .unknownCommand(let index) = error {
          invalidEntry = index
          continue
        }
        throw ArchiveError(
          .damaged, "the log in '\(replica.node.path)' cannot be applied: \(error)")
      }
      _ = try state.checkpoint()
    }
  }

  /// Returns true if the last log entry of `replica` also appears in `keptLogs`, the logs that the restore uses.
  private static func isLastEntry(of replica: Replica, in keptLogs: [Replica]) throws -> Bool {
    let last = replica.group.last
    let hashes = try keptLogs.compactMap { try $0.entry(at: last.index)?.hash }
    return hashes.first == last.hash
  }

  // MARK: Reading

  /// Returns the revision just before the first row that is later than `time`, or the last restorable revision if there
  /// is no such row. Returns nil if missing timestamps or compaction make the answer uncertain.
  func revision(at time: WallTime) throws -> Revision? {
    var point: Revision?
    var previousRowHasTime = true
    // Track whether the keyspace had reached the oldest restorable revision (the floor) by `time`. A time before the
    // floor cannot be mapped to a revision: compaction has removed the deletion records there, so the result could
    // include deletions that were made after `time`.
    var isAboveFloor = outline.floor == .zero

    try read(after: .zero) { batch, _ in
      for row in batch.rows where point == nil {
        if row.isStamped(after: time) {
          point = Revision(row.revision.rawValue - 1)
        } else {
          previousRowHasTime = row.stamp != nil
          if row.revision >= outline.floor { isAboveFloor = true }
        }
      }
      if !isAboveFloor { isAboveFloor = batch.hasCompaction(above: outline.floor, by: time) }
    }

    guard previousRowHasTime, isAboveFloor else { return nil }
    return point ?? outline.reach
  }

  func rows(at revision: Revision) throws -> [StateRow] {
    let rows = try export(after: Revision(revision.rawValue - 1))?.batch.rows ?? []
    return rows.filter { $0.revision == revision }
  }

  func read(after position: Revision, _ take: (RowBatch, StateHeader) throws -> Void) throws {
    var position = position
    while position < outline.end, let export = try export(after: position) {
      try take(export.batch.part(after: position, through: outline.end), export.header)
      position = export.batch.through
    }
  }

  private func export(after position: Revision) throws(ArchiveError) -> RowExport? {
    do throws(ReadError) {
      return try reader?.export(after: position)
    } catch {
      throw ArchiveError(.damaged, "a state file in '\(owner.node.path)' is corrupt: leave that directory out")
    }
  }
}
