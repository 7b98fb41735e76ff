import QuartetBase

extension Availability {
  /// What peers have reported about this node's data directory. It restricts all of the node's replicas.
  struct NodeCauses: Sendable {
    typealias Refusal = (node: NodeID, why: FailedHandshake)

    /// The peers that refuse this node because its data directory was wiped, replaced or duplicated. The node may have
    /// forgotten its votes, so it must not vote until they accept it again.
    private(set) var refusals: [Refusal] = []
    private var isSuperseded: Bool = false
    private var isDuplicate: Bool = false

    mutating func noteRefusal(by node: NodeID, _ why: FailedHandshake) {
      withdrawRefusals { $0.node == node }
      refusals.append((node, why))
    }

    mutating func withdrawRefusals(where isWithdrawn: (Refusal) -> Bool) { refusals.removeAll(where: isWithdrawn) }

    /// Records whether peers from at least two suppliers belong to a newer cluster that replaces this one. Returns true
    /// if the value changed.
    mutating func noteSuperseded(_ isSuperseded: Bool) -> Bool {
      defer { self.isSuperseded = isSuperseded }
      return self.isSuperseded != isSuperseded
    }

    /// Records whether a second process runs from a copy of this data directory. If so, this node must stop sending
    /// Raft messages. The two processes count as one voter: if the other has voted for a new leader while this one
    /// still acknowledges the old leader's entries, both leaders could reach a quorum.
    mutating func noteDuplicate(_ isDuplicate: Bool) { self.isDuplicate = isDuplicate }

    func restrict(_ availability: inout Availability) {
      availability.add(.refusedByPeer, if: !refusals.isEmpty)
      availability.add(.supersededCluster, if: isSuperseded)
      availability.add(.duplicateProcess, if: isDuplicate)
    }
  }

  /// What is wrong with one replica, with the details that its repair needs.
  struct ReplicaCauses: Sendable {
    private(set) var quarantine: Quarantine?
    private(set) var mismatch: DigestMismatch?
    /// The message for clients of a replica that has not joined yet, or was removed.
    private(set) var absence: String?

    /// Takes the replica out of service, and returns whether the new quarantine took effect.
    ///
    /// An existing quarantine normally stays in force. But one for a divergent log (`isContradicted`) is replaced by
    /// one for corruption, because only the quarantine for corruption marks the state file as unusable.
    @discardableResult
    mutating func beginQuarantine(_ new: Quarantine) -> Bool {
      if let quarantine, !quarantine.isContradicted || new.isContradicted { return false }
      quarantine = new
      return true
    }

    mutating func explainQuarantine(_ reason: String) { quarantine?.reason = reason }
    mutating func endQuarantine() { quarantine = nil }

    mutating func beginMismatch(at now: Moment, isLasting: Bool = false) {
      mismatch = DigestMismatch(since: now, isLasting: isLasting)
    }

    /// Marks the mismatch as lasting and logged, after the wait for more replicas' digests has timed out.
    mutating func escalateMismatch() {
      mismatch?.isLasting = true
      mismatch?.isLogged = true
    }

    mutating func noteComparison(at now: Moment, nextAfter pause: Interval) { mismatch?.asked = (now, pause) }
    mutating func endMismatch() { mismatch = nil }

    mutating func noteAbsence(_ reason: String?) { absence = reason }

    func restrict(_ availability: inout Availability) {
      if let quarantine {
        let corruption: Cause = quarantine.isLogWhole ? .unusableState : .untrustedLog
        availability.add(quarantine.isContradicted ? .divergentLog : corruption)
      }
      if let mismatch { availability.add(mismatch.isLasting ? .lastingDigestMismatch : .digestMismatch) }
      availability.add(.notMember, if: absence != nil)
    }
  }

  /// Replicas have reported different digests, and no majority has shown yet which is right.
  struct DigestMismatch: Sendable {
    let since: Moment
    var isLasting: Bool
    var isLogged: Bool = false
    /// When another comparison was last requested, and how long to wait before the next request.
    var asked: (at: Moment, pause: Interval)?
  }
}
