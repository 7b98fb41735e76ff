import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetTesting

@testable import QuartetGateway

// Compares the cluster with the model. The first difference ends the shift, as all later ones may follow from it.
extension NightShift {
  func require(_ condition: Bool, _ failure: @autoclosure () -> String) throws {
    if !condition { throw Unexpected(failure()) }
  }

  // MARK: Warnings

  private static let allergyCodes: [EncounterWarning.Code] = [.allergy, .allergyToItem, .possibleAllergy]

  private func warning(naming id: ResourceID, _ codes: [EncounterWarning.Code]) -> EncounterWarning? {
    warnings.first { codes.contains($0.code) && $0.about.contains { $0.hasSuffix("/\(id)") } }
  }

  func isNamed(_ id: ResourceID, by codes: [EncounterWarning.Code]) -> Bool { warning(naming: id, codes) != nil }

  func requireWarning(_ code: EncounterWarning.Code, naming id: ResourceID) throws {
    try require(isNamed(id, by: [code]), "no warning '\(code)' names \(id)")
  }

  /// Checks that the step which gave a patient both an open item and an allergy warned about at least one of the two.
  func checkWarned(of risks: Set<ShiftModel.Risk>) throws {
    let silent = risks.filter {
      !isNamed($0.allergy, by: Self.allergyCodes) && !isNamed($0.item, by: [.allergyToItem, .openPrescription])
    }
    try require(silent.isEmpty, "nobody was warned of \(silent)")
  }

  /// Checks that the prescriber or pharmacist was warned about every allergy, and that no allergy of another record was
  /// presented as certain.
  func checkAllergyWarnings(in call: Call) throws {
    for allergy in model.allergiesToWarnOf(in: call) {
      let substance = warning(naming: allergy.id, Self.allergyCodes)?.substance ?? ""
      try require(substance.contains(allergy.substance), "no warning names the allergy \(allergy.id) and its substance")
    }
    for allergy in model.allergies where allergy.owner != call.record {
      try require(!isNamed(allergy.id, by: [.allergy, .allergyToItem]), "\(allergy.id) passed for the patient's own")
    }
  }

  // MARK: Patients

  func checkAllergyLists() async throws {
    for person in model.people {
      let record = try await desks[.prescribing].record(
        of: person.record, only: R4.AllergyIntolerance.type, timeout: Self.patience)
      let found: [ResourceID] = record.allergies.compactMap { $0.id }.sorted()
      let expected: [ResourceID] = model.allergies.filter { $0.owner == person.record }.map { $0.id }.sorted()
      try require(found == expected, "\(person.record) has the allergies \(found), not \(expected)")
    }
  }

  /// Checks that each order refers to its call's patient. With `allowingExcuses`, a stored order may be outdated if the
  /// link warned about it, but the pharmacy's or clinic's list must still be correct.
  func checkOrders(allowingExcuses: Bool) async throws {
    for order in model.orders {
      let expected = order.call.record
      if !(allowingExcuses && order.isExcused) {
        let stored = try await survivor(of: storedPatient(of: order))
        try require(stored == expected, "\(order.id) names \(stored), not \(expected)")
      }
      let type = order.isItem ? R4.MedicationRequest.type : R4.Appointment.type
      let listed = try await desks[order.role].orders(type, [order.id], timeout: Self.patience)
      try require(listed.first?.patient?.id == expected, "\(order.id) is not listed for \(expected)")
    }
  }

  func checkDispense(in written: Written, isFor record: ResourceID) async throws {
    let id = written.resources.first { $0.type == R4.MedicationDispense.type }?.id
    let dispense = try await read(R4.MedicationDispense.self, id)
    let named = try await survivor(of: target(of: dispense.json["subject"]))
    try require(named == record, "the dispense names \(named), not \(record)")
  }

  func storedPatient(of order: Order) async throws -> ResourceID? {
    if order.isItem { return try await read(R4.MedicationRequest.self, order.id).patient }
    return try await read(R4.Appointment.self, order.id).patient
  }

  /// Returns the record that `record` was merged into, or `record` itself. A reference to a merged record is
  /// acceptable, because any FHIR reader can follow the link.
  func survivor(of record: ResourceID?) async throws -> ResourceID {
    guard let record else { throw Unexpected("a resource names no patient") }
    return try await read(R4.Patient.self, record).replacedBy ?? record
  }

  // MARK: Dispatch

  func checkDispatch() async throws {
    for nation in ShiftDesks.nations {
      let trust = ShiftDesks.trust(of: nation)
      let jobs = model.jobs.filter { $0.nation == nation }
      for job in jobs { try await checkTask(of: job) }

      let queue = try await desks[.dispatch].dispatchQueue(of: trust, timeout: Self.patience)
      let queued: [String] = queue.map { "\($0.task) at rank \($0.rank)" }
      let waiting: [String] = jobs.filter { $0.crew.isEmpty }.map { "\($0.id) at rank \($0.rank)" }
      try require(queued.sorted() == waiting.sorted(), "\(trust) queues \(queued), not \(waiting)")

      let units = try await desks[.dispatch].busyUnits(of: trust, timeout: Self.patience)
      let busy: [String] = units.map { position($0.callsign, $0.status, on: $0.task) }
      let sent: [String] = jobs.flatMap { job in job.crew.map { position($0.callsign, $0.status, on: job.id) } }
      try require(busy.sorted() == sent.sorted(), "\(trust) has the busy units \(busy), not \(sent)")
    }
  }

  private func position(_ callsign: String, _ status: UnitStatus?, on task: ResourceID) -> String {
    "\(callsign) \(status?.rawValue ?? "allocated") on \(task)"
  }

  private func checkTask(of job: Job) async throws {
    let task = try await read(R4.Task.self, job.id)
    var place = task.movedTo
    if place == nil {
      let request = try await read(R4.ServiceRequest.self, task.focus)
      place = target(of: request.json["locationReference"]?[0])
    }
    let address = try await read(R4.Location.self, place).text?.prefix { $0 != "," }.description ?? "no address"
    let rank = task.rank ?? Int.max
    // If a warning reported that the task missed this change, copy the task's values into the model. The warning then
    // excuses this change, but no later one.
    if isNamed(job.id, by: [.notUpdated, .notPassedOn, .notRaised]) { (job.address, job.rank) = (address, rank) }
    try require(address == job.address, "\(job.id) goes to \(address), not \(job.address)")
    try require(rank == job.rank, "\(job.id) has rank \(rank), not \(job.rank)")
  }

  // MARK: Reading

  private func read<Resource: R4Resource>(_ type: Resource.Type, _ id: ResourceID?) async throws -> Resource {
    guard let id else { throw Unexpected("a reference to a \(Resource.type) is missing") }
    return try await desks.ward.store.read(type, id, timeout: Self.patience).resource
  }

  private func target(of reference: JSONValue?) -> ResourceID? {
    guard let id = reference?["reference"]?.string?.split(separator: "/").last else { return nil }
    return ResourceID(String(id))
  }
}
