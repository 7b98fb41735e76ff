/// The cluster's revocation list: certificates that are rejected even though their chain is valid.
public struct Revocations: Hashable, Sendable {
  /// The SHA-256 hashes of the revoked public keys, of both leaf certificates and authorities.
  public var keys: Set<Digest>
  /// Revocations by name. Maps a principal, or a supplier's label, to the key hashes that are still accepted for it. A
  /// principal must have one of those keys. A supplier's certificates must come from an authority that has one.
  public var names: [String: Set<Digest>]

  public init(keys: Set<Digest> = [], names: [String: Set<Digest>] = [:]) {
    self.keys = keys
    self.names = names
  }
}
