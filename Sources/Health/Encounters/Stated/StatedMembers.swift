import QuartetBase
import QuartetJSON

// An operation may fill in fields that the caller omitted, but never silently overwrites a value that the caller
// supplied. In this file, "stated" means supplied by the caller.

extension JSONValue {
  /// Limits the work of comparing arrays, where each changed element is compared with all others. An array with more
  /// changed elements than this counts as replaced.
  private static let changedElementsMax: Int = 32

  /// Returns true if this value contains everything in `stated`, ignoring the order of fields and array elements.
  /// Returns false if more than `changedElementsMax` elements of an array have no exact match.
  func covers(_ stated: JSONValue) -> Bool {
    if self == stated { return true }
    switch stated {
    case .array(let elements):
      let own = array ?? []
      let exact = Set(own)
      let changed = elements.filter { !exact.contains($0) }
      return changed.count <= Self.changedElementsMax && changed.allSatisfy { one in own.contains { $0.covers(one) } }
    case .object(let members): return members.allSatisfy { self[$0.name]?.covers($0.value) ?? false }
    case .null, .bool, .number, .string: return false
    }
  }

  /// Returns the paths of the fields of `stated` that are missing or different in this value.
  fileprivate func replacedMembers(of stated: JSONValue, at path: String) -> [String] {
    guard !covers(stated) else { return [] }
    // A field name that does not look like a FHIR name could be patient data, so the code below reports its parent's
    // path instead.
    guard members != nil, let statedMembers = stated.members else { return [path] }
    return statedMembers.flatMap { member -> [String] in
      let isPlainName =
        member.name.utf8.count <= 40 && member.name.allSatisfy { $0.isASCII && ($0.isLetter || $0 == "_") }
      let memberPath = isPlainName ? "\(path).\(member.name)" : path
      guard let own = self[member.name] else { return [memberPath] }
      return own.replacedMembers(of: member.value, at: memberPath)
    }
  }

  /// Returns this Reference with descriptive fields, such as `display`, added from the caller's Reference `stated`.
  /// Adds nothing if `stated` has its own `reference` or `identifier`, because its fields may then describe something
  /// else.
  func keepingWords(of stated: JSONValue?) -> JSONValue {
    guard let stated, stated["reference"] == nil, stated["identifier"] == nil else { return self }
    return stated.completed(by: self)
  }

  /// Combines this caller-supplied Reference with `own`, the Reference that the operation would store by itself. The
  /// result takes `reference` from `own`, along with any fields that the caller omitted.
  func completed(by own: JSONValue) -> JSONValue {
    var completed = self
    guard completed.setMember("reference", to: nil), !completed.localReferences.contains(where: \.mustExist) else {
      // Discard the caller's Reference if it has nested references, because their targets have not been checked to
      // exist.
      return own
    }
    completed = self
    for member in own.members ?? [] where member.name == "reference" || self[member.name] == nil {
      completed.setMember(member.name, to: member.value)
    }
    return completed
  }

  /// Sets a field unless it already has a value.
  mutating func fillMember(_ name: String, with value: JSONValue) {
    if self[name] == nil { setMember(name, to: value) }
  }

  /// Returns true if `others` has identifiers of this Identifier's system, but none with its value.
  func contradicts(identifiers others: [JSONValue]) -> Bool {
    guard let system = self["system"]?.string, let value = self["value"]?.string else { return false }
    let values = others.filter { isSameSystem($0["system"]?.string, system) }.compactMap { $0["value"]?.string }
    return !values.isEmpty && !values.map(codeText).contains(codeText(value))
  }
}

/// The resource that a caller-supplied Reference points to.
struct ReferenceTarget {
  let type: String
  let id: ResourceID
  /// True if the reference has the form `Type/id`. False for any other form, such as the URL of a Quartet server or of
  /// another system.
  let isRelative: Bool

