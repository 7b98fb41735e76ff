import QuartetBase
import QuartetNetwork
import QuartetWire

extension CertificateReport {
  init(_ seen: SeenCertificates, revocations: Revocations, at now: WallTime) {
    let holders = seen.holders.map { holder in
      let identity = holder.identity
      let revoked = identity.revocationError(among: revocations)?.revokedPart
      let chain = identity.chain.enumerated().map { place, part in
        let isAuthority = identity.authorityHashes.contains(part.keyHash)
        return Part(
          keyHash: part.keyHash, from: part.validity.from, until: part.validity.until,
          isRevoked: place == 0 ? revoked != nil : isAuthority && revoked == .authority)
      }
      return Holder(name: holder.name, chain: chain, lastSeen: holder.lastSeen, isGone: holder.isGone(at: now))
    }
    self.init(holders: holders, overflowed: seen.overflowed)
  }
}
