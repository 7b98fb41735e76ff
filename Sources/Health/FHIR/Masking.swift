package import QuartetJSON

extension JSONValue {
  private static let absence: JSONValue = [
    "extension": [["url": "http://hl7.org/fhir/StructureDefinition/data-absent-reason", "valueCode": "masked"]]
  ]

  /// R4's invariants ait-1 and app-1 to app-3 need these optional elements.
  private static let neededByInvariants: Set<String> = [
    "AllergyIntolerance.clinicalStatus", "AllergyIntolerance.verificationStatus", "Appointment.start",
    "Appointment.end", "Appointment.participant.actor", "Appointment.participant.type",
  ]

  /// Returns a minimal valid resource with the same type and id, and with its content masked. Required elements such as
  /// statuses and times keep their values.
  package func maskedResource(meta: JSONValue) -> JSONValue {
    let name = JSONValue.object(present: ["resourceType": self["resourceType"], "id": self["id"], "meta": meta])
    let required = Schema.r4.place(self["resourceType"]?.string ?? "").map(maskedMembers)
    return .object((name.members ?? []) + (required ?? []))
  }

  private func maskedMembers(ofShape index: Int) -> [JSONMember] {
    let shape = Schema.r4.shapes[index]
    var done: Set<Int> = []
    return (members ?? []).compactMap { given in
      let name = String(given.name.trimmingPrefix("_"))
      guard let member = shape.members[name] else { return nil }
      let element = shape.elements[member.element]
      guard element.isRequired || Self.neededByInvariants.contains("\(shape.name).\(name)"),
        done.insert(member.element).inserted
      else { return nil }
      let first = element.isList ? self[name]?[0] : self[name]
      let value: JSONValue? =
        switch member.content {
        case .object(let inner):
          first?.allergyStatus ?? .object((Self.absence.members ?? []) + (first?.maskedMembers(ofShape: inner) ?? []))
        case .primitive(let kind, let codes) where element.isRequired: codes == nil ? first?.masked(kind) : first
        case .primitive, .resource: Optional.none
        }
      let written = value ?? Self.absence
      return JSONMember(value == Optional.none ? "_" + name : name, element.isList ? [written] : written)
    }
  }

  /// Returns the value to show for a required primitive element, or nil if its type has no placeholder. A value is
  /// given where possible, because common FHIR clients reject a required element that has only an extension.
  private func masked(_ kind: Primitive) -> JSONValue? {
    switch kind {
    case .string, .markdown, .code, .id, .uri, .url, .canonical: "masked"
    case .boolean, .integer, .unsignedInt, .positiveInt, .date, .dateTime, .instant, .time: self
    case .decimal, .xhtml, .oid, .uuid, .base64Binary: Optional.none
    }
  }

  /// An AllergyIntolerance status reduced to its code, or nil for any other value. These statuses cannot be masked,
  /// because FHIR requires a code from their value set.
  private var allergyStatus: JSONValue? {
    let prefix = "http://terminology.hl7.org/CodeSystem/allergyintolerance-"
    return self["coding"]?.array?.first { $0["system"]?.string?.hasPrefix(prefix) == true }
      .map { ["coding": [.object(present: ["system": $0["system"], "code": $0["code"]])]] }
  }
}
