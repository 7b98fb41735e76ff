import QuartetBase

/// Parses the status messages of nodes on protocols 1 and 2, which report some facts only as text. Those versions are
/// released, so their wording cannot change. No other code parses status messages.
extension NodeStatus {
  /// The structured status that the node sent or, for an older node, the equivalent parsed from its messages.
  package var facts: Facts {
    if let reported = detail?.facts { return reported }
    var facts = Facts()
    facts.isDiskFull = notServing == "no disk space left"
    facts.isRefusedByCluster = cluster.isZero && notServing.hasPrefix("refused by ")
    facts.replicas = groups.map(releasedFacts)
    facts.tlsFailures = peers.compactMap(Self.releasedTLSFailure)
    return facts
  }

  private func releasedFacts(of group: Group) -> ReplicaFacts {
    // `notServing` is one message for the whole node. If any replica is quarantined, the message names each affected
    // keyspace, so a keyspace that it does not name is still being served.
    let isAboutOthers = groups.contains { $0.role == "quarantined" } && !says("\(group.keyspace): ")
    let waitsWithoutEnd = says("to tell how far their logs are") && !says(" s more at most")
    return ReplicaFacts(
      group: group.group, serves: notServing.isEmpty || isAboutOthers,
      hasLostEntries: group.role == "suspended" && (waitsWithoutEnd || says("; it is being caught up")),
      configurationIndex: 0,
      // Omit followers that have never answered, which older nodes report with a last contact of zero.
      heard: group.followers.filter { $0.lastContact > .zero || $0.match > 0 }.map(\.node))
  }

  private func says(_ words: String) -> Bool { notServing.contains(words) }

  private static func releasedTLSFailure(with peer: Peer) -> TLSFailure? {
    let text = peer.refusal
    guard !text.isEmpty, !text.hasPrefix("refused ") else { return nil }
    let isRevoked = text.hasSuffix(" is revoked")
    if isRevoked, text.hasPrefix("the certificate of ") { return TLSFailure(node: peer.node, cause: .revokedKey) }
    if isRevoked, text.hasPrefix("the authority of ") { return TLSFailure(node: peer.node, cause: .revokedAuthority) }
    return TLSFailure(node: peer.node, cause: .other)
  }
}
