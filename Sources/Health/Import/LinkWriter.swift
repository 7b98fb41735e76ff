import QuartetBase
import QuartetEncounters
import QuartetFHIR
import QuartetJSON

/// Gives a resource the id of its record, and resolves its references to records. Nothing else is changed.
struct LinkWriter {
  var catalogue: Catalogue
  /// Warnings about references of the last resource that were not resolved.
  private(set) var notes: [ImportRefusal.Issue] = []

  init(_ catalogue: Catalogue) { self.catalogue = catalogue }

  mutating func stored(_ resource: JSONValue, as record: ResourceID, _ context: ReferenceContext) -> JSONValue {
    notes = []
    var stored = written(resource, context)
    guard var members = stored.members, resource["id"]?.string != record.text else { return stored }
    if let place = members.firstIndex(where: { $0.name == "id" }) {
      members[place].value = .string(record.text)
    } else {
      // FHIR writes the id after the type.
      let place = members.firstIndex { $0.name == "resourceType" }.map { $0 + 1 } ?? 0
      members.insert(JSONMember("id", .string(record.text)), at: place)
    }
    stored = .object(members)
    return stored
  }

  private mutating func written(_ value: JSONValue, _ context: ReferenceContext) -> JSONValue {
    switch value {
    case .array(let elements): return .array(elements.map { written($0, context) })
    case .object(let members):
      if let text = value["reference"]?.string, case .conditional(let type, let query) = ReferenceText(text) {
        return .object(conditional(members, value, type, query, context))
      }
      return .object(
        members.map { member in
          guard let text = member.value.string else { return JSONMember(member.name, written(member.value, context)) }
          if member.name == "reference" {
            return JSONMember(member.name, .string(self.text(for: value, text, context)))
          }
          guard References.uriMembers.contains(member.name), let entry = entry(text, context) else { return member }
          return JSONMember(member.name, .string(entry))
        })
    case .null, .bool, .number, .string: return value
    }
  }

  /// The record for a URI that names an entry of the same bundle.
  private func entry(_ text: String, _ context: ReferenceContext) -> String? {
    guard text.hasPrefix("urn:"), let bundle = context.bundle, let alias = catalogue.knownAlias(text, in: bundle) else {
      return nil
    }
    return reference(to: catalogue.target(of: Catalogue.Reference(role: .other, alias: alias), from: context.input))
  }

  func isOnRecord(_ target: Catalogue.Target) -> Bool { reference(to: target) != nil }

  private func reference(to target: Catalogue.Target) -> String? {
    switch target {
    case .node(let node): return catalogue.nodes[node].record.map { "\(catalogue.nodes[node].type)/\($0)" }
    case .name(let name):
      guard case .record(let record) = catalogue.names[name].found else { return nil }
      return "\(catalogue.names[name].type)/\(record)"
    case .several, .nothing: return nil
    }
  }

  private mutating func text(for value: JSONValue, _ text: String, _ context: ReferenceContext) -> String {
    guard let reference = catalogue.reference(value, .other, context) else { return text }
    let target = catalogue.target(of: reference, from: context.input)
    if let found = self.reference(to: target) { return found }
    // As a relative reference it could later match a record of another source.
    guard case .relative(let type, let id) = ReferenceText(text), context.source != 0 else { return text }
    return "\(catalogue.base(of: context.source))/\(type)/\(id)"
  }

  /// Turns a conditional reference without a match into a logical reference, which keeps the identifier.
  private mutating func conditional(
    _ members: [JSONMember], _ value: JSONValue, _ type: String, _ query: String, _ context: ReferenceContext
  ) -> [JSONMember] {
    let text = "\(type)?\(query)"
    let found = self.text(for: value, text, context)
    if found != text { return members.map { $0.name == "reference" ? JSONMember($0.name, .string(found)) : $0 } }
    guard let (system, value) = ReferenceText.identifier(of: query) else { return members }
    notes.append(
      ImportRefusal.Issue(
        code: "notOnRecord", path: "",
        reason:
          "no \(type) on record has the identifier of a conditional reference: it is kept as a reference by identifier")
    )
    var written = members.filter { $0.name != "reference" && $0.name != "type" && $0.name != "identifier" }
    written.insert(JSONMember("type", .string(type)), at: 0)
    written.insert(JSONMember("identifier", ["system": .string(system), "value": .string(value)]), at: 1)
    return written
  }
}
