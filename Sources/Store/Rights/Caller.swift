public import QuartetBase
public import QuartetModel

/// The sender of a request, authenticated by a certificate or token.
public struct Caller: Hashable, Sendable {
  // This is a class so that a caller is cheap to copy: one travels with every request.
  private final class IdentityStorage: Sendable {
    let principal: Principal
    let hasAdministratorsCertificate: Bool
    let via: String
    let keys: [Digest]
    let grantees: [String]

    init(_ principal: Principal, _ hasAdministratorsCertificate: Bool, _ via: String, _ keys: [Digest]) {
      self.principal = principal
      self.hasAdministratorsCertificate = hasAdministratorsCertificate
      self.via = via
      self.keys = keys
      let groups = ["\(principal.supplier)/\(principal.kind.rawValue)/", "\(principal.supplier)/"]
      grantees = [principal.description] + (principal.kind == .token ? [] : groups)
    }
  }

  private let facts: IdentityStorage

  /// - Parameter via: the node or server that forwards the caller's requests.
  public init(
    _ principal: Principal, hasAdministratorsCertificate: Bool = false, via: Principal? = nil, keys: [Digest] = []
  ) {
    facts = IdentityStorage(principal, hasAdministratorsCertificate, via?.description ?? "", keys)
  }

  public var principal: Principal { facts.principal }
  /// Whether the caller's certificate comes from an authority that the root has designated for administrators. No
  /// supplier can issue such a certificate.
  public var hasAdministratorsCertificate: Bool { facts.hasAdministratorsCertificate }
  /// The names under which grants apply to the caller: its own and, except for tokens, `SUPPLIER/KIND/` and
  /// `SUPPLIER/`.
  public var grantees: [String] { facts.grantees }
  /// The hashes of the public keys in the caller's certificate chain.
  public var keys: [Digest] { facts.keys }
  public var writer: ProvenWriter { ProvenWriter(name: facts.grantees[0], via: facts.via) }
  public var isPassedOn: Bool { !facts.via.isEmpty }

  /// Returns the caller to which a command is attributed. `actor` is trusted only from a node, whose HTTP gateway has
  /// authenticated it.
  public func acting(for actor: Actor) -> Caller {
    let isNamedByNode = actor.isAuthenticated && facts.principal.kind == .node
    guard isNamedByNode, let other = Principal(actor.principal) else { return self }
    return Caller(other, via: principal)
  }

  /// Returns the actor that a gateway puts into the commands that it forwards for this caller. `claimed` is the
  /// unverified name on whose behalf the caller says it acts.
  public func actor(claiming claimed: String) -> Actor {
    Actor(principal: principal.description, onBehalfOf: claimed, isAuthenticated: true)
  }

  public static func == (left: Self, right: Self) -> Bool {
    left.writer == right.writer
      && left.hasAdministratorsCertificate == right.hasAdministratorsCertificate
  }

  public func hash(into hasher: inout Hasher) { hasher.combine(principal) }
}
