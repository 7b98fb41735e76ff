/// How a listener or a dialled connection uses TLS.
public struct TLSOptions: Sendable {
  public var credentials: TLSCredentials
  /// True if a listener also accepts clients without a certificate. If a client does present one, it must be valid.
  public var allowsAnonymous: Bool
  /// Whether these handshakes take priority in the handshake thread's queue.
  public var isUrgent: Bool
  /// True if the caller times out slow handshakes itself. The reactor then applies a much longer timeout, as a
  /// backstop.
  package var hasOwnTimeout: Bool = false
  /// An extra check of the peer's verified name. Returns a reason to reject the peer, or nil to accept it. It runs on
  /// the handshake thread. Regardless of this check, a dialled server must be a node.
  public var objection: @Sendable (TLSName) -> String?

  public init(
    _ credentials: TLSCredentials, allowsAnonymous: Bool = false, isUrgent: Bool = false,
    objection: @escaping @Sendable (TLSName) -> String? = { _ in nil }
  ) {
    self.credentials = credentials
    self.allowsAnonymous = allowsAnonymous
    self.isUrgent = isUrgent
    self.objection = objection
  }
}
