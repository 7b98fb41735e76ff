public import QuartetBase

/// Compares the acknowledged writes with what is stored. Each write has its own key, so its version must be 1.
public struct WriteAudit: Hashable, Sendable {
  public let acknowledged: Int
  public let lost: Int
  /// The number of writes that were applied more than once. This includes unacknowledged writes, which may be applied,
  /// but at most once.
  public let doubled: Int

  public init(acknowledged keys: [Key], storedVersions: [Key: UInt64]) {
    acknowledged = keys.count
    lost = keys.count { storedVersions[$0] == nil }
    doubled = storedVersions.values.count { $0 > 1 }
  }

  public var isClean: Bool { lost == 0 && doubled == 0 }
}
