import QuartetBase
import QuartetRaft
import QuartetWire

/// What eras require of the links to peers. The rules themselves are in `RaftGroup+Eras.swift`.
extension Replicas {
  /// An older program would learn the term of an era without obeying its ban.
  func refusal(ofOlderProgram hello: PeerHello) -> PeerRefusal? {
    guard hello.versions.upperBound < Versions.protocolOfEras,
      groups.contains(where: { $0.raft.term.era > 0 || $0.raft.configuration.era > 0 })
    else { return nil }
    return .version(Versions.protocolOfEras...Versions.protocolRange.upperBound)
  }

  /// Runs whenever a term changes, before a message can carry it.
  mutating func closeLinksToOlderPrograms(into effects: inout [ReplicaEffect]) {
    for link in links.links where refusal(ofOlderProgram: link.hello) != nil {
      links.close(link.link)
      effects.append(.closeLink(link.link))
    }
  }

  /// Followers exchange digests, but no terms. So a replica learns a later era from the handshake, before it sends any.
  mutating func learnEras(from hello: PeerHello, at now: Moment, into effects: inout [ReplicaEffect]) {
    guard !cuts.silences(hello.node) else { return }
    for end in hello.logs {
      guard let slot = slot(end.group), end.last.term.era > groups[slot].raft.term.era else { continue }
      step(slot, .sawTerm(end.last.term), at: now, into: &effects)
    }
  }
}
