import QuartetFHIR
import QuartetJSON

/// The current version of a resource, as the checker's rules see it.
///
/// Each part is derived when it is first used. A resource is fetched again for each of its index rows, and those need
/// only ``entries``.
final class ParsedResource {
  /// What only the check of the resource's own row needs.
  struct Content {
    let references: [LocalReference]
    /// The reason why the resource is missing from the list or queue where it belongs, if it is.
    let gap: ListingGap?
    let isValid: Bool
  }

  private let name: ResourceName
  let bytes: [UInt8]
  private let index: IndexEntries
  private var keptJSON: JSONValue?

  private(set) lazy var facts: CheckedFields = CheckedFields(name.type, bytes, json)
  private(set) lazy var entries: [IndexEntry] = index.of(name.type, name.id, json)
  private(set) lazy var content: Content = { json in
    Content(references: json.localReferences, gap: ListingGap(ofStored: json), isValid: json.validationReport.isValid)
  }(json)

  /// Returns nil unless the bytes are JSON with this type and id.
  init?(_ name: ResourceName, _ bytes: [UInt8], _ index: IndexEntries) {
    guard let json = try? JSONValue(parsing: bytes), json.resourceType == name.type, json["id"]?.string == name.id.text
    else { return nil }
    self.name = name
    self.bytes = bytes
    self.index = index
    keptJSON = json
  }

  func dropJSON() { keptJSON = nil }

  private var json: JSONValue {
    guard let json = keptJSON ?? (try? JSONValue(parsing: bytes)) else { preconditionFailure("it was parsed before") }
    return json
  }
}
