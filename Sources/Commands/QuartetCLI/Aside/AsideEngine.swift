import QuartetBase
public import QuartetModel
public import QuartetWire

/// The operations that `quartet aside` performs on a node's data directory, which also work while the node is running.
/// The executable supplies their implementations.
public struct AsideEngine: Sendable {
  public var list: @Sendable (_ directory: String) throws -> [AsideHistory]
  /// Calls `body` for each changed row of the divergent history `id`, in order.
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
