public import QuartetBase
public import QuartetModel
public import QuartetWire

/// One group's state. One thread (the applier's) calls it; readers of other threads come from ``makeReader()``.
public protocol StateStore: StateView {
  /// As of the last batch.
  var header: StateHeader { get }
  /// Opens the transaction that one batch of entries shares.
  func begin() throws(StorageError)
  /// Stores effects of one entry; views see them at once.
  func apply(_ effects: [StateEffect], revision: Revision) throws(StorageError)
  /// Commits rows, memory and header together. Durable only when a checkpoint says so (``checkpoint(stepPages:)``).
  func commit(_ header: StateHeader) throws(StorageError)
  /// Ends the batch like ``commit(_:)``, and readers see it. But it may be lost with the process until a later commit.
  func hold(_ header: StateHeader) throws(StorageError)
  /// The end of the batch that was held last, also before this start.
  var lastHeld: HeldMark? { get }
  /// Commits the batches that are held. They stay held if that fails.
  func commitHeld() throws(StorageError)
  /// Takes back the open batch, and no other.
  func rollback()

  /// The greatest applied index that would survive a loss of power: what a checkpoint reported as backfilled.
  var durableApplied: LogIndex { get }
  /// Moves some of the WAL into the file. On a libsqlite3 without the WAL-reset mend it must run on the committing
  /// thread, between batches; it always does. Returns ``durableApplied``.
  func checkpoint() throws(StorageError) -> LogIndex
  /// Whether enough has gathered in the WAL that ``checkpoint()`` is worth calling.
  var wantsCheckpoint: Bool { get }
  /// Deletes some of what was compacted, a bounded slice; false when nothing is left to delete.
  func deleteCompacted() throws(StorageError) -> Bool
  /// The same, but the changes after `limit` stay, because a backup still needs them.
  func deleteCompacted(through limit: Revision) throws(StorageError) -> Bool
  /// Makes the next slices of ``deleteCompacted()`` also give back the free pages that are kept for later writes.
  func releaseFreePages()
  /// Whether the store has an older form than its feature level allows.
  var wantsConversion: Bool { get }
  /// Converts a bounded slice. Answers do not change.
  func convert() throws(StorageError)

  /// Copies some more of the state into the named snapshot file; nil while more is left. What is copied is one
  /// consistent state: that of the header at the moment of the last step.
  func snapshotStep(to name: String) throws(StorageError) -> StateSnapshot?
  /// Nobody wants the snapshot in the making any more; its file is somebody else's to remove.
  func abandonSnapshot()

  func makeReader() throws(StorageError) -> any StateReader
  func close()
}

extension StateStore {
  /// For stores whose commits cost little.
  public func hold(_ header: StateHeader) throws(StorageError) { try commit(header) }
  public var lastHeld: HeldMark? { nil }
  public func commitHeld() throws(StorageError) {}

  /// For stores that cannot be backed up.
  public func deleteCompacted(through limit: Revision) throws(StorageError) -> Bool { try deleteCompacted() }

  /// For stores that keep no free pages.
  public func releaseFreePages() {}

  /// For stores that have one form.
  public var wantsConversion: Bool { false }
  public func convert() throws(StorageError) {}
}

/// A finished snapshot file.
public struct StateSnapshot: Hashable, Sendable {
  public var name: String
  public var header: StateHeader
  public var bytes: UInt64
  public var fileDigest: Digest
  public init(name: String, header: StateHeader, bytes: UInt64, fileDigest: Digest) {
    self.name = name
    self.header = header
    self.bytes = bytes
    self.fileDigest = fileDigest
  }
}

/// What a read can meet besides a failing disk.
public enum ReadError: Error, Hashable, Sendable {
  case storage(StorageError)
  case compacted(Revision)
  case futureRevision(Revision)
}

