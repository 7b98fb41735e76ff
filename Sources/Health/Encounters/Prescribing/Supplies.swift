import QuartetBase
public import QuartetJSON
import QuartetModel

// The supplied quantity of an item is computed from its dispenses. A running total on the item would become wrong as
// soon as a client of an earlier release recorded a dispense.

extension RecordDispense {
  /// An amount of a medicine, such as 14 of the unit `tablets`.
  public struct Quantity: Hashable, Sendable, Codable {
    /// The amount as a FHIR Quantity.
    public let json: JSONValue

    /// - Parameter unit: nil for the unit in which the item was prescribed.
    public init(_ value: JSONNumber, unit: String? = nil) {
      json = .object(present: ["value": .number(value), "unit": .text(unit?.unlessBlank)])
    }
  }

  /// Whether the dispenses of known quantity add up to all that was prescribed, including any repeats.
  func isCovered(_ item: Loaded<R4.MedicationRequest>, _ view: inout DecisionView) throws(DecisionStop) -> Bool {
    let request: JSONValue? = item.resource.json["dispenseRequest"]
    guard item.resource.isSupplied, let whole = request?["quantity"]?.amount else { return false }
    let given: [Double] = try view.dispenses(of: item.id).compactMap {
      $0.json["quantity"]?.amount(inUnitOf: request?["quantity"])
    }
    let issues: Double = 1 + Double(request?["numberOfRepeatsAllowed"]?.int64 ?? 0)
    return !given.isEmpty && given.reduce(0, +) / (whole * issues) > 1 - Self.tolerance
  }

  private static let tolerance: Double = 1e-9

  /// Validates the dispensed quantity and returns the value to store.
  ///
  /// This dispense and the earlier ones are added up, where they use the prescribed unit, and compared with the
  /// prescribed quantity. An excess causes a warning. A final dispense that is known to leave a remainder is refused.
  func checkedQuantity(against item: Loaded<R4.MedicationRequest>, completing: Bool, _ view: inout DecisionView)
    throws(DecisionStop) -> JSONValue?
  {
    let prescribed: JSONValue? = item.resource.json["dispenseRequest"]?["quantity"]
    var stated: JSONValue? = quantity?.json
    if let stated {
      try view.require(stated.amount.map { $0 > 0 } == true, "quantity", "the quantity must be a number above zero")
      try view.require(
        stated.quantityText.byteCount <= TextLimit.code, "quantity",
        "the quantity and its unit must not exceed 64 bytes")
    }
    if let unit = prescribed?["unit"] { stated?.fillMember("unit", with: unit) }
    guard let whole = prescribed?.amount else { return stated }
    let earlier: [R4.MedicationDispense] = item.resource.isSupplied ? try view.dispenses(of: item.id) : []
    let amounts: [Double] = (earlier.map { $0.json["quantity"] } + [stated]).compactMap {
      $0?.amount(inUnitOf: prescribed)
    }
    let areAllKnown: Bool = amounts.count == earlier.count + 1
    let share: Double = amounts.reduce(0, +) / whole
    let tolerance: Double = Self.tolerance
    // Warn if more was supplied than prescribed. `share` is the fraction of the prescribed quantity that the known
    // amounts add up to. If any amount is unknown, exactly 100 % is already too much, because that dispense supplied
    // something too.
    if share > (areAllKnown ? 1 + tolerance : 1 - tolerance) {
      let text = "the recorded dispenses add up to more than was prescribed: check them, and void any that is wrong"
      view.warnings.append(EncounterWarning(.overSupplied, text, about: [item.reference]))
    }
    // Refuse to complete an item that has a remainder. The caller may have forgotten to mark a part supply, and a
    // completed item cannot be reopened.
    guard completing, areAllKnown, share < 1 - tolerance, try view.knowsAllDispenses(of: item.id, having: earlier)
    else {
      return stated
    }
    throw .refused(
      .invalid(
        "quantity",
        "this dispense would complete the item, but the quantity is less than the amount still to be dispensed: "
          + "record a part supply, and cancel the item if no more will follow"))
  }
}

extension JSONValue {
  fileprivate var amount: Double? {
    self["value"]?.number.flatMap { Double($0.text) }.flatMap { $0.isFinite ? $0 : nil }
  }

  /// Returns this Quantity's amount, or nil if `other` has a different unit. Letter case and a plural "s" are ignored.
  fileprivate func amount(inUnitOf other: JSONValue?) -> Double? {
    guard let own = self["unit"]?.string?.lowercased(), let unit = other?["unit"]?.string?.lowercased() else {
      return amount
    }
    return own == unit || own + "s" == unit || own == unit + "s" ? amount : nil
  }
}

extension R4.MedicationDispense {
  package var pharmacy: String? { json["performer"]?[0]?["actor"]?.organisationCode }
  package var handedOver: Instant? { json["whenHandedOver"]?.instant }
  var item: ResourceID? { json["authorizingPrescription"]?[0]?.referenced(R4.MedicationRequest.type) }
}

