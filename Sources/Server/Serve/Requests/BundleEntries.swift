import QuartetHTTP
import QuartetJSON

extension RequestContext {
  /// A URL in a body gets the limit that the HTTP layer sets for a request line.
  static let urlBytesMax: Int = HTTPLimits().requestLineBytesMax

  private static let entriesMax: Int = 64
  private static let entryLimits: [(path: [String], bytesMax: Int)] = [
    (["fullUrl"], 512), (["request", "method"], 32), (["request", "url"], urlBytesMax),
    (["request", "ifNoneExist"], urlBytesMax), (["request", "ifMatch"], 512), (["request", "ifNoneMatch"], 512),
  ]

  /// Returns the entries of a batch or transaction. They bypass the HTTP layer, so their limits are checked here.
  static func entries(of bundle: JSONValue) throws(Problem) -> [JSONValue] {
    guard let entries = (bundle["entry"] ?? []).array else { throw .invalid("Bundle.entry", "'entry' must be a list") }
    guard entries.count <= entriesMax else {
      throw .tooMuch("a bundle may have \(entriesMax) entries at most: divide it, or use 'quartet fhir import'")
    }
    for (index, entry) in entries.enumerated() {
      for (path, bytesMax) in entryLimits {
        let field: JSONValue? = path.reduce(Optional(entry)) { $0?[$1] }
        guard let text = field?.string, text.utf8.count > bytesMax else { continue }
        let name: String = "Bundle.entry[\(index)].\(path.joined(separator: "."))"
        throw Problem(.unprocessableContent, "too-much", "'\(name)' must be at most \(bytesMax) bytes", at: name)
      }
    }
    return entries
  }
}