/// Reads one group's state on a thread of its own. Each call is one short read transaction (250 ms at most); what does
/// not fit is continued by the caller at the same revision.
public protocol StateReader: AnyObject {
  /// Lets the reads in `body` share one read transaction. They must be short, and known before this call.
  func together(_ body: () -> Void)
  /// The header that the reader sees now.
  func header() throws(ReadError) -> StateHeader
  /// Answers from one consistent state, whose revision comes with it. A range stops at `Limits.rangeBytesMax` with
  /// `more` set; `count` is exact.
  func answer(_ query: ReadRequest.Query) throws(ReadError) -> (value: ReadResult.Value, revision: Revision)
  /// Reads one slice of a range.
  func advance(_ read: inout RangeRead) throws(ReadError)
  /// Recomputes digests from rows; checks each row's bytes against its own digest.
  func digest(_ query: DigestQuery) throws(ReadError) -> DigestResult
  /// The kept changes after `revision`, in order: whole revisions, until `limit` changes are passed or there are no more.
  /// Of what was compacted some may be there still.
  func changes(after revision: Revision, limit: Int) throws(ReadError) -> [StateRow]
  /// One page of the changes that a client asks for, and the revision of the state that it is from.
  func changes(_ query: ChangeQuery) throws(ReadError) -> (page: ChangePage, revision: Revision)
  /// What is remembered under the session and sequence, or else under the request id.
  func remembered(under names: Envelope) throws(ReadError) -> Remembered?
}

extension StateReader {
  /// For readers that answer a range in one piece.
  public func advance(_ read: inout RangeRead) throws(ReadError) {
    guard case (.range(let result), let revision) = try answer(.range(read.query)) else {
      preconditionFailure("a range was answered with something else")
    }
    read.complete(with: result, at: revision)
  }

  public func together(_ body: () -> Void) { body() }

  /// For readers that answer queries alone.
  public func changes(after revision: Revision, limit: Int) throws(ReadError) -> [StateRow] { throw .storage(.missing) }
  public func changes(_ query: ChangeQuery) throws(ReadError) -> (page: ChangePage, revision: Revision) {
    throw .storage(.missing)
  }
  public func remembered(under names: Envelope) throws(ReadError) -> Remembered? { throw .storage(.missing) }

  /// Does the work of a ``ReadJob``, or one slice of it.
  public func result(of work: ReadJob.Work) -> ReadDone.Result {
    do throws(ReadError) {
      switch work {
      case .query(.range(let query)) where !query.range.isOneKey: return result(of: .range(RangeRead(query)))
      case .query(let query):
        let (value, revision) = try answer(query)
        return .value(value, revision)
      case .range(var read):
        try advance(&read)
        return read.rest == nil ? .value(.range(read.result), read.revision) : .unfinished(.range(read))
      case .completion(var completion):
        guard let result = try completion.advance(with: self) else { return .unfinished(.completion(completion)) }
        return .completed(result)
      case .digest(let query): return .digest(try digest(query))
      case .changes(let query):
        let (page, revision) = try changes(query)
        return .changes(page, revision)
      case .remembered(let names): return .remembered(try remembered(under: names))
      }
    } catch {
      return .failed(error)
    }
  }
}

extension NodeStore {
  public func stopVerifying() {}
  public var snapshotProgress: [String: Double] { [:] }
  public func freeRemovedSpace() -> Bool { false }
  /// For stores without files.
  public func checkFiles() -> (missing: [String], failure: StorageError?) { ([], nil) }
  public func checkHeaders() -> (overwritten: [String], failure: StorageError?) { ([], nil) }
  /// For stores that keep nothing.
  public func releaseLogSpace() throws(StorageError) -> Bool { false }
  public func record(_ dispute: Dispute?, of file: String) throws(StorageError) {}
  public func confirm(_ confirmation: Confirmation, of file: String) throws(StorageError) {}
  public func keep(_ aside: SetAside) throws(StorageError) { throw .missing }
  public func setAside() throws(StorageError) -> [SetAside] { [] }
  public func openAside(_ aside: SetAside) throws(StorageError) -> any StateReader { throw .missing }
}

