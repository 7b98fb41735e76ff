/// What can go wrong outside the program. Each is counted when it really took effect.
public enum FaultKind: String, Hashable, Sendable, CaseIterable {
  case messageLost, messageDelayed, messageRepeated, messageReordered
  /// A link held what it carried and let it go later; a day of longer ways and some loss.
  case linkClogged, badDay
  case partition, oneWayPartition, ringPartition, bridgePartition, flappingPartition
  case nationCut, supplierCut, weeksCut
  case crash, allCrash, pause
  /// A restart before the others have noticed that anything was missing; one of the whole machine, whose clock begins anew.
  case quickRestart, reboot
  /// A process that went, or stood still, when it had carried out some of what it had decided, and not the rest.
  case crashInTurn, pauseInTurn
  /// A clock that runs fast or slow, leaps ahead, or stands still; a human's clock that shows anything; weeks that pass.
  case clockDrift, clockLeap, clockHalt, wallClock, timeLeap
  /// A machine that stood still together with its clock, as a hypervisor stops it.
  case machineHalt
  /// A row of a state file is not what was written.
  case slowDisk, fullDisk, rottenRow
  /// A replica computed something else than the others.
  case divergedReplica
  /// A node says that its disk has little room left.
  case lowSpace
  /// The data directory of a running node is deleted.
  case filesDeleted
  /// A leader cut from all or from a minority; a crash of who has just promised; a voter that restarts while a candidate
  /// is waiting for its vote; a leader that is answered late and then not heard.
  case leaderCut, promiserCrash, candidateHelped, answersLate
  /// A leader that went, or was cut off, when it had just appended a configuration; two leaders that change the membership
  /// and do not know of each other.
  case changeInterrupted, rivalChanges
  /// A store that was wiped, brought back from a backup, or run by two processes.
  case wipedNode, restoredNode, doubledNode
  /// A machine that was put back to a snapshot with its memory: its process goes on and does not know it.
  case restoredMachine
  /// Several nodes were restored together, from copies of one age; such copies were a majority of earlier voters.
  case restoredTogether, restoredRivals
  /// A machine answered from a disk of an earlier cluster.
  case earlierDiskStarted
  /// A snapshot on its way of which one end went; a log that was cut while somebody needed it.
  case snapshotInterrupted, logCutWhileRestoring
  case transfer, membershipChange, quietTime
  /// A leader that is asked for a change of membership before it has committed anything.
  case changeAtElection
  case clientMoved, clientRelayed, connectionBroken, clientCut
  /// A copy of a request that comes late, perhaps long after its answer.
  case requestRepeated
  /// A client that is gone while it waits; others ask for what it named.
  case clientCrash
  // Of disks, in profile `disk`:
  /// A process that goes and leaves what it wrote to the machine; one that goes in the middle of a write, or of its start.
  case killed, writeInterrupted, startInterrupted
  /// What went with the power, whole or in some sectors, or came through though an earlier write did not.
  case unsyncedLost, tornWrite, reorderedWrites
  case bitRot, zeroedPage, misdirectedWrite, staleRead
  /// Every region of the files bad on some minority, and no node clean.
  case helix
  case hungDisk, failedSync, failedCall
  /// A read that lasts: no checkpoint gets past what it sees.
  case heldReader
  // In profile `members`:
  /// A node that gets a blank disk or is removed, also while another change is under way; a replaced disk that runs again.
  case memberReplaced, memberRemoved, changeChanged, oldDiskStarted
  /// A supplier is isolated while its nodes run on; its blank nodes learn, and then vote.
  case supplierIsolated, supplierReadmitted
  /// Copies were made while a change of members waited, and they changed their voters by themselves.
  case copiesChangedVoters
  /// Other nations are ruled at home than before; such a nation is cut off until it has committed an entry.
  case homeRulesChanged, ruledNationCut

  /// The kinds of ``PartialFailure``.
  case clientPortsClosed, largeMessagesDropped, slowSupplier, stuckThread

  /// Whether worlds of a profile have such a fault.
  public func occurs(in profile: SimulationProfile) -> Bool {
    switch self {
    case .killed, .writeInterrupted, .startInterrupted, .unsyncedLost, .tornWrite, .reorderedWrites, .bitRot,
      .zeroedPage, .misdirectedWrite, .staleRead, .helix, .hungDisk, .failedSync, .failedCall, .heldReader:
      profile == .disk
    // There a row rots with its page.
    case .rottenRow, .divergedReplica: profile != .disk && profile != .members
    case .restoredMachine: profile != .disk
    case .clientPortsClosed, .largeMessagesDropped, .slowSupplier, .stuckThread: profile == .core || profile == .disk
    case .restoredRivals, .earlierDiskStarted: profile == .core || profile == .members
    case .memberReplaced, .memberRemoved, .changeChanged, .oldDiskStarted, .supplierIsolated, .supplierReadmitted,
      .copiesChangedVoters, .homeRulesChanged, .ruledNationCut:
      profile == .members
    case .wipedNode, .doubledNode, .rivalChanges, .changeAtElection: profile != .members
    default: true
    }
  }

  /// Whether anything is wrong when it happens; the others are times at which something may go wrong.
  public var isFault: Bool {
    switch self {
    case .transfer, .membershipChange, .changeAtElection, .quietTime, .clientMoved, .clientRelayed, .heldReader: false
    default: true
    }
  }
}
