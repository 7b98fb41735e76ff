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

  /// The nodes that have another history of a keyspace, as far as they were heard lately.
  public func rivals(at now: Moment) -> [(node: NodeID, keyspace: String)] {
    groups.indices.flatMap { slot in
      let linked = groups[slot].lineage.peers.filter { isActiveRival($0, at: now) }.compactMap {
        node(slot, $0.replica)
      }
      let refused = groups[slot].refusedRivals.filter { now - $0.value < Self.rivalMemory }.keys
      return Set(linked + refused).sorted().map { ($0, groups[slot].keyspace) }
    }
  }

  private func isActiveRival(_ peer: Lineage.Peer, at now: Moment) -> Bool {
    guard let activity = peer.activity, now - activity.last < Self.rivalMemory else { return false }
    // The control rows that explain a strange configuration may be on their way.
    return peer.kinship == .parted || activity.last - activity.since > configuration.timing.electionMax * 2
  }

  /// A removed node is refused at its greeting, so only the ends of its logs show what it has.
  mutating func noteRemovedRival(_ hello: PeerHello, at now: Moment) {
    for end in hello.logs {
      guard let slot = slot(end.group), groups[slot].raft.leader != nil, !groups[slot].raft.isCatchingUp,
        !isBeginning(slot, end.last)
      else { continue }
      groups[slot].refusedRivals[hello.node] = now
    }
  }

  /// Whether a log that ends there can be a beginning of this replica's.
  private func isBeginning(_ slot: Int, _ last: EntryID) -> Bool {
    let raft = groups[slot].raft
    let start = raft.firstIndex - 1
    return last.index < start ? last.term <= raft.term(at: start) ?? .zero : raft.term(at: last.index) == last.term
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
    if groups[slot].lineage.peers[place].kinship?.vouches(for: message.term) == true { return true }
    // A peer of protocol 1 cannot be asked.
    if let node = node(slot, message.from), links.hello(of: node) != nil, links.version(of: node) < 2 { return true }
    groups[slot].lineage.peers[place].held = groups[slot].lineage.peers[place].held.suffix(Self.heldMax - 1) + [message]
    ask(slot, place, after: groups[slot].lineage.peers[place].hasAnswered ? .zero : questionPatience, at: now)
    return false
  }

  private mutating func askAgain(_ slot: Int, _ place: Int, at now: Moment) {
    if groups[slot].lineage.peers[place].kinship?.hasChange != true { ask(slot, place, after: .seconds(1), at: now) }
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
    if let theirs = standing.configurations.first,
      groups[slot].raft.configurations(through: theirs.index).last == theirs
    {
      groups[slot].lineage.vouched = max(groups[slot].lineage.vouched, theirs.index)
    }
    guard groups[slot].voterChange() != nil, !standing.configurations.isEmpty else {
      return take(slot, answer, at: now, into: &effects)
    }
    groups[slot].lineage.noteDescent(of: standing)
    let kinship = kinship(slot, standing, answer.term)
    let place = groups[slot].lineage.place(of: answer.from, on: store)
    let held = groups[slot].lineage.peers[place].held
    groups[slot].lineage.peers[place].held = []
    groups[slot].lineage.peers[place].hasAnswered = true
    groups[slot].lineage.peers[place].kinship = kinship
    if kinship.isRival {
      noteActivity(slot, place, standing, held, at: now, into: &effects)
    } else {
      groups[slot].lineage.peers[place].activity = nil
    }
    let yields = yields(slot, to: standing, kinship)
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
      }
    }
  }

  private func kinship(_ slot: Int, _ standing: Standing, _ term: Term) -> Lineage.Kinship {
    let kinship = groups[slot].lineage.kinship(
      of: standing, in: term, isBeginning: isBeginning(slot, standing.last), departed: control.departed,
      wanted: groups[slot].goal?.members ?? [])
    // A learner guards no acknowledged write, and the departed voter is removed only when the learner has caught up.
    guard kinship == .keepsDeparted,
      let there = standing.configurations.first?.configuration.member(on: configuration.node), there.role == .learner,
      groups[slot].raft.configuration.member(there.replica)?.role ?? .learner == .learner
    else { return kinship }
    return .holds(term)
  }

  /// Whether this history is not in force, because it could elect no leader without its rivals.
  private func yields(_ slot: Int, to standing: Standing, _ kinship: Lineage.Kinship) -> Bool {
    let (lineage, present) = (groups[slot].lineage, groups[slot].raft.configuration)
    let lost = kinship == .keepsDeparted ? succeeded(in: present, by: standing) : []
    guard lineage.canLead(present.incoming, without: lost), lineage.canLead(present.outgoing, without: lost) else {
      return true
    }
    // Restored copies are a minority of the desired voters too. If most of those keep a departed voter, this replica
    // has missed that voter's time. If most have ended the change in another history, this replica is a copy.
    let desired = (groups[slot].goal?.members ?? []).filter(\.votes).map(\.replica)
    guard !lineage.canLead(desired) else { return false }
    return kinship == .keepsDeparted || hasEndedChange(slot, standing, to: desired)
  }

  /// Returns the departed members that the peer's history has given up for later ones.
  ///
  /// An old copy shows none. It either still has such a member, or is older than it and has only lower ids.
  private func succeeded(in present: Configuration, by standing: Standing) -> [ReplicaID] {
    let theirs = (standing.configurations.first?.configuration.members ?? []).filter { $0.role != .departing }
    return present.members.filter { control.departed.contains($0.store) }.map(\.replica).filter { gone in
      !theirs.contains { $0.replica == gone }
        && theirs.contains { $0.replica > gone && $0.votes && present.member($0.replica) == nil }
    }
  }

  /// Whether a peer has committed these voters by an entry that this replica's history is known to lack.
  private func hasEndedChange(_ slot: Int, _ standing: Standing, to voters: [ReplicaID]) -> Bool {
    guard let theirs = standing.configurations.first, theirs.index >= groups[slot].raft.firstIndex else { return false }
    return Set(theirs.configuration.incoming) == Set(voters) && theirs.configuration.outgoing.isEmpty
      && groups[slot].raft.configurations(through: theirs.index).last != theirs
  }

  /// A deposed leader's log also parts from this one. But it has no newer entries, and no majority confirms it.
  private mutating func noteActivity(
    _ slot: Int, _ place: Int, _ standing: Standing, _ held: [Message], at now: Moment,
    into effects: inout [ReplicaEffect]
  ) {
    let (before, raft) = (groups[slot].lineage.peers[place], groups[slot].raft)
    let leadsIn = held.last { message in
      if case .heartbeat(let beat) = message.body { beat.quorumAge < configuration.timing.electionMax } else { false }
    }?.term
    guard leadsIn != nil || standing.last.term > raft.term(at: raft.lastIndex) ?? .zero else { return }
    groups[slot].lineage.peers[place].activity = (before.activity?.since ?? now, now)
    guard isActiveRival(groups[slot].lineage.peers[place], at: now) else { return }
    if !isActiveRival(before, at: now), let rival = node(slot, before.replica) {
      effects.append(.note(.rivalHeard(groups[slot].group, rival)))
    }
    // A leader yields only to a higher term. If both sides changed their voters, trying again would not help.
    guard raft.role == .leader, leadsIn == raft.term, !before.wasOutbid else { return }
    groups[slot].lineage.peers[place].wasOutbid = true
    step(slot, .leaveTerm, at: now, into: &effects)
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
    let index = max(raft.committedConfigurationIndex, lineage.vouched)
    if index != lineage.committed.index { lineage.follow(raft.configurations(through: index)) }
    return replica == ReplicaID(0) ? nil : lineage.change?.index
  }
}
