import QuartetCLI
import QuartetNode

/// What `quartet aside` needs of a node's data directory.
enum AsideAccess {
  static let engine = AsideEngine(
    list: { directory in
      try SetAsideFiles(in: directory).list().map {
        AsideEngine.History(
          id: $0.id, keyspace: $0.keyspace, from: $0.from, through: $0.through, keys: $0.keys, at: $0.at,
          export: $0.export)
      }
    },
    changes: { directory, id, body in try SetAsideFiles(in: directory).changes(of: id, body) },
    noteExport: { directory, id, text in try SetAsideFiles(in: directory).noteExport(of: id, text) },
    discard: { directory, id, text in try SetAsideFiles(in: directory).discard(id, text) })
}
