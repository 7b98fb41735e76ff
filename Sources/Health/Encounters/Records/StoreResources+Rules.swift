import QuartetBase
import QuartetIdentifiers
import QuartetJSON

/// Checks that an import does not violate the invariants that operations maintain.
///
/// For example, an import must not book a slot that was published in this cluster, or dispense an item that was issued
/// here. These two checks do not apply to slots and items that were themselves imported, so another cluster's export
/// can be imported in full.
extension StoreResources {
  func requireRules(_ view: inout DecisionView) throws(DecisionStop) {
    if let dispensed { try mark(dispensed.item, by: dispensed.dispense, &view) }
    for staged in view.staged {
      let about = "\(staged.type)/\(staged.id)"
      if let before = staged.before { try requireNotReopened(before.body, staged.body, about) }
      try view.requireSameCall(staged)
      try requirePatient(of: staged, about)
      if let dispense = R4.MedicationDispense(json: staged.body), dispense.json["status"]?.string == "completed" {
        for reference in dispense.json["authorizingPrescription"]?.array ?? [] {
          if let item = reference.referenced(R4.MedicationRequest.type) { try mark(item, by: staged.id, &view) }
        }
      }
      if let booking = R4.Appointment(json: staged.body), booking.status?.holdsSlot == true,
        let slot = try madeByOperation(R4.Slot.self, booking.slot, &view)
      {
        throw .refused(
          .broken(
            rule: 2,
            "an import cannot book a slot that was published in Quartet: book it with 'quartet encounter book'",
            [about, slot.reference]))
      }
      if let item = R4.MedicationRequest(json: staged.body) { try requireNumberNotIssued(item, about, &view) }
      if let patient = R4.Patient(json: staged.body) { try requireNoMergeCycle(patient, staged.id, &view) }
    }
  }

  /// Refuses a fact that names a patient, but would be in no record. Calls and requests for help are stored all the same,
  /// and so are new versions and exports of what is in no record already.
  private func requirePatient(of staged: Staged, _ about: String) throws(DecisionStop) {
    let exempt: [String] = [R4.Encounter.type, R4.Task.type, R4.ServiceRequest.type, R4.Appointment.type]
    guard staged.body.isInNoPatientRecord, !staged.isHidden, !exempt.contains(staged.type), !staged.body.isExported,
      staged.before?.body.isInNoPatientRecord != true, PatientReference(in: staged.body) != nil
    else { return }
    let text: String =
      "the resource would be in no patient's record: name the patient as Patient/ID or by an NHS, CHI or H&C number, "
      + "or send the Patient who has its identifier with it"
    throw .refused(EncounterError(.invalid, text, about: [about], path: "\(staged.type).\(staged.body.patientMember)"))
  }

  private func mark(_ id: ResourceID, by dispense: ResourceID, _ view: inout DecisionView) throws(DecisionStop) {
    let about = "\(R4.MedicationDispense.type)/\(dispense)"
    view.put(Keys.importedDispense(of: id), Array(about.utf8))
    guard let item = try madeByOperation(R4.MedicationRequest.self, id, &view) else { return }
    throw .refused(
      .broken(
        rule: 16, "the item was issued in Quartet: record the dispense with 'quartet prescription dispense'",
        [about, item.reference]))
  }

  private func requireNoMergeCycle(_ patient: R4.Patient, _ id: ResourceID, _ view: inout DecisionView)
    throws(DecisionStop)
  {
    var next = patient.replacedBy
    for _ in 0..<MergedRecords.countMax {
      guard let other = next else { return }
      guard other != id else {
        throw .refused(
          .broken(
            rule: 10, "this merge link would form a cycle: the replacing record was already merged into this one",
            ["\(R4.Patient.type)/\(id)"]))
      }
      var json = view.staged.first { $0.type == R4.Patient.type && $0.id == other }?.body
      if json == nil,
        case .row(let bytes?) = try view.elsewhere(
          other.home ?? view.home, Keys.body(R4.Patient.type, other), mustAnswer: false)
      {
        json = try? JSONValue(parsing: bytes)
      }
      next = json.flatMap { R4.Patient(json: $0) }?.replacedBy
    }
  }

  private func requireNotReopened(_ before: JSONValue, _ json: JSONValue, _ about: String) throws(DecisionStop) {
    let goesBack =
      if let old = R4.Encounter(json: before)?.status, let new = R4.Encounter(json: json)?.status {
        old.isTerminal && !new.isTerminal && new != .unknown
      } else if let old = R4.MedicationRequest(json: before)?.status {
        [.completed, .cancelled].contains(old) && R4.MedicationRequest(json: json)?.status == .active
      } else {
        false
      }
    guard goesBack else { return }
    let advice: String = json.resourceType == R4.Encounter.type ? ": continue the visit under a new id" : ""
    throw .refused(
      .broken(rule: 6, "the stored resource has ended, and cannot return to an open status" + advice, [about]))
  }

  /// Refuses an item whose `identifier` has the number of a prescription that Quartet issued. Other systems put the
  /// number there, but the uniqueness index covers only `groupIdentifier`.
  private func requireNumberNotIssued(_ item: R4.MedicationRequest, _ about: String, _ view: inout DecisionView)
    throws(DecisionStop)
  {
    guard let text = item.json["identifier"]?.identifierValue(Vocabulary.prescriptionNumber),
      let number = try? PrescriptionNumber(text).text, item.group?.value != number
    else { return }
    let registry = IndexEntries.registry(of: .electronic, home: view.home)
    let code = view.secrets.code(ofPrescription: number, system: Vocabulary.prescriptionNumber, registry: registry)
    guard case .row(let bytes?) = try view.elsewhere(registry, Keys.claim(ofPrescription: code), mustAnswer: true),
      let claim = ClaimRow(bytes), LocalReference(claim.owner) != nil, claim.owner != about
    else { return }
    throw .refused(.taken(3, by: claim.owner, in: claim.home))
  }

  /// Returns the resource's id and reference if an operation, not an import, created it in any nation of this cluster.
  private func madeByOperation<Resource: R4Resource>(
    _ type: Resource.Type, _ id: ResourceID?, _ view: inout DecisionView
  ) throws(DecisionStop) -> (id: ResourceID, reference: String)? {
    guard let id, id.isMadeHere, let home = id.home,
      !view.staged.contains(where: { $0.type == type.type && $0.id == id }),
      case .row(let bytes?) = try view.elsewhere(home, Keys.head(type.type, id), mustAnswer: true),
      ResourceHead(bytes)?.isImported == false
    else { return nil }
    return (id, "\(type.type)/\(id)")
  }
}
