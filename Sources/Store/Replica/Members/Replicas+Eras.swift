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

  /// Adopts a later era's term from a peer's handshake. Followers exchange digests but not terms, so this is how a
  /// replica learns that it is outdated before it sends a digest.
  mutating func learnEras(from hello: PeerHello, at now: Moment, into effects: inout [ReplicaEffect]) {
    guard !cuts.silences(hello.node) else { return }
    for end in hello.logs {
      guard let slot = slot(end.group), end.last.term.era > groups[slot].raft.term.era else { continue }
      step(slot, .sawTerm(end.last.term), at: now, into: &effects)
    }
  }
}