  /// Returns nil unless the reference's path ends with a type and an id.
  ///
  /// - Parameter expected: the resource type to assume if the reference is a bare id.
  init?(_ reference: JSONValue, expected: String? = nil) {
    guard let text = reference["reference"]?.string else { return nil }
    var parts = text.prefix { $0 != "?" && $0 != "#" }.filter { !$0.isWhitespace }.split(separator: "/")
    if parts.count == 1, let expected, !text.contains("?") { parts.insert(expected[...], at: 0) }
    let isVersioned = parts.dropLast().last == "_history"
    guard let target = LocalReference(parts.suffix(isVersioned ? 4 : 2).joined(separator: "/")) else { return nil }
    type = target.type
    id = target.id
    isRelative = LocalReference(text) != nil
  }
}

extension DecisionView {
  /// The maximum number of overwritten fields to warn about for one resource.
  private static let replacedMax: Int = 16
  /// The tolerated clock skew. Clocks that are synchronised over the network differ by less.
  static let clockSlackSeconds: Int64 = 60

  /// Adds a warning for each field of the caller's resource that was dropped or overwritten in the stored resource.
  mutating func warnOfReplaced(in stated: JSONValue, by stored: JSONValue, at path: String, of made: VersionedID) {
    var stored = stored
    stored.setMember("id", to: .string(made.id.text))
    for member in stored.replacedMembers(of: stated, at: path).prefix(Self.replacedMax) {
      warnings.append(.replaced(member, of: made.reference))
    }
  }

  /// Returns the encounter Reference to store in a resource. Refuses a caller-supplied Reference to a different
  /// encounter.
  func encounter(stated: JSONValue?, is id: ResourceID, _ encounter: R4.Encounter, at path: String)
    throws(DecisionStop) -> JSONValue
  {
    let own = JSONValue.reference(R4.Encounter.type, id)
    guard let stated else { return own }
    let target = ReferenceTarget(stated, expected: R4.Encounter.type)
    let isOtherTarget = target != nil && (target?.type != R4.Encounter.type || target?.id != id)
    let isOtherIdentifier = stated["identifier"]?.contradicts(identifiers: encounter.json["identifier"]?.array ?? [])
    guard !isOtherTarget, isOtherIdentifier != true else {
      throw .refused(.contradicting(path, "does not match the encounter in the request"))
    }
    guard target?.isRelative == true, let reference = stated["reference"] else { return stated.completed(by: own) }
    return stated.completed(by: ["reference": reference])
  }

  /// Returns the resource with its `subject` and `encounter` set to match this encounter. Refuses a resource that
  /// refers to a different patient or encounter.
  mutating func filing(_ resource: JSONValue, under encounter: Loaded<R4.Encounter>, at path: String)
    throws(DecisionStop) -> JSONValue
  {
    var filed = resource
    if let patient = encounter.resource.json["subject"] {
      let subject = try self.patient(stated: resource["subject"], in: resource, is: patient, at: "\(path).subject")
      filed.setMember("subject", to: subject)
    }
    let reference = try self.encounter(
      stated: resource["encounter"], is: encounter.id, encounter.resource, at: "\(path).encounter")
    filed.setMember("encounter", to: reference)
    return filed
  }
}

extension EncounterWarning {
  static func replaced(_ member: String, of resource: String) -> EncounterWarning {
    EncounterWarning(
      .replaced,
      "'\(member)' was not stored as submitted, because the operation sets this field: check the stored value",
      about: [resource])
  }
}

extension EncounterError {
  /// The error for a field of the caller's resource that contradicts the request.
  static func contradicting(_ path: String, _ what: String) -> EncounterError {
    .invalid(path, "'\(path)' \(what): correct either that field or the request")
  }

  /// The error for a prescription item or booking with a field which says that it must not be carried out.
  static func forbidding(_ path: String) -> EncounterError {
    .invalid(path, "'\(path)' says that the order must not be carried out: remove that field if the order is intended")
  }
}
