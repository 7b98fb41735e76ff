import QuartetBase
package import QuartetEncounters
import QuartetJSON
import Synchronization

/// Why an old call stays in the cluster.
package enum ArchiveSkipReason: Error, Hashable, Sendable {
  case work(UnfinishedCareWork)
  case recentChange
  /// The call's last change has not been compacted yet, so a revert may still need its rows.
  case inHistory
  /// One of the call's resources refers to a different patient than the call does. Readers work out the correct patient
  /// from the call's version history, which archiving would remove.
  case otherPatient
  case corrupt
  case tooLarge

  package var name: String {
    switch self {
    case .work(let work): work.rawValue
    case .recentChange: "recent-change"
    case .inHistory: "not-compacted"
    case .otherPatient: "other-patient"
    case .corrupt: "corrupt"
    case .tooLarge: "too-large"
    }
  }
}

/// The age conditions for archiving a row: it must be older than `cutoff`, and its revision must be compacted.
struct ArchiveAgeLimit: Sendable {
  let now: Instant
  let cutoff: Instant
  let compacted: [Nation: Revision]

  func isCompacted(_ address: RowAddress, in rows: RowSet) -> Bool {
    let written: Revision = rows.rows[address]?.revision ?? .zero
    let horizon: Revision = compacted[address.nation] ?? .zero
    return written <= horizon
  }

  func requireOld(_ resource: CurrentResource, in rows: RowSet) throws(ArchiveSkipReason) {
    guard resource.changed <= cutoff else { throw .recentChange }
    guard isCompacted(resource.address.head, in: rows), isCompacted(resource.address.body, in: rows) else {
      throw .inHistory
    }
  }

  /// Throws unless all versions of the resource are readable, and were written before the cutoff by the cluster's
  /// clock.
  func requireOldHistory(of resource: CurrentResource, in rows: RowSet) throws(ArchiveSkipReason) {
    guard resource.oldHeads.allSatisfy({ rows.head($0) != nil }),
      resource.oldBodies.allSatisfy({ rows.json($0) != nil })
    else { throw .corrupt }
    for row in rows.requestRows(of: resource) {
      guard let request = rows.request(row) else { throw .corrupt }
      guard request.time <= cutoff else { throw .recentChange }
    }
  }
}

/// Decides whether calls can be archived, and collects their rows for one archive file.
final class ArchivableCallCollector: Sendable {
  struct Call: Sendable {
    let address: ResourceAddress
    var rows: RowSet
    /// The call's resources that stay in the cluster. Any other resource found after archiving was added concurrently.
    let remaining: Set<ResourceAddress>
  }

  private static var partsMax: Int { 5_000 }
  private static var bytesMax: Int { 16 << 20 }
  /// The limit on access log entries collected per patient. The rest are archived with a later call.
  private static var readsMax: Int { 5_000 }

  private let cluster: RetentionClient
  private let limit: ArchiveAgeLimit
  /// Caches each patient's access log, so that it is read only once for a patient with many calls.
  private let accessLogs: Mutex<[ResourceAddress: Task<RowSet, any Error>]> = Mutex([:])
  private let takenReads: Mutex<Set<RowAddress>> = Mutex([])

  init(_ cluster: RetentionClient, _ limit: ArchiveAgeLimit) {
    self.cluster = cluster
    self.limit = limit
  }

  /// Reads all the rows to archive for one call.
  /// - Throws: ``ArchiveSkipReason`` if the call must stay in the cluster.
  func collect(_ address: ResourceAddress) async throws -> Call {
    // The index lists a follow-up Encounter as a part of this call. Leave it out, because it is archived separately.
    let listed: [ResourceAddress] = try await cluster.parts(of: address)
    let names: [ResourceAddress] = listed.filter { $0.type != R4.Encounter.type }
    guard names.count <= Self.partsMax else { throw ArchiveSkipReason.tooLarge }
    let current: RowSet = try await cluster.read(resources: [address] + names)
    let parts: [CurrentResource] = names.compactMap(current.resource)
    guard let call = current.resource(address), parts.count == names.count else { throw ArchiveSkipReason.corrupt }
    try await requireSettled(call, parts, in: current)

    var leaving: [CurrentResource] =
      [call] + parts.filter { ArchivableResources.includes($0.json, isImported: $0.head.isImported) }
    var rows: RowSet = current.only(leaving.flatMap { [$0.address.head, $0.address.body] })
    try await cluster.addHistory(of: leaving, to: &rows)
    // Archive the call's Locations too, unless a later Encounter continues this call and so uses the same address. Such
    // an Encounter is in `listed` but not in `names`.
    let places: [ResourceAddress] = listed.count == names.count ? rows.places() : []
    let held: RowSet = try await cluster.read(resources: places + cluster.slots(heldBy: leaving))
    guard held.resources.count * 2 == held.rows.count else { throw ArchiveSkipReason.corrupt }
    rows.add(held)
    try await cluster.addHistory(of: held.resources, to: &rows)
    leaving += held.resources

    for resource in leaving { try limit.requireOldHistory(of: resource, in: rows) }
    guard rows.byteCount <= Self.bytesMax else { throw ArchiveSkipReason.tooLarge }
    try await addPatient(of: call, to: &rows)
    return Call(address: address, rows: rows, remaining: Set(listed).subtracting(leaving.map(\.address)))
  }

