public import QuartetBase
public import QuartetModel
public import QuartetRaft
public import QuartetRights
public import QuartetWire

/// A client's request on one of its connections: where the answer goes.
public struct ClientToken: Hashable, Sendable {
  public var connection: UInt64
  public var number: UInt64
  public init(connection: UInt64, number: UInt64) {
    self.connection = connection
    self.number = number
  }
}

/// Names a connection between nodes, as the shell does.
public struct LinkID: Hashable, Sendable {
  public var rawValue: UInt64
  public init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// Everything that can happen to a node's replicas.
public enum ReplicaEvent: Sendable {
  case tick
  /// A peer dialled and said who it is; answered by ``ReplicaEffect/answer(_:_:)``.
  case greeted(LinkID, PeerHello)
  /// A peer that this node dialled accepted it and said who it is.
  case welcomed(LinkID, PeerHello, PeerClock? = nil)
  /// A peer that this node dialled refused it.
  case refused(node: NodeID, PeerRefusal)
  /// A peer that this node dialled proved who it is, and then called this node's certificate revoked.
  case refusedAsRevoked(by: NodeID)
  /// This node refused a peer that it dialled, because the peer's certificate is revoked.
  case peerIsRevoked(NodeID)
  /// A peer sent ``QuartetWire/PeerFrame/admission(_:_:)``, perhaps before its hello.
  indirect case admitted(Genesis, ControlCopy)
  /// The link that was welcomed goes to this one of the peer's addresses.
  case reached(LinkID, at: String)
  case linkClosed(LinkID)
  /// A frame on a link that was greeted or welcomed.
  case received(LinkID, PeerFrame)
  /// Without a caller everything is allowed: the node has no TLS, or asks itself.
  case client(ClientToken, ClientRequest.Body, Caller? = nil, timeLeft: Interval? = nil)
  /// Nobody waits for answers on this connection any more. Commands go on; their answers are dropped.
  case clientGone(connection: UInt64)
  /// The operations submitted under this number are durable.
  case logDone(sequence: UInt64)
  case stateDone(StateDone)
  case readDone(ReadDone)
  /// Entries read from disk for a laggard; nil: the log begins later.
  case loaded(GroupID, LogLoad, [Entry]?)
  /// The entries that were to be read are not what was written.
  case logDamaged(GroupID, LogLoad)
  /// What the shell saw of its disk since the last report.
  case disk(DiskReport)
  /// The end of a ``ReplicaEffect/probe(_:)``. A probe without an end times out.
  indirect case probed(ClientProbe, failure: String?)
  /// The node is about to stop: hand over what it leads.
  case stopping
  /// An administrator wants a group to be of these members; only its leader can do that. Refused as
  /// ``ReplicaNote/membershipRefused(_:_:)``.
  case changeMembership(GroupID, Configuration)
}

/// What the shell knows of the disk.
public struct DiskReport: Hashable, Sendable {
  /// How long the oldest write is outstanding.
  public var fsyncAge: Interval
  /// A write failed for lack of space and is being tried again.
  public var isFull: Bool
  /// Free bytes of the volume; nil when nobody has looked yet.
  public var free: UInt64?
  /// The sizes of the files in the data directory, by name.
  public var files: [String: UInt64]
  /// See ``NodeStore/snapshotProgress``.
  package var snapshotProgress: [String: Double] = [:]
  /// See ``NodeStore/checkFiles()`` and ``NodeStore/checkHeaders()``.
  package var missingFiles: [String] = []
  public init(fsyncAge: Interval, isFull: Bool, free: UInt64? = nil, files: [String: UInt64] = [:]) {
    self.fsyncAge = fsyncAge
    self.isFull = isFull
    self.free = free
    self.files = files
  }
}

/// What the state thread is asked to do, in order.
public enum StateOperation: Hashable, Sendable {
  case apply(ApplyBatch)
  /// Commit the batches that are held.
  case commit(GroupID)
  /// Write the group's state to a snapshot file, a slice at a time between batches.
  case export(GroupID, name: String)
  case readChunk(GroupID, transfer: UInt64, name: String, offset: UInt64, count: Int)
  case writeChunk(GroupID, transfer: UInt64, name: String, offset: UInt64, bytes: [UInt8])
  indirect case verify(GroupID, transfer: UInt64, name: String, SnapshotDescription)
  /// The file is in force now: close the old state, open this one, remove the old file.
  case adopt(GroupID, name: String)
  case remove(name: String)
  /// Make durable what can be: the log waits to be cut. Answered by ``StateDone/durable(_:_:)``.
  case checkpoint(GroupID)
  /// The state in `file` is known to be wrong: use it no more, also after a restart. Nothing to do when another file has
  /// come into force since.
  case condemn(GroupID, file: String, reason: String)
  /// Record the dispute about the state in `file`, or its end.
  indirect case dispute(GroupID, file: String, Dispute?)
  /// Record up to when the state in `file` is known to have been the newest.
  indirect case confirm(GroupID, file: String, Confirmation)
  /// Delete no compacted row that the state needs as of this revision or a later one.
  case keepHistory(GroupID, after: Revision)
  /// What concerns histories that are given up.
  indirect case aside(AsideOperation)
}

/// What came of it.
public enum StateDone: Hashable, Sendable {
  indirect case applied(ApplyReport)
  /// A checkpoint made the state through here durable.
  case durable(GroupID, LogIndex)
  indirect case exported(GroupID, StateSnapshot)
  case chunkRead(GroupID, transfer: UInt64, offset: UInt64, bytes: [UInt8])
  case chunkWritten(GroupID, transfer: UInt64, end: UInt64)
  /// The received snapshot was checked, or could not be written. `failure` is nil if it is good.
  case verified(GroupID, transfer: UInt64, failure: StorageError?)
  indirect case adopted(GroupID, StateHeader)
  /// The file is in force all the same, and cannot be used.
  case adoptionFailed(GroupID, ApplyError)
  /// Applying stopped for good; the replica leaves service.
  case failed(GroupID, ApplyError)
  /// Exporting or sending a snapshot failed; it may be tried again.
  case exportFailed(GroupID, StorageError)
  indirect case aside(AsideDone)
  /// Work that nobody waits for has failed. It is tried again, or can be done without.
  indirect case upkeepFailed(task: String, StorageError)
}

/// A read for a reader thread.
public struct ReadJob: Hashable, Sendable {
  public var id: UInt64
  public var group: GroupID
  public var work: Work
  public init(id: UInt64, group: GroupID, work: Work) {
    self.id = id
    self.group = group
    self.work = work
  }
  public enum Work: Hashable, Sendable {
    case query(ReadRequest.Query)
    case digest(DigestQuery)
    indirect case changes(ChangeQuery)
    /// What is remembered under the envelope's session and sequence, or else under its request id.
    indirect case remembered(Envelope)
    /// The next slice of a range.
    indirect case range(RangeRead)
    /// The next slice of a transaction's answer.
    indirect case completion(AnswerCompletion)
  }
}

public struct ReadDone: Hashable, Sendable {
  public var id: UInt64
  public var group: GroupID
  public var result: Result
  public init(id: UInt64, group: GroupID, result: Result) {
    self.id = id
    self.group = group
    self.result = result
  }
  public enum Result: Hashable, Sendable {
    case value(ReadResult.Value, Revision)
    case digest(DigestResult)
    indirect case changes(ChangePage, Revision)
    indirect case remembered(Remembered?)
    indirect case completed(CommandResult)
    /// One slice is done, and this work remains.
    indirect case unfinished(ReadJob.Work)
    case failed(ReadError)
  }
}

/// What the shell must carry out; it decides nothing.
public enum ReplicaEffect: Sendable {
  /// To the node's link if there is one; else it is lost, as the network may lose it.
  case send(NodeID, PeerFrame)
  /// To one link: the end of a handshake.
  case answer(LinkID, PeerFrame)
  case closeLink(LinkID)
  /// Links that are up, and those that are being made.
  case closeAllLinks
  case log(sequence: UInt64, [LogOperation])
  case state(StateOperation)
  case read(ReadJob)
  case load(GroupID, LogLoad)
  case reply(ClientToken, ClientReply)
  indirect case probe(ClientProbe)
  /// The connection's caller writes faster than its share allows. Read nothing of it for so much longer.
  case slowDown(connection: UInt64, by: Interval)
  /// The peers to dial, the certificates to refuse, or the rights have changed.
  indirect case control(ControlView)
  /// This blank node is to become a member: store both, then make its replicas anew.
  indirect case join(Genesis, ControlCopy)
  /// Something worth a line in the node's log; never a key or a value.
  case note(ReplicaNote)
}

public enum ReplicaNote: Hashable, Sendable {
  case raft(GroupID, Note)
  case peerRefused(NodeID, PeerRefusal)
  case refusedBy(NodeID, PeerRefusal)
  case leftService(GroupID, reason: String)
  /// Replicas differ, and for now nobody can tell who is right.
  case inDoubt(GroupID)
  /// A peer that is out of service gets its state anew.
  case rebuilding(GroupID, peer: NodeID?)
  /// The replica has a new state and is back in service.
  case rebuilt(GroupID, LogIndex)
  case snapshotSent(GroupID, to: NodeID, LogIndex)
  case snapshotInstalled(GroupID, LogIndex)
  /// A snapshot came for nothing: the log had come by another way meanwhile.
  case snapshotNotNeeded(GroupID)
  indirect case snapshotFailed(SnapshotFailure)
  /// The node could not do a task that nobody waits for. The task completes "cannot …".
  indirect case upkeepFailed(task: String, cause: String)
  indirect case slowRequest(SlowRequest)
  /// These files are missing from the data directory now. It is empty when all are back.
  case missingFiles([String])
  case allReplicasHandedOver
  /// A read was ready to be answered when the lease that it rests on had run out: it is asked again.
  case leaseRanOut(GroupID)
  /// A replica that leads no more told what became of a write that it had accepted.
  case fateTold(GroupID, wasApplied: Bool)
  case membershipRefused(GroupID, Refusal)
  /// This leader takes a step towards the members that the control rows want.
  case membersProposed(GroupID, Configuration)
  /// The replica goes by a later id: it was removed, and is a member again.
  case readmitted(GroupID, ReplicaID)
  /// This process was put back to an earlier moment, with its memory: it does as if it had started.
  case putBack
  /// A caller lacks a right. The text names the caller.
  case callerRefused(String)
  case supplierCut(SupplierCut)
  /// A cut has ended without being asked to: its time was over, or else a keyspace lost its majority.
  case cutEnded(SupplierCut, keyspaceWithoutMajority: String?)
}
