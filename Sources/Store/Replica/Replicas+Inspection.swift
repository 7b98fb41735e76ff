public import QuartetBase
public import QuartetModel
public import QuartetRaft

/// What checkers look at in one replica.
public struct ReplicaInspection: Hashable, Sendable {
  public var group: GroupID
  public var role: Role
  public var term: Term
  public var commit: LogIndex
  /// The committed entry itself; nil when it is below the memory tail.
  public var committed: LogMark?
  /// The index of the configuration that counts.
  public var configurationIndex: LogIndex
  public var configuration: Configuration
  public var isBanned: Bool

  public init(
    group: GroupID, role: Role, term: Term, commit: LogIndex, committed: LogMark?, configurationIndex: LogIndex,
    configuration: Configuration, isBanned: Bool = false
  ) {
    self.group = group
    self.role = role
    self.term = term
    self.commit = commit
    self.committed = committed
    self.configurationIndex = configurationIndex
    self.configuration = configuration
    self.isBanned = isBanned
  }
}

/// What moves most often in a replica, and costs nothing to ask for.
public struct ReplicaPulse: Hashable, Sendable {
  public var role: Role
  public var term: Term
  public var commit: LogIndex
}

extension Replicas {
  /// Whether a peer's word keeps this node from voting.
  public var isDisowned: Bool { nodeAvailability.has(.refusedByPeer) || nodeAvailability.has(.supersededCluster) }
  /// Whether another process runs from a copy of this node's data directory.
  public var isForsworn: Bool { nodeAvailability.has(.duplicateProcess) }

  /// The pulses of all replicas, ascending by group, into an array that is kept by the caller.
  /// - Returns: which of them differ from what the array held: a bit for each, the first the lowest.
  public func takePulses(into pulses: inout [ReplicaPulse]) -> UInt64 {
    var moved: UInt64 = 0
    for slot in groups.indices {
      let pulse = ReplicaPulse(
        role: groups[slot].raft.role, term: groups[slot].raft.hardState.term, commit: groups[slot].raft.commit)
      if slot == pulses.count {
        pulses.append(pulse)
      } else if pulses[slot] != pulse {
        pulses[slot] = pulse
      } else {
        continue
      }
      moved |= 1 << UInt64(slot)
    }
    return moved
  }

  // Mutating, though they change nothing: to ask a method of something in an array copies it otherwise, and checkers ask
  // at every step.

  /// What the replica at a place of the pulses believes.
  public mutating func inspection(of slot: Int) -> ReplicaInspection { groups[slot].inspection() }

  /// Whether the group's replica would answer reads by its lease at `now`.
  public mutating func holdsLease(_ group: GroupID, at now: Moment) -> Bool {
    slot(group).map { groups[$0].holdsLease(at: now) } ?? false
  }

  /// What the state at a place of the pulses holds; nil while it is not to be believed.
  public func stateInService(_ slot: Int) -> StateHeader? { groups[slot].causes.quarantine == nil ? groups[slot].header : nil }

  /// Whether one group's log may lack what it acknowledged; false where there is no such group.
  package func isCatchingUp(_ group: GroupID) -> Bool { slot(group).map { groups[$0].raft.isCatchingUp } ?? false }

  /// Whether a leader would send a peer what it has: an invariant of ``Progress``.
  package func sendsWhatIsHeld(in group: GroupID) -> Bool {
    slot(group).map { slot in groups[slot].raft.progress.contains { $0.match >= $0.next } } ?? false
  }

  /// Changes the pace of the background reading. For tests.
  package mutating func scrubs(every pause: Interval?) { configuration.scrubPause = pause }

  /// The state file in force.
  public func stateFile(of group: GroupID) -> String? { slot(group).map { groups[$0].stateFile } }

  /// The last entry of one group's log, durable or not.
  public func lastIndex(of group: GroupID) -> LogIndex? { slot(group).map { groups[$0].raft.lastIndex } }

  /// The entry at an index of one group's log; nil when it is below the memory tail or beyond the end.
  public func mark(of group: GroupID, at index: LogIndex) -> LogMark? {
    slot(group).flatMap { groups[$0].raft.mark(at: index) }
  }

  /// The term of an entry of one group's log; nil when it is compacted or beyond the end.
  package func term(of group: GroupID, at index: LogIndex) -> Term? {
    slot(group).flatMap { groups[$0].raft.term(at: index) }
  }

  /// What one group's state holds, as far as this node has heard.
  public func applied(of group: GroupID) -> LogIndex? { slot(group).map { groups[$0].applied } }

  /// What one group calls this node's replica.
  public func replica(of group: GroupID) -> ReplicaID? { slot(group).map { groups[$0].replica } }

  /// The newest appended configuration of one group.
  public func configuration(of group: GroupID) -> Configuration? { slot(group).map { groups[$0].raft.configuration } }

  /// The hard state of one group.
  public func hardState(of group: GroupID) -> HardState? { slot(group).map { groups[$0].raft.hardState } }
}

extension HostedGroup {
  fileprivate mutating func inspection() -> ReplicaInspection {
    ReplicaInspection(
      group: group, role: raft.role, term: raft.hardState.term, commit: raft.commit,
      committed: raft.mark(at: raft.commit), configurationIndex: raft.configurationIndex,
      configuration: raft.configuration, isBanned: raft.isBanned)
  }

  fileprivate mutating func holdsLease(at now: Moment) -> Bool { raft.leaseValid(at: now) }
}
