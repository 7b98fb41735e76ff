/// Why TLS files cannot be used, or why TLS failed on a connection. It never holds bytes that were sent over one.
public struct TLSError: Error, Hashable, Sendable, CustomStringConvertible {
  public let description: String
  /// One side does not accept the other. Trying again with the same files will not help.
  public let isRefusal: Bool
  /// Whose certificate is revoked, if that is the cause.
  package var revoked: Side?

  package enum Side: Hashable, Sendable {
    /// The other side says so, and has proved who it is.
    case own
    case other
  }

  public init(_ description: String, isRefusal: Bool = false) {
    self.description = description
    self.isRefusal = isRefusal
  }
}
