import QuartetCLI
import QuartetNode

/// Implements the file operations of `quartet aside` on a node's data directory.
enum AsideAccess {
  static let engine = AsideEngine(
    list: { directory in try SetAsideFiles(in: directory).list() },
    changes: { directory, id, body in try SetAsideFiles(in: directory).changes(of: id, body) },
    noteExport: { directory, id, text in try SetAsideFiles(in: directory).noteExport(of: id, text) },
    discard: { directory, id, text in try SetAsideFiles(in: directory).discard(id, text) })
}
