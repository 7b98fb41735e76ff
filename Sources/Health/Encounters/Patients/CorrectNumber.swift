public import QuartetIdentifiers
import QuartetJSON

/// Corrects a patient's NHS, CHI or H&C number. The new number replaces the record's number of the same scheme.
///
/// If the wrong number was reserved for this patient, it is released when another record needs it.
public struct CorrectNumber: EncounterOperation, Decodable {
  public static let name = "correctNumber"
  public static let traits: OperationTraits<Self> = OperationTraits(
    creates: [], readsAllergies: false, lifts: { [.renumbering($0.patient)] })
  public var patient: ResourceID
  /// The new number, as ten digits.
  public private(set) var number: String
  /// True if the new number has been verified as this person's.
  public var isVerified: Bool

  public init(of patient: ResourceID, to number: PatientNumber, isVerified: Bool) {
    self.patient = patient
    self.number = number.digits
    self.isVerified = isVerified
  }

  public var home: Nation? { patient.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    guard let number = try? PatientNumber(number) else {
      throw .refused(.invalid("number", "the number is not a valid NHS, CHI or H&C number"))
    }
    let loaded = try view.subject(R4.Patient.self, patient)
    var changed = loaded.resource
    let others = (changed.json["identifier"]?.array ?? []).filter {
      $0["system"]?.string.flatMap { PatientNumber.Scheme(system: $0) } != number.scheme
    }
    let right = R4.Patient(number, isVerified: isVerified, tracedIn: view.home).json["identifier"]?.array ?? []
    changed.json.setMember("identifier", to: .array(right + others))
    return try AmendPatient(patient, to: changed).replace(loaded, &view)
  }
}
