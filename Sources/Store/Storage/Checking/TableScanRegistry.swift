import QuartetBase
import QuartetModel
import Synchronization

/// A row that compaction deletes.
struct CompactedRow: Sendable {
  let key: Key
  let id: RowID
  /// Nil for a tombstone.
  let head: RowHead?
  let wasInPast: Bool
  /// The row that replaced it.
  let successor: RowID
  /// The position of compaction from which on the row is gone.
  let sweptAt: RowID
}

/// Keeps the ``TableScan``s of one state file between their slices, and tells them what compaction deletes.
///
/// The writer and the readers never wait for each other's transactions. The writer announces deletions before it
/// commits them, and a slice applies those that its own transaction sees. A scan that is dropped starts again.
final class TableScanRegistry: Sendable {
  /// Clients do not say when they give up, so the least recently used scan makes room for a new one.
  private static let scansMax: Int = 16
  /// The memory for deletions that wait for a running slice. Beyond it, that scan is dropped.
  private static let pendingBytesMax: Int = 16 << 20

  private struct Slot {
    let number: Int64
    let revision: Revision
    /// Nil until the first slice has ended.
    var scan: TableScan?
    var isRunning: Bool = false
  }

  private struct State {
    var slots: [Slot] = []
    var lastNumber: Int64 = 0
    var deleted: [CompactedRow] = []
  }

  private let state: Mutex<State> = Mutex(State())

  var deletedRows: [CompactedRow] { state.withLock { $0.deleted } }

  /// Reserves a scan for one slice, or a new one if the number is unknown. Returns nil if a slice of it is running.
  func beginSlice(of number: Int64, at revision: Revision) -> (number: Int64, scan: TableScan?)? {
    state.withLock { state in
      let known: Slot? = state.slots.first { $0.number == number && $0.revision == revision }
      guard known?.isRunning != true else { return nil }
      if known == nil { state.lastNumber += 1 }
      var slot: Slot = known ?? Slot(number: state.lastNumber, revision: revision)
      slot.isRunning = true
      state.slots = state.slots.filter { $0.number != slot.number }.suffix(Self.scansMax - 1) + [slot]
      return (slot.number, slot.scan)
    }
  }

  /// Returns false if the scan was dropped meanwhile, so that the slice may have missed deletions.
  func endSlice(of number: Int64, with scan: TableScan?) -> Bool {
    state.withLock { state in
      guard let index = state.slots.firstIndex(where: { $0.number == number }) else { return false }
      state.slots[index].scan = scan
      state.slots[index].isRunning = false
      if scan == nil { state.slots.remove(at: index) }
      return true
    }
  }

  /// - Parameter committed: the position of compaction before the open transaction. Earlier announcements beyond it
  ///   were rolled back.
  func announce(_ rows: [CompactedRow], after committed: RowID) {
    state.withLock { state in
      let bytes: Int = state.deleted.reduce(0) { $0 + MemoryLayout<CompactedRow>.stride + $1.key.bytes.count }
      if bytes > Self.pendingBytesMax { state.slots.removeAll(where: \.isRunning) }
      for index in state.slots.indices where !state.slots[index].isRunning {
        state.slots[index].scan?.adjust(for: state.deleted, through: committed)
      }
      let seenByAll: RowID = state.slots.map { $0.scan?.swept ?? .first }.min() ?? committed
      state.deleted.removeAll { $0.sweptAt <= seenByAll || $0.sweptAt > committed }
      state.deleted += rows
    }
  }
}
