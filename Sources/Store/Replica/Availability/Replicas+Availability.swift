import QuartetBase
import QuartetRaft

/// Computes each replica's ``Availability``. Restrictions that follow from other state, such as the phase of a snapshot
/// transfer, are derived on each call, so that no stored copy can be out of date.
extension Replicas {
  /// The restrictions that all replicas of this node share.
  var nodeAvailability: Availability {
    var availability = Availability()
    causes.restrict(&availability)
    availability.add(.diskFull, if: disk.isFull)
    availability.add(.missingFiles, if: !disk.missingFiles.isEmpty)
    availability.add(.suspectedRollback, if: peerClocks.isInDoubt)
    return availability
  }

  func availability(_ slot: Int) -> Availability {
    var availability = nodeAvailability
    groups[slot].causes.restrict(&availability)
    availability.add(.installingSnapshot, if: groups[slot].isInstalling)
    availability.add(.majorityQuarantined, if: leadsQuarantinedMajority(slot))
    return availability
  }

  private func leadsQuarantinedMajority(_ slot: Int) -> Bool {
    guard !groups[slot].sick.isEmpty, groups[slot].raft.role == .leader else { return false }
    let configuration = groups[slot].raft.configuration
    let halves = [configuration.incoming, configuration.outgoing].filter { !$0.isEmpty }
    return !halves.allSatisfy { groups[slot].sick.leavesMajority(of: $0) }
  }

  /// Tells Raft whether the replica may lead and vote. Call it whenever a cause that denies either begins or ends.
  mutating func updateSuspension(_ slot: Int, at now: Moment, into effects: inout [ReplicaEffect]) {
    let availability = availability(slot)
    step(slot, .suspend(!availability.allows(.lead), votes: availability.allows(.vote)), at: now, into: &effects)
  }

  /// Describes the files that are missing from the data directory, or is nil if there are none.
  package var missingFilesText: String? {
    guard let first = disk.missingFiles.first else { return nil }
    let files =
      disk.missingFiles.count == 1 ? "\(first) is" : "\(first) and \(disk.missingFiles.count - 1) more files are"
    return "\(files) missing from its data directory, replaced or overwritten, so it neither votes nor acknowledges "
      + "writes. Do not stop it, because its open files may be the last copy: see 'Data files are missing' in RECOVERY.md"
  }

  /// Returns the error message for clients if the replica is not serving, or nil if it is.
  func whyNotServing(_ slot: Int) -> String? {
    guard let cause = availability(slot).firstCause(denying: .serve) else { return nil }
    let outOfService = "this replica is out of service"
    switch cause {
    case .divergentLog:
      return "\(outOfService): \(groups[slot].outOfService)"
    case .unusableState, .untrustedLog:
      let obstacle = whyNotSetAside(slot).map {
        "; it also holds acknowledged entries that the leader's history lacks, and \($0)"
      }
      return "\(outOfService): \(groups[slot].outOfService)\(obstacle ?? "")"
    case .notMember:
      return groups[slot].causes.absence
    case .duplicateProcess:
      return "this node's data directory is an old copy, or a duplicate of it is running: \(disownedText)"
    case .digestMismatch, .lastingDigestMismatch:
      return "the replicas' states differ, and too few have reported a digest to decide which is right"
    case .majorityQuarantined:
      return "a majority of the replicas is out of service: the group has stopped; see 'A keyspace cannot repair "
        + "itself' in RECOVERY.md"
    case .installingSnapshot, .diskFull, .missingFiles, .refusedByPeer, .supersededCluster, .suspectedRollback:
      return outOfService
    }
  }
}
