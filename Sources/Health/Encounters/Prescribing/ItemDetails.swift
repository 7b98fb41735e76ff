public import QuartetJSON

extension R4.MedicationRequest {
  /// The default validity of an item without an end date: six months.
  private static let validSeconds: Int64 = 184 * 86_400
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

  func validityWarning(at time: Instant, about name: String) -> EncounterWarning? {
    let period = json["dispenseRequest"]?["validityPeriod"]
    let start = PartialDateTime(period?["start"]?.string).earliest
    let end =
      PartialDateTime(period?["end"]?.string).latest ?? (start ?? toldIssue.latest)?.adding(seconds: Self.validSeconds)
    if let end, end < time {
      return EncounterWarning(
        .notValid, "the item has expired: ask the prescriber before dispensing it", about: [name])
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
