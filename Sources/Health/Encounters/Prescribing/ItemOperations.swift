/// Cancels all items of a prescription. Fails if any of them has been dispensed, even in part.
public struct CancelPrescription: EncounterOperation, Decodable {
  public static let name = "cancelPrescription"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  /// The id of any item of the prescription.
  public var item: ResourceID
  public var reason: String
  /// True if the pharmacy's cancellation is in the outbox already.
  var isPharmacyTold = false

  private enum CodingKeys: CodingKey { case item, reason }

  public init(_ item: ResourceID, reason: String) {
    self.item = item
    self.reason = reason
  }

  public var home: Nation? { item.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    let loaded = try view.item(item)
    guard let form = loaded.resource.form, let group = loaded.resource.group else {
      throw .refused(
        .invalid("item", "the item has no prescription number: cancel it with 'quartet prescription cancel-item'"))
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
    // Skip items that were already cancelled individually, so that they do not block cancelling the others.
    let left = items.filter { $0.resource.status != .cancelled }
    for item in left.isEmpty ? items : left {
      let status = try view.next(LifeCycles.prescription, item.resource.status, .cancel, of: item.reference)
      guard !item.resource.isSupplied else {
        throw .refused(
          EncounterError(
            .invalidTransition,
            "an item was partly dispensed, so the whole prescription cannot be cancelled: cancel items individually",
            about: [item.reference]))
      }
      var changed = item.resource
      changed.setStatus(status, reason: reason)
      written.append(try view.update(item, changed))
    }
    return Written(written + (try view.notifyPharmacy(.cancel, of: loaded, isTold: isPharmacyTold)))
  }
}

/// Cancels one item, or its undispensed remainder. The prescription's other items are unchanged.
///
/// The item becomes `cancelled`, or `stopped` if it was partly dispensed.
public struct CancelItem: EncounterOperation, Decodable {
  public static let name = "cancelItem"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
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
    changed.setStatus(changed.isSupplied ? .stopped : cancelled, reason: reason)
    return Written([try view.update(loaded, changed)] + (try view.notifyPharmacy(.cancelItem, of: loaded)))
  }
}

/// Records that an item was dispensed, fully or in part. Any pharmacy may make the first supply, and only that pharmacy
/// may supply the remainder. It is refused outside the item's validity, and once earlier dispenses cover its quantity.
///
/// A request from paper records a supply that has happened, so it is accepted whatever the item's state, with the warning
/// `past-supply`. A completed item also takes one replacement for its voided full supply.
///
/// The operation repeats the safety checks: the patient, allergies, the item's validity, and other items with the same
/// medicine.
public struct RecordDispense: EncounterOperation, Decodable {
  public static let name = "recordDispense"
  public static let traits: OperationTraits<Self> = OperationTraits(
    creates: [R4.MedicationDispense.type], readsAllergies: true, lifts: nil)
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
    try view.require(Service.isCode(pharmacy), "pharmacy", "the pharmacy must be a valid ODS code")
    var loaded = try view.item(item)
    let isReplacement = try awaitsReplacement(loaded, &view)
    let refusal = try isReplacement ? bar(on: loaded, &view) : refusal(of: loaded, &view)
    if let refusal, !view.request.isFromPaper { throw .refused(refusal) }
    let isPast = isReplacement || refusal != nil
    if isPast {
      let causes: [Int?: String] = [16: "another pharmacy holds it", 17: "its call was entered in error"]
      try warnOfPastSupply(of: loaded, cause: causes[refusal?.rule], &view)
    }
    try view.followLink(&loaded)
    if let warning = loaded.resource.validityWarning(at: view.at, about: loaded.reference) {
      view.warnings.append(warning)
    }
    try view.requireAlive(loaded.resource.patient, isOverridden: true)
    if !isPast { try warnOfEarlierSupply(&view, loaded) }
    var given = R4.MedicationDispense(of: item, loaded.resource, by: pharmacy, at: view.at)
    if let stated = try checkedQuantity(against: loaded, completing: isWhole && !isPast, &view) {
      given.json.setMember("quantity", to: stated)
    }
    var changed = loaded.resource
    changed.setLastDispensed(max(view.at, changed.lastDispensed ?? view.at))
    if isPast {
      given.pastSupply = !view.request.isFromPaper ? .replacement : isWhole ? .full : .part
      changed.hasPastSupply = true
      let isHidden = try view.stored(R4.MedicationRequest.type, item)?.head.isHidden == true
      return Written([try view.update(loaded, changed, isHidden: isHidden), try view.create(given, role: "dispense")])
    }
    changed.setStatus(try view.next(LifeCycles.prescription, changed.status, event, of: loaded.reference))
    if !isWhole { changed.setPartlyGiven() }
    if let first = changed.pharmacy, first != pharmacy {
      view.warnings.append(
        EncounterWarning(
          .replaced,
          "'dispenseRequest.performer' is now \(pharmacy), so pharmacy \(first) no longer has the item on its list. "
            + "If the code was mistyped, tell \(first). Voiding the dispense does not reopen a completed item",
          about: [loaded.reference]))
    }
    if changed.pharmacy != pharmacy { changed.setPharmacy(pharmacy) }
    return Written([try view.update(loaded, changed), try view.create(given, role: "dispense")])
  }

  private var event: PrescriptionEvent { isWhole ? .dispense : .dispensePart }

  /// Returns why the item does not permit this dispense, or nil if it does.
  private func refusal(of loaded: Loaded<R4.MedicationRequest>, _ view: inout DecisionView) throws(DecisionStop)
    -> EncounterError?
  {
    if loaded.resource.status == .completed, let other = keyPart(try lastPharmacy(&view)) {
      return EncounterError(
        .invalidTransition, "pharmacy \(other) has already dispensed this item in full", about: [loaded.reference])
    }
    do { _ = try view.next(LifeCycles.prescription, loaded.resource.status, event, of: loaded.reference) } catch {
      guard case .refused(let refusal) = error, refusal.code == .invalidTransition else { throw error }
      return refusal
    }
    if let bar = try bar(on: loaded, &view) { return bar }
    let advice: String = ". If it was handed over already, enter the dispense with its time"
    if let warning = loaded.resource.validityWarning(at: view.at, about: loaded.reference) {
      return EncounterError(.invalidTransition, warning.message + advice, about: warning.about)
    }
    guard try isCovered(loaded, &view) else { return nil }
    return EncounterError(
      .invalidTransition, "earlier dispenses cover the prescribed quantity: ask for a new prescription" + advice,
      about: [loaded.reference])
  }

  /// Returns what forbids this dispense apart from the item's status: another pharmacy's part supply, or an encounter
  /// that was entered in error. An item of such an encounter can still be open if an older release marked it, or if
  /// cancelling the item failed. An encounter in another nation is not checked.
  private func bar(on loaded: Loaded<R4.MedicationRequest>, _ view: inout DecisionView) throws(DecisionStop)
    -> EncounterError?
  {
    if loaded.resource.isPartlyGiven, let other = try lastPharmacy(&view), other != pharmacy {
      return .broken(
        rule: 16,
        "pharmacy \(other) has already dispensed part of this item: send the patient there, or void that dispense if its code was mistyped",
        [loaded.reference])
    }
    guard let id = loaded.resource.encounter, id.isAtHome(in: view.home),
      let encounter = try view.load(R4.Encounter.self, id), encounter.resource.status == .enteredInError
    else { return nil }
    return .broken(
      rule: 17, "the item's encounter was entered in error: do not dispense the item",
      [loaded.reference, encounter.reference])
  }

  /// The pharmacy that holds the item. A past supply makes nobody the holder.
  private func lastPharmacy(_ view: inout DecisionView) throws(DecisionStop) -> String? {
    let current = try view.load(R4.MedicationRequest.self, item)?.resource
    let hasPastSupply = current?.hasPastSupply == true
    let dispenses = try view.dispenses(of: item, limit: hasPastSupply ? DecisionView.dispensesMax : 1)
    if let latest = dispenses.first(where: { $0.pastSupply == nil }) { return latest.pharmacy }
    // An imported item has no version history in which to find its dispenses, so use the pharmacy on the item itself.
    let imported = hasPastSupply ? try view.firstVersion(of: item) : current
    return imported?.lastDispensed == nil ? nil : imported?.pharmacy
  }
}

