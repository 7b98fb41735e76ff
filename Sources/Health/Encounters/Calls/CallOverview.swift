package import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// What else the store knows of a call, for a desk that has it open.
package struct CallOverview: Sendable {
  package var parts: [StoredJSON]
  /// The types of the parts that could not be read.
  package var unreadTypes: Set<String>
  package var silent: [Nation]
  /// What other desks were warned of since the call has had its patient, oldest first. Nil if that could not be read.
  package var warnings: [(at: Instant, warning: EncounterWarning)]?
  /// The record that was made with the call.
  package var caller: ResourceID?

  /// The step after a request's transaction may have taken these back, which its record does not show.
  fileprivate static let provisional: [EncounterWarning.Code] = [
    .unfinished, .notUpdated, .notPassedOn, .noAmbulance, .noCallback, .noClinician,
  ]
  fileprivate static let versionsMax: Int = 100
}

extension EncounterStore {
  package func overview(of encounter: ResourceID, task: ResourceID, timeout: Interval) async -> CallOverview {
    let clock = Deadline(timeout)
    async let ofCall = try? records(thatWrote: R4.Encounter.type, encounter, clock)
    async let ofTask = try? records(thatWrote: R4.Task.type, task, clock)
    let parts = await callParts(of: encounter, clock)
    var overview = CallOverview(parts: parts.read, unreadTypes: Set(parts.unread.map(\.type)), silent: parts.silent)
    guard let own = await ofCall, let others = await ofTask else { return overview }
    if let opening = own.first, opening.operation != StoreResources.name {
      overview.caller = opening.writes.first { $0.type == R4.Patient.type && $0.version == 1 }?.id
    }
    let link = own.lastIndex { $0.operation == LinkPatient.name } ?? 0
    let records = own[link...] + others.filter { record in !own.contains { $0.request == record.request } }
    // An import's warnings are about all of its batch.
    overview.warnings = records.filter { $0.operation != StoreResources.name }.sorted { $0.at < $1.at }.flatMap {
      record in
      record.warnings.filter { !CallOverview.provisional.contains($0.code) }.map { (record.at, $0) }
    }
    return overview
  }

  func records(thatWrote type: String, _ id: ResourceID, _ clock: Deadline) async throws(EncounterError)
    -> [RequestRecord]
  {
    guard let home = id.home else { return [] }
    let requests = try await history(type, id, timeout: clock.rest).prefix(CallOverview.versionsMax).reversed().map(
      \.request)
    let rows = try await RecordReader(self) { clock.rest }.rows(requests.map(Keys.request), of: home)
    return zip(requests, rows).compactMap { RequestRecord($1?.value?.bytes ?? [], request: $0, home: home) }
  }
}
