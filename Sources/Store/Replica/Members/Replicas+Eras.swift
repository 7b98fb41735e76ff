import QuartetBase
import QuartetRaft
import QuartetWire

/// The checks on peer links that eras (split-brain fencing) require. `RaftGroup+Eras.swift` explains eras.
extension Replicas {
  /// Refuses a peer whose protocol predates eras, once any group has an era. It would adopt a term of that era, but
  /// ignore the rule that bars outdated replicas from campaigning.
  func refusal(ofOlderProgram hello: PeerHello) -> PeerRefusal? {
    guard hello.versions.upperBound < Versions.protocolOfEras,
      groups.contains(where: { $0.raft.term.era > 0 || $0.raft.configuration.era > 0 })
    else { return nil }
    return .version(Versions.protocolOfEras...Versions.protocolRange.upperBound)
  }

  /// Closes links to peers whose protocol predates eras. Runs whenever a term changes, before any message can carry the
  /// new term.
  mutating func closeLinksToOlderPrograms(into effects: inout [ReplicaEffect]) {
    for link in links.links where refusal(ofOlderProgram: link.hello) != nil {
      links.close(link.link)
      effects.append(.closeLink(link.link))
    }
  }

  /// Adopts the Raft term in a peer's handshake if it belongs to a later era. Followers send each other state digests,
  /// which carry no term. Without this step, an outdated replica could send its digest before learning that it is
  /// outdated.
  mutating func learnEras(from hello: PeerHello, at now: Moment, into effects: inout [ReplicaEffect]) {
    guard !cuts.silences(hello.node) else { return }
    for end in hello.logs {
      guard let slot = slot(end.group), end.last.term.era > groups[slot].raft.term.era else { continue }
      step(slot, .sawTerm(end.last.term), at: now, into: &effects)
    }
  }
}
