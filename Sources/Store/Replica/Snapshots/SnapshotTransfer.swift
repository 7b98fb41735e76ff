import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetWire

/// A leader's side: one file for every follower that needs it.
struct SnapshotSending: Sendable {
  var name: String
  /// nil while the file is being written.
  var description: SnapshotDescription?
  var peers: [Peer]
  /// What the file will hold at least: whoever installs it needs the log from there on.
  let from: LogIndex

  struct Peer: Sendable {
    var replica: ReplicaID
    var transfer: UInt64
    /// Chunks below were asked of the disk.
    var next: UInt64 = 0
    /// The receiver holds everything below.
    var received: UInt64 = 0
    var lastProgress: Moment
    var isOffered = false
    /// When it was offered once more, for want of a word; nil once one has come.
    var offeredAgain: Moment?
    var chunksBeingRead = 0
  }

  var index: LogIndex? { description?.mark.mark.index }

  func peer(_ transfer: UInt64) -> Int? { peers.firstIndex { $0.transfer == transfer } }
}

/// A follower's side.
struct SnapshotReceiving: Sendable {
  /// Under which the file came here.
  let transfer: UInt64
  /// Who is told what becomes of it.
  var listener: Listener
  var name: String
  var description: SnapshotDescription
  /// The last era whose history is known to include the snapshot.
  let era: UInt32
  /// Handed to the disk below here.
  var written: UInt64 = 0
  var phase = Phase.chunks
  /// When the last chunk came or, once all are here, when the listener was last told so.
  var lastProgress: Moment
  /// When the sender last repeated its offer.
  var offeredAgain: Moment?
  /// What the state through `applied` has that the file lacks; nil until they were compared.
  var comparison: (applied: LogIndex, difference: HistoryDifference?)?
  var isComparing = false
  /// What is kept when the file comes into force.
  var aside: SetAside?

  struct Listener: Sendable {
    var replica: ReplicaID
    /// As it calls the transfer.
    var transfer: UInt64
    /// Of the file that it offered.
    var bytes: UInt64
  }

  enum Phase: Sendable {
    case chunks
    case verifying
    /// Good, but a batch is being applied.
    case waiting
    case installing
    case adopting
  }

  var isInstalling: Bool { phase == .installing || phase == .adopting }
}
