import QuartetBase
public import QuartetModel
public import QuartetWire

/// What `quartet aside` does in a node's data directory, also beside the running node. The executable hands it in.
public struct AsideEngine: Sendable {
  public var list: @Sendable (_ directory: String) throws -> [AsideHistory]
  /// Hands each change of a history to the closure, in order.
  public var changes: @Sendable (_ directory: String, _ id: String, _ body: (StateRow) throws -> Void) throws -> Void
  public var noteExport: @Sendable (_ directory: String, _ id: String, _ text: String) throws -> Void
  public var discard: @Sendable (_ directory: String, _ id: String, _ text: String) throws -> Void

  public init(
    list: @escaping @Sendable (_ directory: String) throws -> [AsideHistory],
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
