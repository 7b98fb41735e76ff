package import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
package import QuartetJSON

/// Determines from a resource's own content which nation should store it.
///
/// It tries, in order: an id that Quartet generated, a tag with the nation's name, and a patient's NHS, CHI or H&C
/// number.
package struct HomeNationDetector {
  /// The nation to assume for an NHS number, since both England and Wales use those.
  let nhs: Nation

  package init(nhs: Nation) { self.nhs = nhs }

  package func statedHome(of resource: JSONValue) -> Nation? {
    if let home = resource["id"]?.string.flatMap({ ResourceID($0) })?.home { return home }
    if let home = Self.taggedHome(of: resource) { return home }
    return resource["resourceType"]?.string == R4.Patient.type ? home(ofPatient: resource) : nil
  }

  static func taggedHome(of resource: JSONValue) -> Nation? {
    let tag = resource["meta"]?["tag"]?.array?.first { $0["system"]?.string == Vocabulary.homeTag }
    return tag?["code"]?.string.flatMap { Nation($0) }
  }

  /// The nation implied by a patient number in a reference's `identifier`, or in a contained patient.
  func impliedHome(of resource: JSONValue) -> Nation? {
    for name in ReferenceScanner.patientMembers + ReferenceScanner.encounterMembers {
      guard let reference = resource[name] else { continue }
      if let text = reference["reference"]?.string, text.hasPrefix("#") {
        let contained = resource["contained"]?.array?.first { $0["id"]?.string == String(text.dropFirst()) }
        if let contained, contained["resourceType"]?.string == R4.Patient.type, let home = home(ofPatient: contained) {
          return home
        }
      }
      if let home = home(ofIdentifiers: [reference["identifier"]].compactMap { $0 }) { return home }
    }
    return nil
  }

  private func home(ofPatient patient: JSONValue) -> Nation? { home(ofIdentifiers: patient["identifier"]?.array ?? []) }

  /// The nation that issued one of these patient numbers. Prefers a kind of number that only one nation issues.
  private func home(ofIdentifiers identifiers: [JSONValue]) -> Nation? {
    let schemes = identifiers.compactMap { identifier -> PatientNumber.Scheme? in
      guard let system = identifier["system"]?.string, let scheme = PatientNumber.Scheme(system: system),
        let value = identifier["value"]?.string
      else { return nil }
      return try? PatientNumber(value, as: scheme).scheme
    }
    guard let scheme = schemes.first(where: { $0.nations.count == 1 }) ?? schemes.first else { return nil }
    return scheme.nations.count == 1 ? scheme.registry : nhs
  }
}
