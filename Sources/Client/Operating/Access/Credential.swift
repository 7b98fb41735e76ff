package import QuartetBase
import QuartetNetwork

/// A certificate, or one secret of a token.
package struct Credential: Hashable, Sendable {
  package enum Kind: String, Sendable {
    case token, person, service, node, authority, root
  }

  package enum State: String, Sendable {
    case valid
    /// Still valid, but due for renewal.
    case due
    case expired
    /// The old secret of a renewed token. It works until the overlap period ends.
    case replaced
    case revoked
    /// Its supplier is isolated.
    case isolated
  }

  package let name: String
  package let kind: Kind
  /// The expiry time. For a certificate, this is the earliest expiry in its chain.
  package let expires: WallTime
  package let state: State
  /// The principal that issued a token's secret, or the authority that signed a certificate. Nil if unknown.
  package let issuer: String?
  /// The SHA-256 of a certificate's key.
  package var keyHash: Digest?
  package var lastSeen: WallTime?
}

extension Credential.State {
  /// Derives the state from the validity dates alone, ignoring revocations.
  init(_ chain: [Validity], at now: WallTime) {
    if chain.contains(where: { $0.until.milliseconds <= now.milliseconds }) {
      self = .expired
    } else {
      self = chain.contains { $0.warning(at: now) != nil } ? .due : .valid
    }
  }
}
