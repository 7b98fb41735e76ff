import QuartetIdentifiers

/// Issues a prescription of one to four items.
///
/// A prescription number can be used only once: a second use fails with `duplicate`. An electronic prescription's
/// number is unique across all four nations, and a paper form's within its own nation.
///
/// Active allergies, and other items with the same medicine, cause warnings but do not block the prescription.
public struct IssuePrescription: EncounterOperation, Decodable {
  public static let name = "issuePrescription"
  public static let traits: OperationTraits<Self> = OperationTraits(
    creates: [R4.MedicationRequest.type, R4.Communication.type], readsAllergies: true, lifts: nil)
  public static let itemsMax = 4
  public var encounter: ResourceID
  /// The number of an electronic prescription, or the serial number of a paper form.
  public var number: String
  public var form: PrescriptionForm
  public var items: [R4.MedicationRequest]
  /// The ODS code of the dispensing pharmacy. Required for an electronic prescription, because urgent care sends those
  /// to a named pharmacy.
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
    try view.requireAlive(loaded.resource.patient, in: loaded.resource, isOverridden: despiteDeath == true)
    let registry = IndexEntries.registry(of: form, home: view.home)
    let code = view.secrets.code(ofPrescription: number, system: form.system, registry: registry)
    let before = try view.sharedRow(from: try view.row(Keys.items(ofPrescription: code)))
    if let item = before.entries.first {
      throw .refused(.taken(3, by: "\(R4.MedicationRequest.type)/\(item.id)", in: view.home))
    }

