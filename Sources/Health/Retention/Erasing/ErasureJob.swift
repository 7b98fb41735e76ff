import QuartetBackup
package import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel

package struct ErasureReport: Sendable {
  /// The id of the erasure's entry in the access log.
  package let request: Identifier = .random()
  package var resources: Int = 0
  package var files: Int = 0
  /// A message for each problem that may have left the person's data in an archive file.
  package var problems: [String] = []
}

extension RetentionClient {
  /// Checks the preconditions that do not depend on the patient: administrator permission, keys and archive
  /// directories.
  package func requireErasable(with storage: ArchiveStorage, holds: LegalHoldStore) async throws {
    try await holds.requireAdministrator(to: "erase a patient")
    guard try await !hasArchive() || storage.directories.count > 1 else {
      throw EncounterError(.invalid, "the cluster has an archive: give both archive directories and --key")
    }
    try await store.within(timeout).requireOwnKeys()
    // Refuse an old copy of a directory, because erasing from it would leave the person in the real one.
    if let name = try await text(RetentionJobKeys.lastFile) { try storage.requireCopyInEachDirectory(name) }
  }

  /// Returns the latest revision of each nation, in the order of `Nation.allCases`.
  package func revisions() async throws -> [Revision] {
    var revisions: [Revision] = []
    for nation in Nation.allCases {
      revisions.append(
        try await store.store(of: nation).get([RetentionJobKeys.fence(of: nation).key], options: options).revision)
    }
    return revisions
  }

  /// Erases the plan's patient from the cluster and the archive. After an interruption, running it again erases the
  /// rest.
  package func erase(
    _ plan: ErasurePlan, reason: String, from storage: ArchiveStorage, holds: LegalHoldStore,
    progress: @escaping (String) -> Void = { _ in }
  ) async throws -> ErasureReport {
    try await requireErasable(with: storage, holds: holds)
    if let refusal = plan.refusal { throw refusal }
    return try await RetentionJob.run(in: self) { job in
      var erasure: ErasureJob = ErasureJob(
        job: job, storage: storage, holds: holds, progress: progress, plan: plan,
        person: PersonToErase(resources: Set(plan.resources + plan.records)))
      do { return try await erasure.run(reason: reason) } catch is ConcurrentChangeError {
        throw EncounterError(.conflict, "the patient's record has changed since the erasure was planned")
      }
    }
  }
}

/// Erases one person from the cluster and the archive.
///
/// Each row is deleted before the rows through which it is found, so that an interrupted erasure can find what is left.
/// The job first marks the patient. It then erases locations, other resources, archive files, calls, the access log,
/// allergies and flags, and finally the patient.
private struct ErasureJob {
  let job: RetentionJob
  let storage: ArchiveStorage
  let holds: LegalHoldStore
  let progress: (String) -> Void
  var plan: ErasurePlan
  var person: PersonToErase
  var report: ErasureReport = ErasureReport()
  var inventory: [String: InventoryEntry] = [:]

  private var cluster: RetentionClient { job.cluster }

  mutating func run(reason: String) async throws -> ErasureReport {
    report.problems = try await job.finishMoves(from: storage)
    report.problems += try storage.strayCopies().map {
      "'\($0)' looks like a copy of archive files, and was not searched for the patient: verify the archive, and delete it"
    }
    inventory = try await cluster.inventory()
    let (files, archived): ([[ArchiveFile]], RowSet) = try await findFiles()
    for record in person.resources where record.type == R4.Patient.type {
      person.recordNames.formUnion(
        try await cluster.nations(meaning: record).map { ResourceAddress(record.type, record.id, in: $0) })
    }
    if !person.resources.union(plan.archivedResources).isSuperset(of: archived.addresses) {
      // The plan lacks these rows, because no stub names their file any more, or the file was missing. They may lead to
      // more places and attachments.
      plan.archived.add(archived)
      try await cluster.findReferrers(for: &plan, in: storage, progress: progress)
      person.resources.formUnion(plan.resources.filter { $0.isShareable && !plan.usedByOthers.contains($0) })
    }
    // Leave out archived slots. A slot is only erased if one of the person's bookings currently holds it.
    person.resources.formUnion(archived.addresses.filter { $0.type != R4.Slot.type && !plan.shared.contains($0) })
    let claims: [RowEdit] = try await findClaims()

    // The scans above are slow, so check again for legal holds and new data before deleting anything.
    try await replan()
    try await job.setErasureMark(true, on: plan.patient, reason: reason)
    try await job.apply((claims + archivedCallCleanupEdits(archived) + prescriptionEdits(plan.rows)).map { [$0] })
    let linked: Set<String> = [R4.Location.type, R4.Slot.type, "Binary"]
    let last: Set<String> = [R4.Encounter.type, R4.Patient.type]
    let safety: Set<ResourceAddress> = safetyResources
    let safetyRemovals: [[RowEdit]] = removals(where: safety.contains)
    try await job.apply(
      removals { linked.contains($0.type) } + removals { !linked.union(last).contains($0.type) && !safety.contains($0) }
    )
    for copies in files { try await rewrite(copies) }
    try await job.apply(removals { $0.type == R4.Encounter.type })
    try await eraseAccessLog()
    try await replan()
    try await job.apply(safetyRemovals + removals { $0.type != R4.Patient.type })
    try await eraseRecords(reason: reason)
    // Check once more for new data, because another nation may have opened a call for this patient during the deletion.
    // A transaction covers only one nation, so that one could not atomically check that the Patient still existed.
    try await replan()
    return report
  }

