import QuartetBase
import QuartetIdentifiers
public import QuartetJSON

/// Judges whether a value is a resource of FHIR R4 by structure: names, kinds and forms of values, how often they stand,
/// codes of required bindings that can be listed, and identifiers of systems whose rules are known. Profiles, most
/// invariants, terminologies and what references point to are not looked at.
public struct ResourceValidator: Sendable {
  /// What is to be judged.
  public enum Form: Hashable, Sendable {
    case whole
    /// The body of a PATCH: what is there must be right, what is not there may be missing, but for what lists hold.
    case partial
  }

  public var form: Form
  /// Whether a type that R4 has not is taken with what all resources have in common checked, or refused.
  public var takesUnknownTypes: Bool
  /// How much an identifier matters that breaks the rules of its system. Real messages have such: a service that takes
  /// them in warns, one that makes them refuses.
  public var identifierSeverity: ValidationIssue.Severity
  /// No more issues than this are gathered of one resource.
  public var issuesMax: Int
  /// Whether an unknown name is told with the nearest known one. The search costs more than all other checks.
  public var suggestsNames = true

  public init(
    form: Form = .whole, takesUnknownTypes: Bool = false, identifierSeverity: ValidationIssue.Severity = .warning,
    issuesMax: Int = 32
  ) {
    self.form = form
    self.takesUnknownTypes = takesUnknownTypes
    self.identifierSeverity = identifierSeverity
    self.issuesMax = issuesMax
  }

  /// What was found out about a value.
  public struct Report: Hashable, Sendable {
    /// In the order of the text; an issue about STU3 comes alone, as the others follow from it.
    public var issues: [ValidationIssue]
    /// Whether elements are missing that the type must have, and nothing says that they were meant: as in the body of a
    /// PATCH.
    public var looksPartial: Bool

    public var errors: [ValidationIssue] { issues.filter { $0.severity == .error } }
    /// Whether there are no errors.
    public var isValid: Bool { !issues.contains { $0.severity == .error } }
    /// Whether it is a resource of STU3.
    public var isSTU3: Bool { issues.contains { if case .stu3 = $0.problem { true } else { false } } }
  }

  public func validate(_ json: JSONValue) -> Report {
    var walk = Walk(self)
    walk.resource(json, at: json["resourceType"]?.string.map(Walk.shown) ?? "")
    if let stu3 = walk.stu3 { return Report(issues: [stu3], looksPartial: false) }
    return Report(issues: walk.issues, looksPartial: walk.missesAtTop)
  }

  /// The types of which R4 has resources.
  public static let resourceTypes: [String] = Schema.r4.resourceNames

  /// Returns true if R4 defines this top-level field for the resource type.
  package static func defines(_ field: String, in type: String) -> Bool {
    Schema.r4.place(type).flatMap { Schema.r4.shapes[$0].members[field] } != nil
  }

  /// Returns the element of a resource that each of its members stands for. A choice is named without its `[x]`.
  package static func elements(of type: String) -> [String: (name: String, isRequired: Bool)] {
    guard let shape = Schema.r4.place(type).map({ Schema.r4.shapes[$0] }) else { return [:] }
    return shape.members.mapValues { member in
      let element = shape.elements[member.element]
      return (String(element.name.prefix { $0 != "[" }), element.isRequired)
    }
  }
}

/// One way through a value. The path is written only when something is said of a place.
struct Walk {
  private let rules: ResourceValidator
  private let schema = Schema.r4
  private(set) var issues: [ValidationIssue] = []
  private(set) var stu3: ValidationIssue?
  private(set) var missesAtTop = false
  private var hasError = false
  private var path: [Step] = []
  /// Lists around the place: a partial body gives whole elements of lists.
  private var lists = 0
  private var resources = 0

  private enum Step {
    case name(String)
    case index(Int)
  }

  init(_ rules: ResourceValidator) {
    self.rules = rules
    path.reserveCapacity(16)
  }

  // MARK: Issues

