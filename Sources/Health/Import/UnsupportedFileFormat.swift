import QuartetBase

/// Recognises files that are not FHIR in JSON by their first bytes, so that they get one message instead of one for
/// each line.
enum UnsupportedFileFormat {
  /// - Parameter lines: the first lines that are not blank.
  /// - Returns: why the file is rejected, or nil if it can be read. A single bad line does not reject the whole file.
  static func reason(_ lines: [[UInt8]]) -> String? {
    guard let first = lines.first, let start = first.first(where: { $0 > 0x20 }) else { return nil }
    for (mark, name, advice) in packed where first.starts(with: mark) {
      return "this is \(name): \(advice)"
    }
    // In UTF-16, one of the first four bytes is zero, with or without a byte order mark.
    if first.prefix(4).contains(0) { return "\(TypedText.NotUTF8())" }
    let begins = lines.map { line in line.first { $0 > 0x20 } }
    if begins.contains(UInt8(ascii: "{")) && start != UInt8(ascii: "<") && start != UInt8(ascii: "[") { return nil }
    switch start {
    case UInt8(ascii: "<"):
      return "this is XML: only FHIR JSON can be imported; ask for application/fhir+json, or convert it"
    case UInt8(ascii: "["):
      // A complete array on the first line, followed by more lines, is just one bad NDJSON line. Keep reading the file.
      guard lines.count == 1 || first.last(where: { $0 > 0x20 }) != UInt8(ascii: "]") else { return nil }
      return
        "this is a JSON array: put one resource on each line, or wrap the resources in a Bundle of type collection"
    case UInt8(ascii: "{"): return nil
    default: break
    }
    if [",", ";", "\t", "|"].contains(where: { (mark: Unicode.Scalar) in first.contains(UInt8(ascii: mark)) }) {
      return "this is a table (CSV), not FHIR: convert each row to a resource, such as a Patient, one on each line"
    }
    return "this is not JSON: the file must contain a resource, a Bundle, or one resource on each line"
  }

  private static let packed: [(mark: [UInt8], name: String, advice: String)] = [
    (
      Array("PK\u{3}\u{4}".utf8), "a ZIP archive or a workbook", "unpack it, or export it as FHIR, and import the files"
    ),
    (Array("BZh".utf8), "a file compressed with bzip2", "decompress it first, or use gzip"),
    ([0xFD, 0x37, 0x7A, 0x58, 0x5A], "a file compressed with xz", "decompress it first, or use gzip"),
    ([0x28, 0xB5, 0x2F, 0xFD], "a file compressed with zstd", "decompress it first, or use gzip"),
    (Array("%PDF".utf8), "a PDF", "only FHIR JSON can be imported"),
  ]
}
