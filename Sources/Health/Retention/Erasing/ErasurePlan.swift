import QuartetBase
package import QuartetEncounters

/// What the cluster has of one person.
package struct ErasurePlan: Sendable {
  package let patient: ResourceAddress
  /// Records and resources that may be the person's too. They are not erased.
  package var similar: [String] = []
  /// Imported places that the person's calls name. Others may use them, so they are not erased.
  package var sharedPlaces: [ResourceAddress] = []
  package var openWork: [(resource: ResourceAddress, work: OpenWork)] = []
  package var holds: [LegalHold] = []
  /// How far back the longest history reaches, in seconds. It is nil if a nation was never compacted.
  package var historySeconds: Int64? = 0
  var rows: RowSet = RowSet()

  /// It is empty for a person who was erased before. Copies of files may still have them.
  package var resources: [ResourceAddress] { rows.addresses }
  package var records: [ResourceAddress] { [patient] + rows.patients.filter { $0 != patient } }
  package var details: R4.Patient? { rows.json(patient.body).flatMap { R4.Patient(json: $0) } }
  package var calls: [R4.Encounter] { rows.resources.compactMap { R4.Encounter(json: $0.json) } }

  /// Why it cannot be carried out.
  package var refusal: EncounterError? {
    guard holds.isEmpty else {
      return EncounterError(
        .legalHold, "the patient is under a legal hold: see 'quartet patient holds'",
        about: holds.map(\.patient.description))
    }
    guard !openWork.isEmpty else { return nil }
    return EncounterError(
      .conflict, "work for the patient is open: finish or cancel it first",
      about: openWork.map { "\($0.resource): \($0.work.rawValue)" })
  }
}

extension Cluster {
  func tombstone(of resource: ResourceAddress) -> RowAddress {
    RowAddress(resource.nation, Keys.erased(resource.type, resource.id, secrets))
  }

  /// An id that is derived from a number or a source's id can come into use again.
  package func isErased(_ patient: ResourceAddress) async throws -> Bool {
    try await Array(read([tombstone(of: patient), patient.head]).rows.keys) == [tombstone(of: patient)]
  }

  /// Returns the record and all that are merged with it.
  package func records(of patient: ResourceAddress) async throws -> [ResourceAddress] {
    _ = try await store.read(R4.Patient.self, patient.id, includingHidden: true, timeout: timeout)
    return try await store.record(of: patient.id, timeout: timeout).resources.map(\.address).filter {
      $0.type == R4.Patient.type
    }
  }

  package func planErasure(of patient: ResourceAddress, holds: LegalHolds) async throws -> ErasurePlan {
    try await store.requireOwnKeys(timeout: timeout)
    var plan: ErasurePlan = ErasurePlan(patient: patient)
    let now: Instant = try await now()
    for nation in Nation.allCases {
      let history: (compacted: Revision, start: Instant?) = try await history(of: nation)
      guard let start = history.start, let longest = plan.historySeconds else { continue }
      plan.historySeconds = history.compacted == .zero ? nil : max(longest, now.seconds(since: start))
    }
    if try await !isErased(patient) {
      _ = try await store.read(R4.Patient.self, patient.id, includingHidden: true, timeout: timeout)
    }
    try await collectRecord(into: &plan)
    plan.openWork = plan.rows.resources.compactMap { resource in
      OpenWork(in: resource.json, changed: resource.changed, now: now).map { (resource.address, $0) }
    }
    plan.holds = try await holds.list(of: plan.records)
    return plan
  }

  private func collectRecord(into plan: inout ErasurePlan) async throws {
    let damage: DamageLog = DamageLog()
    let record: PatientRecord = try await store.reportingDamage { damage.note($0) }.record(
      of: plan.patient.id, timeout: timeout)
    if let row = damage.rows.first { throw EncounterError(.damaged, row.warning) }
    guard record.patient == plan.patient.id else {
      throw EncounterError(
        .conflict, "this record was merged into another: name that one to erase both",
        about: ["\(R4.Patient.type)/\(record.patient)"])
    }
    let found: [ResourceAddress] = record.resources.map(\.address)
    // An erased patient's imported id may by now mean another nation's patient.
    guard found.contains(plan.patient) || plan.patient.id.isMadeHere else { return }
    try await add(found.filter { $0.type != R4.Location.type }, to: &plan.rows)
    try await add(ownPlaces(in: plan.rows) + slots(heldBy: plan.rows.resources), to: &plan.rows)
    plan.similar = record.doubtful
    plan.sharedPlaces = found.filter { plan.rows[$0.head] == nil }
  }

  /// The request that made a patient's record may have made a call that is now somebody else's, with its place.
  private func ownPlaces(in rows: RowSet) -> [ResourceAddress] {
    rows.only(rows.resources.filter { $0.address.type != R4.Patient.type }.flatMap(rows.requestRows)).places
  }

  func add(_ addresses: [ResourceAddress], to rows: inout RowSet) async throws {
    let current: RowSet = try await read(resources: addresses)
    let resources: [Resource] = current.resources
    guard resources.count * 2 == current.rows.count else {
      throw EncounterError(.damaged, "a resource of the patient is corrupt: run 'quartet encounters check'")
    }
    rows.add(current)
    try await addHistory(of: resources, to: &rows)
  }
}
