public import QuartetBase
package import QuartetRights

extension Gateway {
  /// What the gateway needs to know of its node's TLS.
  public struct TLSState: Hashable, Sendable {
    /// When the node's certificate, its authority or its root expires.
    public var expires: WallTime
    /// Until the node knows what is revoked, nothing is passed on: other nodes see only this node's certificate.
    public var knowsRevocations: Bool
    /// Why clients refuse the node's certificate now, by its dates; nil if they accept it.
    public var dateProblem: String?
    package var rules = AccessRules()
    /// The name in the node's certificate.
    package var node: Principal?

    public init(expires: WallTime, knowsRevocations: Bool) {
      self.expires = expires
      self.knowsRevocations = knowsRevocations
    }
  }
}
