public import QuartetBase
import QuartetModel
import QuartetRaft

/// Identifies the last log entry that was applied in a still uncommitted SQLite transaction (a held batch). The entry
/// is committed in Raft, and may have been acknowledged to a client.
public struct HeldMark: Hashable, Sendable {
  public var index: LogIndex
  public var hash: Digest

  public init(index: LogIndex, hash: Digest) {
    self.index = index
    self.hash = hash
  }
}

extension StateStore {
  /// Replays the entries that were applied, but not yet committed to the state file, when the process died.
  ///
  /// After a restart, Raft treats only the entries in the state file as committed. Without this replay, a leader with a
  /// divergent history could overwrite the later committed entries unnoticed. Errors are ignored here: the state stays
  /// behind, and the error recurs when the replica applies the same entries.
  package func recoverHeldBatches(
    of record: GroupRecord, from store: some NodeStore, countedKeysMax: Int = Limits.countedKeysMax
  ) {
    let last = record.last.index
    guard let mark = lastHeld, mark.index.rawValue > header.applied, mark.index <= last,
      header.applied >= record.snapshot.mark.index.rawValue,
      let reader = try? store.log.makeReader(),
      let logged = try? reader.entries(record.group, from: mark.index, through: mark.index, bytesMax: 0),
      logged.first?.hash == mark.hash
    else { return }
    // Checkpoint the replayed entries, because a node's state at startup must survive a power loss.
    defer { _ = try? checkpoint() }
    var hasReserve = true
    while header.applied < mark.index.rawValue {
      let next = LogIndex(header.applied + 1)
      guard let entries = try? reader.entries(record.group, from: next, through: mark.index, bytesMax: 4 << 20),
        !entries.isEmpty
      else { return }
      var batch = ApplyBatch(group: record.group, entries: entries, resultsFrom: nil)
      batch.countedKeysMax = countedKeysMax
      do {
        _ = try Applier.apply(batch, to: self)
      } catch {
        guard case .storage(.full) = error, hasReserve, (try? store.setReserve(false)) != nil else { return }
        hasReserve = false
      }
    }
  }
}
