/// Why TLS files cannot be used, or why TLS failed on a connection. It never holds bytes that were sent over one.
public struct TLSError: Error, Hashable, Sendable, CustomStringConvertible {
  public let description: String
  /// One side does not accept the other. Trying again with the same files will not help.
  public let isRefusal: Bool
  /// The other side has proved who it is, and calls this side's certificate revoked.
  package var isOwnRevoked = false
  /// Set if this side refuses the other because of a revocation.
  package var revokedPart: RevokedPart?

  package enum RevokedPart: Hashable, Sendable {
    case key
    case authority
  }

  public init(_ description: String, isRefusal: Bool = false) {
    self.description = description
    self.isRefusal = isRefusal
  }
}
