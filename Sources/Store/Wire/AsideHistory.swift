public import QuartetBase

/// A history that a node has set aside, as commands show it.
public struct AsideHistory: Hashable, Sendable {
  /// Names it on this node: "england-330".
  public var id: String
  public var keyspace: String
  /// The first and the last of its entries.
  public var from: UInt64
  public var through: UInt64
  /// How many keys they changed; nil where nobody could tell.
  public var keys: UInt64?
  public var at: WallTime
  /// What was noted of the last export; nil when there was none.
  public var export: String?

  public init(
    id: String, keyspace: String, from: UInt64, through: UInt64, keys: UInt64?, at: WallTime, export: String?
  ) {
    self.id = id
    self.keyspace = keyspace
    self.from = from
    self.through = through
    self.keys = keys
    self.at = at
    self.export = export
  }
}
