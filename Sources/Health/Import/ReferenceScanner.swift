import QuartetEncounters
package import QuartetJSON

/// Helpers that find the references in a resource and hash its content.
package enum ReferenceScanner {
  /// The fields that refer to a resource's patient.
  static let patientMembers = PatientReference.members
  static let encounterMembers = ["encounter", "context"]
  /// The fields of type `uri` that may refer to an entry of the same bundle (http://hl7.org/fhir/R4/http.html#trules).
  static let uriMembers: [String] = ["url", "valueUri", "valueUrl", "valueCanonical"]

  /// All references; those to the patient and the encounter come first.
  static func all(in resource: JSONValue) -> [(role: ImportCatalogue.Reference.Role, value: JSONValue)] {
    var found: [(role: ImportCatalogue.Reference.Role, value: JSONValue)] = []
    for (names, role) in [(patientMembers, ImportCatalogue.Reference.Role.patient), (encounterMembers, .encounter)] {
      for name in names {
        if let value = resource[name], value["reference"]?.string != nil { found.append((role, value)) }
      }
    }
    // Search the remaining fields, including a `subject` or `context` that is not itself a reference. An Account has a
    // list of subjects, and a DocumentReference nests references inside its context.
    for member in resource.members ?? []
    where member.value["reference"]?.string == nil || !(patientMembers + encounterMembers).contains(member.name) {
      gather(member.value, into: &found)
    }
    for link in merges(in: resource) {
      if let place = found.firstIndex(where: { $0.role == .other && $0.value == link.value }) { found[place] = link }
    }
    return found
  }

  /// Collects the values of all ``uriMembers`` at any depth, such as attachment URLs.
  static func uris(in value: JSONValue) -> [String] {
    var found: [String] = []
    value.forEachMember { name, value in
      if let text = value.string, uriMembers.contains(name) { found.append(text) }
    }
    return found
  }

  /// The resource's relative attachment URLs, such as `Binary/1`. They use the source's ids, as references do.
  package static func attachments(in resource: JSONValue) -> [String] {
    uris(in: resource).filter { $0.hasPrefix("Binary/") }
  }

  /// Makes relative the attachment URLs that begin with a server's own base URL, so that they are resolved like others.
  package static func withRelativeAttachments(_ resource: JSONValue, base: String) -> JSONValue {
    let own: [String] = uris(in: resource).filter { $0.hasPrefix("\(base)/Binary/") }
    let relative: [String: String] = own.reduce(into: [:]) { $0[$1] = String($1.trimmingPrefix("\(base)/")) }
    return own.isEmpty ? resource : resource.replacingReferences(relative)
  }

  /// The attachment URLs of a stored resource whose Binaries its source had not sent by then.
  package static func unsentAttachments(in resource: JSONValue) -> [String] {
    uris(in: resource).filter { $0.hasPrefix(SourceID.base) && $0.contains("/Binary/") }
  }

  /// A Patient's `replaces` and `replaced-by` links, which state that records were merged.
  private static func merges(in resource: JSONValue) -> [(role: ImportCatalogue.Reference.Role, value: JSONValue)] {
    guard resource["resourceType"]?.string == R4.Patient.type else { return [] }
    let roles: [String: ImportCatalogue.Reference.Role] = ["replaced-by": .successor, "replaces": .replaced]
    return (resource["link"]?.array ?? []).compactMap { link in
      guard let role = roles[link["type"]?.string ?? ""], let other = link["other"] else { return nil }
      return (role, other)
    }
  }

  /// Returns the references that describe a patient, by an identifier or a contained Patient, instead of giving a
  /// record's id. Each comes with the query (`condition`) that finds the patient's record.
  ///
  /// Returns none if Quartet generated the resource's id, because such a resource comes from an export and must be
  /// imported unchanged.
  static func described(in resource: JSONValue) -> [(
    role: ImportCatalogue.Reference.Role, value: JSONValue, condition: String
  )] {
    guard resource["id"]?.string.flatMap({ ResourceID($0) })?.isMadeHere != true else { return [] }
    var found = merges(in: resource).filter { $0.value["reference"] == nil }.compactMap { link in
      ImportCatalogue.condition(link.value["identifier"]).map { (role: link.role, value: link.value, condition: $0) }
    }
    if let reference = PatientReference(in: resource), reference.record == nil,
      reference.json["reference"]?.string?.hasPrefix("#") != false,
      let condition = reference.number.map({ ImportCatalogue.condition($0) })
        ?? ImportCatalogue.condition(reference.json["identifier"])
    {
      found.append((.described, reference.json, condition))
    }
    return found
  }

  private static func gather(
    _ value: JSONValue, into found: inout [(role: ImportCatalogue.Reference.Role, value: JSONValue)]
  ) {
    switch value {
    case .array(let elements): for element in elements { gather(element, into: &found) }
    case .object(let members):
      // An embedded Bundle is unpacked, and its references belong to its own entries.
      guard value["resourceType"] != "Bundle" else { return }
      if value["reference"]?.string != nil { found.append((.other, value)) }
      for member in members where member.name != "reference" { gather(member.value, into: &found) }
    case .null, .bool, .number, .string: break
    }
  }

  /// Hashes a resource's content, without its id. The hash is comparable only within this process. If `isLinked` is
  /// false, references are left out too, because the import rewrites them.
  static func mark(of resource: JSONValue, isLinked: Bool) -> Int {
    var hasher = Hasher()
    for member in resource.compared.members ?? [] where member.name != "id" {
      hasher.combine(member.name)
      combine(member.value, isLinked, &hasher)
    }
    return hasher.finalize()
  }

  private static func combine(_ value: JSONValue, _ isLinked: Bool, _ hasher: inout Hasher) {
    switch value {
    case .array(let elements):
      hasher.combine(elements.count)
      for element in elements { combine(element, isLinked, &hasher) }
    case .object(let members):
      for member in members {
        let isLink = !isLinked && (member.name == "reference" || uriMembers.contains(member.name))
        if isLink, member.value.string != nil { continue }
        hasher.combine(member.name)
        combine(member.value, isLinked, &hasher)
      }
      hasher.combine(0)
    case .null, .bool, .number, .string: hasher.combine(value)
    }
  }
}
