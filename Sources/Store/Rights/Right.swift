import QuartetBase

/// Allows one kind of access to the keys that begin with a prefix.
public struct Right: Hashable, Sendable {
  /// An access level. Each level includes those listed before it.
  public enum Access: Int, Hashable, Comparable, Sendable, CaseIterable {
    case read
    case write
    /// Deleting single keys, as encounter operations do.
    case delete
    /// Deleting whole ranges with one request.
    case deleteRanges

    /// The level's name in cluster metadata and command-line options.
    public var word: String { self == .deleteRanges ? "delete-ranges" : "\(self)" }

    public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
  }

  public let access: Access
  /// A nil keyspace stands for every keyspace but `system`.
  public let keyspace: String?
  public let prefix: String
  private let keys: KeyRange

  public init(_ access: Access, in keyspace: String? = nil, _ prefix: String) {
    self.access = access
    self.keyspace = keyspace
    self.prefix = prefix
    keys = KeyRange(prefix: Key(prefix))
  }

  /// The form that `quartet role set` takes.
  package var text: String { "\(access.word):\(keyspace ?? "*"):\(prefix)" }

  /// Whether this permission allows everything that `other` does.
  package func includes(_ other: Right) -> Bool {
    let hasKeyspace: Bool = other.keyspace.map { holds(in: $0) } ?? (keyspace == nil)
    return hasKeyspace && access >= other.access && other.prefix.utf8.starts(with: prefix.utf8)
  }

  func holds(in name: String) -> Bool {
    guard let keyspace else { return name != AccessRules.system }
    return keyspace == name
  }

  func covers(_ need: RequiredPermission, in name: String) -> Bool {
    guard access >= need.access else { return false }
    switch need.keys {
    case .one(let key):
      return keys.contains(key) && holds(in: name)
    case .range(let range):
      guard range.start >= keys.start, holds(in: name) else { return false }
      // A nil end is unbounded.
      guard let allowedEnd = keys.end else { return true }
      guard let wantedEnd = range.end else { return false }
      return wantedEnd <= allowedEnd
    }
  }
}
