package import QuartetBase
import QuartetClient
package import QuartetJSON
import QuartetModel

/// The active allergies of an encounter's patient, for somebody who cannot wait.
package struct FoundAllergies: Sendable {
  /// Warnings are part of a request's record, which has a limit of size.
  static let namedMax: Int = 100

  /// Those of possible records are among them.
  var entries: [RecordEntry] = []
  /// Whatever kept the search from being complete has the code `unchecked`. The others are alerts of other records
  /// that may be the patient's.
  package var warnings: [EncounterWarning] = []
  /// The resources of the second type that was asked for.
  var others: [RecordEntry] = []
  /// Those of that type which the caller's roles may not read, as `Type/id`.
  package var unreadable: [String] = []
  /// The unmerged records that are the patient's, or may be.
  package var related: [(id: ResourceID, patient: R4.Patient)] = []
  /// The record that was made with the call, if a link has replaced it.
  package var caller: ResourceID?
  /// Nil if the patient was not found.
  var patient: ResourceID?
  var silent: [Nation] = []

  /// The records on which the allergies and the other resources stand.
  package var owners: Set<ResourceID> { Set((entries + others).map(\.owner)) }
  package var active: [JSONValue] { entries.filter(\.isCertain).map(\.resource.json) }
  package var possible: [EncounterWarning] { entries.filter { !$0.isCertain }.compactMap(\.possibleAllergyWarning) }
  package var possibleOthers: [JSONValue] { others.filter { !$0.isCertain }.map(\.resource.json) }
  package var certainOthers: [JSONValue] { others.filter(\.isCertain).map(\.resource.json) }
}

extension EncounterStore {
  /// Searches the patient's whole record. It follows index rows only, so it never waits for a scan.
  ///
  /// - Parameter type: a second type of resource to look for.
  package func allergies(in encounter: ResourceID, with type: String, timeout: Interval) async -> FoundAllergies {
    guard let home = encounter.home else { return FoundAllergies() }
    let clock = Deadline(timeout)
    return await allergies(near: home, with: type, clock) { try? await patients(of: encounter, at: home, clock) }
  }

  struct CallPatients: Sendable {
    var patient: ResourceID
    var caller: ResourceID?
    var ofDuplicates: [ResourceID] = []
  }

  func allergies(
    near home: Nation, with type: String, _ clock: Deadline, of whom: @escaping @Sendable () async -> CallPatients?
  ) async -> FoundAllergies {
    var found = FoundAllergies()
    do throws(EncounterError) {
      try await searchAllergies(of: whom, near: home, with: type, clock, &found)
    } catch {
      let isRefused = error.code == .unauthorised
      found.warnings.append(.allergiesUnchecked(isRefused ? "your roles may not read them" : "they could not be read"))
    }
    return found
  }

  private func searchAllergies(
    of whom: @escaping @Sendable () async -> CallPatients?, near home: Nation, with type: String, _ clock: Deadline,
    _ found: inout FoundAllergies
  ) async throws(EncounterError) {
    async let patients = whom()
    let indexes = try await indexGaps(timeout: min(clock.rest / 2, .seconds(1)))
    guard let named = await patients else {
      return found.warnings.append(.allergiesUnchecked("no patient's record was found"))
    }
    found.patient = named.patient
    found.caller = named.caller
    found.silent = indexes.silent.map(\.nation)
    for (nation, error) in indexes.silent {
      let reason = error.code == .unauthorised ? "your roles may not read '\(nation)'" : "'\(nation)' does not answer"
      found.warnings.append(.allergiesUnchecked(reason))
    }
    for (nation, hasGaps) in indexes.heard where hasGaps {
      found.warnings.append(.allergiesUnchecked("'\(nation)' needs 'quartet encounters rebuild'"))
    }
    // An allergy in an old copy is worth a warning. If that copy fails, the other nations' allergies still count.
    let before = found
    if !indexes.stale.isEmpty {
      let old = without(found.silent, lastKnown: indexes.stale.map(\.nation))
      let half = Deadline(clock.rest / 2)
      if (try? await readAllergies(of: named, near: home, in: old, with: type, half, &found)) != nil {
        return
      }
    }
    found = before
    try await readAllergies(of: named, near: home, in: without(found.silent), with: type, clock, &found)
  }

  private func readAllergies(
    of named: CallPatients, near home: Nation, in store: EncounterStore<AnsweringKeyspace<Store>>, with type: String,
    _ clock: Deadline, _ found: inout FoundAllergies
  ) async throws(EncounterError) {
    let damage = DamageLog()
    let answering = store.reportingDamage { damage.note($0) }
    var patient = named.patient
    if patient.home == nil {
      patient = try await answering.locate(R4.Patient.type, patient, near: home, timeout: clock.rest)
    }
    var search = try await RecordSearch(
      answering, patient, only: R4.AllergyIntolerance.type, withRelated: true, suspected: named.ofDuplicates,
      scanning: []
    ) { clock.rest }
    found.related = search.related.map { ($0.record.id, $0.record.resource) }
    for other in search.related where other.isCertain || other.isCaller {
      found.warnings += EncounterWarning.of(other.record.resource.alerts, inLookalike: other.record.id)
    }
    let record = try await search.record()
    found.warnings += record.warnings
    found.entries = record.entries.filter { $0.activeAllergy != nil }
    do {
      found.others = try await search.record(only: type).entries
    } catch  where error.code == .unauthorised {
      found.unreadable = try await search.candidates().map(\.description)
    }
    if let row = damage.rows.first { found.warnings.append(.allergiesUnchecked("the row \(row) is damaged")) }
    if !record.doubtful.isEmpty {
      var warning = EncounterWarning.allergiesUnchecked("these may be the patient's too")
      warning.about = Array(record.doubtful.prefix(FoundAllergies.namedMax))
      found.warnings.append(warning)
    }
  }

  /// Returns the encounter's patient. If a link has replaced the record that was made with the call, it returns that
  /// record too: between nations such a record may stay unmerged.
  private func patients(of encounter: ResourceID, at home: Nation, _ clock: Deadline) async throws(QuartetError)
    -> CallPatients?
  {
    let type = R4.Encounter.type
    let keys = [Keys.body(type, encounter), Keys.oldBody(type, encounter, 1), Keys.oldHead(type, encounter, 1)]
    let rows = try await store(of: home).get(keys, options: clock.reading).value
    guard let call = rows[0]?.json.flatMap({ R4.Encounter(json: $0) }), let patient = call.patient else { return nil }
    var named = CallPatients(patient: patient, ofDuplicates: call.duplicatePatients)
    guard let first = rows[1]?.json?["subject"]?.referenced(R4.Patient.type), first != patient,
      let opening = ResourceHead(rows[2]?.value?.bytes ?? [])?.request,
      first == ResourceID(home: home, request: opening, role: "patient")
    else { return named }
    named.caller = first
    return named
  }
}
