/// An error in loading TLS files, or a TLS failure on a connection. It never contains data sent over the connection.
public struct TLSError: Error, Hashable, Sendable, CustomStringConvertible {
  public let description: String
  /// True if one side rejected the other. Retrying with the same certificates will not help.
  public let isRefusal: Bool
  /// True if an authenticated peer reported that this side's certificate is revoked.
  package var isOwnRevoked = false
  /// Which part of the peer's certificate chain is revoked, if that is why the peer was rejected.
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
