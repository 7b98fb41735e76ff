public import QuartetBase

/// Where the rows that steer the cluster stand in the keyspace `system`.
public enum ControlKey: Hashable, Sendable {
  case node(NodeID)
  case group(keyspace: String)
  case nextReplica
  case goals
  case level
  /// A certificate or an authority, by the SHA-256 of its public key.
  case revoked(Digest)

  public static let keyspace = "system"

  /// Every row that steers the cluster, those of other kinds included.
  public static let range = KeyRange(prefix: "c/")

  /// Returns nil for every other key, for example those of newer programs.
  public init?(_ key: Key) {
    // Not `String(decoding:)`: it would repair bytes that are no text, and two keys would have one name.
    guard let text = String(validating: key.bytes, as: UTF8.self) else { return nil }
    if text == "c/next" {
      self = .nextReplica
    } else if text == "c/goals" {
      self = .goals
    } else if text == "c/level" {
      self = .level
    } else if text.hasPrefix("c/revoked/"), let hash = Digest(hexadecimal: String(text.dropFirst(10))) {
      self = .revoked(hash)
    } else if text.hasPrefix("c/node/"), let node = NodeID(String(text.dropFirst(7))) {
      self = .node(node)
    } else if text.hasPrefix("c/group/"), text.utf8.count > 8 {
      self = .group(keyspace: String(text.dropFirst(8)))
    } else {
      return nil
    }
  }

  public var key: Key {
    switch self {
    case .node(let node): Key("c/node/\(node)")
    case .group(let keyspace): Key("c/group/\(keyspace)")
    case .nextReplica: "c/next"
    case .goals: "c/goals"
    case .level: "c/level"
    case .revoked(let hash): Key("c/revoked/\(hash)")
    }
  }

  /// Whether the row must stay once it is written. Without it nodes would forget members, or use a replica id twice.
  public var isPermanent: Bool {
    switch self {
    case .node, .group, .nextReplica, .level: true
    case .goals, .revoked: false
    }
  }
}

extension Digest {
  /// Reads the 64 lower-case digits of `description`.
  public init?(hexadecimal text: String) {
    let words = (0..<4).compactMap { UInt64(text.dropFirst($0 * 16).prefix(16), radix: 16) }
    guard words.count == 4 else { return nil }
    self.init(words[0], words[1], words[2], words[3])
    guard description == text else { return nil }
  }
}