  private var place: String {
    var text = ""
    for step in path {
      switch step {
      case .name(let name): text += text.isEmpty ? name : ".\(name)"
      case .index(let index): text += "[\(index)]"
      }
    }
    return text
  }

  private mutating func say(_ problem: ValidationIssue.Problem, _ severity: ValidationIssue.Severity = .error) {
    if case .stu3 = problem {
      if stu3 == nil { stu3 = ValidationIssue(path: place, problem: problem, severity: severity) }
    } else if !isFull {
      issues.append(ValidationIssue(path: place, problem: problem, severity: severity))
    } else if severity == .error, !hasError {
      // Many warnings must not hide an error.
      issues = issues.dropLast() + [ValidationIssue(path: place, problem: problem, severity: severity)]
    }
    if severity == .error { hasError = true }
  }

  private var isFull: Bool { issues.count >= rules.issuesMax }
  private var suggestsNames: Bool { rules.suggestsNames && !(isFull && hasError) }

  private mutating func within(_ name: String, _ body: (inout Self) -> Void) {
    path.append(.name(name))
    body(&self)
    path.removeLast()
  }

  /// A name out of the text, when it looks like one and not like somebody's data.
  static func shown(_ name: String) -> String {
    let isName = name.utf8.allSatisfy { (0x30...0x39).contains($0) || (0x61...0x7A).contains($0 | 0x20) || $0 == 0x5F }
    return isName && name.utf8.count <= 48 ? name : ""
  }

  // MARK: Resources

  /// - Parameter root: what the path begins with; nil inside another resource.
  mutating func resource(_ json: JSONValue, at root: String?) {
    if let root { path.append(.name(root)) }
    defer { if root != nil { path.removeLast() } }
    guard let members = json.members, let type = json["resourceType"]?.string else { return say(.noResource) }
    resources += 1
    defer { resources -= 1 }
    let name = Self.shown(type)
    if let place = schema.place(name), schema.shapes[place].isResource {
      guard !schema.shapes[place].isAbstract else { return say(.abstractType(name)) }
      return object(members, place, isResource: true)
    }
    if STU3.standard.types.contains(name) { return say(.stu3(what: "the type '\(name)'")) }
    guard rules.takesUnknownTypes, !name.isEmpty, let common = schema.place("DomainResource") else {
      let nearest = suggestsNames ? Spelling.nearest(to: name, in: ResourceValidator.resourceTypes) : nil
      return say(.unknownType(name, nearest: nearest))
    }
    let known = members.filter { $0.name == "resourceType" || schema.shapes[common].members[$0.name] != nil }
    object(known, common, isResource: true)
  }

  // MARK: Objects

  /// Whether these members of an object are valid, whatever else the object has or lacks.
  static func areValid(_ members: [JSONMember], in shape: Schema.Shape) -> Bool {
    guard let place = Schema.r4.place(shape.name) else { return false }
    var walk = Walk(ResourceValidator(form: .partial, takesUnknownTypes: true))
    walk.resources = 1
    walk.object(members, place)
    return !walk.hasError
  }

  private mutating func object(_ members: [JSONMember], _ place: Int, isResource: Bool = false) {
    let shape = schema.shapes[place]
    if members.isEmpty { return say(.empty) }
    var found: Schema.ElementSet = 0
    /// Elements that a misspelt member was meant for.
    var meant: Schema.ElementSet = 0
    for position in members.indices {
      let member = members[position]
      if isResource, member.name == "resourceType" { continue }
      let isCompanion = member.name.utf8.first == UInt8(ascii: "_")
      guard let (name, known) = shape.known(member.name) else {
        meant |= unknown(member.name, shape)
        continue
      }
      // The search goes backwards and stops at its first match, so that many repeats take linear time.
      if found & 1 << known.element != 0,
        let earlier = members[..<position].last(where: { shape.known($0.name)?.member.element == known.element }),
        let other = shape.known(earlier.name)?.name, other != name
      {
        within(name) { $0.say(.secondChoice(other)) }
      }
      found |= 1 << known.element
      let isList = shape.elements[known.element].isList
      if isCompanion {
        within(member.name) { $0.companion(member.value, isList: isList) }
      } else {
        let companion: JSONValue? =
          known.content.isPrimitive && isList ? members.first { $0.name == "_" + name }?.value : nil
        within(name) { $0.value(member.value, known.content, isList: isList, companion: companion) }
      }
    }
    let lacking = shape.required & ~found & ~meant
    if lacking != 0 {
      for position in shape.elements.indices where lacking & 1 << position != 0 { missing(shape.elements[position].name) }
    }
    check(members, shape)
  }

