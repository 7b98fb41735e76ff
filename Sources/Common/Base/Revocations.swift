/// The cluster's revocation list: certificates that are rejected even though their chain is valid.
public struct Revocations: Hashable, Sendable {
  /// The SHA-256 hashes of the revoked public keys, of both leaf certificates and authorities.
  public var keys: Set<Digest>
  /// The names whose certificates are revoked, each with the key hashes that are exempt and so still accepted.
  ///
  /// For a principal, such as `b/service/booking`, the certificate's own key must be exempt. For a whole supplier, the
  /// key of the authority that issued the certificate must be.
  public var names: [String: Set<Digest>]

  public init(keys: Set<Digest> = [], names: [String: Set<Digest>] = [:]) {
    self.keys = keys
    self.names = names
  }
}
