public import QuartetBase
public import QuartetModel

/// The sender of a request, as a certificate or a token has proven it.
public struct Caller: Hashable, Sendable {
  // This is a class so that a caller is cheap to copy: one travels with every request.
  private final class Facts: Sendable {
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

  private let facts: Facts

  /// - Parameter via: the node that passes the caller's requests on.
  public init(
    _ principal: Principal, hasAdministratorsCertificate: Bool = false, via: Principal? = nil, keys: [Digest] = []
  ) {
    facts = Facts(principal, hasAdministratorsCertificate, via?.description ?? "", keys)
  }

  public var principal: Principal { facts.principal }
  /// The root has made the caller's authority for administrators, so no supplier could have
  /// issued the certificate.
  public var hasAdministratorsCertificate: Bool { facts.hasAdministratorsCertificate }
  /// The names whose grants count for the caller: its own, and the prefixes above it.
  public var grantees: [String] { facts.grantees }
  /// The hashes of the keys of its certificate and of the authorities above it.
  public var keys: [Digest] { facts.keys }
  public var writer: ProvenWriter { ProvenWriter(name: facts.grantees[0], via: facts.via) }
  public var isPassedOn: Bool { !facts.via.isEmpty }

  /// Returns the caller to whom a command belongs. Only a node may name another caller, because
  /// its gateway has checked that caller.
  public func acting(for actor: Actor) -> Caller {
    let isNamedByNode = actor.isAuthenticated && facts.principal.kind == .node
    guard isNamedByNode, let other = Principal(actor.principal) else { return self }
    return Caller(other, via: principal)
  }

  /// Returns the actor that a gateway puts into the commands that it passes on for this caller.
  /// Nobody has checked `claimed`.
  public func actor(claiming claimed: String) -> Actor {
    Actor(principal: principal.description, onBehalfOf: claimed, isAuthenticated: true)
  }

  public static func == (left: Self, right: Self) -> Bool {
    left.writer == right.writer
      && left.hasAdministratorsCertificate == right.hasAdministratorsCertificate
  }

  public func hash(into hasher: inout Hasher) { hasher.combine(principal) }
}