extension DecisionView {
  /// The maximum number of dispenses, not counting voided ones, to read for one item. Each adds two conditions to the
  /// transaction.
  static let dispensesMax: Int = 32

  /// Returns the most recent dispenses of an item, latest first.
  ///
  /// They are found through the item's version history: each dispense creates a version of the item, and the dispense's
  /// id is derived from that version's request id.
  mutating func dispenses(of item: ResourceID, limit: Int = dispensesMax, includingVoided: Bool = false)
    throws(DecisionStop)
    -> [R4.MedicationDispense]
  {
    var found: [R4.MedicationDispense] = []
    var next: ResourceHead? = try stored(R4.MedicationRequest.type, item)?.head
    while let head = next {
      let id = ResourceID(home: home, request: head.request, role: "dispense")
      if let dispense = try load(R4.MedicationDispense.self, id)?.resource,
        includingVoided || !dispense.json.isEnteredInError
      {
        found.append(dispense)
      }
      guard found.count < limit, head.version > 1 else { break }
      next = try row(Keys.oldHead(R4.MedicationRequest.type, item, head.version - 1)).flatMap { ResourceHead($0) }
      if next?.version != head.version - 1 { break }
    }
    return found
  }

  /// Returns true if `found`, a result of ``dispenses(of:limit:)``, is complete. It may not be if it reached the limit,
  /// or if the item was partly dispensed before it was imported.
  mutating func knowsAllDispenses(of item: ResourceID, having found: [R4.MedicationDispense]) throws(DecisionStop)
    -> Bool
  {
    guard found.count < Self.dispensesMax else { return false }
    return try firstVersion(of: item)?.isPartlyGiven == false
  }

  mutating func firstVersion(of item: ResourceID) throws(DecisionStop) -> R4.MedicationRequest? {
    guard let current = try stored(R4.MedicationRequest.type, item) else { return nil }
    let bytes = current.head.version == 1 ? current.bytes : try row(Keys.oldBody(R4.MedicationRequest.type, item, 1))
    return bytes.flatMap { try? JSONValue(parsing: $0) }.flatMap { R4.MedicationRequest(json: $0) }
  }
}

extension StoreContext {
  package func dispenses(of item: ResourceID) async throws(EncounterError)
    -> [R4.MedicationDispense]
  {
    let found = try await read(R4.MedicationRequest.self, item, includingHidden: true)
    // Find dispenses that Quartet recorded through the item's version history, and imported ones through the index of
    // the item's call.
    let versions: [VersionNote] = try await history(R4.MedicationRequest.type, found.id)
    var ids: Set<ResourceID> = Set(
      versions.map { ResourceID(home: found.nation, request: $0.request, role: "dispense") })
    if let call = found.resource.encounter {
      let range = KeyRange(prefix: Keys.ofEncounter(call, R4.MedicationDispense.type))
      try await scan(range, of: found.nation) { row in
        if let name = row.key.resource(at: found.nation) { ids.insert(name.id) }
      }
    }
    let keys: [Key] = ids.sorted().map { Keys.body(R4.MedicationDispense.type, $0) }
    var dispenses: [R4.MedicationDispense] = []
    for case let row? in try await RecordReader(self).rows(keys, of: found.nation) {
      guard let dispense = row.json.flatMap({ R4.MedicationDispense(json: $0) }) else {
        throw .damaged("the row \(DamagedRow(row.key, of: found.nation)) cannot be read")
      }
      if dispense.item == item { dispenses.append(dispense) }
    }
    return dispenses.sorted { $0.handedOver.orEarliest < $1.handedOver.orEarliest }
  }

  /// Describes an item's part supplies, past supplies and voided dispenses, for ``ListedOrder/supplied``.
  func supplyText(of item: R4.MedicationRequest, _ id: ResourceID) async -> String? {
    let isPartial: Bool = item.isPartlyGiven && item.status != .completed
    guard item.hasVoidedDispense || item.hasPastSupply || isPartial else { return nil }
    let voiding: [String] = item.hasVoidedDispense ? ["a dispense was voided"] : []
    guard let all = await unlessFailed({ try await dispenses(of: id).filter({ !$0.json.isEnteredInError }) }) else {
      let known: [String] = (item.isPartlyGiven ? ["part"] : []) + (item.hasPastSupply ? ["past supply"] : [])
      return (known + voiding + ["the dispenses could not be read"]).joined(separator: "; ")
    }
    let unstated = "an unstated quantity"
    func amount(_ dispense: R4.MedicationDispense) -> String { dispense.json["quantity"]?.quantityText ?? unstated }
    let ordinary: String? = all.filter { $0.pastSupply == nil }.map(amount).joined(separator: " + ").unlessBlank
    let sum: String? = ordinary ?? (item.isPartlyGiven ? unstated : nil)
    let past: [String] = all.filter { $0.pastSupply != nil }.map {
      "past supply: \(amount($0)) by \($0.pharmacy ?? "a pharmacy")"
    }
    return ([sum.map { "\(item.isPartlyGiven ? "part" : "full"): \($0)" }].compactMap(\.self) + past + voiding).joined(
      separator: "; ")
  }
}
