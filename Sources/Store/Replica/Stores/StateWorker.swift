public import QuartetBase
internal import QuartetModel
public import QuartetWire

/// Carries out ``StateOperation``s on a node's state stores: submit, run, done. Owned by one thread, or by the simulator.
public final class StateWorker {
  private let stores: any NodeStore
  /// Ascending by group.
  private var states: [(group: GroupID, file: String, store: any StateStore)]
  private var exports: [(group: GroupID, name: String)] = []
  private var reportedDurable: [LogIndex]
  /// Whose state failed: its replica has left service, and nothing more is done to it.
  private var broken: [Bool]

  /// How often replicas compare their digests, in entries: the same on all nodes.
  public var digestInterval = Limits.digestInterval
  /// For each group that is being backed up, the revision after which no compacted row may be deleted yet.
  public var backedUp: [GroupID: Revision] = [:]
  /// The same for the history from which answers are being completed.
  private var historyKeptAfter: [GroupID: Revision] = [:]
  /// A conversion waits until this much of the disk is free.
  public var bytesFreeToConvert: UInt64 = 0

  public init(_ stores: any NodeStore, states: [(group: GroupID, file: String, store: any StateStore)]) {
    self.stores = stores
    self.states = states.sorted { $0.group < $1.group }
    reportedDurable = self.states.map { _ in .zero }
    broken = self.states.map { $0.store.damage != nil }
  }

  /// Makes a state look as if an entry had been computed otherwise here than elsewhere: the chain of what was computed
  /// forks, and nothing else shows it. For the simulator alone.
  /// - Returns: false when the state takes no writes.
  package func fork(_ group: GroupID) -> Bool {
    let slot = slot(group)
    guard !broken[slot] else { return false }
    let store = states[slot].store
    var header = store.header
    header.chainHead = Digest(of: header.chainHead.bytes)
    do throws(StorageError) {
      try store.begin()
      try store.commit(header)
      // Or a loss of power would mend it.
      return try store.checkpoint().rawValue == header.applied
    } catch {
      store.rollback()
      return false
    }
  }

  /// Runs one operation to its end.
  /// - Throws: ``QuartetBase/StorageError/full(what:)``: nothing of the operation holds, and it is to be tried again before any
  ///   other. `.io`: the disk failed a state in force, and the process says so and stops.
  public func run(_ operation: StateOperation) throws(StorageError) -> StateDone? {
    do throws(StorageError) {
      return try attempt(operation)
    } catch {
      if case .full = error, operation.waitsForSpace { throw error }
      if error.isFatal, operation.touchesState { throw error }
      switch operation {
      case .apply(let batch): broken[slot(batch.group)] = true
      case .adopt(let group, _), .commit(let group), .checkpoint(let group), .condemn(let group, _, _):
        broken[slot(group)] = true
      case .aside(.keep(let aside)): broken[slot(aside.group)] = true
      case .export, .readChunk, .writeChunk, .verify, .remove, .dispute, .confirm, .keepHistory, .aside: break
      }
      return failure(of: operation, error)
    }
  }

  private func failure(of operation: StateOperation, _ error: StorageError) -> StateDone? {
    switch operation {
    case .apply(let batch): .failed(batch.group, .storage(error))
    case .adopt(let group, _): .adoptionFailed(group, .storage(error))
    case .condemn(let group, _, _), .dispute(let group, _, _): .failed(group, .storage(error))
    case .export(let group, _), .readChunk(let group, _, _, _, _): .exportFailed(group, error)
    case .writeChunk(let group, let transfer, _, _, _), .verify(let group, let transfer, _, _):
      .verified(group, transfer: transfer, failure: error)
    case .commit(let group), .checkpoint(let group): .failed(group, .storage(error))
    // The snapshot may be read in vain again and again; another one is asked for, less and less often.
    case .aside(.compare(let group, let transfer, _, _, _)): .verified(group, transfer: transfer, failure: error)
    case .aside(.keep(let aside)): .failed(aside.group, .storage(error))
    case .remove: .upkeepFailed(task: "remove a snapshot's file", error)
    case .confirm: .upkeepFailed(task: "record the age of a state for stale reads", error)
    case .aside(.list): .upkeepFailed(task: "list the histories that it has set aside", error)
    case .keepHistory: nil
    }
  }

