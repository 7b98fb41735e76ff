import QuartetBase
import QuartetClient
package import QuartetIdentifiers
package import QuartetJSON
import QuartetModel

/// How the Electronic Prescription Service (EPS) names an item. Ids and URLs differ from one message to the next.
package struct ItemNumber: Hashable, Sendable {
  private static let system: String = "https://fhir.nhs.uk/Id/prescription-order-item-number"

  private let value: String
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

  /// The items that a dispense names by an identifier or by a contained copy.
  package static func all(inDispense json: JSONValue) -> [ItemNumber] {
    guard json.resourceType == R4.MedicationDispense.type else { return [] }
    return (json["authorizingPrescription"]?.array ?? []).compactMap { (reference: JSONValue) -> ItemNumber? in
      let text: String? = reference["reference"]?.string
      let copy: JSONValue? = json["contained"]?.array?.first { "#\($0["id"]?.string ?? "")" == text }
      if let copy, let number = ItemNumber(ofItem: copy) { return number }
      return reference["identifier"].flatMap { ItemNumber(.array([$0]), prescription: nil) }
    }
  }

  /// A sender that reuses a number on another prescription means another item.
  package func matches(_ other: ItemNumber) -> Bool {
    value == other.value && (prescription == nil || other.prescription == nil || prescription == other.prescription)
  }
}

/// EPS messages carry no version and arrive in any order. The one with the later stage counts.
package enum ItemStage: Comparable, Sendable {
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

extension EncounterStore {
  /// A patient's resources of one type. If the patient has no record yet, those that name one of the numbers.
  ///
  /// It relies on index rows, because an import cannot afford a scan for each patient.
  package func filed(
    _ type: String, of patient: ResourceID?, numbers: [PatientNumber], timeout: Interval
  ) async throws(EncounterError) -> [StoredJSON] {
    var reader: RecordReader<Store> = RecordReader(self) { timeout }
    if let patient, try await reader.patient(patient) != nil {
      var search: RecordSearch<Store> = try await RecordSearch(self, patient, only: type, scanning: []) { timeout }
      return try await search.record().resources
    }
    var found: [StoredJSON] = []
    for number in numbers {
      let range: KeyRange = KeyRange(prefix: Key(Keys.filing(number: secrets.code(of: number)) + "\(type)/"))
      let answers: Answers<[KeyValue]> = try await everywhere { (store) async throws(QuartetError) in
        try await store.range(RangeQuery(range: range, limit: 1_000), options: ReadOptions(timeout: timeout)).value
          .items
      }
      for (nation, rows) in try answers.all() where !rows.isEmpty {
        found += try await reader.load(rows.compactMap { $0.key.resource(at: nation) }, of: nation)
      }
    }
    // A contained patient may be somebody else with the same number.
    return found.filter { $0.json.patientReferred?.hasPrefix("#") != true }
  }
}
