package import QuartetBase

/// The name of a backup series: one writer's full copy of a keyspace, and the incremental files that follow it.
///
/// ```
/// REPO/CLUSTER/england/wales-1.4f1c2a9b.0002/0007/0007041.412345-412388.rows
/// REPO/CLUSTER/marks/wales-1.4f1c2a9b/2026-12-21/02-31-07.250.mark
/// REPO/CLUSTER/proofs/2026-12-21/04-00-12.007.mark
/// ```
/// A writer is identified by its node's name and a prefix of its data directory's id. Every attempt to write a file
/// uses a new file number.
package struct SeriesName: Hashable, Comparable, Sendable, CustomStringConvertible {
  private static let storeDigits = 8
  private static let seriesDigits = 4
  private static let folderDigits = 4
  private static let fileDigits = 7
  private static let filesPerFolder = 1_000

  package let writer: String
  package let number: Int

  package init(writer: String, number: Int) {
    self.writer = writer
    self.number = number
  }

  package init?(_ text: String) {
    guard let dot = text.lastIndex(of: ".") else { return nil }
    guard let number = UInt32(text[dot...].dropFirst()) else { return nil }
    self.init(writer: String(text[..<dot]), number: Int(number))

    // Accept only the canonical zero-padded form, because the directory's path is later rebuilt from `description`.
    guard description == text else { return nil }
  }

  package static func writer(_ node: String, store: Identifier) -> String {
    "\(node).\(store.hex.prefix(storeDigits))"
  }

  package var node: String { String(writer.prefix { $0 != "." }) }
  package var description: String { "\(writer).\(padded(Int64(number), Self.seriesDigits))" }

  package static func < (left: Self, right: Self) -> Bool {
    (left.writer, left.number) < (right.writer, right.number)
  }

  /// Returns the path of a row file within the directory of its series.
  static func path(ofFile number: Int, after: Revision, through: Revision) -> String {
    let folder = padded(Int64(number / filesPerFolder), folderDigits)
    let file = padded(Int64(number), fileDigits)
    return "\(folder)/\(file).\(after)-\(through).rows"
  }

  static func number(ofFile path: String) -> Int? {
    guard let name = path.split(separator: "/").last else { return nil }
    guard let number = UInt32(name.prefix { $0 != "." }) else { return nil }
    return Int(number)
  }
}