extension DecisionView {
  /// Queues a message that notifies the pharmacy of a cancellation, and returns its id. Paper prescriptions need no
  /// message.
  fileprivate mutating func notifyPharmacy(
    _ topic: R4.Communication.RequestedAction, of item: Loaded<R4.MedicationRequest>, isTold: Bool = false
  )
    throws(DecisionStop)
    -> [VersionedID]
  {
    guard item.resource.form == .electronic else { return [] }
    var message = R4.Communication(
      .prescriptions, about: .reference(R4.MedicationRequest.type, item.id), encounter: item.resource.encounter,
      patient: item.resource.json["subject"], recipients: item.resource.pharmacy.map { [$0] } ?? [], at: at)
    message.setTopic(topic)
    // Rule 12 requires a message for each cancellation, so a needless one is stored but not queued.
    if isTold { message.setStatus(.notDone, reason: "an earlier message has the cancellation") }
    return [try create(message, role: "message")]
  }

  /// Loads the item that the operation acts on, and notes its encounter and patient for the request record.
  fileprivate mutating func item(_ id: ResourceID) throws(DecisionStop) -> Loaded<R4.MedicationRequest> {
    let loaded = try subject(R4.MedicationRequest.self, id)
    note(encounter: loaded.resource.encounter, patient: loaded.resource.patient)
    return loaded
  }
}

extension RecordDispense {
  /// Warns of a past supply of this item, or of a dispense that an import has recorded. That is not an error, because
  /// other systems leave an item active after a dispense, for example for a repeat prescription.
  fileprivate func warnOfEarlierSupply(_ view: inout DecisionView, _ item: Loaded<R4.MedicationRequest>)
    throws(DecisionStop)
  {
    if item.resource.hasPastSupply {
      let past = try view.dispenses(of: item.id).filter { $0.pastSupply != nil }.compactMap(\.id)
      let text = "a supply of this item was entered from paper: check it before dispensing more"
      view.warnings.append(
        EncounterWarning(.givenOutBefore, text, about: past.map { "\(R4.MedicationDispense.type)/\($0)" }))
    }
    guard try view.stored(R4.MedicationRequest.type, item.id)?.head.isImported == true, !item.resource.isPartlyGiven,
      let dispense = try view.row(Keys.importedDispense(of: item.id))
    else { return }
    view.warnings.append(
      EncounterWarning(
        .givenOutBefore,
        "an imported record shows that this item was already dispensed: check before dispensing it again",
        about: [String(decoding: dispense, as: UTF8.self)]))
  }
}
