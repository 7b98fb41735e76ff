/// How a listener or a dialled connection uses TLS.
public struct TLSOptions: Sendable {
  public var credentials: TLSCredentials
  /// Whether a listener also accepts clients that show no certificate. One that is shown must be valid.
  public var allowsAnonymous: Bool
  /// Whether these handshakes go before others that wait.
  public var isUrgent: Bool
  /// Whether the dialler ends a slow handshake itself, so that the reactor only sets a distant limit.
  package var hasOwnTimeout: Bool = false
  /// Why a valid name of this cluster is not wanted here; nil if it is. Called on the thread of handshakes. A dialled
  /// server must be a node in any case.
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
