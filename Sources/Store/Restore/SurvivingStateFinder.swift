import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetStorage
import QuartetWire

/// Finds the most advanced state of one keyspace among the surviving nodes. A node applies only committed entries, so
/// everything in that state is committed.
struct SurvivingStateFinder {
  struct OpenState {
    let replica: SurvivingNode.Replica
    let state: any StateStore

    func discard() { replica.discard(state) }
  }

  private struct ReplicaStateHeader {
    let replica: SurvivingNode.Replica
    let header: StateHeader
  }

  /// The state that has applied the most entries. It stays open, and the caller discards it.
  let furthest: OpenState
  private let keyspace: String
  private let applied: [ReplicaStateHeader]

  /// The digest of each surviving node's state, before any further log entries were applied.
  var digests: [StateDigest] {
    applied.map(\.header).map {
      StateDigest($0.revision, chainHead: $0.chainHead, setHash: $0.setHash)
    }
  }

  /// Returns nil if no replica has a state that can be used.
  init?(of keyspace: String, among replicas: [SurvivingNode.Replica], warn: (String) -> Void) throws {
    var furthest: OpenState?
    var applied: [ReplicaStateHeader] = []

    for replica in replicas {
      guard let opened = try Self.open(replica, of: keyspace, warn: warn) else { continue }
      let header = opened.state.header

      // A node of a restored cluster has an empty state until it gets its first snapshot.
      let isPlaceholder = replica.node.genesis.restoration != nil && header.base == 0
      if isPlaceholder {
        opened.discard()
        continue
      }
      applied.append(ReplicaStateHeader(replica: replica, header: header))

      let furthestIndex = furthest?.state.header.applied ?? 0
      if header.applied > furthestIndex {
        furthest?.discard()
        furthest = opened
      } else {
        opened.discard()
      }
    }

    guard let furthest else { return nil }
    self.furthest = furthest
    self.keyspace = keyspace
    self.applied = applied
  }

  /// Returns nil, with a warning, if the state cannot be opened. It throws if the disk is full.
  private static func open(
    _ replica: SurvivingNode.Replica, of keyspace: String, warn: (String) -> Void
  ) throws -> OpenState? {
    let state: any StateStore
    do throws(StorageError) {
      state = try replica.openState()
    } catch {
      if case .full = error { throw error }
      warn("the state of \(keyspace) in '\(replica.node.path)' cannot be used: \(error)")
      return nil
    }

    if replica.group.dispute != nil {
      warn("the state of \(keyspace) in '\(replica.node.path)' may be corrupt: it did not match other replicas")
    }
    return OpenState(replica: replica, state: state)
  }

  /// Throws if a surviving state diverges from the most advanced one. States hold only committed entries, so they
  /// should share one history. Call this before applying more entries to the most advanced state.
  func checkAgreement() throws {
    let furthestHeader = furthest.state.header

    for other in applied {
      let header = other.header
      let hash = try furthest.replica.entry(at: LogIndex(header.applied))?.hash
      let entryDiffers = hash != nil && hash != header.entryHash
      let stateDiffers =
        header.applied == furthestHeader.applied && header.chainHead != furthestHeader.chainHead
      // Raft terms never decrease along one log. So a state that has applied fewer entries but has a later term is from
      // another history, for example that of an old disk copy. Unlike `entryDiffers`, this test works even if the log
      // entry has been compacted.
      let hasLaterTerm = header.appliedTerm > furthestHeader.appliedTerm

      if entryDiffers || stateDiffers || hasLaterTerm {
        throw ArchiveError(
          .contradiction,
          "'\(other.replica.node.path)' and '\(furthest.replica.node.path)' "
            + "have different histories of \(keyspace): leave the wrong one out")
      }
    }
  }
}
