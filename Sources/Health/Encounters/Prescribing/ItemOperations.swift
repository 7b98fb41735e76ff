/// Takes a whole prescription back, before anything of it was given out.
public struct CancelPrescription: EncounterOperation {
  public static let name = "cancelPrescription"
  /// Any item of it.
  public var item: ResourceID
  public var reason: String

  public init(_ item: ResourceID, reason: String) {
    self.item = item
    self.reason = reason
  }

  public var home: Nation? { item.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    let loaded = try view.item(item)
    guard let form = loaded.resource.form, let group = loaded.resource.group else {
      throw .refused(.invalid("item", "it is no item of a prescription with a number"))
    }
    let registry = IndexEntries.registry(of: form, home: view.home)
    let code = view.secrets.code(ofPrescription: group.value, system: group.system, registry: registry)
    let row = try view.sharedRow(from: try view.row(Keys.items(ofPrescription: code)))
    var written: [VersionedID] = []
    let ids = row.entries.compactMap { ResourceID($0.id, at: view.home) }
    try view.need(
      ids.flatMap {
        [Keys.head(R4.MedicationRequest.type, $0), Keys.body(R4.MedicationRequest.type, $0)]
      })
    var items: [Loaded<R4.MedicationRequest>] = []
    for id in ids { items.append(try view.require(R4.MedicationRequest.self, id)) }
    // An item that was cancelled by itself does not keep the others from being cancelled.
    let left = items.filter { $0.resource.status != .cancelled }
    for item in left.isEmpty ? items : left {
      let status = try view.next(LifeCycles.prescription, item.resource.status, .cancel, of: item.reference)
      guard !item.resource.isPartlyGiven else {
        throw .refused(
          EncounterError(.invalidTransition, "a part of it was given out: it is too late", about: [item.reference]))
      }
      var changed = item.resource
      changed.setStatus(status, reason: reason)
      written.append(try view.update(item, changed))
    }
    return Written(written + (try view.tellPharmacy(.cancel, of: loaded)))
  }
}

/// Stops one item, or what is left of it. The prescription's other items stay as they are.
///
/// The item becomes `cancelled`, or `stopped` if a part of it was given out.
public struct CancelItem: EncounterOperation {
  public static let name = "cancelItem"
  public var item: ResourceID
  public var reason: String

  public init(_ item: ResourceID, reason: String) {
    self.item = item
    self.reason = reason
  }

  public var home: Nation? { item.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    let loaded = try view.item(item)
    let cancelled = try view.next(LifeCycles.prescription, loaded.resource.status, .cancel, of: loaded.reference)
    var changed = loaded.resource
    changed.setStatus(changed.isPartlyGiven ? .stopped : cancelled, reason: reason)
    return Written([try view.update(loaded, changed)] + (try view.tellPharmacy(.cancelItem, of: loaded)))
  }
}

/// An item was given out, in part or whole. Any pharmacy may begin, and then only that one may go on.
///
/// It checks the item again: its patient, allergies, validity and other items with the same medicine.
public struct RecordDispense: EncounterOperation {
  public static let name = "recordDispense"
  public var item: ResourceID
  /// ODS code of the pharmacy.
  public var pharmacy: String
  public var isWhole: Bool
  /// How much was handed over this time.
  public var quantity: Quantity?

  public init(_ item: ResourceID, by pharmacy: String, isWhole: Bool = true) {
    self.item = item
    self.pharmacy = codeText(pharmacy)
    self.isWhole = isWhole
  }

