/// The reason why a host has no usable IP address to connect to or listen on.
public enum AddressProblem: Error, Hashable, Sendable, CustomStringConvertible {
  /// The resolver says that the name has no address. Some resolvers also say so if no name server answers.
  case unknownName(String)
  /// The resolver has failed, or has not answered. The name may be right.
  case resolverFailed(name: String, reason: String)
  /// The host is not a loopback address, and ``ConnectionOptions/isLoopbackOnly`` is set. For a host name, `resolved`
  /// is one of its addresses.
  case notLoopback(host: String, resolved: String? = nil)
  /// None of the name's addresses could be bound. `resolved` is the first of them.
  case cannotBind(name: String, resolved: String, NetworkError)

  public var description: String {
    switch self {
    case .unknownName(let name): "the host name \(name) does not resolve"
    case .resolverFailed(let name, let reason): "the host name \(name) does not resolve (\(reason))"
    case .notLoopback(let host, let resolved):
      "without a certificate only loopback addresses are allowed, and \(host) "
        + (resolved.map { "resolves to \($0)" } ?? "is not one")
    case .cannotBind(let name, let resolved, let error):
      "\(name) resolves to \(resolved), which cannot be bound: \(error)"
    }
  }
}
