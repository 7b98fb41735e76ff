public import QuartetBase

/// The key of a row of cluster metadata. These rows are stored under `c/` in the keyspace `system`.
public enum ControlKey: Hashable, Sendable {
  case node(NodeID)
  case group(keyspace: String)
  case nextReplica
  case goals
  /// The choices of `cluster init`.
  case setUp
  case level
  case era
  /// The revocation of a certificate or an authority, identified by the SHA-256 of its public key.
  case revoked(Digest)
  /// The revocation of every certificate with this name.
  case revokedName(Principal)
  case role(String)
  /// The roles of a principal, or of all below a prefix such as `b/service/`.
  case grant(String)
  /// A token for HTTP, by the SHA-256 of its secret.
  case token(Digest)
  /// A supplier that is or was isolated, by its label.
  case supplier(String)
  /// The last successful failure drill of the supplier or nation with this label.
  case drill(String)
  /// A node or supplier that should not lead.
  case drain(DrainTarget)

  public static let keyspace = "system"

  /// The key range of all cluster metadata, including kinds of row that this version does not know.
  public static let range = KeyRange(prefix: "c/")

  /// Parses a key. Returns nil if it is not a known metadata key, for example one that a newer version wrote.
  public init?(_ key: Key) {
    // Avoid `String(decoding:)`: it replaces invalid UTF-8, so two different keys could get the same name.
    guard let text = String(validating: key.bytes, as: UTF8.self) else { return nil }
    let parts = text.split(separator: "/", maxSplits: 2, omittingEmptySubsequences: false).map(String.init)
    guard parts.count >= 2, parts[0] == "c" else { return nil }
    let name = parts.count == 3 ? parts[2] : ""
    let found: ControlKey? =
      switch parts[1] {
      case "next": .nextReplica
      case "goals": .goals
      case "set-up": .setUp
      case "level": .level
      case "era": .era
      case "revoked": Digest(hexadecimal: name).map { .revoked($0) }
      case "node": NodeID(name).map { .node($0) }
      case "group": name.isEmpty ? nil : .group(keyspace: name)
      case "revoked-name": Principal(name).map { .revokedName($0) }
      case "role": Principal.isPart(name) ? .role(name) : nil
      case "grant": Self.isGrantee(name) ? .grant(name) : nil
      case "token": Digest(hexadecimal: name).map { .token($0) }
      case "supplier": Principal.isPart(name) ? .supplier(name) : nil
      case "drill": Principal.isPart(name) ? .drill(name) : nil
      case "drain": DrainTarget(path: name).map { .drain($0) }
      default: nil
      }
    guard let found, found.key == key else { return nil }
    self = found
  }

  /// Whether `text` is a name or prefix that can be granted roles, such as `b/service/booking`, `b/service/` or `b/`.
  /// Nodes and tokens cannot.
  public static func isGrantee(_ text: String) -> Bool {
    guard text == text.lowercased() else { return false }
    let whole = text.hasSuffix("/") ? [text + "any", text + "service/any"] : [text]
    return whole.contains { Principal($0).map { $0.kind == .service || $0.kind == .person } ?? false }
  }

  public var key: Key {
    switch self {
    case .node(let node): Key("c/node/\(node)")
    case .group(let keyspace): Key("c/group/\(keyspace)")
    case .nextReplica: "c/next"
    case .goals: "c/goals"
    case .setUp: "c/set-up"
    case .level: "c/level"
    case .era: "c/era"
    case .revoked(let hash): Key("c/revoked/\(hash)")
    case .revokedName(let principal): Key("c/revoked-name/\(principal)")
    case .role(let name): Key("c/role/\(name)")
    case .grant(let grantee): Key("c/grant/\(grantee)")
    case .token(let hash): Key("c/token/\(hash)")
    case .supplier(let label): Key("c/supplier/\(label)")
    case .drill(let label): Key("c/drill/\(label)")
    case .drain(let target): Key("c/drain/\(target.path)")
    }
  }

  /// Whether the row must not be deleted once it is written. Without such rows, nodes could forget members or reuse a
  /// replica id.
  public var isPermanent: Bool {
    switch self {
    case .node, .group, .nextReplica, .level, .era, .supplier: true
    case .goals, .setUp, .revoked, .revokedName, .role, .grant, .token, .drill, .drain: false
    }
  }

  /// Whether a new row of this kind is refused once the metadata is full. Membership changes and revocations never are.
  public var isLimitedInNumber: Bool {
    switch self {
    case .role, .grant, .token, .drill, .drain: true
    case .node, .group, .nextReplica, .goals, .setUp, .level, .era, .revoked, .revokedName, .supplier: false
    }
  }

  /// Whether the row gives or denies access.
  package var isAccessRule: Bool {
    switch self {
    case .role, .grant, .token, .revoked, .revokedName, .supplier: true
    case .node, .group, .nextReplica, .goals, .setUp, .level, .era, .drill, .drain: false
    }
  }

  /// Whether the row can deny access to a key, a name or a supplier.
  public var isRevocation: Bool {
    switch self {
    case .revoked, .revokedName, .supplier: true
    case .node, .group, .nextReplica, .goals, .setUp, .level, .era, .role, .grant, .token, .drill, .drain: false
    }
  }
}
