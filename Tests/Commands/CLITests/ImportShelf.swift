import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetClient
import QuartetSystem
import QuartetTestSupport
import QuartetTesting

@testable import QuartetCLI
@testable import QuartetImport

/// Four keyspaces in memory, and `system`.
struct Shelf {
  let nations: [MemoryKeyspace]
  let system = MemoryKeyspace("system")
  let store: EncounterStore<MemoryKeyspace>

  init() {
    let nations = Nation.allCases.map { MemoryKeyspace("\($0)") }
    self.nations = nations
    store = EncounterStore { nations[Int($0.rawValue) - 1] }
  }

  func importer(_ options: ImportOptions = ImportOptions()) -> Importer {
    Importer(
      encounters: store.context, system: system, options: options,
      agent: Agent(user: "tests", role: "import", organisation: "", software: "tests 1"), clock: { Self.now })
  }

  private static let now: Instant = {
    guard let now = Instant("2026-01-20T09:00:00Z") else { preconditionFailure("no such time") }
    return now
  }()

  @discardableResult
  func take(_ paths: String..., options: ImportOptions = ImportOptions()) async throws -> ImportReport {
    var importer = importer(options)
    try await importer.run(paths.map { ImportFile($0) })
    return importer.report
  }

  /// What ``export(_:)`` writes, without the version, time and nation that it adds.
  func exported(_ selection: Exporter<MemoryKeyspace>.Selection = .init()) async throws -> [String] {
    try await export(selection).map { try JSONValue(parsing: Array($0.utf8)).withoutExportMeta.text() }.sorted()
  }

  /// Everything that an export of all nations writes, in order.
  func export(_ selection: Exporter<MemoryKeyspace>.Selection = .init()) async throws -> [String] {
    var lines: [String] = []
    for nation in nations {
      let exporter = Exporter<MemoryKeyspace>(
        selection: selection, timeout: .seconds(60),
        write: { lines.append(String(decoding: $0.dropLast(), as: UTF8.self)) }, onProgress: { _ in })
      _ = try await exporter.export(nation, asOf: .zero)
    }
    return lines.sorted()
  }

  var rows: [[KeyValue]] { nations.map(\.rows) }
}

extension TemporaryDirectory {
  func file(_ name: String, _ text: String) throws -> String {
    try LocalFiles.replace("\(path)/\(name)", with: Array(text.utf8))
    return "\(path)/\(name)"
  }
}
