import QuartetBase
import QuartetEncounters
import QuartetFHIR
import QuartetJSON

/// Rewrites a resource's id and references to the ids that are used in the cluster. Nothing else is changed.
struct ReferenceRewriter {
  var catalogue: ImportCatalogue
  /// Warnings about the references in the resource that was rewritten last.
  private(set) var notes: [ImportRefusal.Issue] = []

  /// Why that resource must be refused, if it names two patients as its subject.
  private(set) var contradiction: String?

  /// Maps the current resource's identifier-only patient references to their resolved replacements.
  private var linked: [JSONValue: JSONValue] = [:]

  /// True while a Patient is rewritten. Its links to a merged record keep pointing to that record, not to the survivor.
  private var isOfPatient = false

  /// The server's base URL in a FHIR transaction, and nil for files. Only a transaction keeps `/_history/N` on references
  /// that already use this cluster's ids, because an import numbers versions afresh.
  var serverBase: String?

  init(_ catalogue: ImportCatalogue) { self.catalogue = catalogue }

  mutating func stored(_ resource: JSONValue, as record: ResourceID, _ context: ReferenceContext) -> JSONValue {
    notes = []
    contradiction = nil
    linked = [:]
    isOfPatient = resource["resourceType"]?.string == R4.Patient.type
    let subject = PatientReference(in: resource)
    let described = ReferenceScanner.described(in: resource)
    for (_, value, condition) in described {
      guard let record = patient(with: condition, value == subject?.json ? subject : nil, from: context.input) else {
        note("noPatient", "\(EncounterWarning.noPatientText): its number does not match exactly one stored patient")
        continue
      }
      guard value["reference"] == nil else { continue }
      linked[value] = .object(
        [JSONMember("reference", .string("\(R4.Patient.type)/\(record)"))] + (value.members ?? []))
    }
    if let subject, described.isEmpty { checkSubject(subject, context) }
    var stored = rewritten(resource, context)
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

  /// Rewrites the attachment URLs that the source gave in `sent` to the ids of their Binaries, and warns of those that
  /// match none.
  mutating func linkingAttachments(of sent: JSONValue, in resource: JSONValue, _ context: ReferenceContext) -> JSONValue
  {
    var targets: [String: String] = [:]
    for url in ReferenceScanner.attachments(in: sent) {
      guard let named = catalogue.reference(["reference": .string(url)], .other, context) else { continue }
      targets[url] = reference(to: catalogue.target(of: named, from: context.input))
      if targets[url] == nil, context.source != 0 {
        if !catalogue.keepsIDs(context.source) { targets[url] = "\(catalogue.base(of: context.source))/\(url)" }
        note(
          "danglingReference", "an attachment's URL matches no Binary: import the Binary, and then this resource again")
      }
    }
    return targets.isEmpty ? resource : resource.replacingReferences(targets)
  }

  private mutating func note(_ code: String, _ reason: String) {
    notes.append(ImportRefusal.Issue(code: code, path: "", reason: reason))
  }

  /// Returns the single patient record that matches a search condition, or nil. If the reference is to a contained
  /// patient, the record's details must not contradict that patient's.
  func patient(with condition: String, _ reference: PatientReference?, from input: Int) -> ResourceID? {
    guard let name = catalogue.knownName(R4.Patient.type, "?\(condition)", of: 0) else { return nil }
    let target = catalogue.target(of: ImportCatalogue.Reference(role: .described, name: name), from: input)
    guard let reference, reference.identity != nil else { return catalogue.record(of: target) }
    var people = catalogue.peopleOnRecord[name] ?? []
    if case .node(let node) = target, let record = catalogue.nodes[node].record,
      let person = catalogue.nodes[node].person
    {
      people = [StoredPerson(record: record, identity: catalogue.people[person])]
    }
    let fitting = reference.fitting(people, \.identity)
    return fitting.count == 1 ? fitting[0].record : nil
  }

  /// Sets ``contradiction`` if the `reference` and `identifier` of a resource's subject point to different patients.
  private mutating func checkSubject(_ subject: PatientReference, _ context: ReferenceContext) {
    guard let reference = catalogue.reference(subject.json, .patient, context), let beside = reference.beside,
      let named = catalogue.record(of: catalogue.target(of: reference, from: context.input)),
      let numbered = catalogue.record(
        of: catalogue.target(of: ImportCatalogue.Reference(role: .described, name: beside), from: context.input)),
      named != numbered, catalogue.formerHolders[beside]?.contains(named) != true
    else { return }
    contradiction =
      "the resource refers to Patient/\(named), but the number in its reference belongs to Patient/\(numbered): "
      + "correct the one that is wrong"
  }

  private mutating func rewritten(_ value: JSONValue, _ context: ReferenceContext) -> JSONValue {
    switch value {
    case .array(let elements): return .array(elements.map { rewritten($0, context) })
    case .object(let members):
      if !linked.isEmpty, value["identifier"] != nil, let resolved = linked[value] { return resolved }
      if let text = value["reference"]?.string, case .conditional(let type, let query) = ParsedFHIRReference(text) {
        return .object(conditional(members, value, type, query, context))
      }
      return .object(
        members.map { member in
          guard let text = member.value.string else { return JSONMember(member.name, rewritten(member.value, context)) }
          if member.name == "reference" {
            let stored = self.text(for: value, text, context)
            noteLosses(from: text, to: stored)
            return JSONMember(member.name, .string(stored))
          }
          guard ReferenceScanner.uriMembers.contains(member.name), let entry = entry(text, context) else {
            return member
          }
          return JSONMember(member.name, .string(entry))
        })
    case .null, .bool, .number, .string: return value
    }
  }

  /// Warns if a sender's reference stays unresolved, or a reference loses its version. Each warning appears once per
  /// resource.
  private mutating func noteLosses(from given: String, to stored: String) {
    func noteOnce(_ code: String, _ reason: String) {
      if !notes.contains(where: { $0.code == code }) { note(code, reason) }
    }
    if catalogue.sender != nil, stored != given, stored.hasPrefix(SourceID.base) {
      noteOnce(
        "danglingReference",
        "a reference matches none of the caller's resources: store its target, and import this one again with --replace"
      )
    } else if stored != given, ParsedFHIRReference.withoutVersion(given) != given {
      // The version is dropped because the cluster numbers versions itself, so the source's number would be wrong.
      noteOnce(
        "versionDropped",
        "a versioned reference is stored without the version, because the source's version numbers are not kept")
    }
  }

  /// Resolves a `urn:` URI that names an entry of the same bundle to `Type/id`. Returns nil for any other text.
  private mutating func entry(_ text: String, _ context: ReferenceContext) -> String? {
    guard text.hasPrefix("urn:"), let bundle = context.bundle, let alias = catalogue.knownAlias(text, in: bundle) else {
      return nil
    }
    let found = reference(
      to: catalogue.target(of: ImportCatalogue.Reference(role: .other, alias: alias), from: context.input))
    if found == nil { note("danglingReference", "a 'urn:' URL names no single stored resource, so it leads nowhere") }
    return found
  }

  private func reference(to target: ImportCatalogue.ResolvedReference) -> String? {
    guard let record = catalogue.record(of: target) else { return nil }
    switch target {
    case .node(let node):
      return "\(catalogue.nodes[node].type)/\((isOfPatient ? catalogue.nodes[node].mergedRecord : nil) ?? record)"
    case .name(let name): return "\(catalogue.names[name].type)/\(record)"
    case .several, .nothing: return nil
    }
  }

  mutating func text(for value: JSONValue, _ text: String, _ context: ReferenceContext) -> String {
    guard let reference = catalogue.reference(value, .other, context) else { return text }
    let target = catalogue.target(of: reference, from: context.input)
    if let found = self.reference(to: target) {
      return serverBase != nil && ParsedFHIRReference.withoutVersion(text) == found ? text : found
    }
    // Make an unresolved reference absolute. If it stayed relative, it could later match another source's record.
    switch ParsedFHIRReference(text) {
    case .relative(let type, let id) where context.source != 0:
      return "\(catalogue.base(of: context.source))/\(type)/\(id)"
    case .absolute(let base, let type, let id) where base == serverBase:
      return "\(catalogue.base(of: context.given))/\(type)/\(id)"
    default: return text
    }
  }

  /// Resolves a reference that is written as a search, such as `Patient?identifier=SYSTEM|VALUE`. If a search by
  /// identifier matches nothing, the `reference` field is replaced by the fields `type` and `identifier` (a FHIR
  /// logical reference).
  private mutating func conditional(
    _ members: [JSONMember], _ value: JSONValue, _ type: String, _ query: String, _ context: ReferenceContext
  ) -> [JSONMember] {
    let text = "\(type)?\(query)"
    let found = self.text(for: value, text, context)
    if found != text { return members.map { $0.name == "reference" ? JSONMember($0.name, .string(found)) : $0 } }
    guard let (system, value) = ParsedFHIRReference.identifier(of: query) else { return members }
    notes.append(
      ImportRefusal.Issue(
        code: "notOnRecord", path: "",
        reason:
          "a conditional reference matches no stored \(type), so it is kept as a reference by identifier")
    )
    var written = members.filter { $0.name != "reference" && $0.name != "type" && $0.name != "identifier" }
    written.insert(JSONMember("type", .string(type)), at: 0)
    written.insert(JSONMember("identifier", ["system": .string(system), "value": .string(value)]), at: 1)
    return written
  }
}