  private func attempt(_ operation: StateOperation) throws(StorageError) -> StateDone? {
    switch operation {
    case .apply(let batch):
      do throws(ApplyError) {
        let store = states[slot(batch.group)].store
        return .applied(try Applier.apply(batch, to: store, digestInterval: digestInterval))
      } catch .storage(let error) {
        throw error
      } catch {
        return .failed(batch.group, error)
      }
    case .commit(let group):
      try commitHeld(group)
      return nil
    case .export(let group, let name):
      exports.append((group, name))
      return nil
    case .readChunk(let group, let transfer, let name, let offset, let count):
      return .chunkRead(
        group, transfer: transfer, offset: offset, bytes: try stores.readChunk(name, offset: offset, count: count))
    case .writeChunk(let group, let transfer, let name, let offset, let bytes):
      try stores.writeChunk(name, offset: offset, bytes: bytes)
      return .chunkWritten(group, transfer: transfer, end: offset + UInt64(bytes.count))
    case .verify(let group, let transfer, let name, let description):
      return Self.verify(name, description, of: group, transfer: transfer, in: stores)
    case .adopt(let group, let name):
      return try adopt(group, name)
    case .remove(let name):
      // Written on, it would be found missing at its end, and that be taken for a fault of the state.
      if let position = exports.firstIndex(where: { $0.name == name }) {
        states[slot(exports[position].group)].store.abandonSnapshot()
        exports.remove(at: position)
      }
      try stores.remove(name)
      return nil
    case .checkpoint(let group):
      guard !broken[slot(group)] else { return nil }
      return .durable(group, try states[slot(group)].store.checkpoint())
    case .condemn(let group, let file, let reason):
      guard states[slot(group)].file == file else { return nil }
      broken[slot(group)] = true
      exports.removeAll { $0.group == group }
      try stores.condemn(file, reason: reason)
      return nil
    case .confirm(let group, let file, let confirmation):
      if states[slot(group)].file == file { try stores.confirm(confirmation, of: file) }
      return nil
    case .dispute(let group, let file, let dispute):
      if states[slot(group)].file == file { try stores.record(dispute, of: file) }
      return nil
    case .keepHistory(let group, let revision):
      historyKeptAfter[group] = revision
      return nil
    case .aside(let operation): return try attempt(operation)
    }
  }

  private func commitHeld(_ group: GroupID) throws(StorageError) {
    if !broken[slot(group)] { try states[slot(group)].store.commitHeld() }
  }

  private func attempt(_ operation: AsideOperation) throws(StorageError) -> StateDone {
    switch operation {
    case .compare(let group, let transfer, let snapshot, let revision, let known):
      let received = try stores.openState(group, file: snapshot)
      defer { received.close() }
      let comparison = HistoryComparison(
        own: try states[slot(group)].store.makeReader(), snapshot: try received.makeReader())
      let difference: HistoryDifference?
      do throws(HistoryComparison.Failure) {
        difference = try comparison.difference(after: revision, known: known)
      } catch {
        switch error {
        // The replica leaves service for it, and its state is replaced as one that is damaged.
        case .own(.corrupt(let what)): return .failed(group, .storage(.corrupt(what: what)))
        case .own(let error), .snapshot(let error): throw error
        }
      }
      return .aside(.compared(group, transfer: transfer, difference, kept: try stores.setAside()))
    case .keep(let aside):
      let slot = slot(aside.group)
      try commitHeld(aside.group)
      exports.removeAll { $0.group == aside.group }
      broken[slot] = true
      states[slot].store.close()
      try stores.keep(aside)
      states[slot].file = aside.file
      return .aside(.listed(try stores.setAside()))
    case .list: return .aside(.listed(try stores.setAside()))
    }
  }

  /// Checks a received snapshot. That reads the whole file, for minutes if it is large, and touches no state: a shell with
  /// threads has one that does nothing else, so that no group's entries wait for it.
  public static func verify(
    _ name: String, _ description: SnapshotDescription, of group: GroupID, transfer: UInt64, in stores: any NodeStore
  ) -> StateDone {
    do throws(StorageError) {
      try stores.verifySnapshot(name, description)
      return .verified(group, transfer: transfer, failure: nil)
    } catch {
      return .verified(group, transfer: transfer, failure: error)
    }
  }

  private func adopt(_ group: GroupID, _ name: String) throws(StorageError) -> StateDone {
    let slot = slot(group)
    let old = states[slot].file
    exports.removeAll { $0.group == group }
    // Without space it is tried again, and the process may stop before that: then there is no state to bring home (profile disk,
    // seed 6301225).
    broken[slot] = true
    states[slot].store.close()
    states[slot].file = name
    let opened = try stores.openState(group, file: name)
    states[slot].store = opened
    broken[slot] = false
    reportedDurable[slot] = opened.durableApplied
    if old != name, !old.hasPrefix(SetAside.prefix) { try stores.remove(old) }
    return .adopted(group, opened.header)
  }