  private func requireSettled(_ call: CurrentResource, _ parts: [CurrentResource], in rows: RowSet) async throws {
    for resource in [call] + parts {
      if let work = UnfinishedCareWork(in: resource.json, changed: resource.changed, now: limit.now) {
        throw ArchiveSkipReason.work(work)
      }
    }
    for resource in [call] + parts { try limit.requireOld(resource, in: rows) }
    // Keep a call with a recent appointment, however long ago it was booked, so that clinics' recent lists stay
    // complete.
    for booking in parts where booking.address.type == R4.Appointment.type {
      if let start = Instant(booking.json["start"]?.string ?? ""), start > limit.cutoff {
        throw ArchiveSkipReason.recentChange
      }
    }
    guard let encounter = R4.Encounter(json: call.json), encounter.status?.isTerminal == true else {
      throw ArchiveSkipReason.work(.call)
    }
    for part in parts {
      let isOwn: Bool = try await cluster.store.within(cluster.timeout).namesPatient(
        of: encounter, in: call.address.nation, part.json, in: part.address.nation)
      guard isOwn else { throw ArchiveSkipReason.otherPatient }
    }
  }

  /// Adds patient data to the rows that go into the archive file. For each record of the call's patient that any
  /// version of the call refers to, this adds a copy of the Patient resource. It also adds that record's old access log
  /// entries for requests that wrote nothing, except entries about another call.
  private func addPatient(of call: CurrentResource, to rows: inout RowSet) async throws {
    guard let encounter = R4.Encounter(json: call.json) else { throw ArchiveSkipReason.corrupt }
    let home: Nation = call.address.nation
    let versions: [JSONValue] = call.oldBodies.compactMap(rows.json) + [call.json]
    for case (let id?, let naming) in Dictionary(grouping: versions, by: { R4.Encounter(json: $0)?.patient }) {
      guard
        try await cluster.store.within(cluster.timeout).namesPatient(of: encounter, in: home, naming[0], in: home),
        let patient = try await locate(id, near: home)
      else { continue }
      rows.add(try await cluster.read([patient.body]))
      let log: RowSet = try await accessLog(of: patient)
      for entry in log.requests
      where entry.record.encounter == call.address.id || entry.record.encounter == nil {
        if takenReads.withLock({ $0.insert(entry.row).inserted }) { rows.add(log.only([entry.row])) }
      }
    }
  }

  private func locate(_ patient: ResourceID, near nation: Nation) async throws(EncounterError) -> ResourceAddress? {
    do {
      let id: ResourceID = try await cluster.store.within(cluster.timeout).locate(
        R4.Patient.type, patient, near: nation)
      return ResourceAddress(R4.Patient.type, id, in: id.home ?? nation)
    } catch  where error.code == .notFound || error.code == .conflict {
      // An imported call may refer to a patient who is not stored in the cluster.
      return nil
    }
  }

  private func accessLog(of patient: ResourceAddress) async throws -> RowSet {
    try await accessLogs.withLock { logs in
      let task: Task<RowSet, any Error> = logs[patient] ?? Task { try await readAccessLog(of: patient) }
      logs[patient] = task
      return task
    }.value
  }

  private func readAccessLog(of patient: ResourceAddress) async throws -> RowSet {
    var log: RowSet = RowSet()
    for nation in try await cluster.nations(meaning: patient) {
      try await cluster.scanAccessLog(of: patient.id, in: nation, before: limit.cutoff) { page in
        // Archiving an entry removes the request record that stops a retry from running twice. That is harmless for a
        // read. It is also safe for a request about a call, because a retry fails once the call is archived. Leave all
        // other requests in the cluster.
        let old: [StoredRequest] = page.requests.filter {
          $0.record.writes.isEmpty && ($0.record.operation == Access.operation || $0.record.encounter != nil)
            && $0.time <= limit.cutoff && limit.isCompacted($0.row, in: page)
        }
        log.add(page.only(old.prefix(Self.readsMax - log.rows.count).map(\.row)))
      }
    }
    return log
  }
}