  /// Refreshes the plan. Throws if the erasure is no longer allowed, or if there are new resources, because only those
  /// that the administrator saw in the plan may be erased.
  private mutating func replan() async throws {
    try await cluster.refresh(&plan, holds: holds)
    if let refusal = plan.refusal { throw refusal }
    guard person.resources.isSuperset(of: plan.resources.filter { $0.type != R4.Slot.type }) else {
      throw ConcurrentChangeError()
    }
  }

  /// The allergies and flags that are erased last, so that they protect the patient if the erasure is interrupted.
  ///
  /// This leaves out those that are the person's only through their call, such as a relinked one. Once the call is
  /// gone, they would count as another record's, or as nobody's.
  private var safetyResources: Set<ResourceAddress> {
    let records: [ResourceID?] = plan.records.map(\.id)
    let patients: [R4.Patient] = plan.rows.resources.compactMap { R4.Patient(json: $0.json) }
    let found: [CurrentResource] = plan.rows.resources.filter { resource in
      guard [R4.AllergyIntolerance.type, "Flag"].contains(resource.address.type),
        let named = PatientReference(in: resource.json)
      else { return false }
      return records.contains(named.record) || patients.contains(where: named.hasNumber)
    }
    return Set(found.map(\.address))
  }

  // MARK: Files

  private func hash(_ address: ResourceAddress) -> UInt64 {
    ArchiveFileMetadata.hash(ofSubject: "\(address)", cluster.secrets)
  }

  /// Finds the archive files that contain the person, and the rows of the person's calls in them.
  ///
  /// This reads the label (unencrypted metadata) of every file. Following the cluster's references to files would not
  /// be enough: recalled calls and interrupted runs leave copies in files to which nothing refers.
  private mutating func findFiles() async throws -> (files: [[ArchiveFile]], rows: RowSet) {
    // If the patient was erased before, read the hashed ids of their merged records from the tombstone. Nothing else in
    // the cluster still lists those records.
    let tombstone: RowAddress = cluster.tombstone(of: plan.patient)
    let earlier: [UInt64] = try await cluster.read([tombstone]).json(tombstone)?.array?.compactMap(\.uint64) ?? []
    let wanted: Set<UInt64> = Set(person.resources.map(hash) + earlier)
    var found: (files: [[ArchiveFile]], rows: RowSet) = ([], RowSet())
    let named: Set<String> = Set(plan.calls.compactMap(\.archiveFile).filter(ArchiveFile.isName))
    try await storage.forEachName(including: named.union(inventory.keys)) { name, copies in
      progress("searching the archive: \(ArchiveFile.day(of: name))")
      let labels: [ArchiveFileMetadata] = copies.compactMap { try? storage.label(of: $0) }
      guard named.contains(name) || labels.isEmpty || labels.contains(where: { !wanted.isDisjoint(with: $0.subjects) }),
        let contents = try readCurrent(name, copies)?.contents
      else { return }
      for record in contents.calls.values.flatMap(\.patients) where earlier.contains(hash(record)) {
        if try await cluster.isErased(record) { person.resources.insert(record) }
      }
      for call in try await ownCalls(in: contents) { found.rows.add(contents.calls[call] ?? RowSet()) }
      try await requireNoLastCopy(among: copies, current: contents)
      for copy in copies { try storage.requireDeletion(beside: copy) }
      found.files.append(copies)
    }
    return found
  }