  /// Work that waits for a quiet moment or for its turn between batches: one slice of each kind. Call it after every
  /// batch, and when there is nothing else to do.
  /// - Returns: what was done, and whether more is left.
  /// - Throws: `.io`: the disk failed, and the process says so and stops.
  public func housekeep() throws(StorageError) -> (done: [StateDone], more: Bool) {
    var done: [StateDone] = []
    var more = stores.freeRemovedSpace()
    for slot in states.indices where !broken[slot] {
      do throws(StorageError) {
        more = try housekeep(slot, into: &done) || more
      } catch {
        if case .full = error {
          done.append(.upkeepFailed(task: "checkpoint or compact a state file", error))
          continue
        }
        if error.isFatal { throw error }
        broken[slot] = true
        done.append(.failed(states[slot].group, .storage(error)))
      }
    }
    return (done, more)
  }

  private func housekeep(_ slot: Int, into done: inout [StateDone]) throws(StorageError) -> Bool {
    let (group, _, store) = states[slot]
    if store.wantsCheckpoint { _ = try store.checkpoint() }
    if store.durableApplied > reportedDurable[slot] {
      reportedDurable[slot] = store.durableApplied
      done.append(.durable(group, store.durableApplied))
    }
    let limit = min(backedUp[group] ?? Revision(.max), historyKeptAfter[group] ?? Revision(.max))
    var more = try store.deleteCompacted(through: limit)
    if store.wantsConversion {
      // A snapshot must go on although the conversion finds no space.
      do throws(StorageError) {
        guard let disk = try? stores.diskUsage(), disk.free >= bytesFreeToConvert else {
          throw .full(what: "the margin above storage.low-space")
        }
        try store.convert()
        more = more || store.wantsConversion
      } catch {
        guard case .full = error else { throw error }
        done.append(.upkeepFailed(task: "convert the index of a state file", error))
      }
    }
    if let position = exports.firstIndex(where: { $0.group == group }) {
      let snapshot: StateSnapshot?
      do throws(StorageError) {
        snapshot = try store.snapshotStep(to: exports[position].name)
      } catch {
        exports.remove(at: position)
        done.append(.exportFailed(group, error))
        // The state is open and sound, although its copy has no room or no directory.
        if case .full = error { return more }
        if error.isMissing { return more }
        // Pages of the state itself could not be read as they were written, or the disk fails.
        throw error
      }
      if let snapshot {
        exports.remove(at: position)
        done.append(.exported(group, snapshot))
      } else {
        more = true
      }
    }
    return more
  }

  /// The disk is short of space. The next calls of ``housekeep()`` give back what the states keep for later writes.
  public func releaseSpace() {
    for slot in states.indices where !broken[slot] { states[slot].store.releaseFreePages() }
  }

  /// Whether a snapshot is being written: ``housekeep()`` must be called until it is done.
  public var hasHousekeeping: Bool { !exports.isEmpty }

  /// Another way into a group's state, for a thread that reads.
  public func makeReader(_ group: GroupID) throws(StorageError) -> any StateReader {
    try states[slot(group)].store.makeReader()
  }

  /// Whether a group's state is in use: it was opened, and nothing was found wrong with it.
  public func isSound(_ group: GroupID) -> Bool { !broken[slot(group)] }

  /// Makes everything durable and closes the files: the end of a graceful stop.
  public func close() throws(StorageError) {
    var failure: StorageError?
    for slot in states.indices where !broken[slot] {
      do throws(StorageError) { _ = try states[slot].store.checkpoint() } catch { failure = failure ?? error }
      states[slot].store.close()
    }
    states = []
    if let failure { throw failure }
  }

  private func slot(_ group: GroupID) -> Int {
    guard let slot = states.firstIndex(where: { $0.group == group }) else {
      preconditionFailure("no state of group \(group) on this node")
    }
    return slot
  }
}

extension StateOperation {
  /// Whether it works on a state in force, rather than on a file whose loss costs no data.
  fileprivate var touchesState: Bool {
    switch self {
    case .apply, .commit, .adopt, .checkpoint, .condemn, .dispute, .aside(.keep): true
    case .export, .readChunk, .writeChunk, .verify, .remove, .confirm, .keepHistory, .aside: false
    }
  }

  /// Whether it must be done some time. A transfer that finds no space is given up instead: it would keep the entries of
  /// every group waiting, and behind them the removal of its own file, which takes the space.
  fileprivate var waitsForSpace: Bool {
    switch self {
    case .apply, .commit, .adopt, .checkpoint, .condemn, .dispute, .remove, .aside(.keep): true
    case .export, .readChunk, .writeChunk, .verify, .confirm, .keepHistory, .aside: false
    }
  }
}

extension StorageError {
  /// What the disk refuses to do is the node's end: the process says so and stops. A file that is
  /// not there is one replica's loss.
  public var isFatal: Bool {
    if case .io = self { !isMissing } else { false }
  }
}
