import QuartetBase
import QuartetEncounters
import QuartetJSON

// The properties that concern medicines, and the views of a patient.
extension ContractShift {
  func status(of item: Item) async throws -> PrescriptionStatus? {
    try await store.read(R4.MedicationRequest.self, item.id, timeout: Self.patience).resource.status
  }

  // MARK: A supply that happened can be recorded

  func dispense(_ item: Item) async throws {
    let (pharmacy, isWhole) = (random.oneIn(3) ? "FB002" : item.pharmacy, random.oneIn(2))
    let amount = isWhole ? Item.prescribed : 3
    var dispensing = RecordDispense(item.id, by: pharmacy, isWhole: isWhole)
    dispensing.quantity = RecordDispense.Quantity(JSONNumber(amount))
    note("\(amount) by \(pharmacy)")

    let before = try await status(of: item)
    let isBarred = item.call.isInError || item.valid.contains { !$0.isPast && $0.pharmacy != pharmacy }
    let isCovered = item.valid.map(\.amount).reduce(0, +) >= Item.prescribed
    let isPermitted = before == .active && !isBarred && !isCovered
    let isReplacement =
      before == .completed && !isBarred && item.supplies.contains(where: \.isVoided)
      && !item.valid.contains(where: \.isFull)
    let written: Written
    do { written = try await perform(dispensing, as: .prescribing) } catch let refused as Refused {
      try require(.supply, !(isFromPaper || isPermitted || isReplacement), "it was refused: \(refused.error)")
      throw refused
    }
    try require(.supply, isFromPaper || isPermitted || isReplacement, "a new supply was accepted for a \(before!) item")
    try require(.supply, .pastSupply, isTrue: !isPermitted)

    let others = item.valid.map { "MedicationDispense/\($0.id)" }
    let isFull = isWhole || !isPermitted && !isFromPaper
    item.supplies.append(
      ShiftRecord.Supply(
        id: written.resources[1].id, pharmacy: pharmacy, amount: amount, at: at, isFull: isFull, isPast: !isPermitted))
    try require(.supply, .overSupplied, isTrue: item.valid.map(\.amount).reduce(0, +) > Item.prescribed)
    guard !isPermitted else { return item.pharmacy = pharmacy }
    let text = warnings.first { $0.code == .pastSupply }!.message
    try require(.supply, text.contains(before!.rawValue), "the warning does not name the item's status")
    try require(.supply, named(by: .pastSupply).isSuperset(of: others), "the warning does not name \(others)")
    let after = try await status(of: item)
    try require(.supply, after == before, "the supply changed the item's status")
  }

  // MARK: Every view shows what is recorded, or names what it left out

  /// Reads the views of one patient, with a role that may read everything or with one that may not.
  func checkViews() async throws {
    guard let call = subject ?? record.calls.last else { return }
    let role: ShiftDesks.Role = try pick([.records, .records, .prescribing, .callHandling])
    let person = record.people[call.person]
    var statuses: [ResourceID: PrescriptionStatus] = [:]
    let items = record.items.filter { $0.call.person == call.person }
    for item in items { statuses[item.id] = try await status(of: item) }

    let summary = try await desks[role].safetySummary(of: call.id, timeout: Self.patience)
    try checkAllergiesAndFlags(summary.allergies, summary.flags, summary.gaps, of: person, in: "the summary", as: role)
    var shown = Set(summary.medicines.map(\.resource.reference))
    // An ordinary supply is told on its item's line.
    for item in items where shown.contains("MedicationRequest/\(item.id)") {
      shown.formUnion(item.valid.filter { !$0.isPast }.map { "MedicationDispense/\($0.id)" })
      let (time, latest) = (summary.medicines.first { $0.resource.id == item.id }?.time, item.valid.map(\.at).max())
      let expected = latest ?? item.issued
      try require(.views, time == expected, "the line of \(item.id) hides when it was last supplied")
      if statuses[item.id] != .active { shown.remove("MedicationRequest/\(item.id)") }
    }
    let supplies =
      items.flatMap(\.valid).map { "MedicationDispense/\($0.id)" } + record.supplies(to: call.person).map(\.reference)
    let open = items.filter { statuses[$0.id] == .active }.map { "MedicationRequest/\($0.id)" }
    let hasGap = summary.gaps.contains { $0.part == .medicines }
    try check(shown, is: person.medicines + supplies + open, hasGap: hasGap, "the summary's medicines", as: role)

    guard role != .callHandling else { return }
    let list = try await desks[role].context.allowingEachRead(Self.patience).medicines(of: person.record)
    let listed = Set(list.resources.filter { !$0.json.isEnteredInError }.map(\.reference))
    let all = person.medicines + supplies + items.map { "MedicationRequest/\($0.id)" }
    try check(listed, is: all, hasGap: list.warnings.contains { $0.code == .unchecked }, "the patient's list", as: role)
    if let item = items.last { try await checkPharmacyRow(of: item, isOpen: statuses[item.id] == .active, as: role) }
  }

  private func checkPharmacyRow(of item: Item, isOpen: Bool, as role: ShiftDesks.Role) async throws {
    let listed = try await desks[role].prescriptions(
      forPharmacy: item.pharmacy, issuedIn: item.call.nation, timeout: Self.patience)
    try require(.supply, listed.contains { $0.item == item.id }, "\(item.id) has left the list of \(item.pharmacy)")
    let row = try await desks[role].orders(R4.MedicationRequest.type, [item.id], timeout: Self.patience)[0]
    for supply in item.valid where supply.isPast {
      let text = row.supplied ?? "nothing"
      try require(.supply, text.contains("\(supply.amount) by \(supply.pharmacy)"), "the holder's list shows \(text)")
    }
    guard isOpen else { return }
    let person = record.people[item.call.person]
    try checkAllergiesAndFlags(row.allergies, row.flags, row.gaps, of: person, in: "the pharmacy's row", as: role)
  }

  private func checkAllergiesAndFlags(
    _ allergies: [SafetySummary.Allergy], _ flags: [SafetySummary.Entry], _ gaps: [SafetySummary.Gap],
    of person: ShiftRecord.Person, in view: String, as role: ShiftDesks.Role
  ) throws {
    let active = Set(allergies.filter { $0.status == .active }.map(\.resource.id.text))
    let parts = gaps.map(\.part)
    try check(
      active, is: person.allergies.map(\.text), hasGap: parts.contains(.allergies), "\(view)'s allergies", as: role)
    let names = Set(flags.map(\.resource.reference))
    try check(names, is: person.flags, hasGap: parts.contains(.alerts), "\(view)'s Flags", as: role)
  }

  /// Requires that a view shows nothing wrong, and lacks something only if it says so. No gap excuses `records`, which
  /// may read everything.
  private func check(
    _ shown: Set<String>, is recorded: [String], hasGap: Bool, _ view: String, as role: ShiftDesks.Role
  )
    throws
  {
    let isRight = hasGap && role != .records ? shown.isSubset(of: recorded) : shown == Set(recorded)
    try require(.views, isRight, "for \(role), \(view) are \(shown.sorted()), not \(recorded.sorted())")
  }
}
