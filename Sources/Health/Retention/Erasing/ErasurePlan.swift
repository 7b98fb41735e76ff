import QuartetBackup
import QuartetBase
package import QuartetEncounters
import QuartetJSON

/// Lists what erasing one person would delete from the cluster and the archive, what it would leave, and what
/// prevents it.
package struct ErasurePlan: Sendable {
  package let patient: ResourceAddress
  /// Records and resources that may be the person's too. They are not erased.
  package var similar: [String] = []
  /// The unmerged records that are certainly the person's. Each must be merged, or be among ``kept``.
  var certainRecords: [ResourceID] = []
  /// The records that the administrator has decided not to erase.
  package var kept: [ResourceID] = []
  /// Locations and other resources that other patients use or may use. They are not erased.
  package var shared: [ResourceAddress] = []
  /// Other patients' resources, and resources about nobody, that refer to something that is erased. They are not changed.
  package var referrers: [ResourceAddress] = []
  /// The files that should hold archived calls of the person, but have no intact copy. The plan lacks their rows.
  package var unreadableFiles: [String] = []
  /// The Locations and attachments that would be erased, if other resources did not use them.
  var usedByOthers: Set<ResourceAddress> = []
  /// The rows of the person's archived calls.
  var archived: RowSet = RowSet()
  /// The person's calls that have a follow-up call for a different patient, which uses the same Location.
  var sharedCalls: Set<ResourceID> = []
  package var openWork: [(resource: ResourceAddress, work: UnfinishedCareWork)] = []
  package var holds: [LegalHold] = []
  /// The age of the oldest uncompacted change in any nation, in seconds. Nil if a nation has changes and has never been
  /// compacted.
  package var historySeconds: Int64? = 0
  var rows: RowSet = RowSet()

  /// The resources to delete. Empty if the person was already erased, although old copies of archive files may still
  /// contain them.
  package var resources: [ResourceAddress] { rows.addresses }
  package var archivedResources: [ResourceAddress] { archived.addresses }
  package var records: [ResourceAddress] { [patient] + rows.patients.filter { $0 != patient } }
  package var details: R4.Patient? { rows.json(patient.body).flatMap { R4.Patient(json: $0) } }
  package var calls: [R4.Encounter] { rows.resources.compactMap { R4.Encounter(json: $0.json) } }

  /// The error that prevents the erasure, such as a legal hold or open work, or nil if it can proceed.
  package var refusal: EncounterError? {
    guard holds.isEmpty else {
      return EncounterError(
        .legalHold,
        "this record, or one that may be the same person's, is under a legal hold: see 'quartet patient holds'",
        about: holds.map(\.patient.description))
    }
    let undecided: [ResourceID] = certainRecords.filter { !kept.contains($0) }
    // An erasure that has begun must be able to end, whatever has been registered since.
    guard undecided.isEmpty || details?.isBeingErased != false else {
      return EncounterError(
        .conflict,
        "other records are certainly this person's, and would stay: merge them with 'quartet patient merge', "
          + "or name them in --keep", about: undecided.map { "\(R4.Patient.type)/\($0)" })
    }
    guard !openWork.isEmpty else { return nil }
    return EncounterError(
      .conflict, "the patient has open calls, tasks or other work: finish or cancel them first",
      about: openWork.map { "\($0.resource): \($0.work.rawValue)" })
  }
}

extension EncounterError.Code {
  package static let legalHold: Self = Self("legal-hold")
}

extension CurrentResource {
  /// True if this resource has no subject, like a Group, and also refers to patients outside `records`. Such a resource
  /// is indexed under the first patient it mentions, but is not theirs alone.
  fileprivate func isShared(beyond records: [ResourceID]) -> Bool {
    address.type != R4.Patient.type && PatientReference.members.allSatisfy { json[$0] == nil }
      && Set(mentions(R4.Patient.type)).count > 1 && mentions(R4.Patient.type).contains { !records.contains($0.id) }
  }
}

extension RetentionClient {
  func tombstone(of resource: ResourceAddress) -> RowAddress {
    RowAddress(resource.nation, Keys.erased(resource.type, resource.id, secrets))
  }

  /// True if the patient has a tombstone and no current record. The tombstone alone is not enough, because an id
  /// derived from a patient number or a source's id can be used again.
  package func isErased(_ patient: ResourceAddress) async throws -> Bool {
    try await Array(read([tombstone(of: patient), patient.head]).rows.keys) == [tombstone(of: patient)]
  }

  /// Plans the erasure of a patient. This reads every resource in the cluster, to find those that use the patient's.
  package func planErasure(
    of patient: ResourceAddress, in storage: ArchiveStorage, holds: LegalHoldStore,
    progress: (String) -> Void = { _ in }
  ) async throws -> ErasurePlan {
    try await store.within(timeout).requireOwnKeys()
    var plan: ErasurePlan = ErasurePlan(patient: patient)
    let now: Instant = try await now()
    for nation in Nation.allCases {
      let history: (compacted: Revision, start: Instant?) = try await history(of: nation)
      guard let start = history.start, let longest = plan.historySeconds else { continue }
      plan.historySeconds = history.compacted == .zero ? nil : max(longest, now.seconds(since: start))
    }
    if try await !isErased(patient) {
      _ = try await store.within(timeout).read(R4.Patient.self, patient.id, includingHidden: true)
    }
    // The record is collected three times. Its stubs name the archive files, the archived rows lead to more places and
    // attachments, and the search for referrers shows which of those must stay.
    try await collectRecord(into: &plan)
    try addArchivedRows(from: storage, to: &plan)
    try await findReferrers(for: &plan, in: storage, progress: progress)
    try await refresh(&plan, holds: holds)
    return plan
  }

