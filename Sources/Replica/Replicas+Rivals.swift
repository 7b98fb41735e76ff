import QuartetAdministration
public import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetWire

/// Keeps a history that changed its voters in force against one that lacks the change.
///
/// A replica gives no vote to a peer whose log lacks its last committed change of voters, and does not follow it. In a
/// sound group that costs nothing, because such a peer could not be elected. The question after a start tells what a
/// peer has, so this works against nodes of protocol 2 as well.
extension Replicas {
  private static let heldMax = 8
  /// A rival is reported for so long after it was last heard.
  private static let rivalMemory = Interval.seconds(10)

  /// The peers that lead another history of a keyspace, ascending by group.
  public func rivals(at now: Moment) -> [(node: NodeID, keyspace: String)] {
    groups.indices.flatMap { slot in
      groups[slot].lineage.peers.filter { isLeadingRival($0, at: now) }.compactMap { peer in
        node(slot, peer.replica).map { ($0, groups[slot].keyspace) }
      }
    }
  }

  private func isLeadingRival(_ peer: Lineage.Peer, at now: Moment) -> Bool {
    guard let leads = peer.leads, now - leads.last < Self.rivalMemory else { return false }
    // The control rows that explain a strange configuration may be on their way.
    return peer.kinship == .parted || leads.last - leads.since > configuration.timing.electionMax * 2
  }

  /// Returns whether the replica may take a message now. If it may not, the message waits until its sender has answered.
  mutating func screen(_ slot: Int, _ message: Message, from store: Identifier, at now: Moment) -> Bool {
    guard let change = groups[slot].voterChange() else { return true }
    switch message.body {
    case .preVote, .vote, .readIndex: break
    case .append, .heartbeat, .timeoutNow:
      if message.from == groups[slot].raft.leader, message.term == groups[slot].raft.term { return true }
    case .appendReply(let reply):
      // A follower acknowledges all that is committed there, whatever it is.
      guard case .matched(let index) = reply.result, index >= change else { return true }
    // The term of a reply ends this replica's leadership. The next leader then has a term that the rivals follow.
    case .preVoteReply, .voteReply, .heartbeatReply, .readIndexReply, .standing: return true
    case .question:
      // A rival that waits after a start says nothing else, and may wait for members that it does not know.
      askAgain(slot, groups[slot].lineage.place(of: message.from, on: store), at: now)
      return true
    }
    let place = groups[slot].lineage.place(of: message.from, on: store)
    let kinship = groups[slot].lineage.peers[place].kinship
    if kinship == .shares || kinship == .holds(message.term) { return true }
    groups[slot].lineage.peers[place].held = groups[slot].lineage.peers[place].held.suffix(Self.heldMax - 1) + [message]
    ask(slot, place, after: groups[slot].lineage.peers[place].hasAnswered ? .zero : questionPatience, at: now)
    return false
  }

  private mutating func askAgain(_ slot: Int, _ place: Int, at now: Moment) {
    if groups[slot].lineage.peers[place].kinship != .shares { ask(slot, place, after: .seconds(1), at: now) }
  }

  private mutating func ask(_ slot: Int, _ place: Int, after pause: Interval, at now: Moment) {
    let peer = groups[slot].lineage.peers[place]
    guard peer.asked.map({ now - $0 >= pause }) ?? true else { return }
    groups[slot].lineage.peers[place].asked = now
    groups[slot].lineage.peers[place].hasAnswered = false
    post(slot, Message(from: groups[slot].replica, to: peer.replica, term: groups[slot].raft.term, body: .question))
  }

  /// Takes a peer's answer, and then the messages that waited for it.
  mutating func weigh(
    _ slot: Int, _ standing: Standing, in answer: Message, from store: Identifier, at now: Moment,
    into effects: inout [ReplicaEffect]
  ) {
    guard groups[slot].voterChange() != nil else { return take(slot, answer, at: now, into: &effects) }
    let kinship = kinship(slot, standing, answer.term)
    let place = groups[slot].lineage.place(of: answer.from, on: store)
    let held = groups[slot].lineage.peers[place].held
    groups[slot].lineage.peers[place].held = []
    groups[slot].lineage.peers[place].hasAnswered = true
    groups[slot].lineage.peers[place].kinship = kinship
    if !kinship.isRival { groups[slot].lineage.peers[place].leads = nil }
    let yields = !groups[slot].lineage.canLead(groups[slot].raft.configuration)
    if !kinship.isRival || yields {
      take(slot, answer, at: now, into: &effects)
    } else if kinship == .parted {
      // Nothing that was committed after the change can be in its log, and it vouches for nothing that was forgotten.
      var harmless = answer
      harmless.body = .standing(
        Standing(last: EntryID(index: .genesis, term: .zero), told: nil, isRejoining: true, configurations: []))
      take(slot, harmless, at: now, into: &effects)
    }
    if kinship == .parted, slot == control.slot {
      tellRows(to: answer.from, beyond: standing.last.index, slot, into: &effects)
    }
    for message in held {
      if kinship.hasChange {
        take(slot, message, at: now, into: &effects)
      } else if case .appendReply(let reply) = message.body, case .matched(let index) = reply.result {
        // Only a snapshot from beyond its own entries shows the peer that it has another history.
        guard kinship.isRival, groups[slot].raft.role == .leader else { continue }
        wanted(slot, by: message.from, atLeast: index + 1, at: now, into: &effects)
      } else if yields {
        take(slot, message, at: now, into: &effects)
      } else if kinship.isRival, case .heartbeat(let beat) = message.body,
        beat.quorumAge < configuration.timing.electionMax
      {
        rivalLeads(slot, message, on: store, at: now, into: &effects)
      }
    }
  }

