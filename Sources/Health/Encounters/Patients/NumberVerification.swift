import QuartetBase
import QuartetJSON

/// Whether a patient's number was traced to the person, in the codes of UK Core and of what came before it.
enum NumberVerification {
  private static let codeSystems = "https://fhir.hl7.org.uk/CodeSystem/"
  static let england = codeSystems + "UKCore-NHSNumberVerificationStatusEngland"
  static let wales = codeSystems + "UKCore-NHSNumberVerificationStatusWales"
  /// Retired. Older clients of Quartet write it, and so do many services of the NHS.
  static let retired = codeSystems + "UKCore-NHSNumberVerificationStatus"

  /// By system and code. Codes that are not here say nothing.
  private static let table: [String: [String: Bool]] = {
    let numbered = ["01": true].merging((2...8).map { ("0\($0)", false) }) { $1 }
    let words = [
      "number-present-and-verified": true, "number-present-and-traced-using-welsh-nhs-ar": true,
      "number-present-but-not-traced": false, "trace-required": false, "trace-attempted": false,
      "trace-needs-to-be-resolved": false, "trace-in-progress": false,
      "number-not-present-and-trace-not-required": false, "trace-postponed": false,
    ]
    let old = numbered.merging(words) { $1 }
    return [
      england: numbered, wales: numbered.merging(["nn": true]) { $1 }, retired: old,
      // As the retired system was called in drafts, and its forerunner.
      "https://fhir.nhs.uk/R4/CodeSystem/UKCore-NHSNumberVerificationStatus": old,
      "https://fhir.nhs.uk/R4/CodeSystem/CodeSystem-UKCore-NHSNumberVerificationStatus": old,
      "https://fhir.hl7.org.uk/STU3/CodeSystem/CareConnect-NHSNumberVerificationStatus-1": numbered,
      // Older files leave the system out.
      "": old,
    ]
  }()

  /// What a patient's identifier says.
  static func isTraced(_ identifier: JSONValue) -> Bool {
    let statuses = (identifier["extension"]?.array ?? []).filter { $0["url"]?.string == Vocabulary.numberVerification }
    return statuses.flatMap { $0["valueCodeableConcept"]?["coding"]?.array ?? [] }.contains { coding in
      guard let code = coding["code"]?.string else { return false }
      return table[coding["system"]?.string ?? ""]?[code] ?? false
    }
  }

  /// The status of a traced number, in the words of the nation that traced it. Scotland and Northern Ireland have no list
  /// of their own. Older clients of Quartet take the code 01 of any system.
  static func traced(by nation: Nation) -> JSONValue {
    nation == .wales
      ? .concept(wales, "01", "Number present & traced") : .concept(england, "01", "Number present and verified")
  }

  /// A patient as older clients write it, for the digest by which requests are told apart: a request that an older client sent
  /// first can be sent again by a newer one.
  static func asWrittenByOlderClients(_ patient: JSONValue) -> JSONValue {
    guard let identifier = patient["identifier"]?[0],
      identifier.members?.map(\.name) == ["system", "value", "extension"],
      let status = identifier.extension(Vocabulary.numberVerification)?["valueCodeableConcept"],
      [Nation.england, .wales].contains(where: { traced(by: $0) == status })
    else { return patient }
    var first = identifier
    first.setExtension(
      Vocabulary.numberVerification, "valueCodeableConcept",
      .concept(retired, "number-present-and-verified", "Number present and verified"))
    var patient = patient
    patient.setMember("identifier", to: .array([first] + (patient["identifier"]?.array ?? []).dropFirst()))
    return patient
  }
}
