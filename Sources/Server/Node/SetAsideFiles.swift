import QuartetBase
public import QuartetModel
import QuartetReplica
import QuartetStorage
public import QuartetWire

/// Gives commands access to the divergent histories that a node has set aside in its data directory after a split
/// brain. The node may be running or stopped.
public struct SetAsideFiles: Sendable {
  private let directory: AsideDirectory

  /// - Parameter path: the node's data directory.
  public init(in path: String) { directory = AsideDirectory(readingBesideNode: path) }

  public func list() throws -> [AsideHistory] {
    try directory.list().map { aside in
      AsideHistory(
        id: aside.id, keyspace: aside.keyspace, from: aside.from.rawValue, through: aside.through.rawValue,
        keys: aside.keys, at: aside.at, export: try directory.export(of: aside))
    }
  }

  /// Hands each change that only this node has to `body`, in order.
  public func changes(of id: String, _ body: (StateRow) throws -> Void) throws {
    try directory.changes(of: try find(id), body)
  }

  public func noteExport(of id: String, _ text: String) throws { try directory.noteExport(of: try find(id), text) }

  public func discard(_ id: String, _ text: String) throws { try directory.discard(try find(id), text) }

  private func find(_ id: String) throws -> SetAside {
    guard let aside = try directory.list().first(where: { $0.id == id }) else { throw StorageError.missing }
    return aside
  }
}
