public import QuartetBase
public import QuartetModel

/// What `quartet aside` does in a node's data directory, also beside the running node. The executable hands it in.
public struct AsideEngine: Sendable {
  /// One history that the node keeps.
  public struct History: Hashable, Sendable {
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

  public var list: @Sendable (_ directory: String) throws -> [History]
  /// Hands each change of a history to the closure, in order.
  public var changes: @Sendable (_ directory: String, _ id: String, _ body: (StateRow) throws -> Void) throws -> Void
  public var noteExport: @Sendable (_ directory: String, _ id: String, _ text: String) throws -> Void
  public var discard: @Sendable (_ directory: String, _ id: String, _ text: String) throws -> Void

  public init(
    list: @escaping @Sendable (_ directory: String) throws -> [History],
    changes: @escaping @Sendable (_ directory: String, _ id: String, _ body: (StateRow) throws -> Void) throws -> Void,
    noteExport: @escaping @Sendable (_ directory: String, _ id: String, _ text: String) throws -> Void,
    discard: @escaping @Sendable (_ directory: String, _ id: String, _ text: String) throws -> Void
  ) {
    self.list = list
    self.changes = changes
    self.noteExport = noteExport
    self.discard = discard
  }
}
