public import QuartetBase
import QuartetModel
import QuartetRaft

/// The last entry of a batch that a state has held. That entry is committed, and may have been acknowledged.
public struct HeldMark: Hashable, Sendable {
  public var index: LogIndex
  public var hash: Digest

  public init(index: LogIndex, hash: Digest) {
    self.index = index
    self.hash = hash
  }
}

extension StateStore {
  /// Applies the batches again that were held when the process died.
  ///
  /// Raft takes only what the state has for committed. Without them, a leader with another history could replace their
  /// entries unnoticed. A failure leaves the state behind, and comes again when the replica applies the same entries.
  package func recoverHeldBatches(of record: GroupRecord, from store: some NodeStore) {
    let last = record.last.index
    guard let mark = lastHeld, mark.index.rawValue > header.applied, mark.index <= last,
      header.applied >= record.snapshot.mark.index.rawValue,
      let reader = try? store.log.makeReader(),
      let logged = try? reader.entries(record.group, from: mark.index, through: mark.index, bytesMax: 0),
      logged.first?.hash == mark.hash
    else { return }
    // What a node starts with must survive a power cut, like the rest of a state that was just opened.
    defer { _ = try? checkpoint() }
    var hasReserve = true
    while header.applied < mark.index.rawValue {
      let next = LogIndex(header.applied + 1)
      guard let entries = try? reader.entries(record.group, from: next, through: mark.index, bytesMax: 4 << 20),
        !entries.isEmpty
      else { return }
      do {
        _ = try Applier.apply(ApplyBatch(group: record.group, entries: entries, resultsFrom: nil), to: self)
      } catch {
        guard case .storage(.full) = error, hasReserve, (try? store.setReserve(false)) != nil else { return }
        hasReserve = false
      }
    }
  }
}