  public var home: Nation? { item.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    try view.require(Service.isCode(pharmacy), "pharmacy", "it is an ODS code")
    var loaded = try view.item(item)
    if loaded.resource.status == .completed, loaded.resource.hasVoidedDispense {
      let text = "the item has ended, and voiding a dispense does not reopen it: ask for a new prescription"
      throw .refused(EncounterError(.invalidTransition, text, about: [loaded.reference]))
    }
    if loaded.resource.status == .completed, let other = keyPart(try lastPharmacy(&view)) {
      throw .refused(
        EncounterError(.invalidTransition, "pharmacy \(other) has given all of it out", about: [loaded.reference]))
    }
    let event: PrescriptionEvent = isWhole ? .dispense : .dispensePart
    let status = try view.next(LifeCycles.prescription, loaded.resource.status, event, of: loaded.reference)
    try requireNoOtherPharmacy(&view, loaded)
    try requireNotInError(&view, loaded)
    try view.followLink(&loaded)
    if let warning = loaded.resource.validityWarning(at: view.at, about: loaded.reference) {
      view.warnings.append(warning)
    }
    try view.requireAlive(loaded.resource.patient, isOverridden: true)
    try warnIfGivenOut(&view, loaded)
    var given = R4.MedicationDispense(of: item, loaded.resource, by: pharmacy, at: view.at)
    if let stated = try checkedQuantity(against: loaded, &view) { given.json.setMember("quantity", to: stated) }
    var changed = loaded.resource
    changed.setStatus(status)
    changed.setLastDispensed(max(view.at, changed.lastDispensed ?? view.at))
    if !isWhole { changed.setPartlyGiven() }
    if let first = changed.pharmacy, first != pharmacy {
      view.warnings.append(
        EncounterWarning(
          .replaced,
          "'dispenseRequest.performer' is now \(pharmacy), and the item has left the list of the first pharmacy",
          about: [loaded.reference]))
    }
    if changed.pharmacy != pharmacy { changed.setPharmacy(pharmacy) }
    return Written([try view.update(loaded, changed), try view.create(given, role: "dispense")])
  }

  private func lastPharmacy(_ view: inout DecisionView) throws(DecisionStop) -> String? {
    if let latest = try view.dispenses(of: item, limit: 1).first { return latest.pharmacy }
    // An import brings no versions.
    let imported = try view.load(R4.MedicationRequest.self, item)?.resource
    return imported?.lastDispensed == nil ? nil : imported?.pharmacy
  }

  private func requireNoOtherPharmacy(
    _ view: inout DecisionView, _ loaded: Loaded<R4.MedicationRequest>
  ) throws(DecisionStop) {
    guard loaded.resource.isPartlyGiven, let other = try lastPharmacy(&view), other != pharmacy else { return }
    throw .refused(
      .broken(rule: 16, "pharmacy \(other) has begun to give it out: send the patient there", [loaded.reference]))
  }

  /// The item of an encounter in error may still be open: an older program has marked it, or the cancelling failed.
  private func requireNotInError(_ view: inout DecisionView, _ loaded: Loaded<R4.MedicationRequest>)
    throws(DecisionStop)
  {
    guard let id = loaded.resource.encounter, (id.home ?? view.home) == view.home,
      let encounter = try view.load(R4.Encounter.self, id)
    else { return }
    guard encounter.resource.status == .enteredInError else { return }
    throw .refused(
      .broken(
        rule: 17, "its encounter was entered in error: do not give it out", [loaded.reference, encounter.reference]))
  }
}

extension DecisionView {
  /// Returns the message that a cancellation owes. One of a paper form owes none.
  fileprivate mutating func tellPharmacy(_ topic: R4.Communication.Topic, of item: Loaded<R4.MedicationRequest>)
    throws(DecisionStop)
    -> [VersionedID]
  {
    guard item.resource.form == .electronic else { return [] }
    var message = R4.Communication(
      .prescriptions, about: .reference(R4.MedicationRequest.type, item.id), encounter: item.resource.encounter,
      patient: item.resource.json["subject"], recipients: item.resource.pharmacy.map { [$0] } ?? [], at: at)
    message.setTopic(topic)
    return [try create(message, role: "message")]
  }

  /// The item that the operation is about, which must have been issued here.
  fileprivate mutating func item(_ id: ResourceID) throws(DecisionStop) -> Loaded<R4.MedicationRequest> {
    let loaded = try subject(R4.MedicationRequest.self, id)
    note(encounter: loaded.resource.encounter, patient: loaded.resource.patient)
    return loaded
  }
}

extension RecordDispense {
  /// Other systems leave an item active after a dispense, also to repeat it. So this is no reason to refuse.
  fileprivate func warnIfGivenOut(_ view: inout DecisionView, _ item: Loaded<R4.MedicationRequest>) throws(DecisionStop)
  {
    guard try view.stored(R4.MedicationRequest.type, item.id)?.head.isImported == true, !item.resource.isPartlyGiven,
      let dispense = try view.row(Keys.importedDispense(of: item.id))
    else { return }
    view.warnings.append(
      EncounterWarning(
        .givenOutBefore, "an import has recorded a dispense of this item: check before you hand it over",
        about: [String(decoding: dispense, as: UTF8.self)]))
  }
}
