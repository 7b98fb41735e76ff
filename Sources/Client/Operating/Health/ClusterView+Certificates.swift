package import QuartetBase
import QuartetNetwork
import QuartetWire

/// Merges the nodes' reports of the certificates that they have seen.
extension ClusterView {
  /// The current certificate of each name, the soonest to expire first.
  ///
  /// A holder may not connect to every node, so a renewal counts as soon as one node has seen it.
  var certificateHolders: [CertificateReport.Holder] {
    let all = nodes.flatMap { $0.status?.facts.certificates?.holders ?? [] }
    func rank(_ holder: CertificateReport.Holder) -> (Int, Int64, Int64) {
      (holder.isRevoked ? 0 : 1, holder.expires.milliseconds, holder.lastSeen.milliseconds)
    }
    let newest = Dictionary(grouping: all, by: \.name).values.compactMap { sightings in
      // Treat a key as revoked if any node says so, because a partitioned node may not know of the revocation.
      let revoked = Set(sightings.filter(\.isRevoked).map(\.chain[0].keyHash))
      return sightings.filter { $0.isRevoked || !revoked.contains($0.chain[0].keyHash) }.max { rank($0) < rank($1) }
    }
    return newest.sorted { ($0.expires.milliseconds, $0.name) < ($1.expires.milliseconds, $1.name) }
  }

  package func hasSeen(_ name: Principal) -> Bool { certificateHolders.contains { $0.name == name.description } }

  /// The services and people whose current certificate was signed by this key of an authority.
  package func callers(certifiedBy key: Digest) -> [String] {
    certificateHolders.filter { holder in
      Principal(holder.name)?.kind != .node && !holder.isGone && holder.chain.dropFirst().contains { $0.keyHash == key }
    }.map(\.name).sorted()
  }

  /// Expiry warnings for clients' certificates. Nodes are left out, because each warns about its own certificate.
  var certificateWarnings: [String] {
    let now = Clock.wall()
    let callers = certificateHolders.filter { Principal($0.name)?.kind != .node && !$0.isRevoked && !$0.isGone }
    let due = callers.compactMap { Validity.warning(ofChain: $0.chain.map(\.validity), heldBy: $0.name, at: now) }
    let own = Validity.warning(ofChain: ownChain, heldBy: "this command's user", at: now)
    return [
      own.map { "\($0): renew it with 'quartet cert person', or you will be locked out" },
      Validity.summary(of: due).map { "\($0): run 'quartet cluster credentials' and 'quartet cert renew'" },
    ].compactMap(\.self)
  }
}

extension CertificateReport.Holder {
  var isRevoked: Bool { chain[0].isRevoked }
  /// When the first certificate of the chain expires.
  var expires: WallTime { WallTime(milliseconds: chain.map(\.until.milliseconds).min() ?? 0) }
}

extension CertificateReport.Part {
  var validity: Validity { Validity(from: from, until: until) }
}
