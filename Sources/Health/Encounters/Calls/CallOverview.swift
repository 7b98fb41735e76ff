package import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// A call's related resources and past warnings, for display to a user who is viewing the call.
package struct CallOverview: Sendable {
  package var parts: [StoredJSON]
  /// The resource types of the call that could not be read.
  package var unreadTypes: Set<String>
  package var silent: [Nation]
  /// The warnings from earlier requests about the call, oldest first, or nil if the request records could not be read.
  /// If the call was linked to another patient, warnings from changes to the encounter before the latest link are
  /// omitted.
  package var warnings: [(at: Instant, warning: EncounterWarning)]?
  /// The Patient record that was created with the call.
  package var caller: ResourceID?

  static let versionsMax: Int = 100
}

extension StoreContext {
  package func overview(of encounter: ResourceID, task: ResourceID?) async -> CallOverview {
    async let ofCall = try? records(thatWrote: R4.Encounter.type, encounter)
    async let ofTask: [RequestRecord]? = {
      guard let task else { return [] }
      return await unlessFailed { try await self.records(thatWrote: R4.Task.type, task) }
    }()
    let parts = await callParts(of: encounter)
    var overview = CallOverview(parts: parts.read, unreadTypes: Set(parts.unread.map(\.type)), silent: parts.silent)
    guard let own = await ofCall, let others = await ofTask else { return overview }
    if let opening = own.first, opening.operation != StoreResources.name {
      overview.caller = opening.writes.first { $0.type == R4.Patient.type && $0.version == 1 }?.id
    }
    let link = own.lastIndex { $0.operation == LinkPatient.name } ?? 0
    let records = own[link...] + others.filter { record in !own.contains { $0.request == record.request } }
    // Skip imports, because their warnings concern the whole batch and not just this call.
    overview.warnings = records.filter { $0.operation != StoreResources.name }.sorted { $0.at < $1.at }.flatMap {
      record in
      record.warnings.filter { !PendingStep.provisionalCodes.contains($0.code) }.map { (record.at, $0) }
    }
    return overview
  }

  /// Lists the documents that are filed under these patient records, such as special patient notes.
  package func documents(of patients: [ResourceID]) async throws(EncounterError) -> [ResourceID] {
    var reader = RecordReader(self)
    let ranges: [KeyRange] = Set(patients.map(Keys.filing)).sorted().map {
      KeyRange(prefix: Key($0 + "DocumentReference/"))
    }
    return try await reader.names(in: Dictionary(uniqueKeysWithValues: Nation.allCases.map { ($0, ranges) })).map(\.id)
  }

  func records(thatWrote type: String, _ id: ResourceID) async throws(EncounterError)
    -> [RequestRecord]
  {
    guard let home = id.home else { return [] }
    let requests = try await history(type, id).prefix(CallOverview.versionsMax).reversed().map(
      \.request)
    let rows = try await RecordReader(self).rows(requests.map(Keys.request), of: home)
    return zip(requests, rows).compactMap { RequestRecord($1?.value?.bytes ?? [], request: $0, home: home) }
  }
}