  /// Rereads the person's rows in the cluster, their open work and the legal holds.
  func refresh(_ plan: inout ErasurePlan, holds: LegalHoldStore) async throws {
    let now: Instant = try await now()
    try await collectRecord(into: &plan)
    plan.openWork = plan.rows.resources.compactMap { resource in
      UnfinishedCareWork(in: resource.json, changed: resource.changed, now: now).map { (resource.address, $0) }
    }
    plan.holds = try await self.holds(covering: plan.records, in: holds)
  }

  private func addArchivedRows(from storage: ArchiveStorage, to plan: inout ErasurePlan) throws {
    for case (let name?, let stubs) in Dictionary(grouping: plan.rows.resources, by: \.archiveFile)
    where ArchiveFile.isName(name) {
      do {
        let contents: ArchiveContents = try storage.read(name)
        for stub in stubs { plan.archived.add(contents.calls[stub.address] ?? RowSet()) }
      } catch let error as ArchiveError where error.code != .wrongKey && !error.isReadFailure {
        plan.unreadableFiles.append(name)
      }
    }
    plan.unreadableFiles.sort()
  }

  func collectRecord(into plan: inout ErasurePlan) async throws {
    plan.rows = RowSet()
    let (store, gaps) = store.observed()
    let record: PatientRecord = try await store.allowingEachRead(timeout).mergedRecord(
      of: plan.patient.id)
    if let row = gaps.damaged.first { throw EncounterError(.damaged, row.warning) }
    guard record.patient == plan.patient.id else {
      throw EncounterError(
        .conflict, "this record was merged into another: give the surviving record's id to erase both",
        about: ["\(R4.Patient.type)/\(record.patient)"])
    }
    let found: [ResourceAddress] = record.resources.map(\.address)
    // Stop if the lookup found somebody else. Once a patient is erased, their imported id may resolve to another
    // nation's patient.
    guard found.contains(plan.patient) || plan.patient.id.isMadeHere else { return }
    let records: [ResourceID] = found.filter { $0.type == R4.Patient.type }.map(\.id)
    let joint: [ResourceAddress] = try await read(resources: found).resources.filter { $0.isShared(beyond: records) }
      .map(\.address)
    let staying: Set<ResourceAddress> = plan.usedByOthers.union(joint)
    try await add(found.filter { $0.type != R4.Location.type && !staying.contains($0) }, to: &plan.rows)
    let own: [CurrentResource] = plan.rows.resources
    plan.sharedCalls.formUnion(try await callsContinuedForOthers(in: plan.rows))
    // A Location has no patient reference, so find the person's Locations through the requests that wrote the person's
    // resources. Leave out the requests for the Patient resource itself. The request that created it may also have
    // created a call and its Location, and that call may since have been linked to somebody else.
    let requests: RowSet = plan.rows.only(
      own.filter { $0.address.type != R4.Patient.type }.flatMap(plan.rows.requestRows))
    // Take only the attachments of current versions. An earlier version may have had another patient's by mistake.
    let current: [StoredJSON] = (own + plan.archived.resources).map {
      StoredJSON(type: $0.address.type, id: $0.address.id, nation: $0.address.nation, json: $0.json)
    }
    let unowned: [ResourceAddress] = try await store.allowingEachRead(timeout).attachments(of: current).map(\.address)
    // An archived call's Location can still be in the cluster, because archiving leaves it there if a later Encounter
    // continues the call at the same address.
    let ownPlaces: [ResourceAddress] = [requests, plan.archived].flatMap { $0.places(exceptOf: plan.sharedCalls) }
    let linked: [ResourceAddress] = try await ownPlaces + slots(heldBy: own) + unowned
    try await add(linked.filter { !staying.contains($0) }, to: &plan.rows)

    let links: [ResourceAddress] = (plan.rows.linksOfAllVersions + plan.archived.linksOfAllVersions).filter(
      \.isShareable)
    let mentioned: [ResourceAddress] = try await read(links.map(\.head)).addresses
    plan.shared = staying.union(mentioned.filter { plan.rows[$0.head] == nil }).sorted()
    let duplicates: [String] =
      plan.calls.flatMap(\.duplicatePatients).map { "\(R4.Patient.type)/\($0)" }
      + plan.calls.compactMap(\.duplicateOf).map { "\(R4.Encounter.type)/\($0)" }
    plan.certainRecords = record.omittedRecords
    plan.similar = Set(record.doubtful + duplicates).subtracting(found.map(\.description)).sorted()
  }

  private func callsContinuedForOthers(in rows: RowSet) async throws -> Set<ResourceID> {
    var calls: Set<ResourceID> = []
    for call in rows.addresses where call.type == R4.Encounter.type {
      guard try await parts(of: call).contains(where: { $0.type == call.type && rows[$0.head] == nil }) else {
        continue
      }
      var next: ResourceID? = call.id
      while let id = next, calls.insert(id).inserted {
        next =
          rows.json(ResourceAddress(call.type, id, in: call.nation).body).flatMap { R4.Encounter(json: $0) }?.partOf
      }
    }
    return calls
  }

  private func add(_ addresses: [ResourceAddress], to rows: inout RowSet) async throws {
    let current: RowSet = try await read(resources: addresses)
    let resources: [CurrentResource] = current.resources
    guard resources.count * 2 == current.rows.count else {
      throw EncounterError(.damaged, "a resource of the patient is corrupt: run 'quartet encounters check'")
    }
    rows.add(current)
    try await addHistory(of: resources, to: &rows)
  }
}
