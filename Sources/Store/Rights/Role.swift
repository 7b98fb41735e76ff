import QuartetBase

/// What may be done with the keys that begin with a prefix.
public struct Right: Hashable, Sendable {
  /// Each access includes those before it.
  public enum Access: Int, Hashable, Comparable, Sendable, CaseIterable {
    case read
    case write
    /// Deleting keys one by one, as operations do.
    case delete
    /// Deleting whole ranges with one request.
    case deleteRanges

    /// The name in control rows and in options.
    public var word: String { self == .deleteRanges ? "delete-ranges" : "\(self)" }

    public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
  }

  public let access: Access
  /// nil stands for every keyspace but `system`.
  public let keyspace: String?
  public let prefix: String
  private let keys: KeyRange

  public init(_ access: Access, in keyspace: String? = nil, _ prefix: String) {
    self.access = access
    self.keyspace = keyspace
    self.prefix = prefix
    keys = KeyRange(prefix: Key(prefix))
  }

  func holds(in name: String) -> Bool { keyspace.map { $0 == name } ?? (name != AccessRules.system) }

  func covers(_ need: Need, in name: String) -> Bool {
    guard access >= need.access else { return false }
    switch need.keys {
    case .one(let key): return keys.contains(key) && holds(in: name)
    case .range(let range):
      guard range.start >= keys.start, holds(in: name) else { return false }
      return keys.end.map { end in range.end.map { $0 <= end } ?? false } ?? true
    }
  }
}

/// What one part of a request needs.
struct Need {
  enum Keys {
    case one(Key)
    case range(KeyRange)
  }

  let access: Right.Access
  let keys: Keys

  init(_ access: Right.Access, _ key: Key) { (self.access, keys) = (access, .one(key)) }
  init(_ access: Right.Access, _ range: KeyRange) { (self.access, keys) = (access, .range(range)) }
}

/// A named list of rights.
public struct Role: Hashable, Sendable {
  public let name: String
  public let rights: [Right]

  public init(_ name: String, _ rights: [Right]) {
    self.name = name
    self.rights = rights
  }

  func covers(_ need: Need, in keyspace: String) -> Bool { rights.contains { $0.covers(need, in: keyspace) } }
}
