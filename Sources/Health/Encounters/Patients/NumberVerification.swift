import QuartetBase
import QuartetJSON

/// Reads and writes the verification status of a national number, in the code systems of UK Core and its predecessors.
/// A verified number is also called traced.
enum NumberVerification {
  private static let codeSystems = "https://fhir.hl7.org.uk/CodeSystem/"
  static let england = codeSystems + "UKCore-NHSNumberVerificationStatusEngland"
  static let wales = codeSystems + "UKCore-NHSNumberVerificationStatusWales"
  /// A retired code system, which older Quartet clients and many NHS services still write.
  static let retired = codeSystems + "UKCore-NHSNumberVerificationStatus"

  /// Maps a code system and a code to whether it means "verified". Codes that are not listed are ignored.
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
      // The URLs of the retired system in drafts of UK Core, and of its predecessor in CareConnect.
      "https://fhir.nhs.uk/R4/CodeSystem/UKCore-NHSNumberVerificationStatus": old,
      "https://fhir.nhs.uk/R4/CodeSystem/CodeSystem-UKCore-NHSNumberVerificationStatus": old,
      "https://fhir.hl7.org.uk/STU3/CodeSystem/CareConnect-NHSNumberVerificationStatus-1": numbered,
      // Older FHIR data gives the status code without a code system.
      "": old,
    ]
  }()

  /// Returns true if the FHIR identifier has a verification status that means "verified".
  static func isTraced(_ identifier: JSONValue) -> Bool {
    let statuses = (identifier["extension"]?.array ?? []).filter { $0["url"]?.string == Vocabulary.numberVerification }
    return statuses.flatMap { $0["valueCodeableConcept"]?["coding"]?.array ?? [] }.contains { coding in
      guard let code = coding["code"]?.string else { return false }
      return table[coding["system"]?.string ?? ""]?[code] ?? false
    }
  }

  /// Returns the status "verified" in the code system of the nation that verified the number. Scotland and Northern
  /// Ireland have no system of their own, and use England's. Older Quartet clients accept the code 01 in any system.
  static func traced(by nation: Nation) -> JSONValue {
    nation == .wales
      ? .concept(wales, "01", "Number present & traced") : .concept(england, "01", "Number present and verified")
  }

  /// Rewrites a patient's verification status in the form that older clients use. The request digest is computed from
  /// this form, so that a newer client can retry a request that an older client sent first.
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
