import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

// A prescriber is warned of every active allergy on the patient's whole record. Only index rows lead to them, so a
// prescription never waits for a scan. Whatever keeps the search from being complete gives the warning `unchecked`.

extension IssuePrescription: Advised {
  /// The warnings are part of the request's record, which has a limit of size.
  private static let allergiesMax: Int = 100

  func advice<Store>(from store: EncounterStore<Store>, _ clock: Deadline) async -> Advice {
    // The prescription itself must still have time when a nation is slow.
    let clock = Deadline(clock.rest / 2)
    var advice = Advice()
    do throws(EncounterError) {
      try await search(store, clock, &advice)
    } catch {
      let isRefused = error.code == .unauthorised
      advice.warnings.append(.allergiesUnchecked(isRefused ? "your roles may not read them" : "they could not be read"))
    }
    return advice
  }

  private func search<Store>(
    _ store: EncounterStore<Store>, _ clock: Deadline, _ advice: inout Advice
  ) async throws(EncounterError) {
    guard let home else { return }
    async let patients = try? patients(in: store, at: home, clock)
    let indexes = try await store.indexGaps(timeout: min(clock.rest / 2, .seconds(1)))
    guard let (named, caller) = await patients else {
      return advice.warnings.append(.allergiesUnchecked("no patient's record was found"))
    }
    var patient = named
    advice.patient = patient
    for (nation, error) in indexes.silent {
      let reason = error.code == .unauthorised ? "your roles may not read '\(nation)'" : "'\(nation)' does not answer"
      advice.warnings.append(.allergiesUnchecked(reason))
    }
    for (nation, hasGaps) in indexes.heard where hasGaps {
      advice.warnings.append(.allergiesUnchecked("'\(nation)' needs 'quartet encounters rebuild'"))
    }
    let damage = DamageLog()
    let answering = store.without(indexes.silent.map(\.nation)).reportingDamage { damage.note($0) }
    if patient.home == nil {
      patient = try await answering.locate(R4.Patient.type, patient, near: home, timeout: clock.rest)
    }
    var search = try await RecordSearch(
      answering, patient, only: R4.AllergyIntolerance.type, lookalikes: caller.map { [$0] } ?? [], scanning: []
    ) { clock.rest }
    for other in search.lookalikes {
      advice.warnings += EncounterWarning.of(other.resource.alerts, inLookalike: other.id)
    }
    let record = try await search.record()
    if let row = damage.rows.first { advice.warnings.append(.allergiesUnchecked("the row \(row) is damaged")) }
    if !record.doubtful.isEmpty {
      var warning = EncounterWarning.allergiesUnchecked("these may be the patient's too")
      warning.about = Array(record.doubtful.prefix(Self.allergiesMax))
      advice.warnings.append(warning)
    }
    let active = record.allergies.filter(\.isActive)
    guard !active.isEmpty else { return }
    advice.warnings = warnings(of: active, await medicines(in: answering, near: home, clock)) + advice.warnings
  }

  /// Returns the encounter's patient. If a link has replaced the record that was made with the call, it returns that
  /// record too: between nations such a record may stay unmerged.
  private func patients<Store>(in store: EncounterStore<Store>, at home: Nation, _ clock: Deadline) async throws
    -> (patient: ResourceID, caller: ResourceID?)?
  {
    let type = R4.Encounter.type
    let keys = [Keys.body(type, encounter), Keys.oldBody(type, encounter, 1), Keys.oldHead(type, encounter, 1)]
    let rows = try await store.store(of: home).get(keys, options: clock.reading).value
    guard let patient = rows[0]?.json?["subject"]?.referenced(R4.Patient.type) else { return nil }
    guard let first = rows[1]?.json?["subject"]?.referenced(R4.Patient.type), first != patient,
      let opening = ResourceHead(rows[2]?.value?.bytes ?? [])?.request,
      first == ResourceID(home: home, request: opening, role: "patient")
    else { return (patient, nil) }
    return (patient, first)
  }

  /// Returns each item's medicine as a CodeableConcept. It is nil where the item refers to one that cannot be read.
  private func medicines<Store>(in store: EncounterStore<Store>, near home: Nation, _ clock: Deadline) async
    -> [JSONValue?]
  {
    let type = "Medication"
    let ids = items.compactMap { $0.referenced("medicationReference", type) }
    let stored = try? await store.bodies(type, ids, near: home, clock)
    return items.map { item in
      if let concept = item.json["medicationCodeableConcept"] { return concept }
      if let id = item.referenced("medicationReference", type) { return stored?[id]?["code"] }
      let reference = item.json["medicationReference"]?["reference"]?.string
      return item.json["contained"]?.array?.first { "#\($0["id"]?.string ?? "")" == reference }?["code"]
    }
  }

  /// Those that match an item come first.
  private func warnings(of allergies: [R4.AllergyIntolerance], _ medicines: [JSONValue?]) -> [EncounterWarning] {
    var matching: [EncounterWarning] = []
    var others: [EncounterWarning] = []
    for allergy in allergies {
      let about = allergy.id.map { ["\(R4.AllergyIntolerance.type)/\($0)"] } ?? []
      let places = medicines.indices.filter { medicines[$0].map(allergy.isTo) == true }
      if places.isEmpty {
        let text =
          "the patient has an active allergy, and Quartet knows no drug classes: read it, as with "
          + "'quartet allergy list', and check it against the items"
        others.append(EncounterWarning(.allergy, text, about: about))
      } else {
        let names = places.map { "items[\($0)]" }.joined(separator: " and ")
        let text =
          "the patient is recorded as allergic to this very medicine: \(names) and the allergy have the same code or "
          + "name. The prescription is issued: cancel the item unless that is meant"
        matching.append(EncounterWarning(.allergyToItem, text, about: about))
      }
    }
    var warnings = Array((matching + others).prefix(Self.allergiesMax))
    if allergies.count > warnings.count {
      warnings.append(.allergiesUnchecked("\(allergies.count - warnings.count) more are active than are named here"))
    }
    return warnings
  }
}

extension EncounterWarning {
  static func allergiesUnchecked(_ reason: String) -> EncounterWarning {
    EncounterWarning(.unchecked, "not all allergies were checked, because \(reason): ask the patient")
  }
}
