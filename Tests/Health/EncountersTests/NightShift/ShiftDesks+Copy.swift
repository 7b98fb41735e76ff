import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetImport
import QuartetTesting

extension ShiftDesks {
  /// Exports this cluster, and returns a new cluster that has imported the result.
  func exportedAndImported() async throws -> ShiftDesks {
    var bytes: [UInt8] = []
    var exporter = Exporter<MemoryKeyspace>(selection: .init(), timeout: NightShift.patience, write: { bytes += $0 })
    exporter.otherKeyspace = { ward.keyspace($0) }
    for nation in Self.nations { _ = try await exporter.export(ward.keyspace(nation), asOf: .zero) }

    let fresh = ShiftDesks()
    var importer = Importer(
      encounters: fresh.ward.store.context, system: MemoryKeyspace("system"), options: ImportOptions(),
      agent: Ward.agent,
      clock: { Ward.now })
    try await importer.run([ExportFile(bytes)])
    guard importer.report.isAllIn else {
      throw Unexpected("the import refused \(importer.report.refusals.flatMap(\.lines))")
    }
    return fresh
  }
}

private final class ExportFile: ImportInput, ImportStream {
  let name = "shift.ndjson"
  let isOfLines = true
  private var unread: [UInt8]?

  init(_ bytes: [UInt8]?) { unread = bytes }

  func open() throws(ImportError) -> any ImportStream { ExportFile(unread) }

  func next() throws(ImportError) -> [UInt8]? {
    defer { unread = nil }
    return unread
  }
}