    var written: [VersionedID] = []
    for (place, item) in items.enumerated() {
      let issued = try issued(item, of: number, place: place, for: loaded, &view)
      let made = try view.create(issued, role: "item-\(place)")
      view.warnOfReplaced(in: item.json, by: issued.json, at: "items[\(place)]", of: made)
      let doubts = [
        issued.validityWarning(at: view.at, about: made.reference), issued.completenessWarning(about: made.reference),
      ]
      view.warnings += doubts.compactMap(\.self)
      written.append(made)
    }
    if form == .paper { try claimNormalisedSerial(for: written[0], &view) }
    if form == .electronic, let first = written.first {
      var message = R4.Communication(
        .prescriptions, about: .reference(R4.MedicationRequest.type, first.id), encounter: encounter, patient: subject,
        recipients: pharmacy.map { [$0] } ?? [], at: view.at)
      message.setTopic(.issue)
      written.append(try view.create(message, role: "message"))
    }
    return Written(written)
  }

  /// Reserves the normalised form of a paper serial number, so that other spellings of it are refused too. Storing the
  /// item has already reserved the number as typed, which is the only form that earlier releases check.
  private func claimNormalisedSerial(for first: VersionedID, _ view: inout DecisionView) throws(DecisionStop) {
    let serial = PrescriptionForm.normalised(serial: number)
    guard serial != number else { return }
    let code = view.secrets.code(ofPrescription: serial, system: form.system, registry: view.home)
    let claim = IndexEntry(
      key: Keys.claim(ofPrescription: code), place: .claim(view.home, rule: 3, owner: first.reference))
    try view.writeEntries(removed: [], added: [(claim, first.reference)])
  }

  private func checkArguments(_ view: inout DecisionView) throws(DecisionStop) {
    try view.require(
      (1...Self.itemsMax).contains(items.count), "items", "a prescription must have 1 to \(Self.itemsMax) items")
    try view.require(
      (1...64).contains(number.utf8.count), "number", "the prescription number must be 1 to 64 bytes long")
    try view.require(
      pharmacy.map(Service.isCode) ?? (form == .paper), "pharmacy",
      "give the pharmacy as a valid ODS code; an electronic prescription requires one")
    for (place, item) in items.enumerated() {
      try view.requireNew(item, "items[\(place)]")
      try view.require(
        item.json["medicationCodeableConcept"] != nil || item.json["medicationReference"] != nil,
        "items[\(place)].medication[x]", "the item needs 'medicationCodeableConcept' or 'medicationReference'")
      try view.requireValidCodes(
        in: item.json["medicationCodeableConcept"], at: "items[\(place)].medicationCodeableConcept")
      if let member = item.forbiddingMember { throw .refused(.forbidding("items[\(place)].\(member)")) }
    }
  }

  /// Validates an electronic prescription number and returns its canonical spelling. A paper serial is returned as
  /// typed.
  private func canonicalNumber() throws(DecisionStop) -> String {
    guard form == .electronic else { return number }
    do {
      return try PrescriptionNumber(number).text
    } catch {
      throw .refused(.invalid("number", "the number \(error)"))
    }
  }

  private func issued(
    _ stated: R4.MedicationRequest, of number: String, place: Int, for encounter: Loaded<R4.Encounter>,
    _ view: inout DecisionView
  ) throws(DecisionStop) -> R4.MedicationRequest {
    let path = "items[\(place)]"
    if let member = memberWithOtherNumber(in: stated, than: number) {
      throw .refused(.contradicting("\(path).\(member)", "does not match the prescription number in the request"))
    }
    var item = stated
    item.setStatus(.active)
    item.json.fillMember("intent", with: "order")
    item.json = try view.filing(item.json, under: encounter, at: path)
    try view.requireNotAhead(
      PartialDateTime(item.json["authoredOn"]?.string).earliest, by: 3_600, at: "\(path).authoredOn")
    item.json.setMember("authoredOn", to: view.time(stated: item.json["authoredOn"]))
    if item.form != form || item.group?.value != number {
      item.json.setMember("groupIdentifier", to: .identifier(form.system, number))
    }
    let own = JSONValue.identifier(Vocabulary.prescriptionItem, "\(number)/\(place + 1)")
    let identifiers = item.json["identifier"]?.array ?? []
    let others = identifiers.filter { !isSameSystem($0["system"]?.string, Vocabulary.prescriptionItem) }
    item.json.setMember("identifier", to: .array([identifiers.first { $0.covers(own) } ?? own] + others))
    if let pharmacy, item.pharmacy != pharmacy {
      if item.statedPharmacies.contains(where: { $0 != pharmacy }) {
        throw .refused(
          .contradicting("\(path).dispenseRequest.performer", "does not match the pharmacy in the request"))
      }
      item.setPharmacy(pharmacy)
    }
    return item
  }

  /// Returns the name of a field in which the item gives a different prescription number, or nil. Other systems put the
  /// number into `identifier`, so that field is checked too, but their own order ids in it are ignored.
  private func memberWithOtherNumber(in item: R4.MedicationRequest, than number: String) -> String? {
    func isOther(_ text: String) -> Bool {
      form == .electronic ? (try? PrescriptionNumber(text).text) != number : codeText(text) != codeText(number)
    }
    func givesOtherNumber(_ identifier: JSONValue) -> Bool {
      guard let value = identifier["value"]?.string else { return false }
      let system = identifier["system"]?.string
      if isSameSystem(system, Vocabulary.prescriptionItem) {
        return isOther(String(value[..<(value.lastIndex(of: "/") ?? value.endIndex)]))
      }
      return PrescriptionForm.allCases.contains { isSameSystem(system, $0.system) } && isOther(value)
    }
    if var group = item.json["groupIdentifier"] {
      group.fillMember("system", with: .string(form.system))
      if givesOtherNumber(group) { return "groupIdentifier" }
    }
    return (item.json["identifier"]?.array ?? []).contains(where: givesOtherNumber) ? "identifier" : nil
  }
}

extension R4.MedicationRequest {
  /// The ODS codes in `dispenseRequest.performer`, taken from its organisation or site identifier and from the id that
  /// it refers to.
  fileprivate var statedPharmacies: [String] {
    guard let performer = json["dispenseRequest"]?["performer"] else { return [] }
    let isODS = performer["identifier"]?["system"]?.string?.lowercased().contains("/ods-") ?? true
    let code = isODS ? performer["identifier"]?["value"]?.string.map(codeText) : nil
    let id = ReferenceTarget(performer)?.id.text
    let isIDCode = id.map(Service.isCode) == true && id?.first?.isLetter == true
    return [code, isIDCode ? id : nil].compactMap(\.self)
  }

  /// The name of the field, if any, which says that the item must not be dispensed. The status `draft` does not count:
  /// such an item is issued with a warning.
  fileprivate var forbiddingMember: String? {
    if let flag = json["doNotPerform"], flag != false, flag != "false", !flag.isNull { return "doNotPerform" }
    if let status, [.onHold, .cancelled, .completed, .enteredInError, .stopped].contains(status) { return "status" }
    // R4 says that these intents authorise nobody to act.
    return ["proposal", "plan", "option"].contains(json["intent"]?.string) ? "intent" : nil
  }
}
