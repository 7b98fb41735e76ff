import QuartetBase
import QuartetJSON

// An operation may fill in what a caller left out. It never replaces in silence what the caller stated.

extension JSONValue {
  /// Each changed element of a list is compared with all others. A list with more counts as replaced.
  private static let changedElementsMax: Int = 32

  /// Whether this value says everything that `stated` says. The order of members and elements does not count.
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

  /// Returns the paths of the members of `stated` that this value lacks, or in which it differs.
  fileprivate func replacedMembers(of stated: JSONValue, at path: String) -> [String] {
    guard !covers(stated) else { return [] }
    // A name that FHIR could not have may be a patient's data, so it stays out of the warning.
    guard members != nil, let statedMembers = stated.members else { return [path] }
    return statedMembers.flatMap { member -> [String] in
      let isPlainName =
        member.name.utf8.count <= 40 && member.name.allSatisfy { $0.isASCII && ($0.isLetter || $0 == "_") }
      let memberPath = isPlainName ? "\(path).\(member.name)" : path
      guard let own = self[member.name] else { return [memberPath] }
      return own.replacedMembers(of: member.value, at: memberPath)
    }
  }

  /// Returns this Reference with the caller's words, such as its `display`. A stated Reference that has a target of its
  /// own is left out whole, because its words describe that target.
  func keepingWords(of stated: JSONValue?) -> JSONValue {
    guard let stated, stated["reference"] == nil, stated["identifier"] == nil else { return self }
    return stated.completed(by: self)
  }

  /// Returns this stated Reference with the target of `own`.
  func completed(by own: JSONValue) -> JSONValue {
    var completed = self
    guard completed.setMember("reference", to: nil), !completed.localReferences.contains(where: \.mustExist) else {
      // Nobody has checked that the resources exist which it names beside its target.
      return own
    }
    completed = self
    for member in own.members ?? [] where member.name == "reference" || self[member.name] == nil {
      completed.setMember(member.name, to: member.value)
    }
    return completed
  }

  /// Sets a member unless the caller has stated it.
  mutating func fillMember(_ name: String, with value: JSONValue) {
    if self[name] == nil { setMember(name, to: value) }
  }

  /// Whether this Identifier has a system that `others` know, and a value that they do not.
  func contradicts(identifiers others: [JSONValue]) -> Bool {
    guard let system = self["system"]?.string, let value = self["value"]?.string else { return false }
    let values = others.filter { isSameSystem($0["system"]?.string, system) }.compactMap { $0["value"]?.string }
    return !values.isEmpty && !values.map(codeText).contains(codeText(value))
  }
}

/// The resource at which a stated Reference points.
struct StatedTarget {
  let type: String
  let id: ResourceID
  /// False for any other form than `Type/id`, such as an address of a server of this store or of another system.
  let isRelative: Bool

  /// Returns nil unless the reference's path ends with a type and an id.
  ///
  /// - Parameter expected: the type of a reference that is an id alone.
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
  /// A warning names this many members of one resource.
  private static let replacedMax: Int = 16
  /// Clocks that the network sets are less far apart.
  static let clockSlackSeconds: Int64 = 60

  /// Warns of each member of a caller's resource that the stored resource does not have as it was stated.
  mutating func warnOfReplaced(in stated: JSONValue, by stored: JSONValue, at path: String, of made: VersionedID) {
    var stored = stored
    stored.setMember("id", to: .string(made.id.text))
    for member in stored.replacedMembers(of: stated, at: path).prefix(Self.replacedMax) {
      warnings.append(.replaced(member, of: made.reference))
    }
  }

  /// Returns the stated time of an event, or else the request's. Lists are ordered by these times, so a stated one
  /// counts only if it lies in the day before the request.
  func time(stated: JSONValue?) -> JSONValue {
    let time = PartialDateTime(stated?.string)
    guard let stated, let earliest = time.earliest, let latest = time.latest else { return .instant(at) }
    let isPlausible = latest >= at.adding(seconds: -86_400) && earliest <= at.adding(seconds: Self.clockSlackSeconds)
    return isPlausible ? stated : .instant(at)
  }

  /// Returns what is stored as a resource's encounter. It refuses a stated Reference to another one.
  func encounter(stated: JSONValue?, is id: ResourceID, _ encounter: R4.Encounter, at path: String)
    throws(DecisionStop) -> JSONValue
  {
    let own = JSONValue.reference(R4.Encounter.type, id)
    guard let stated else { return own }
    let target = StatedTarget(stated, expected: R4.Encounter.type)
    let isOtherTarget = target != nil && (target?.type != R4.Encounter.type || target?.id != id)
    let isOtherIdentifier = stated["identifier"]?.contradicts(identifiers: encounter.json["identifier"]?.array ?? [])
    guard !isOtherTarget, isOtherIdentifier != true else {
      throw .refused(.contradicting(path, "names another encounter than the request does"))
    }
    guard target?.isRelative == true, let reference = stated["reference"] else { return stated.completed(by: own) }
    return stated.completed(by: ["reference": reference])
  }

  /// Returns a resource with the patient and the encounter for which an operation stores it. It refuses others.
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
      .replaced, "'\(member)' was not stored as it was given, because the operation sets it: check what is stored",
      about: [resource])
  }
}

extension EncounterError {
  /// A member of a caller's resource contradicts the request.
  static func contradicting(_ path: String, _ what: String) -> EncounterError {
    .invalid(path, "'\(path)' \(what): correct the one that is wrong")
  }

  /// An order says in its own words that it must not be carried out.
  static func forbidding(_ path: String) -> EncounterError {
    .invalid(path, "'\(path)' says that this must not be carried out: leave it out if the order is meant")
  }
}