  private func kinship(_ slot: Int, _ standing: Standing, _ term: Term) -> Lineage.Kinship {
    let raft = groups[slot].raft
    let start = raft.firstIndex - 1
    let isBeginning =
      standing.last.index < start
      ? standing.last.term <= raft.term(at: start) ?? .zero : raft.term(at: standing.last.index) == standing.last.term
    let wanted = groups[slot].goal?.members ?? []
    return groups[slot].lineage.kinship(of: standing, in: term, isBeginning: isBeginning) { voter in
      wanted.contains { $0.replica == voter.replica && $0.votes } && !control.departed.contains(voter.store)
    }
  }

  private mutating func rivalLeads(
    _ slot: Int, _ heartbeat: Message, on store: Identifier, at now: Moment, into effects: inout [ReplicaEffect]
  ) {
    let place = groups[slot].lineage.place(of: heartbeat.from, on: store)
    let before = groups[slot].lineage.peers[place]
    groups[slot].lineage.peers[place].leads = (before.leads?.since ?? now, now)
    guard isLeadingRival(groups[slot].lineage.peers[place], at: now), let rival = destination(slot, heartbeat.from)
    else { return }
    if !isLeadingRival(before, at: now) { effects.append(.note(.rivalHeard(groups[slot].group, rival))) }
    if groups[slot].raft.role == .leader, heartbeat.term == groups[slot].raft.term, !before.wasOutbid {
      // A leader yields only to a higher term. If both sides changed their voters, trying again would not help.
      groups[slot].lineage.peers[place].wasOutbid = true
      step(slot, .leaveTerm, at: now, into: &effects)
    }
  }

  /// A rival refuses the members that joined after its copy was made, and takes only rows of a revision above its own.
  private func tellRows(to peer: ReplicaID, beyond last: LogIndex, _ slot: Int, into effects: inout [ReplicaEffect]) {
    guard groups[slot].raft.leader != nil, let genesis, control.own?.rows == control.copy.rows,
      let rival = destination(slot, peer)
    else { return }
    let revision = max(control.copy.revision, Revision(last.rawValue + groups[slot].header.base + 1))
    effects.append(.send(rival, .admission(genesis, ControlCopy(revision: revision, rows: control.copy.rows))))
  }

  /// Whether a peer's snapshot may take the place of this replica's history.
  mutating func takesSnapshots(_ slot: Int, from peer: ReplicaID) -> Bool {
    groups[slot].voterChange() == nil || peer == groups[slot].raft.leader
      || groups[slot].lineage[peer]?.kinship?.hasChange == true
  }

  mutating func tendLineage(_ slot: Int, at now: Moment, into effects: inout [ReplicaEffect]) {
    guard let change = groups[slot].voterChange() else { return }
    // After a start only the state file tells that the change is committed, so it must survive a loss of power.
    if groups[slot].stateDurable < change, groups[slot].applied >= change, groups[slot].quarantine == nil,
      !groups[slot].isCheckpointing
    {
      groups[slot].isCheckpointing = true
      effects.append(.state(.checkpoint(groups[slot].group)))
    }
    guard groups[slot].lineage.peers.contains(where: { $0.kinship?.isRival == true }) else { return }
    // Followers do not speak to each other. Only asking shows who else follows a rival, and who has stopped.
    for member in groups[slot].raft.configuration.members where member.replica != groups[slot].replica {
      askAgain(slot, groups[slot].lineage.place(of: member.replica, on: member.store), at: now)
    }
  }
}

extension HostedGroup {
  /// The index of the last committed change of voters. Returns nil if there was none, or the replica has no id to ask by.
  ///
  /// It is mutating, so that asking for each message does not copy the group.
  fileprivate mutating func voterChange() -> LogIndex? {
    if raft.committedConfigurationIndex != lineage.committed.index { lineage.follow(raft.committedConfigurations) }
    return replica == ReplicaID(0) ? nil : lineage.change?.index
  }
}
