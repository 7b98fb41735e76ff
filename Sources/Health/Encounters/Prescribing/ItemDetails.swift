import QuartetBase
public import QuartetJSON

extension R4.MedicationRequest {
  /// The Electronic Prescription Service's extension for a controlled drug.
  private static let controlledURL: String = "https://fhir.nhs.uk/StructureDefinition/Extension-DM-ControlledDrug"
  private static let dispensedURL: String = Vocabulary.extensionBase + "last-dispensed"

  /// When the item was last dispensed. Nil if it never was, or if an earlier release or another system recorded the
  /// dispense.
  var lastDispensed: Instant? { json.extension(Self.dispensedURL)?["valueInstant"]?.instant }

  mutating func setLastDispensed(_ time: Instant?) {
    json.setExtension(Self.dispensedURL, "valueInstant", time.map { .instant($0) })
  }

  /// Sets the quantity to dispense, such as 21 of the unit `capsule`.
  public mutating func setQuantity(_ value: JSONNumber, unit: String?) {
    setDispenseRequest("quantity", to: .object(present: ["value": .number(value), "unit": .text(unit)]))
  }

  /// Sets the prescriber's display name. To use a reference or identifier instead, set `requester` directly.
  public mutating func setPrescriber(_ name: String) { json.setMember("requester", to: ["display": .string(name)]) }

  public mutating func setValidity(until end: Instant) {
    setDispenseRequest("validityPeriod", to: ["end": .instant(end)])
  }

  private mutating func setDispenseRequest(_ member: String, to value: JSONValue) {
    var request = json["dispenseRequest"] ?? [:]
    request.setMember(member, to: value)
    json.setMember("dispenseRequest", to: request)
  }

  /// The medicine as a CodeableConcept, unless the item refers to a stored ``medication``.
  package var medicine: JSONValue? { json.medicine }

  var medication: ResourceID? { referenced("medicationReference", "Medication") }

  /// Names the item's prescription number and its pharmacy, as far as it has them.
  package var prescriptionWords: [String] {
    [group.map { "prescription \($0.value)" }, pharmacy.map { "pharmacy \($0)" }].compactMap(\.self)
  }

  func isOpenOrDispensed(since: Instant) -> Bool {
    if status == .active || status == .onHold { return true }
    guard isSupplied, let given = lastDispensed ?? toldIssue.latest else { return false }
    return given > since
  }

  /// Whether the item is marked as a controlled drug of Schedule 2, 3 or 4.
  private var isControlled: Bool {
    let schedule: String? = json.extension(Self.controlledURL)?.extension("schedule")?["valueCoding"]?["code"]?.string
    return ["CD2", "CD3", "CD4"].contains(schedule?.prefix(3).uppercased())
  }

  /// Returns the end of the day that is six calendar months after `start`, or 28 days for a controlled drug.
  private func legalEnd(from start: Instant) -> Instant? {
    let first: CivilDate = CivilDate(daysSince1970: Int(start.milliseconds / 86_400_000))
    let (year, month): (Int, Int) = (first.year + (first.month + 5) / 12, (first.month + 5) % 12 + 1)
    let last: CivilDate? =
      isControlled
      ? CivilDate(daysSince1970: first.daysSince1970 + 28)
      : CivilDate(year: year, month: month, day: min(first.day, CivilDate.days(inMonth: month, of: year)))
    return last.flatMap { PartialDateTime("\($0)").latest }
  }

  func validityWarning(at time: Instant, about name: String) -> EncounterWarning? {
    let period = json["dispenseRequest"]?["validityPeriod"]
    let start = PartialDateTime(period?["start"]?.string).earliest
    let stated: Instant? = PartialDateTime(period?["end"]?.string).latest
    let legal: Instant? = stated == nil || isControlled ? (start ?? toldIssue.latest).flatMap(legalEnd) : nil
    if min(stated.orLatest, legal.orLatest) < time {
      return EncounterWarning(.notValid, "the item has expired: ask for a new prescription", about: [name])
    }
    // Warn only if the start is more than an hour away. A date without a time is read as midnight UTC, but in summer
    // that day begins an hour earlier in the UK.
    guard let start, start.seconds(since: time) > 3_600 else { return nil }
    return EncounterWarning(
      .notValid, "the item is not valid yet: do not dispense it before its start date", about: [name])
  }

  func completenessWarning(about name: String) -> EncounterWarning? {
    let parts = [("quantity", json["dispenseRequest"]?["quantity"]?["value"]), ("prescriber", json["requester"])]
    let missing = parts.filter { $0.1 == nil }.map(\.0)
    guard !missing.isEmpty else { return nil }
    return EncounterWarning(
      .incomplete,
      "the item names no \(missing.joined(separator: " and no ")): "
        + "give the pharmacy the missing details, or cancel the item and prescribe again",
      about: [name])
  }
}

extension PrescriptionForm {
  /// Returns a paper form's serial number without the blanks, punctuation and letter case that typing adds.
  static func normalised(serial: String) -> String {
    let plain = serial.uppercased().filter { $0.isLetter || $0.isNumber }
    return plain.isEmpty ? serial : plain
  }
}