  /// Throws if an earlier generation, which a rewrite deletes, has the last copy of another patient's call.
  private func requireNoLastCopy(among copies: [ArchiveFile], current: ArchiveContents) async throws {
    for copy in copies where copy.generation < copies[0].generation {
      guard let earlier = try? storage.read(copy) else { continue }
      let calls: [ResourceAddress] = try await ContentCheck(earlier, named: copy.name, in: cluster).archived
      guard let call = calls.first(where: { current.calls[$0] == nil && !person.resources.contains($0) }) else {
        continue
      }
      throw EncounterError(
        .conflict,
        "'\(copy.path)' has the last copy of another patient's call: finish or undo that erasure first, by ERASURE.md",
        about: ["\(call)"])
    }
  }

  /// Reads a file's current generation, or reports that it has no intact copy. An earlier generation must not be used,
  /// because rewriting it would bring back the people who were erased from it.
  private mutating func readCurrent(_ name: String, _ copies: [ArchiveFile]) throws -> (
    contents: ArchiveContents, intact: [ArchiveFile]
  )? {
    let found: FileInspection = FileInspection(copies, listed: inventory[name], in: storage)
    if let copy = found.intact.first { return (try storage.decrypt(copy), found.intact.map(\.file)) }
    if let failure = found.readFailure { throw failure }
    if let copy = copies.first {
      report.problems.append(
        "'\(copy.path)' is corrupt or outdated, and may contain the patient's data: "
          + "recover or delete it as 'A file is lost' in ARCHIVE.md says, and erase the patient again")
    } else if inventory[name]?.acknowledgement == nil {
      report.problems.append(
        "the file '\(name)' is in neither archive directory: if it is found later, erase the patient again")
    }
    return nil
  }

  /// Returns the calls to erase from one archive file. These are the calls known to be the person's, plus calls that
  /// were archived with a copy of the person's Patient record and no longer exist in the cluster.
  private func ownCalls(in contents: ArchiveContents) async throws -> [ResourceAddress] {
    let filed: [ResourceAddress] = contents.calls.filter { !person.resources.isDisjoint(with: $0.value.patients) }.map(
      \.key)
    let current: RowSet = try await cluster.read(filed.map(\.head))
    return contents.calls.keys.filter { person.resources.contains($0) || filed.contains($0) && current[$0.head] == nil }
  }

  private mutating func rewrite(_ copies: [ArchiveFile]) async throws {
    let name: String = copies[0].name
    progress("rewriting \(name)")
    guard let (contents, intact) = try readCurrent(name, copies) else { return }
    let rest: ArchiveContents = person.removing(try await ownCalls(in: contents), from: contents)
    guard rest != contents || intact != copies else { return }
    // Count from the authentic generation, because anybody with access to the storage can add a name with any number.
    var generation: Int = intact[0].generation + 1
    while copies.contains(where: { $0.generation == generation }) { generation += 1 }
    try await job.requireFence()
    var entry: InventoryEntry = try storage.write(rest, as: name, generation: generation)
    entry.needsCheck = true
    try await job.requireFence()
    for copy in copies { try storage.delete(copy) }
    try await job.record(entry, of: name, alsoIn: contents.nations)
    report.files += 1
  }

  // MARK: Rows

  /// Returns the edits that remove the person's patient numbers and source ids. This scans all such rows, because their
  /// keys are hashes of ids that only the source knows.
  private func findClaims() async throws -> [RowEdit] {
    var edits: [RowEdit] = []
    var count: Int = 0
    for nation in Nation.allCases {
      try await cluster.scan(Keys.numbersAndSourceIDs, of: nation, pageSize: 2_000) { rows in
        edits += rows.compactMap { person.edit(ofClaim: RowAddress(nation, $0.key), $0.value?.bytes ?? []) }
        count += rows.count
        progress("searching patient numbers and source ids: \(count)")
      }
    }
    for record in plan.records {
      try await cluster.scan(KeyRange(prefix: Key("un/fence/\(record)/")), of: record.nation) { rows in
        edits += rows.map { .set(RowAddress(record.nation, $0.key), nil) }
      }
    }
    return edits
  }

