import QuartetIdentifiers

/// Issues a prescription of one to four items. A number is used once for ever, and a second use is refused
/// (`duplicate`). A token's number is unique in all four nations, and a paper form's in its own nation.
public struct IssuePrescription: EncounterOperation {
  public static let name = "issuePrescription"
  public static let itemsMax = 4
  public var encounter: ResourceID
  /// An electronic token's number, or the serial number of a paper form.
  public var number: String
  public var form: PrescriptionForm
  public var items: [R4.MedicationRequest]
  /// ODS code of the pharmacy that is to dispense it: needed for a token, as urgent care sends to a named pharmacy.
  public var pharmacy: String?
  /// Set it to true to prescribe although the record says that the patient has died.
  public var despiteDeath: Bool?

  public init(
    for encounter: ResourceID, number: String, _ form: PrescriptionForm, _ items: [R4.MedicationRequest],
    to pharmacy: String?
  ) {
    self.encounter = encounter
    self.number = number
    self.form = form
    self.items = items
    self.pharmacy = pharmacy.map { codeText($0) }
  }

  public var home: Nation? { encounter.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    try checkArguments(&view)
    let number = try canonicalNumber()
    let (loaded, _) = try view.encounter(encounter, .arrange)
    guard let subject = loaded.resource.json["subject"] else {
      throw .refused(.damaged("an encounter has no patient", [loaded.reference]))
    }
    try view.requireAlive(loaded.resource.patient, isOverridden: despiteDeath == true)
    let registry = IndexEntries.registry(of: form, home: view.home)
    let code = view.secrets.code(ofPrescription: number, system: form.system, registry: registry)
    let before = try view.sharedRow(from: try view.row(Keys.items(ofPrescription: code)))
    if let item = before.entries.first {
      throw .refused(.taken(3, by: "\(R4.MedicationRequest.type)/\(item.id)", in: view.home))
    }

    var written: [VersionedID] = []
    for (place, item) in items.enumerated() {
      let issued = issued(item, of: number, place: place + 1, subject: subject, at: view.at)
      written.append(try view.create(issued, role: "item-\(place)"))
    }
    if form == .electronic, let first = written.first {
      let message = R4.Communication(
        .prescriptions, about: .reference(R4.MedicationRequest.type, first.id), encounter: encounter, patient: subject,
        recipients: pharmacy.map { [$0] } ?? [], at: view.at)
      written.append(try view.create(message, role: "message"))
    }
    return Written(written)
  }

  private func checkArguments(_ view: inout DecisionView) throws(DecisionStop) {
    try view.require(
      (1...Self.itemsMax).contains(items.count), "items", "a prescription has 1 to \(Self.itemsMax) items")
    try view.require((1...64).contains(number.utf8.count), "number", "it has 1 to 64 bytes")
    try view.require(
      pharmacy.map(Service.isCode) ?? (form == .paper), "pharmacy",
      "an electronic prescription goes to one pharmacy, by its ODS code")
    for (place, item) in items.enumerated() {
      try view.requireNew(item, "items[\(place)]")
      try view.require(
        item.json["medicationCodeableConcept"] != nil || item.json["medicationReference"] != nil,
        "items[\(place)].medication[x]", "R4 asks for the medication")
      try checkMedication(item, "items[\(place)].medicationCodeableConcept", view)
    }
  }

  /// A pharmacy would be told of another medicine, or of none: one wrong digit of a code of dm+d shows by its check
  /// digit.
  private func checkMedication(
    _ item: R4.MedicationRequest, _ path: String, _ view: DecisionView
  ) throws(DecisionStop) {
    for (place, coding) in (item.json["medicationCodeableConcept"]?["coding"]?.array ?? []).enumerated() {
      guard let fault = SNOMEDCode.fault(system: coding["system"]?.string, code: coding["code"]?.string) else {
        continue
      }
      throw .refused(.invalid("\(path).coding[\(place)].code", "the code \(fault)"))
    }
  }

  /// One text for one prescription, however it was typed.
  private func canonicalNumber() throws(DecisionStop) -> String {
    guard form == .electronic else { return number }
    do {
      return try PrescriptionNumber(number).text
    } catch {
      throw .refused(.invalid("number", "the number \(error)"))
    }
  }

  private func issued(
    _ item: R4.MedicationRequest, of number: String, place: Int, subject: JSONValue, at: Instant
  ) -> R4.MedicationRequest {
    var item = item
    item.setStatus(.active)
    if item.json["intent"] == nil { item.json.setMember("intent", to: "order") }
    item.json.setMember("subject", to: subject)
    item.json.setMember("encounter", to: .reference(R4.Encounter.type, encounter))
    item.json.setMember("authoredOn", to: .instant(at))
    item.json.setMember("groupIdentifier", to: .identifier(form.system, number))
    let others = (item.json["identifier"]?.array ?? []).filter {
      $0["system"]?.string != Vocabulary.prescriptionItem
    }
    let own = JSONValue.identifier(Vocabulary.prescriptionItem, "\(number)/\(place)")
    item.json.setMember("identifier", to: .array([own] + others))
    if let pharmacy {
      var request = item.json["dispenseRequest"] ?? .object([])
      request.setMember("performer", to: .organisation(pharmacy))
      item.json.setMember("dispenseRequest", to: request)
    }
    return item
  }
}
