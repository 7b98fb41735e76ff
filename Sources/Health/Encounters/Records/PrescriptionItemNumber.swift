import QuartetBase
import QuartetClient
package import QuartetIdentifiers
package import QuartetJSON
import QuartetModel

/// The number that identifies a prescription item in the Electronic Prescription Service (EPS). Resource ids and URLs
/// cannot serve, because they differ between messages about the same item.
package struct PrescriptionItemNumber: Hashable, Sendable {
  private static let system: String = "https://fhir.nhs.uk/Id/prescription-order-item-number"

  /// The item number by itself. Numbers that match have the same value.
  package let value: String
  private let prescription: String?

  private init?(_ identifiers: JSONValue?, prescription: String?) {
    guard let value = identifiers?.identifierValue(Self.system), !value.allSatisfy(\.isWhitespace) else { return nil }
    self.value = value.lowercased()
    self.prescription = prescription?.uppercased()
  }

  package init?(ofItem json: JSONValue) {
    guard let item = R4.MedicationRequest(json: json) else { return nil }
    self.init(json["identifier"], prescription: item.form == .electronic ? item.group?.value : nil)
  }

  /// Returns the numbers of the items that a dispense refers to, either by identifier or through a contained copy.
  package static func all(inDispense json: JSONValue) -> [PrescriptionItemNumber] {
    guard json.resourceType == R4.MedicationDispense.type else { return [] }
    return (json["authorizingPrescription"]?.array ?? []).compactMap {
      (reference: JSONValue) -> PrescriptionItemNumber? in
      let text: String? = reference["reference"]?.string
      let copy: JSONValue? = json["contained"]?.array?.first { "#\($0["id"]?.string ?? "")" == text }
      if let copy, let number = PrescriptionItemNumber(ofItem: copy) { return number }
      return reference["identifier"].flatMap { PrescriptionItemNumber(.array([$0]), prescription: nil) }
    }
  }

  /// Returns true if both identify the same item. An item number that is reused on another prescription is a different
  /// item.
  package func matches(_ other: PrescriptionItemNumber) -> Bool {
    value == other.value && (prescription == nil || other.prescription == nil || prescription == other.prescription)
  }
}

/// How far a prescription item has progressed. Messages from the Electronic Prescription Service (EPS) have no version
/// and arrive in any order, so the message with the later stage wins.
package enum PrescriptionItemStage: Comparable, Sendable {
  case open, cancelled, stopped, completed, enteredInError

  package init(of item: JSONValue) {
    switch R4.MedicationRequest(json: item)?.status {
    case .cancelled: self = .cancelled
    case .stopped: self = .stopped
    case .completed: self = .completed
    case .enteredInError: self = .enteredInError
    case .active, .onHold, .draft, .unknown, nil: self = .open
    }
  }
}

extension StoreContext {
  /// Returns a patient's resources of one type. If the patient has no record yet, returns the resources that refer to
  /// one of `numbers`.
  ///
  /// The search uses only the indexes, because a full scan for each patient would make an import too slow.
  package func filed(
    _ type: String, of patient: ResourceID?, numbers: [PatientNumber]
  ) async throws(EncounterError) -> [StoredJSON] {
    var reader: RecordReader = RecordReader(self)
    if let patient, try await reader.patient(patient) != nil {
      var search: RecordSearch = try await RecordSearch(self, patient, only: type, scanning: [])
      return try await search.record().resources
    }
    var found: [StoredJSON] = []
    for number in numbers {
      let range: KeyRange = KeyRange(prefix: Key(Keys.filing(number: secrets.code(of: number)) + "\(type)/"))
      let answers: Answers<[KeyValue]> = try await everywhere { (store) async throws(QuartetError) in
        try await store.range(RangeQuery(range: range, limit: 1_000), options: clock.reading).value
          .items
      }
      for (nation, rows) in try answers.all() where !rows.isEmpty {
        found += try await reader.load(rows.compactMap { $0.key.resource(at: nation) }, of: nation)
      }
    }
    // Exclude resources with a contained Patient, who may be a different person with the same number.
    return found.filter { $0.json.patientReferred?.hasPrefix("#") != true }
  }
}