  private mutating func missing(_ name: String) {
    if rules.form == .partial, lists == 0, resources == 1 { return }
    if lists == 0, resources == 1, path.count == 1 { missesAtTop = true }
    within(name) { $0.say(.required) }
  }

  /// - Returns: the elements that the member may have been meant for.
  private mutating func unknown(_ name: String, _ shape: Schema.Shape) -> Schema.ElementSet {
    let shown = Self.shown(name)
    if STU3.standard.elements[shape.name]?.contains(shown) ?? false {
      say(.stu3(what: "'\(shown)' in \(shape.name)"))
      return 0
    }
    guard suggestsNames else {
      say(.unknownElement(shown, nearest: nil))
      return 0
    }
    let names = shape.members.keys.sorted()
    // A difference in capitals alone is nearer than any other.
    let nearest =
      names.first { $0.lowercased() == shown.lowercased() } ?? Spelling.nearest(to: shown, in: names)
    say(.unknownElement(shown, nearest: shown.isEmpty ? nil : nearest))
    return nearest.flatMap { shape.members[$0]?.element }.map { 1 << $0 } ?? 0
  }

  // MARK: Values

  private mutating func value(_ value: JSONValue, _ content: Schema.Content, isList: Bool, companion: JSONValue?) {
    guard isList else {
      if value.array != nil { return say(.isAList) }
      return single(value, content)
    }
    guard let elements = value.array else { return say(value.isNull ? .null : .notAList) }
    if elements.isEmpty { return say(.empty) }
    lists += 1
    for index in elements.indices {
      let element = elements[index]
      if element.isNull, case .object? = companion?[index] { continue }
      path.append(.index(index))
      single(element, content)
      path.removeLast()
    }
    lists -= 1
  }

  private mutating func single(_ value: JSONValue, _ content: Schema.Content) {
    if value.isNull { return say(.null) }
    switch content {
    case .primitive(let primitive, let codes):
      if let fault = primitive.fault(of: value) { return say(fault) }
      if primitive.isBlank(value) { say(.blank, .warning) }
      if let codes, let text = value.string, !codes.set.contains(text) { say(.notACode(of: codes.list)) }
    case .object(let place):
      guard let members = value.members else { return say(.wrongKind("an object")) }
      object(members, place)
    case .resource: resource(value, at: nil)
    }
  }

  /// What stands beside a primitive: its id and extensions; of a list of primitives a list with null for those without.
  private mutating func companion(_ value: JSONValue, isList: Bool) {
    guard let element = schema.place("Element") else { preconditionFailure("the table has no Element") }
    func isObject(_ value: JSONValue, _ walk: inout Self) {
      guard let members = value.members else { return walk.say(.wrongKind("an object")) }
      walk.object(members, element)
    }
    guard isList else { return isObject(value, &self) }
    guard let elements = value.array else { return say(.notAList) }
    for (index, item) in elements.enumerated() where !item.isNull {
      path.append(.index(index))
      isObject(item, &self)
      path.removeLast()
    }
  }

  // MARK: Rules of single types

  private mutating func check(_ members: [JSONMember], _ shape: Schema.Shape) {
    switch shape.name {
    case "Extension":
      if !Self.hasValueOrExtensions(members) { say(.extensionOfBothOrNone) }
    case "Identifier": checkIdentifier(members)
    case "Coding": checkCoding(members)
    case "Patient": checkNumbers(members)
    case "Period": checkPeriod(members)
    default: break
    }
  }

