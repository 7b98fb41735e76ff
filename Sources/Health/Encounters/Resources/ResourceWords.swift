package import QuartetJSON

/// Renders parts of FHIR resources as human-readable text.
extension JSONValue {
  package static func text(_ text: String?) -> JSONValue? { text.map { .string($0) } }

  /// Returns the elements of an array field, or an empty array if there is no such field.
  package func elements(_ member: String) -> [JSONValue] { self[member]?.array ?? [] }

  /// A CodeableConcept's text or display name, or else its code.
  package var conceptText: String? {
    let codings = elements("coding")
    return ([self["text"]] + codings.map { $0["display"] } + codings.map { $0["code"] }).compactMap { $0?.string }.first
  }

  /// A CodeableConcept's coded display and its text. Either may be the only one that names the substance, as when the
  /// text is "see note".
  fileprivate var substanceText: String? {
    guard let text = self["text"]?.string,
      let display = elements("coding").compactMap({ $0["display"]?.string?.unlessBlank }).first,
      !text.lowercased().contains(display.lowercased())
    else { return conceptText }
    return "\(display): \(text)"
  }

  /// The reasons why an Encounter was opened, or an empty string if none is recorded.
  package var complaint: String {
    let reasons = elements("reasonCode").map(\.conceptText) + elements("reasonReference").map { $0["display"]?.string }
    return reasons.compactMap(\.self).joined(separator: "; ")
  }

  /// A HumanName as text, with the given names before the family name.
  package var nameText: String? {
    let parts = (elements("given") + [self["family"] ?? .null]).compactMap(\.string)
    return self["text"]?.string ?? (parts.isEmpty ? nil : parts.joined(separator: " "))
  }

  /// The telephone numbers in `telecom` that are still in use.
  package var phones: [String] {
    elements("telecom").filter { ["phone", "sms", nil].contains($0["system"]?.string) && $0["use"] != "old" }
      .compactMap { $0["value"]?.string }
  }

  /// A Patient's current home address as one line.
  package var homeAddress: String? {
    let current: [JSONValue] = elements("address").filter { $0["use"] != "old" && $0["period"]?["end"] == nil }
    let home: JSONValue? = current.first { $0["use"] == "home" } ?? current.first { $0["use"] == nil }
    return home.flatMap { (["address": $0] as JSONValue).placeText }
  }

  /// Returns nil for no elements, because FHIR allows no empty array.
  package static func list(_ elements: [JSONValue]) -> JSONValue? { elements.isEmpty ? nil : .array(elements) }

  /// A Quantity as text, such as `21 capsules`.
  package var quantityText: String? {
    self["value"]?.number.map { [$0.text, self["unit"]?.string].compactMap(\.self).joined(separator: " ") }
  }

  /// The dosages of a prescription item or medication statement, as text. A structured dosage without text gets a
  /// placeholder, because rendering only part of it could mislead.
  package var dosageText: String? {
    let dosages: [JSONValue] = elements("dosageInstruction") + elements("dosage")
    if let text = self["dosage"]?["text"]?.string { return text }
    return dosages.map { $0["text"]?.string ?? "structured dosage: read the resource" }.joined(separator: "; ")
      .unlessBlank
  }

  /// The medicine of a prescription item or medication statement, as a CodeableConcept. Nil if it refers to a
  /// separately stored Medication.
  package var medicine: JSONValue? {
    let reference: String? = self["medicationReference"]?["reference"]?.string
    return self["medicationCodeableConcept"]
      ?? elements("contained").first { "#\($0["id"]?.string ?? "")" == reference }?["code"]
  }

  /// An AllergyIntolerance as text: its substances, followed by any high risk and its reactions.
  package var allergyText: String {
    let reactions = elements("reaction")
    let substances = ([self["code"]] + reactions.map { $0["substance"] }).compactMap { $0?.substanceText }
    let risk = self["criticality"] == "high" ? ["high risk"] : []
    let remarks = risk + reactions.flatMap { $0.elements("manifestation") }.compactMap(\.conceptText)
    let name = substances.isEmpty ? "a substance that is not named" : substances.joined(separator: ", ")
    return remarks.isEmpty ? name : "\(name) (\(remarks.joined(separator: ", ")))"
  }
}
