package import QuartetJSON

/// Turns a resource into valid R4 without inventing or losing anything.
///
/// A code or a boolean whose meaning is evident, such as `Old` or `"true"`, is read as that. Any other faulty part
/// moves, as JSON text, into an extension of the element that held it, and a faulty modifier takes that element with it.
/// A missing status becomes `unknown`, and any other required element gets a data-absent reason. Empty values are
/// dropped, because they say nothing.
package struct ResourceRepair {
  /// A change that the resource's author should know of. The path holds no value of the resource.
  package enum Change: Hashable, Sendable {
    case moved(path: String)
    case markedAbsent(path: String)
  }

  /// It is outside the URLs that Quartet reserves, so that callers can remove the extension or send it back.
  package static let extensionURL: String = "https://quartet.example/fhir/StructureDefinition/invalid-part"

  /// Defaults for required codes whose value set has no `unknown`.
  private static let defaultCodes: [String: String] = [
    "QuestionnaireResponse.status": "in-progress", "CarePlan.intent": "plan",
  ]
  private static let expiringTypes: Set<String> = ["Identifier", "HumanName", "Address", "ContactPoint"]
  /// The fields without which their element would mean something else.
  private static let modifiers: Set<String> = ["use", "comparator", "modifierExtension", "doNotPerform"]
  private static let absence: JSONValue = [
    "extension": [["url": "http://hl7.org/fhir/StructureDefinition/data-absent-reason", "valueCode": "unknown"]]
  ]

  /// What stays of a value, and what its parent must move. Both are nil for an empty value, and both are set for a list
  /// with some faulty elements.
  private struct Repaired {
    var kept: JSONValue?
    var faulty: JSONValue?
    var changes: [Change] = []

    static func moving(_ value: JSONValue, at path: String) -> Repaired {
      Repaired(faulty: value, changes: [.moved(path: path)])
    }
  }

  package let resource: JSONValue
  package let changes: [Change]

  /// Leaves a resource as it is if R4 does not have its type.
  package init(_ json: JSONValue) {
    let repaired: Repaired = Self.repair(json, as: .resource, at: Walk.shown(json["resourceType"]?.string ?? ""))
    resource = repaired.kept ?? json
    changes = repaired.kept == Optional.none ? [] : repaired.changes
  }

  /// Returns the extension that keeps a faulty field as text.
  package static func invalidPart(_ field: JSONMember) -> JSONValue {
    ["url": .string(extensionURL), "valueString": .string(JSONValue.object([field]).text())]
  }

  // MARK: Values

  private static func repair(_ value: JSONValue, as content: Schema.Content, at path: String) -> Repaired {
    if value.isNull || value.string == "" || value.members?.isEmpty == true { return Repaired() }
    switch content {
    case .primitive(let primitive, let codes):
      if primitive.fault(of: value) == nil, codes?.set.contains(value.string ?? "") != false {
        return Repaired(kept: value)
      }
      let word: String = value.string?.lowercased().filter { !$0.isWhitespace } ?? ""
      if codes?.set.contains(word) == true { return Repaired(kept: .string(word)) }
      if let flag = Bool(word), primitive.fault(of: .bool(flag)) == nil { return Repaired(kept: .bool(flag)) }
      return .moving(value, at: path)
    case .object(let place): return repair(object: value, Schema.r4.shapes[place], at: path)
    case .resource:
      guard let place = Schema.r4.place(value["resourceType"]?.string ?? ""), case let shape = Schema.r4.shapes[place],
        shape.isResource, !shape.isAbstract
      else {
        let isValid: Bool = ResourceValidator(takesUnknownTypes: true).validate(value).isValid
        return isValid ? Repaired(kept: value) : .moving(value, at: path)
      }
      return repair(object: value, shape, at: path)
    }
  }

  private static func repair(list value: JSONValue, of content: Schema.Content, at path: String) -> Repaired {
    guard let elements = value.array else { return value.isNull ? Repaired() : .moving(value, at: path) }
    let parts: [Repaired] = elements.enumerated().map { repair($1, as: content, at: "\(path)[\($0)]") }
    let (kept, faulty): ([JSONValue], [JSONValue]) = (parts.compactMap(\.kept), parts.compactMap(\.faulty))
    return Repaired(
      kept: kept.isEmpty ? .none : .array(kept), faulty: faulty.isEmpty ? .none : .array(faulty),
      changes: parts.flatMap(\.changes))
  }

  /// Repairs a member, which may be the companion `_name` of a primitive.
  private static func repair(
    _ member: JSONMember, _ known: Schema.Member, in object: JSONValue, _ shape: Schema.Shape, at path: String
  ) -> Repaired {
    let name: String = String(member.name.trimmingPrefix("_"))
    let isList: Bool = shape.elements[known.element].isList
    guard case .primitive = known.content, object["_" + name] != nil, let element = Schema.r4.place("Element") else {
      guard name == member.name else { return .moving(member.value, at: path) }
      return isList
        ? repair(list: member.value, of: known.content, at: path) : repair(member.value, as: known.content, at: path)
    }
    guard isList else {
      return repair(member.value, as: name == member.name ? known.content : .object(element), at: path)
    }
    // The two lists match by position, so they stay or move together.
    let pair: [JSONMember] = (object.members ?? []).filter { $0.name == name || $0.name == "_" + name }
    return Walk.areValid(pair, in: shape) ? Repaired(kept: member.value) : .moving(member.value, at: path)
  }

  // MARK: Objects

  private static func repair(object value: JSONValue, _ shape: Schema.Shape, at path: String) -> Repaired {
    guard let members = value.members else { return .moving(value, at: path) }
    var kept: [JSONMember] = []
    var moved: [JSONValue] = []
    var changes: [Change] = []
    // The name under which each element is present. R4 allows only one type of a choice.
    var present: [Int: String] = [:]
    var hasFaultyModifier: Bool = false
    for member in members {
      let name: String = String(member.name.trimmingPrefix("_"))
      let memberPath: String = Walk.shown(member.name).isEmpty ? path : "\(path).\(member.name)"
      var part: Repaired = .moving(member.value, at: memberPath)
      if shape.isResource, member.name == "resourceType" {
        part = Repaired(kept: member.value)
      } else if let known = shape.members[name], [nil, name].contains(present[known.element]) {
        part = repair(member, known, in: value, shape, at: memberPath)
        if part.kept != Optional.none { present[known.element] = name }
      }
      if let value = part.kept { kept.append(JSONMember(member.name, value)) }
      if let value = part.faulty {
        moved.append(invalidPart(JSONMember(member.name, value)))
        if modifiers.contains(member.name), shape.members[member.name] != nil { hasFaultyModifier = true }
      }
      changes += part.changes
    }
    if kept.isEmpty, moved.isEmpty { return Repaired() }
    // Without the end of its period, a former number, name or address would pass for the current one.
    if expiringTypes.contains(shape.name), changes.contains(.moved(path: "\(path).period.end")) {
      return .moving(value, at: path)
    }

    if hasFaultyModifier {
      guard shape.isResource else { return .moving(value, at: path) }
      // A resource cannot move, so its status does, which leaves it in no list of open work.
      if let place = kept.firstIndex(where: { $0.name == "status" }), let known = shape.members["status"] {
        moved.append(invalidPart(kept.remove(at: place)))
        present[known.element] = nil
        changes.append(.moved(path: "\(path).status"))
      }
    }

    var object: JSONValue = .object(kept)
    append(moved, to: &object, shape)
    if shape.name == "Extension" {
      // An extension whose value was empty says nothing either.
      if object.members?.map(\.name) == ["url"], members.count > 1 { return Repaired() }
      let isValid: Bool = object["url"] != nil && Walk.hasValueOrExtensions(object.members ?? [])
      return isValid ? Repaired(kept: object, changes: changes) : .moving(value, at: path)
    }
    for (place, element) in shape.elements.enumerated() where element.isRequired && present[place] == nil {
      if let code = defaultCode(of: element, in: shape) {
        object.setMember(element.name, to: .string(code))
        continue
      }
      let absent: JSONMember = absentMember(place, in: shape)
      // Common clients cannot parse a required primitive that has only an extension, so its part moves if it can.
      // A part with a reference must stay, because it may say whose resource this is.
      if absent.name.hasPrefix("_"), !shape.isResource, !hasReference(object) { return .moving(value, at: path) }
      object.setMember(absent.name, to: absent.value)
      changes.append(.markedAbsent(path: "\(path).\(element.name)"))
    }
    return Repaired(kept: object, changes: changes)
  }

  private static func append(_ extensions: [JSONValue], to object: inout JSONValue, _ shape: Schema.Shape) {
    guard !extensions.isEmpty else { return }
    // A Binary, Bundle or Parameters has extensions only in its `meta`.
    let isDirect: Bool = shape.members["extension"] != nil
    var holder: JSONValue = isDirect ? object : object["meta"] ?? [:]
    // A caller may add the same faulty part again to a resource that was repaired before.
    let present: [JSONValue] = holder["extension"]?.array ?? []
    let known: Set<JSONValue> = Set(present)
    holder.setMember("extension", to: .array(present + extensions.filter { !known.contains($0) }))
    if isDirect { object = holder } else { object.setMember("meta", to: holder) }
  }

  private static func hasReference(_ value: JSONValue) -> Bool {
    value["reference"]?.string != nil
      || (value.array ?? value.members?.map(\.value) ?? []).contains(where: hasReference)
  }

  // MARK: Missing elements

  private static func defaultCode(of element: Schema.Element, in shape: Schema.Shape) -> String? {
    guard element.name == "status", case .primitive(_, let codes?)? = shape.members[element.name]?.content,
      codes.set.contains("unknown")
    else { return defaultCodes["\(shape.name).\(element.name)"] }
    return "unknown"
  }

  /// Returns the member which says that a required element has no known value.
  private static func absentMember(_ element: Int, in shape: Schema.Shape) -> JSONMember {
    let names: [String] = shape.members.filter { $0.value.element == element }.keys.sorted()
    var name: String = names.first { $0.hasSuffix("CodeableConcept") } ?? names[0]
    var value: JSONValue = absence
    if case .object(let place)? = shape.members[name]?.content {
      let inner: Schema.Shape = Schema.r4.shapes[place]
      for required in inner.elements.indices where inner.elements[required].isRequired {
        let member: JSONMember = absentMember(required, in: inner)
        value.setMember(member.name, to: member.value)
      }
    } else {
      name = "_" + name
    }
    return JSONMember(name, shape.elements[element].isList ? [value] : value)
  }
}
