/// The certificates that are refused although they are valid.
public struct Revocations: Hashable, Sendable {
  /// The SHA-256 of the public keys of certificates and authorities.
  public var keys: Set<Digest>
  /// Principals and suppliers' labels. Each is accepted only with one of its listed keys, or below such an authority.
  public var names: [String: Set<Digest>]

  public init(keys: Set<Digest> = [], names: [String: Set<Digest>] = [:]) {
    self.keys = keys
    self.names = names
  }
}
