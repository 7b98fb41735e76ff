public import QuartetBase

/// A divergent history that a node has set aside, in the form that commands display.
public struct AsideHistory: Hashable, Sendable {
  /// Identifies the history on its node, for example "england-330".
  public var id: String
  public var keyspace: String
  /// The log indexes of the history's first and last entries.
  public var from: UInt64
  public var through: UInt64
  /// How many keys the entries changed, or nil if the state could not be read.
  public var keys: UInt64?
  public var at: WallTime
  /// The note recorded at the last export, or nil if there was none.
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
