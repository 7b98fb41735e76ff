public import QuartetBase
package import QuartetRights

extension Gateway {
  /// What the gateway needs to know of its node's TLS.
  public struct TLSState: Hashable, Sendable {
    /// When the node's certificate, its authority or its root expires.
    public var expires: WallTime
    /// False until the node has caught up with the revocations, or has timed out waiting for them. The gateway forwards
    /// no request until then, because other nodes see only this node's certificate and cannot check the caller's.
    public var knowsRevocations: Bool
    /// Describes why the node's certificate is expired or not yet valid. Nil while it is valid.
    public var dateProblem: String?
    package var rules = Self.builtInRules
    /// Each request makes a state, and making the rules would cost more than checking them.
    private static let builtInRules = AccessRules()
    /// The name in the node's certificate.
    package var node: Principal?

    public init(expires: WallTime, knowsRevocations: Bool) {
      self.expires = expires
      self.knowsRevocations = knowsRevocations
    }
  }
}
