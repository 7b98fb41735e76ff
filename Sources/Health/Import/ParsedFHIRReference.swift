import QuartetEncounters
import QuartetFHIR
import QuartetHTTP

/// A parsed FHIR R4 reference (hl7.org/fhir/R4/references.html).
package enum ParsedFHIRReference: Hashable {
  /// `#id`: a contained resource.
  case contained
  /// `Patient/1`, also with `/_history/2`.
  case relative(type: String, id: String)
  /// A reference with a server's base URL: `https://example.org/fhir/Patient/1`.
  case absolute(base: String, type: String, id: String)
  /// `Patient?identifier=…`
  case conditional(type: String, query: String)
  /// `urn:uuid:` or `urn:oid:`, the `fullUrl` of a bundle's entry.
  case urn
  /// Any other URL.
  case elsewhere

  package init(_ text: String) {
    if text.hasPrefix("#") {
      self = .contained
    } else if text.hasPrefix("urn:") {
      self = .urn
    } else if let mark = text.utf8.firstIndex(of: UInt8(ascii: "?")), Self.isType(text[..<mark]) {
      self = .conditional(type: String(text[..<mark]), query: String(text[text.index(after: mark)...]))
    } else if let local = LocalReference(text), Self.types.contains(local.type) {
      self = .relative(type: local.type, id: local.id.text)
    } else {
      let parts = Self.withoutVersion(text).split(separator: "/", omittingEmptySubsequences: false)
      guard parts.count >= 2, Self.isType(parts[parts.count - 2]), ResourceID(String(parts[parts.count - 1])) != nil
      else {
        self = .elsewhere
        return
      }
      let (type, id) = (String(parts[parts.count - 2]), String(parts[parts.count - 1]))
      if parts.count == 2 {
        self = .relative(type: type, id: id)
      } else if text.hasPrefix("http://") || text.hasPrefix("https://") {
        self = .absolute(base: parts.dropLast(2).joined(separator: "/"), type: type, id: id)
      } else {
        self = .elsewhere
      }
    }
  }

  /// Removes `/_history/N` from a reference, because the cluster numbers versions itself.
  static func withoutVersion(_ text: String) -> Substring {
    // The search for a text is slow, and most references have no underscore.
    guard text.utf8.contains(UInt8(ascii: "_")), let version = text.firstRange(of: "/_history/") else {
      return text[...]
    }
    return text[..<version.lowerBound]
  }

  private static func isType(_ text: Substring) -> Bool { types.contains(String(text)) }
  private static let types = Set(ResourceValidator.resourceTypes)

  /// Parses a query of the form `identifier=SYSTEM|VALUE`. Returns nil for any other query.
  package static func identifier(of query: String) -> (system: String, value: String)? {
    guard query.hasPrefix("identifier="), !query.contains("&") else { return nil }
    let parts = plain(query.dropFirst(11)).split(separator: "|", maxSplits: 1, omittingEmptySubsequences: false)
    guard parts.count == 2, !parts[0].isEmpty, !parts[1].isEmpty else { return nil }
    return (String(parts[0]), String(parts[1]))
  }

  /// Returns the query of a condition that is given as `QUERY`, `TYPE?QUERY` or a full URL.
  package static func query(in condition: String) -> String {
    let start: Substring = condition.prefix { $0 != "?" }
    return start.contains("=") || start.count == condition.count
      ? condition : String(condition.dropFirst(start.count + 1))
  }

  /// Decodes percent-encoding. Text that is not validly encoded, such as `100%`, stands for itself.
  static func plain(_ text: some StringProtocol) -> String { PercentEncoding.decode(String(text)) ?? String(text) }
}
