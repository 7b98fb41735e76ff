import QuartetBase
package import QuartetEncounters
import QuartetJSON
import Synchronization

/// Why an old call stays in the cluster.
package enum KeptReason: Error, Hashable, Sendable {
  case work(OpenWork)
  case recentChange
  /// A revert may still need its rows.
  case inHistory
  /// Only the call's history tells whose one of its parts is.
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

/// How old rows must be to leave.
struct AgeLimit: Sendable {
  let now: Instant
  let cutoff: Instant
  let compacted: [Nation: Revision]

  func isCompacted(_ address: RowAddress, in rows: RowSet) -> Bool {
    rows.rows[address]?.revision ?? .zero <= compacted[address.nation] ?? .zero
  }

  func requireOld(_ resource: Resource, in rows: RowSet) throws(KeptReason) {
    guard resource.changed <= cutoff else { throw .recentChange }
    guard isCompacted(resource.address.head, in: rows), isCompacted(resource.address.body, in: rows) else {
      throw .inHistory
    }
  }

  /// Requires that the history of the resource is whole, and old by the cluster's clock.
  func requireOldHistory(of resource: Resource, in rows: RowSet) throws(KeptReason) {
    guard resource.oldHeads.allSatisfy({ rows.head($0) != nil }),
      resource.oldBodies.allSatisfy({ rows.json($0) != nil })
    else { throw .corrupt }
    for row in rows.requestRows(of: resource) {
      guard let request = rows.request(row) else { throw .corrupt }
      guard request.time <= cutoff else { throw .recentChange }
    }
  }
}

/// Decides whether calls may leave, and collects their rows for one file.
final class CallSurvey<Store: ChangeSource>: Sendable {
  struct Call: Sendable {
    let address: ResourceAddress
    var rows: RowSet
    /// The parts that stay. Any other part that is found afterwards came late.
    let remaining: Set<ResourceAddress>
  }

  private static var partsMax: Int { 5_000 }
  private static var bytesMax: Int { 16 << 20 }
  /// Further reads of a patient leave with a later call.
  private static var readsMax: Int { 5_000 }

  private let cluster: Cluster<Store>
  private let limit: AgeLimit
  /// A frequent caller's access log is read once for all calls.
  private let accessLogs: Mutex<[ResourceAddress: Task<RowSet, any Error>]> = Mutex([:])
  private let takenReads: Mutex<Set<RowAddress>> = Mutex([])

  init(_ cluster: Cluster<Store>, _ limit: AgeLimit) {
    self.cluster = cluster
    self.limit = limit
  }

  /// - Throws: ``KeptReason`` if the call stays.
  func collect(_ address: ResourceAddress) async throws -> Call {
    // A call that continues this one is listed as its part, but is judged by itself.
    let listed: [ResourceAddress] = try await cluster.parts(of: address)
    let names: [ResourceAddress] = listed.filter { $0.type != R4.Encounter.type }
    guard names.count <= Self.partsMax else { throw KeptReason.tooLarge }
    let current: RowSet = try await cluster.read(resources: [address] + names)
    let parts: [Resource] = names.compactMap(current.resource)
    guard let call = current.resource(address), parts.count == names.count else { throw KeptReason.corrupt }
    try await requireSettled(call, parts, in: current)

    var leaving: [Resource] = [call] + parts.filter { ArchivedParts.includes($0.json, isImported: $0.head.isImported) }
    var rows: RowSet = current.only(leaving.flatMap { [$0.address.head, $0.address.body] })
    try await cluster.addHistory(of: leaving, to: &rows)
    // The call that continues this one has its address.
    let places: [ResourceAddress] = listed.count == names.count ? rows.places() : []
    let held: RowSet = try await cluster.read(resources: places + cluster.slots(heldBy: leaving))
    guard held.resources.count * 2 == held.rows.count else { throw KeptReason.corrupt }
    rows.add(held)
    try await cluster.addHistory(of: held.resources, to: &rows)
    leaving += held.resources

    for resource in leaving { try limit.requireOldHistory(of: resource, in: rows) }
    guard rows.byteCount <= Self.bytesMax else { throw KeptReason.tooLarge }
    try await addPatient(of: call, to: &rows)
    return Call(address: address, rows: rows, remaining: Set(listed).subtracting(leaving.map(\.address)))
  }

  private func requireSettled(_ call: Resource, _ parts: [Resource], in rows: RowSet) async throws {
    for resource in [call] + parts {
      if let work = OpenWork(in: resource.json, changed: resource.changed, now: limit.now) {
        throw KeptReason.work(work)
      }
    }
    for resource in [call] + parts { try limit.requireOld(resource, in: rows) }
    // A clinic's list of the last weeks must be whole, however long ago the booking was made.
    for booking in parts where booking.address.type == R4.Appointment.type {
      if let start = Instant(booking.json["start"]?.string ?? ""), start > limit.cutoff {
        throw KeptReason.recentChange
      }
    }
    guard let encounter = R4.Encounter(json: call.json), encounter.status?.isTerminal == true else {
      throw KeptReason.work(.call)
    }
    for part in parts {
      let isOwn: Bool = try await cluster.store.namesPatient(
        of: encounter, in: call.address.nation, part.json, in: part.address.nation, timeout: cluster.timeout)
      guard isOwn else { throw KeptReason.otherPatient }
    }
  }

  /// Adds copies of the person's records that the call has named, with their old log entries that wrote nothing: the
  /// call's, and those about no call.
  private func addPatient(of call: Resource, to rows: inout RowSet) async throws {
    guard let encounter = R4.Encounter(json: call.json) else { throw KeptReason.corrupt }
    let home: Nation = call.address.nation
    let versions: [JSONValue] = call.oldBodies.compactMap(rows.json) + [call.json]
    for case (let id?, let naming) in Dictionary(grouping: versions, by: { R4.Encounter(json: $0)?.patient }) {
      guard
        try await cluster.store.namesPatient(of: encounter, in: home, naming[0], in: home, timeout: cluster.timeout),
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
      let id: ResourceID = try await cluster.store.locate(
        R4.Patient.type, patient, near: nation, timeout: cluster.timeout)
      return ResourceAddress(R4.Patient.type, id, in: id.home ?? nation)
    } catch  where error.code == .notFound || error.code == .conflict {
      // An imported call may name somebody who is not on record.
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
        // Without a call, nothing would refuse the repeat of a request whose record has gone.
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
