import QuartetBase
package import QuartetJSON

// Turns the resources that a search has found into the parts of a summary.
extension SafetySummary {
  mutating func take(
    records own: RecordReader.Record?, related others: [RecordReader.RelatedPatient]
  ) {
    let certain: [R4.Patient] = ([own].compactMap(\.self) + others.filter(\.isCertain).map(\.record)).map(\.resource)
    alerts = [.deceased, .restricted, .beingErased].filter { alert in certain.contains { $0.alerts.contains(alert) } }
    if own?.resource.alerts.contains(.inactive) == true { alerts.append(.inactive) }
    related = others.map { RelatedRecord(id: $0.record.id, patient: $0.record.resource) }
    possibleRecords = others.filter { !$0.isCertain }.map(\.record.id)
    for other in others where other.isCertain || other.isCaller {
      warnings += EncounterWarning.of(other.record.resource.alerts, inLookalike: other.record.id)
    }
  }

  /// Sets the summary's allergies, active ones first. A record that is only a possible match contributes only active
  /// allergies, because its "no known allergy" must not reassure anybody about this patient.
  mutating func take(allergies found: [RecordEntry]) {
    func order(_ entry: RecordEntry) -> Int {
      guard entry.activeAllergy != nil else { return 2 }
      return entry.resource.json["criticality"] == "high" ? 0 : 1
    }
    let shown: [RecordEntry] = found.filter {
      $0.activeAllergy != nil || $0.isCertain && !$0.resource.json.isEnteredInError
    }
    allergyEntries = shown.sorted { order($0) < order($1) }
  }

  mutating func take(flags found: [RecordEntry], of call: R4.Encounter?) {
    let active: [RecordEntry] = found.filter { $0.resource.json["status"] == "active" }
    hasPossibleFlags = active.contains { !$0.isCertain }
    flags = active.filter(\.isCertain).compactMap { entry in
      entry.resource.json.flagText(in: call, hasMoved: call?.place != nil).map { Entry(entry, text: $0) }
    }
  }

  /// Sets the summary's recent calls, latest first. A call that is still open, or has no date, counts as recent.
  mutating func take(calls found: [RecordEntry], since: Instant) {
    calls = found.filter(\.isCertain).compactMap { entry in
      guard let call = R4.Encounter(json: entry.resource.json),
        call.status?.isTerminal == false || call.toldStart.latest.orLatest >= since
      else { return nil }
      let complaint: String = call.json.complaint.unlessBlank ?? "complaint not recorded"
      let state: String =
        call.status?.isTerminal == false ? "Still open: " : call.duplicateOf == nil ? "" : "Duplicate: "
      var shown = Entry(entry, text: call.archiveFile == nil ? state + complaint : "archived", time: call.start)
      shown.danger = call.scene?.danger
      return shown
    }
    calls.sort(by: Entry.isLater)
  }

  /// The ids of the listed prescription items that have been supplied.
  var suppliedItems: Set<String> {
    Set(medicines.filter { R4.MedicationRequest(json: $0.resource.json)?.isSupplied == true }.map(\.resource.id.text))
  }

  /// - Parameter medications: the stored Medications that the entries refer to.
  mutating func take(
    medicines found: [RecordEntry], _ standings: [OrderCallStatus], medications: [ResourceID: JSONValue],
    at now: Instant
  ) {
    medicines += zip(found, standings).map { entry, standing in
      let json: JSONValue = entry.resource.json
      let item = R4.MedicationRequest(json: json)
      let reference: JSONValue? = json["medicationReference"]
      let concept: JSONValue? =
        json.medicine ?? reference?.referenced("Medication").flatMap { medications[$0]?["code"] }
      let name: String =
        concept?.conceptText ?? reference?["display"]?.string ?? "a medicine whose name could not be read"
      let quantity: JSONValue? = json["dispenseRequest"]?["quantity"] ?? json["quantity"] ?? json["dosage"]?["dose"]
      let details: [String] = [name, quantity?.quantityText, json.dosageText].compactMap(\.self)
      let states: [String?] =
        [json.medicineKind, json["status"]?.string] + json.medicineRemarks + [
          item?.lastDispensed == nil ? nil : "last dispensed then",
          item?.status == .active && item?.validityWarning(at: now, about: entry.reference) != nil
            ? "not valid now" : nil,
          standing.callStatus == .enteredInError ? "its call was entered in error" : nil,
        ] + (item?.prescriptionWords ?? [])
      let doubt: String = entry.isCertain ? "" : "From a duplicate call, possibly another person's: "
      let text = "\(doubt)\(details.joined(separator: ", ")) [\(states.compactMap(\.self).joined(separator: ", "))]"
      return Entry(entry, text: text, time: item?.lastDispensed ?? json.medicineTime.flatMap { Instant($0) })
    }
    medicines.sort(by: Entry.isLater)
  }
}

extension SafetySummary.Entry {
  fileprivate init(_ entry: RecordEntry, text: String, time: Instant? = nil) {
    self.init(
      resource: entry.resource, record: entry.owner, text: text.shortened(to: AmendEncounter.textBytesMax), time: time)
  }

  fileprivate static func isLater(_ one: Self, _ other: Self) -> Bool {
    one.time.orEarliest > other.time.orEarliest
  }
}

extension SceneSafety {
  /// A description of the danger, or nil if the scene is safe.
  var danger: String? { isSafe ? nil : text?.shortened(to: AmendEncounter.textBytesMax) ?? "no details" }
}

extension JSONValue {
  /// Whether this is an ordinary dispense of one of these items. A line of its own would read as a second supply.
  func isOrdinaryDispense(ofAnyOf items: Set<String>) -> Bool {
    guard let dispense = R4.MedicationDispense(json: self), dispense.pastSupply == nil, let item = dispense.item else {
      return false
    }
    return items.contains(item.text)
  }

  /// Returns a Flag as text, or nil if it should not be shown.
  ///
  /// An imported flag about scene safety describes one location during one call. For another call, or once the patient
  /// has moved, an "unsafe" flag is shown as concerning an earlier scene, and a "safe" flag is hidden.
  package func flagText(in call: R4.Encounter?, hasMoved: Bool) -> String? {
    guard let code = self["code"], code.code(in: SceneSafety.system) != nil else {
      return self["code"]?.conceptText ?? "A flag has no text."
    }
    let scene = SceneSafety(code)
    guard let call, encounterReferred == call.id, !hasMoved else {
      return scene?.isSafe == false
        ? "An earlier scene involving this patient was unsafe\(scene?.text.map { ": \($0)" } ?? "")" : nil
    }
    return scene?.isSafe == true && call.scene != nil ? nil : scene?.words ?? code.conceptText
  }
}
