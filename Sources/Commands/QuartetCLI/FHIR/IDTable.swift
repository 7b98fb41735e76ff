import QuartetBase
import QuartetClient
import QuartetImport
import QuartetSystem

/// The file of `fhir import --id-table`, from which a supplier learns the stored ids of its history.
struct IDTable {
  private let file: OutputFile

  /// Opens the file before the import begins, so that a path that cannot be written wastes no run.
  init(at path: String) throws {
    // If the name is forgotten, the option takes the first input file, which the table must not replace.
    guard path.lowercased().hasSuffix(".csv") else {
      throw CommandFailure.usage("--id-table takes the name of a file that ends in .csv")
    }
    file = try OutputFile(path)
  }

  func write(idsOf importer: Importer) throws {
    try file.write(CSV.line(["source", "sent", "stored"]))
    try importer.forEachStoredID { try file.write(CSV.line([$0, $1, $2])) }
    try file.finish()
  }
}