/// All stores of a node. The log belongs to the log thread, states to the applier's; a snapshot may be verified on any.
public protocol NodeStore: AnyObject {
  /// The log port.
  var log: any LogStore { get }
  /// What is better done to the log between two writes than within one; the log's thread calls it when the answers to a
  /// write are out and nothing waits. Nothing of what was performed depends on it.
  func maintainLog() throws(StorageError)
  /// Gives a slice of the space of cut entries back to the file system, on the log's thread. Returns whether more is left.
  func releaseLogSpace() throws(StorageError) -> Bool
  /// Opens the state file in force of a group.
  /// - Throws: `.corrupt` for one that is damaged or condemned.
  func openState(_ group: GroupID, file: String) throws(StorageError) -> any StateStore
  /// Marks a state file as one that must not be used again, durably: opening it throws `.corrupt` from then on, until
  /// ``remove(_:)``. A replica that knows its state to be wrong must know it after a restart too. `reason` is for humans.
  func condemn(_ file: String, reason: String) throws(StorageError)
  /// Keeps the dispute about a state file durably, for ``GroupRecord/dispute``; nil ends it.
  func record(_ dispute: Dispute?, of file: String) throws(StorageError)
  /// Keeps it for ``GroupRecord/confirmation``. It need not be durable.
  func confirm(_ confirmation: Confirmation, of file: String) throws(StorageError)
  /// Makes the empty state of one of the groups of `genesis`, durable under `file`; its header is
  /// `StateHeader(founding:of:)`.
  func createState(_ group: GroupID, file: String, genesis: Genesis) throws(StorageError)

  /// Snapshot files: sending.
  func readChunk(_ name: String, offset: UInt64, count: Int) throws(StorageError) -> [UInt8]
  /// Receiving: writes at `offset` of a file that nobody uses yet; offset 0 starts it anew.
  func writeChunk(_ name: String, offset: UInt64, bytes: [UInt8]) throws(StorageError)
  /// Checks size, digest of the file, header, set hash recomputed from rows; makes file and directory entry durable.
  /// `.corrupt` when anything differs. On any thread, while others use the stores, but not this file.
  func verifySnapshot(_ name: String, _ description: SnapshotDescription) throws(StorageError)
  /// Breaks such a check off, and all later ones, from any thread: it may take minutes, and the node is to stop.
  func stopVerifying()
  /// The fraction done of each snapshot file that is being copied or verified, by name. Any thread may read it.
  var snapshotProgress: [String: Double] { get }
  /// Removes a file that is not in force; missing is fine.
  func remove(_ name: String) throws(StorageError)
  /// Gives a slice of the space of removed files back to the file system. Returns whether more is left.
  func freeRemovedSpace() -> Bool
  /// Keeps a state that is not in force any more under the name that `aside` gives it, durably: nothing else of the store
  /// removes it. The state must be closed. Doing it again changes nothing.
  func keep(_ aside: SetAside) throws(StorageError)
  /// The histories that are kept so, by name.
  func setAside() throws(StorageError) -> [SetAside]
  /// Reads the state of one of them.
  func openAside(_ aside: SetAside) throws(StorageError) -> any StateReader
  /// Removes every state and snapshot file but these; what is set aside stays.
  func removeAllBut(_ names: [String]) throws(StorageError)

  /// Bytes free on the volume and used by the node, and the size of each file. A database's size includes its WAL.
  func diskUsage() throws(StorageError) -> (free: UInt64, used: UInt64, files: [String: UInt64])
  /// Returns the open data files that are deleted, moved or replaced. Any thread may call it. If a file cannot be
  /// checked, its previous result stands, and `failure` gives the error.
  func checkFiles() -> (missing: [String], failure: StorageError?)
  /// Returns the open data files whose header was overwritten, under the same rules. A file stays listed while it is open.
  func checkHeaders() -> (overwritten: [String], failure: StorageError?)
  /// Ends the use of the stores; states are closed by their owner before.
  func close()

  /// Gives back the reserve kept for a full disk, or takes it again.
  func setReserve(_ held: Bool) throws(StorageError)
}
