import QuartetBase
public import QuartetJSON

/// FHIR R4 resources as the operations see them: the JSON itself, with readings of the members that matter here. What a
/// reading does not know stays as it came, down to the text of numbers.
public enum R4 {}

/// A reading of one type of resource.
public protocol R4Resource: Hashable, Sendable, Codable {
  /// For example `Encounter`.
  static var type: String { get }
  /// The whole resource.
  var json: JSONValue { get set }
  /// Takes `json` as it is; nil when its `resourceType` is another.
  init?(json: JSONValue)
}

extension R4Resource {
  /// What the resource calls itself; nil before it has an id, or when that is none by FHIR.
  public var id: ResourceID? { json["id"]?.string.flatMap { ResourceID($0) } }

  public init(from decoder: any Decoder) throws {
    self = try decoder.parse("a resource of type \(Self.type)") { (json: JSONValue) in Self(json: json) }
  }

  public func encode(to encoder: any Encoder) throws { try json.encode(to: encoder) }

  /// The id of what a member refers to, if that is a resource of `type` in this store.
  func referenced(_ member: String, _ type: String) -> ResourceID? { json[member]?.referenced(type) }
}

extension JSONValue {
  /// `{"resourceType": type}`, to be filled.
  static func resource(_ type: String) -> JSONValue { ["resourceType": .string(type)] }

  var resourceType: String? { self["resourceType"]?.string }

  // MARK: References

  static func reference(_ type: String, _ id: ResourceID) -> JSONValue { ["reference": .string("\(type)/\(id)")] }

  /// A reference to an organisation by its ODS code: it stands outside the store.
  static func organisation(_ code: String) -> JSONValue {
    ["identifier": .identifier(Vocabulary.odsCode, code)]
  }

  /// Of a Reference: the id, if it is relative and of `type`.
  package func referenced(_ type: String) -> ResourceID? {
    guard let text = self["reference"]?.string, let reference = LocalReference(text), reference.type == type else {
      return nil
    }
    return reference.id
  }

  /// Of a resource: the text of the reference that says whose it is; nil where there is none.
  package var patientReferred: String? {
    for name in PatientReference.members {
      if let text = self[name]?["reference"]?.string { return text }
    }
    return nil
  }

  /// Of a Reference to an organisation: its ODS code.
  package var organisationCode: String? {
    guard isSameSystem(self["identifier"]?["system"]?.string, Vocabulary.odsCode) else { return nil }
    return self["identifier"]?["value"]?.string.map { codeText($0) }
  }

  /// Whether it has the ODS code in the form that older programs read.
  var hasPlainOrganisationCode: Bool {
    self["identifier"]?["system"]?.string == Vocabulary.odsCode
      && self["identifier"]?["value"]?.string == organisationCode
  }

  // MARK: Identifiers and codes

  static func identifier(_ system: String, _ value: String) -> JSONValue {
    ["system": .string(system), "value": .string(value)]
  }

  /// The value of the first identifier of `system` in this list of identifiers.
  func identifierValue(_ system: String) -> String? {
    array?.first { isSameSystem($0["system"]?.string, system) }?["value"]?.string
  }

  static func coding(_ system: String, _ code: String, _ display: String? = nil) -> JSONValue {
    .object(present: ["system": .string(system), "code": .string(code), "display": display.map { .string($0) }])
  }

  static func concept(_ system: String, _ code: String, _ display: String? = nil) -> JSONValue {
    ["coding": [.coding(system, code, display)]]
  }

  /// Of a CodeableConcept: its code in `system`.
  func code(in system: String) -> String? {
    self["coding"]?.array?.first { $0["system"]?.string == system }?["code"]?.string
  }

  // MARK: Extensions

  /// The first extension of this URL.
  func `extension`(_ url: String) -> JSONValue? {
    self["extension"]?.array?.first { $0["url"]?.string == url }
  }

  /// Puts an extension with this value (`valueCode` and the like) in the place of those of the same URL; nil takes them
  /// out.
  mutating func setExtension(_ url: String, _ member: String, _ value: JSONValue?) {
    var list = (self["extension"]?.array ?? []).filter { $0["url"]?.string != url }
    if let value {
      list.append(.object([JSONMember("url", .string(url)), JSONMember(member, value)]))
    }
    setMember("extension", to: list.isEmpty ? nil : .array(list))
  }

  // MARK: Times

  static func instant(_ instant: Instant) -> JSONValue { .string(instant.description) }
  var instant: Instant? { string.flatMap { Instant($0) } }
}

/// A reference to a resource of this store, `Type/id` or `Type/id/_history/version`.
package struct LocalReference: Hashable {
  package var type: String
  package var id: ResourceID

  /// Nil for what points elsewhere: an absolute URL, a contained resource, `urn:uuid:`.
  package init?(_ text: String) {
    var text = text
    let parts = text.withUTF8 { bytes -> (type: String, id: String)? in
      let slash: UInt8 = UInt8(ascii: "/")
      guard let initial = bytes.first, (0x41...0x5A).contains(initial), let typeEnd = bytes.firstIndex(of: slash) else {
        return nil
      }
      let idEnd: Int = bytes[(typeEnd + 1)...].firstIndex(of: slash) ?? bytes.count
      let rest = bytes[idEnd...]
      guard rest.isEmpty || (rest.starts(with: "/_history/".utf8) && rest.count { $0 == slash } == 2) else { return nil }
      return (bytes.text(in: 0..<typeEnd), bytes.text(in: typeEnd + 1..<idEnd))
    }
    guard let parts, let type = keyPart(parts.type), let id = ResourceID(parts.id) else { return nil }
    self.type = type
    self.id = id
  }

  /// Staff, organisations, devices and the like are kept by other systems, and no desk could store them here first.
  /// A medicine must exist all the same, because nobody could dispense an item without it.
  var mustExist: Bool { id.isMadeHere || SaveResources.requiredTargets.contains(type) }
}

/// A code of some system, as the caller chooses it.
public struct Coding: Hashable, Sendable, Codable {
  public var system: String
  public var code: String
  public var display: String?
  public init(system: String, code: String, display: String? = nil) {
    self.system = system
    self.code = code
    self.display = display
  }

  /// Without the blanks around the system and the code, which R4 does not allow.
  var json: JSONValue {
    func trimmed(_ text: String) -> String { text.split(whereSeparator: \.isWhitespace).joined(separator: " ") }
    return .coding(trimmed(system), trimmed(code), display)
  }

  var concept: JSONValue { ["coding": [json]] }
}

/// JSON is encoded as one string, because other encoders would not keep the order of members or the digits of numbers.
extension JSONValue: Codable {
  public init(from decoder: any Decoder) throws {
    self = try decoder.parse("JSON") { (text: String) in try? JSONValue(parsing: text) }
  }

  public func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    try container.encode(text())
  }
}
