package import QuartetBase
import QuartetClient
package import QuartetJSON
import QuartetModel

/// The active allergies of an encounter's patient, for somebody who cannot wait.
package struct FoundAllergies: Sendable {
  /// Warnings are part of a request's record, which has a limit of size.
  static let namedMax: Int = 100

  package var active: [R4.AllergyIntolerance] = []
  /// Whatever kept the search from being complete has the code `unchecked`. The others are alerts of other records
  /// that may be the patient's.
  package var warnings: [EncounterWarning] = []
  /// The active `Flag` resources, if they were asked for.
  package var flags: [JSONValue] = []
  /// Whether a record with the patient's number was left out, because it seems to be another person's.
  package var hasRival: Bool = false
  /// The record that was made with the call, if a link has replaced it.
  package var caller: ResourceID?
  /// Nil if the patient was not found.
  var patient: ResourceID?
  var silent: [Nation] = []
}

extension EncounterStore {
  /// Searches the patient's whole record. It follows index rows only, so it never waits for a scan.
  package func allergies(in encounter: ResourceID, withFlags: Bool = false, timeout: Interval) async -> FoundAllergies {
    var found = FoundAllergies()
    do throws(EncounterError) {
      try await searchAllergies(in: encounter, withFlags: withFlags, Deadline(timeout), &found)
    } catch {
      let isRefused = error.code == .unauthorised
      found.warnings.append(.allergiesUnchecked(isRefused ? "your roles may not read them" : "they could not be read"))
    }
    return found
  }

  private func searchAllergies(
    in encounter: ResourceID, withFlags: Bool, _ clock: Deadline, _ found: inout FoundAllergies
  ) async throws(EncounterError) {
    guard let home = encounter.home else { return }
    async let patients = try? patients(of: encounter, at: home, clock)
    let indexes = try await indexGaps(timeout: min(clock.rest / 2, .seconds(1)))
    guard let (named, caller) = await patients else {
      return found.warnings.append(.allergiesUnchecked("no patient's record was found"))
    }
    found.patient = named
    found.caller = caller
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
      if (try? await readAllergies(of: named, near: home, in: old, withFlags: withFlags, half, &found)) != nil {
        return
      }
    }
    found = before
    try await readAllergies(of: named, near: home, in: without(found.silent), withFlags: withFlags, clock, &found)
  }

  private func readAllergies(
    of named: ResourceID, near home: Nation, in store: EncounterStore<AnsweringKeyspace<Store>>, withFlags: Bool,
    _ clock: Deadline, _ found: inout FoundAllergies
  ) async throws(EncounterError) {
    let (damage, caller) = (DamageLog(), found.caller)
    let answering = store.reportingDamage { damage.note($0) }
    var patient = named
    if patient.home == nil {
      patient = try await answering.locate(R4.Patient.type, patient, near: home, timeout: clock.rest)
    }
    func search(for type: String) async throws(EncounterError) -> RecordSearch<AnsweringKeyspace<Store>> {
      try await RecordSearch(answering, patient, only: type, lookalikes: caller.map { [$0] } ?? [], scanning: []) {
        clock.rest
      }
    }
    var allergies = try await search(for: R4.AllergyIntolerance.type)
    found.hasRival = allergies.hasRival
    for other in allergies.lookalikes {
      found.warnings += EncounterWarning.of(other.resource.alerts, inLookalike: other.id)
    }
    let record = try await allergies.record()
    found.active = record.allergies.filter(\.isActive)
    if withFlags {
      var flags = try await search(for: "Flag")
      found.flags = try await flags.record().resources.map(\.json).filter { $0["status"] == "active" }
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
  func patients(of encounter: ResourceID, at home: Nation, _ clock: Deadline) async throws(QuartetError)
    -> (patient: ResourceID, caller: ResourceID?)?
  {
    let type = R4.Encounter.type
    let keys = [Keys.body(type, encounter), Keys.oldBody(type, encounter, 1), Keys.oldHead(type, encounter, 1)]
    let rows = try await store(of: home).get(keys, options: clock.reading).value
    guard let patient = rows[0]?.json?["subject"]?.referenced(R4.Patient.type) else { return nil }
    guard let first = rows[1]?.json?["subject"]?.referenced(R4.Patient.type), first != patient,
      let opening = ResourceHead(rows[2]?.value?.bytes ?? [])?.request,
      first == ResourceID(home: home, request: opening, role: "patient")
    else { return (patient, nil) }
    return (patient, first)
  }
}