  /// Whether an extension has a value or extensions, but not both. A value may have only its companion.
  static func hasValueOrExtensions(_ members: [JSONMember]) -> Bool {
    members.contains { $0.name.hasPrefix("value") || $0.name.hasPrefix("_value") }
      != members.contains { $0.name == "extension" }
  }

  private func text(_ name: String, _ members: [JSONMember]) -> String? { JSONValue.object(members)[name]?.string }

  /// This is only a warning, because clusters hold such periods and their exports must import whole.
  private mutating func checkPeriod(_ members: [JSONMember]) {
    guard let start = text("start", members), let end = text("end", members) else { return }
    guard PeriodOrder.isReversed(start: start, end: end) else { return }
    say(.formTold("a valid period: it ends before it starts"), .warning)
  }

  private mutating func checkIdentifier(_ members: [JSONMember]) {
    guard let system = text("system", members), let value = text("value", members) else { return }
    do throws(IdentifierFault) {
      _ = try KnownIdentifier(system: system, value: value)
    } catch {
      within("value") { $0.say(.identifier(error), $0.rules.identifierSeverity) }
    }
  }

  /// Warns of a national number that nobody would find, because its system is unknown or missing.
  private mutating func checkNumbers(_ patient: [JSONMember]) {
    let identifiers = patient.first { $0.name == "identifier" }?.value.array ?? []
    for (index, identifier) in identifiers.enumerated() {
      guard let value = identifier["value"]?.string, identifier["system"]?.string.map(KnownIdentifier.knows) != true else {
        continue
      }
      let isDeclared = (identifier["type"]?["coding"]?.array ?? []).contains {
        $0["system"]?.string == "http://terminology.hl7.org/CodeSystem/v2-0203" && $0["code"]?.string == "NH"
      }
      // Of nine digits a number is guessed only where the system asks for one.
      let isNumber = value.utf8.count { (0x30...0x39).contains($0) } == 10 && (try? PatientNumber(value)) != nil
      guard isDeclared || isNumber else { continue }
      path += [.name("identifier"), .index(index), .name("system")]
      say(.patientNumberOfUnknownSystem, .warning)
      path.removeLast(3)
    }
  }

  /// SNOMED CT also has expressions, which are more than one code; and systems of codes that are none are not for us.
  private mutating func checkCoding(_ members: [JSONMember]) {
    guard let fault = SNOMEDCode.fault(system: text("system", members), code: text("code", members)) else { return }
    within("code") { $0.say(.identifier(fault), $0.rules.identifierSeverity) }
  }
}

extension Schema.Shape {
  /// Looks up a member's name. The companion `_name` of a primitive stands for `name`.
  @inline(__always)
  fileprivate func known(_ given: String) -> (name: String, member: Schema.Member)? {
    let isCompanion = given.utf8.first == UInt8(ascii: "_")
    let name = isCompanion ? String(given.dropFirst()) : given
    guard let member = members[name], !isCompanion || member.content.isPrimitive else { return nil }
    return (name, member)
  }
}

extension Schema.Content {
  fileprivate var isPrimitive: Bool { if case .primitive = self { true } else { false } }
}

/// What tells a text of STU3.
struct STU3: Sendable {
  let types: Set<String>
  /// By the name of the type or part.
  let elements: [String: Set<String>]

  static let standard = STU3(R4Table.stu3)

  private init(_ text: String) {
    var types: Set<String> = []
    var elements: [String: Set<String>] = [:]
    var isOfElements = false
    for line in text.split(separator: "\n") {
      var words = line.split(separator: " ")
      if line.first != " " { isOfElements = words.removeFirst() == "elements" }
      for word in words {
        guard isOfElements else {
          types.insert(String(word))
          continue
        }
        let parts = word.split(separator: ":")
        elements[String(parts[0]), default: []].formUnion(parts[1].split(separator: ",").map(String.init))
      }
    }
    self.types = types
    self.elements = elements
  }
}
