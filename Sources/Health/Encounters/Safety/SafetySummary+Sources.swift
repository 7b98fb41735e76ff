import QuartetBase
import QuartetJSON

extension SafetySummary {
  /// The resource types that the summary reads besides allergies. It reads no other.
  package enum Source: String, CaseIterable, Sendable {
    case flags = "Flag"
    case calls = "Encounter"
    case items = "MedicationRequest"
    case statements = "MedicationStatement"
    case administrations = "MedicationAdministration"
    /// These come after the items, because an item's line stands for its ordinary dispenses.
    case dispenses = "MedicationDispense"

    package var part: Part {
      switch self {
      case .flags: .alerts
      case .calls: .calls
      case .items, .statements, .administrations, .dispenses: .medicines
      }
    }

    var words: String {
      switch self {
      case .flags: "active Flags"
      case .calls: "other calls"
      case .items: "prescription items"
      case .statements: "medication statements"
      case .administrations: "administrations"
      case .dispenses: "dispenses"
      }
    }
  }

  /// Why Flags or medicines are withheld. The set-up guide creates that role.
  static let lackOfRole: String = "you lack permission to read them (ask for the role 'safety-reader')"
}

extension SafetySummary.Part {
  /// What to say of this part if it is empty and has no gap. It names what was searched.
  package var nothingRecorded: String {
    var words: [String] = SafetySummary.Source.allCases.filter { $0.part == self }.map(\.words)
    if self == .alerts || self == .allergies { words.insert(name, at: 0) }
    let last: String = words.removeLast()
    return "No \(words.isEmpty ? "" : words.joined(separator: ", ") + " or ")\(last) are recorded here."
  }
}

extension JSONValue {
  /// When a medicine was prescribed, given, handed over or last taken, as the resource states it.
  package var medicineTime: String? {
    let period: JSONValue? = self["effectivePeriod"]
    let times: [JSONValue?] = [
      self["authoredOn"], self["whenHandedOver"], self["effectiveDateTime"], period?["end"], period?["start"],
      self["whenPrepared"], self["dateAsserted"],
    ]
    return times.lazy.compactMap { $0?.string }.first
  }

  /// Whether the patient may be taking this medicine, or has had it after `since`. An undated one counts.
  func isMedicine(takenSince since: Instant) -> Bool {
    if let item = R4.MedicationRequest(json: self) { return item.isOpenOrDispensed(since: since) }
    let status: String = self["status"]?.string ?? "unknown"
    if ["not-taken", "not-done", "cancelled", "declined"].contains(status) { return false }
    let isOngoing: Bool = ["active", "intended", "in-progress", "on-hold", "unknown"].contains(status)
    return isOngoing || PartialDateTime(medicineTime).latest.orLatest >= since
  }

  /// What a medicine's status does not say, such as that a dispense was voided.
  package var medicineRemarks: [String] {
    let item = R4.MedicationRequest(json: self)
    let remarks: [(isTrue: Bool, text: String)] = [
      (self["doNotPerform"] == true, "must not be given"),
      (item?.isPartlyGiven == true && item?.status != .completed, "part supplied"),
      (item?.hasPastSupply == true, "has a past supply"), (item?.hasVoidedDispense == true, "a dispense was voided"),
      (R4.MedicationDispense(json: self)?.pastSupply != nil, "past supply"),
      (R4.MedicationDispense(json: self)?.isSupplyWithoutPrescription == true, "without a prescription"),
    ]
    return remarks.filter(\.isTrue).map(\.text)
  }

  /// Says which kind of record a medicine is. Nil for a prescription item, which is the usual kind.
  package var medicineKind: String? {
    switch SafetySummary.Source(rawValue: resourceType ?? "") {
    case .statements: "statement"
    case .administrations: "administration"
    case .dispenses: R4.MedicationDispense(json: self)?.pharmacy.map { "dispense by \($0)" } ?? "dispense"
    default: nil
    }
  }
}
