package import QuartetBase
import QuartetNetwork

/// A certificate, or one secret of a token.
package struct Credential: Hashable, Sendable {
  package enum Kind: String, Sendable {
    case token, person, service, node, authority, root
  }

  package enum State: String, Sendable {
    case valid
    /// It is time to renew it.
    case due
    case expired
    /// It is the old secret of a renewed token, which works until the overlap ends.
    case replaced
    case revoked
    /// Its supplier is isolated.
    case isolated
  }

  package let name: String
  package let kind: Kind
  /// For a certificate, it is the first expiry in its chain.
  package let expires: WallTime
  package let state: State
  /// Who made a token's secret, or the authority above a certificate. It is nil if that is not known.
  package let issuer: String?
  /// The SHA-256 of a certificate's key.
  package var keyHash: Digest?
  package var lastSeen: WallTime?
}

extension Credential.State {
  /// Judges by the dates alone.
  init(_ chain: [Validity], at now: WallTime) {
    if chain.contains(where: { $0.until.milliseconds <= now.milliseconds }) {
      self = .expired
    } else {
      self = chain.contains { $0.warning(at: now) != nil } ? .due : .valid
    }
  }
}
