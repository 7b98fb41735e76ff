import QuartetEncounters
import QuartetFHIR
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
  func entries(of bundle: JSONValue) throws(Problem) -> [JSONValue] {
    guard let entries = (bundle["entry"] ?? []).array else { throw .invalid("Bundle.entry", "'entry' must be a list") }
    // Such a Bundle would be answered as done, although its resources stand in a misspelt field.
    let hasUnknownField: Bool = (bundle.members ?? []).contains {
      $0.value.array != nil && !ResourceValidator.defines($0.name, in: "Bundle")
    }
    guard !entries.isEmpty || !hasUnknownField else {
      throw .invalid("Bundle.entry", "the Bundle has no 'entry', but an unknown field: check its spelling")
    }
    guard entries.count <= Self.entriesMax else {
      throw .tooMuch("a bundle may have \(Self.entriesMax) entries at most. \(advice(onOversized: entries))")
    }
    for (index, entry) in entries.enumerated() {
      for (path, bytesMax) in Self.entryLimits {
        let field: JSONValue? = path.reduce(Optional(entry)) { $0?[$1] }
        guard let text = field?.string, text.utf8.count > bytesMax else { continue }
        let name: String = "Bundle.entry[\(index)].\(path.joined(separator: "."))"
        throw Problem(.unprocessableContent, "too-much", "'\(name)' must be at most \(bytesMax) bytes", at: name)
      }
    }
    return entries
  }

  /// Says how to store the entries of a bundle that exceeds a limit. The entries of a batch cannot refer to each other
  /// by `fullUrl`, so a batch is recommended as it is only if they use ids that the server will know.
  func advice(onOversized entries: [JSONValue]) -> String {
    let localNames: Set<String> = Set(
      entries.flatMap { entry -> [String] in
        let name: String =
          "\(entry["resource"]?["resourceType"]?.string ?? "")/\(entry["resource"]?["id"]?.string ?? "")"
        let isOwnID: Bool = entry["request"]?["url"]?.string?.hasSuffix(name) == true
        return [entry["fullUrl"]?.string, name].compactMap(\.self).filter { !isOwnID || $0 != name }
      })
    let needsIDs: Bool = entries.contains { $0.references.contains(where: localNames.contains) }
    let batch: String =
      "Nothing was stored. "
      + (needsIDs ? "Make the entries PUTs that refer to each other as TYPE/ID, and send them" : "Send the entries")
      + " as a batch, which is not atomic: \(Self.entriesMax) at a time, and each after those that it refers to"
    let isImportable: Bool = entries.allSatisfy { entry in
      entry["resource"] != nil && ResourceID(entry["resource"]?["id"]?.string ?? "")?.isMadeHere != true
        && ["ifMatch", "ifNoneMatch"].allSatisfy { entry["request"]?[$0] == nil }
    }
    guard isImportable else { return batch }
    return batch + ". Or have an administrator run 'quartet fhir import FILE --as \(sender.caller) --replace'"
  }
}