  /// Returns the edits that clean up in the cluster after the person's archived calls. They release the ids reserved
  /// for the archived resources, and detach prescription numbers from the calls.
  ///
  /// They also leave a tombstone for each write request, so that a late retry is rejected. Until the erasure, the stub
  /// that each archived call leaves in the cluster serves that purpose.
  private func archivedCallCleanupEdits(_ archived: RowSet) -> [RowEdit] {
    let writes: [StoredRequest] = archived.requests.filter { $0.record.operation != Access.operation }
    return writes.map { .replaceIfUnchanged($0.row, old: nil, new: $0.tombstone) } + prescriptionEdits(archived)
      + archived.addresses.flatMap { $0.reservingID(false) }
  }

  /// Detaches prescription numbers from the erased prescriptions. The numbers stay claimed, so that they cannot be
  /// reused.
  private func prescriptionEdits(_ rows: RowSet) -> [RowEdit] {
    rows.resources.flatMap { item -> [RowEdit] in
      let archive: String = item.address.nation.archiveOwner
      return ResourceEdits(rows: rows, secrets: cluster.secrets).claims(of: item).flatMap { row in
        ["\(item.address)", archive].map { RowEdit.reassignClaim(row, from: $0, to: archive, call: nil) }
      }
    }
  }

  private func removals(where isChosen: (ResourceAddress) -> Bool) -> [[RowEdit]] {
    let rows: RowSet = plan.rows
    let hashes: [UInt8] = JSONValue.array(Set(person.recordNames.map(hash)).sorted().map { .integer($0) }).serialized()
    let edits: ResourceEdits = ResourceEdits(rows: rows, secrets: cluster.secrets)
    return rows.resources.filter { isChosen($0.address) }.map { resource in
      let records: [RowEdit] = rows.requestRows(of: resource).compactMap(rows.request).map {
        .request(
          RequestRecordEdit(
            kind: .erase(patient: $0.record.patient), request: $0, resources: [resource.address],
            isInOtherLog: $0.record.patient != nil && !person.isSubject(of: $0)))
      }
      return records + edits.historyRemoval(of: resource) + [
        .set(cluster.tombstone(of: resource.address), resource.address == plan.patient ? hashes : [])
      ]
        + edits.removal(of: resource)
    }
  }

  private func eraseAccessLog() async throws {
    for name in person.recordNames.sorted() {
      try await cluster.scanAccessLog(of: name.id, in: name.nation) { page in
        let calls: [ResourceAddress] = page.requests.compactMap(\.record.encounter).map {
          ResourceAddress(R4.Encounter.type, $0, in: $0.home ?? name.nation)
        }
        let patients: [ResourceID: ResourceID] = try await cluster.read(resources: calls).resources.reduce(into: [:]) {
          $0[$1.address.id] = R4.Encounter(json: $1.json)?.patient
        }
        try await job.apply(page.requests.map { [.request(person.edit(of: $0, patients: patients))] })
      }
    }
  }

  /// Deletes the Patient resources and logs the erasure. A merged record is found through the record that replaced it,
  /// so each is deleted before its replacement.
  private mutating func eraseRecords(reason: String) async throws {
    var order: [ResourceAddress] = []
    var rest: [CurrentResource] = plan.records.dropFirst().compactMap(plan.rows.resource)
    while !rest.isEmpty {
      let successors: [ResourceID?] = rest.map { R4.Patient(json: $0.json)?.replacedBy }
      order.append(rest.remove(at: rest.firstIndex { !successors.contains($0.address.id) } ?? 0).address)
    }
    let recentCalls: [[RowEdit]] = Nation.allCases.map { nation in
      plan.records.map { .set(RowAddress(nation, Keys.calls(ofPatient: CallerMarks.name($0.id, at: $0.nation))), nil) }
    }
    try await job.apply(recentCalls + order.flatMap { record in removals { $0 == record } })

    report.resources = person.resources.count
    var proof: StoredRequest = try await cluster.logEntry(
      RetentionOperation.erase, id: report.request, about: plan.patient, reason: reason)
    proof.record.result.setMember("resources", to: .integer(report.resources))
    proof.record.result.setMember("files", to: .integer(report.files))
    try await job.apply([proof.creation + removals { $0 == plan.patient }.joined()])
  }
}
