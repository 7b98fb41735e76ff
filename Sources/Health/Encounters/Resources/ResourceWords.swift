package import QuartetJSON

/// These read parts of resources as words for people.
extension JSONValue {
  package static func text(_ text: String?) -> JSONValue? { text.map { .string($0) } }

  /// The elements of a member that is a list.
  package func elements(_ member: String) -> [JSONValue] { self[member]?.array ?? [] }

  /// A CodeableConcept in words, or else its code.
  package var conceptText: String? {
    let codings = elements("coding")
    return ([self["text"]] + codings.map { $0["display"] } + codings.map { $0["code"] }).compactMap { $0?.string }.first
  }

  /// Why an Encounter was opened. It is empty if nothing is recorded.
  package var complaint: String {
    let reasons = elements("reasonCode").map(\.conceptText) + elements("reasonReference").map { $0["display"]?.string }
    return reasons.compactMap(\.self).joined(separator: "; ")
  }

  /// A HumanName in the order in which it is spoken.
  package var nameText: String? {
    let parts = (elements("given") + [self["family"] ?? .null]).compactMap(\.string)
    return self["text"]?.string ?? (parts.isEmpty ? nil : parts.joined(separator: " "))
  }

  /// The telephone numbers in `telecom` that are still in use.
  package var phones: [String] {
    elements("telecom").filter { ["phone", "sms", nil].contains($0["system"]?.string) && $0["use"] != "old" }
      .compactMap { $0["value"]?.string }
  }

  /// A Quantity such as `21 capsules`.
  package var quantityText: String? {
    self["value"]?.number.map { [$0.text, self["unit"]?.string].compactMap(\.self).joined(separator: " ") }
  }

  /// The dosages of an item or a statement. A structured one is only mentioned, because a partial rendering could mislead.
  package var dosageText: String? {
    let dosages: [JSONValue] = elements("dosageInstruction") + elements("dosage")
    return dosages.map { $0["text"]?.string ?? "structured dosage: read the resource" }.joined(separator: "; ")
      .unlessBlank
  }

  /// The medicine of an item or a statement as a CodeableConcept, unless it refers to a stored Medication.
  var medicine: JSONValue? {
    let reference: String? = self["medicationReference"]?["reference"]?.string
    return self["medicationCodeableConcept"]
      ?? elements("contained").first { "#\($0["id"]?.string ?? "")" == reference }?["code"]
  }

  /// An AllergyIntolerance with its reactions.
  package var allergyText: String {
    let reactions = elements("reaction")
    let substances = ([self["code"]] + reactions.map { $0["substance"] }).compactMap { $0?.conceptText }
    let risk = self["criticality"] == "high" ? ["high risk"] : []
    let remarks = risk + reactions.flatMap { $0.elements("manifestation") }.compactMap(\.conceptText)
    let name = substances.isEmpty ? "a substance that is not named" : substances.joined(separator: ", ")
    return remarks.isEmpty ? name : "\(name) (\(remarks.joined(separator: ", ")))"
  }
}
