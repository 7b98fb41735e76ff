import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

extension StoreContext {
  package func safetySummary(of encounter: ResourceID) async throws(EncounterError)
    -> PatientRecord.SafetySummary
  {
    let id = try await locate(R4.Encounter.type, encounter)
    let store = await readingAhead(for: .call(id), SafetySummary.Source.allCases)
    _ = try await store.read(R4.Encounter.self, id, includingHidden: true)
    return await store.safetySummary(about: .call(id), adding: SafetySummary.Source.allCases)
  }

  package func safetySummary(ofItem item: ResourceID) async throws(EncounterError)
    -> PatientRecord.SafetySummary
  {
    let found = try await read(R4.MedicationRequest.self, item, includingHidden: true)
    let subject: SafetySummarySubject = await subject(ofOrder: found.resource.json, in: found.nation)
    return await safetySummary(about: subject, adding: SafetySummary.Source.allCases)
  }

  /// Runs the search that safety summaries, pharmacy lists and the operations' allergy warnings all share. Failures
  /// become gaps in the summary. The search uses only the indexes, so it never waits for a full scan.
  func safetySummary(
    about subject: SafetySummarySubject, adding extras: [SafetySummary.Source]
  ) async
    -> SafetySummary
  {
    var search = SafetySearch(store: await readingAhead(for: subject, extras), subject: subject, extras: extras)
    await search.run()
    return search.summary
  }

  package func readingAhead(for subject: SafetySummarySubject, _ extras: [SafetySummary.Source]) async -> StoreContext {
    let subjects: [Access.Subject?] = [
      subject.call.map { .encounter($0, near: subject.home) }, subject.patient.map { .patient($0, near: subject.home) },
    ]
    return await readingAhead(
      about: subjects.compactMap(\.self), .record(types: [R4.AllergyIntolerance.type] + extras.map(\.rawValue)))
  }

  /// Returns the patient and call to check for an order. If the call was relinked, this is the call's new patient, even
  /// if the order still refers to the old one.
  func subject(ofOrder order: JSONValue, in home: Nation) async -> SafetySummarySubject {
    let standing: PatientLinkStatus = await standings(of: [(order, home)])[0]
    return SafetySummarySubject(ofOrder: standing.subject.map(order.naming) ?? order, in: home)
  }
}

extension CheckReader {
  /// Returns a summary that has a gap in its allergies if the check was incomplete, even if the search did not notice.
  func safetySummary(about subject: SafetySummarySubject, adding extras: [SafetySummary.Source], for check: Check) async
    -> SafetySummary
  {
    let result = await read(check) { await $0.safetySummary(about: subject, adding: extras) }
    var summary: SafetySummary = result.value ?? SafetySummary()
    if case .found = result { return summary }
    if summary.gaps.isEmpty {
      summary.gaps = [SafetySummary.Gap(part: .allergies, reason: "a read failed or was stale")]
    }
    return summary
  }
}

/// The patient and call that a safety summary is about.
package struct SafetySummarySubject: Hashable, Sendable {
  var home: Nation
  /// The call, if any. If other calls were cancelled as duplicates of this one, the search treats their patient records
  /// as possibly the same person's.
  var call: ResourceID?
  /// The patient, or nil to use the call's patient.
  var patient: ResourceID?

  package static func call(_ id: ResourceID) -> SafetySummarySubject {
    SafetySummarySubject(home: id.home ?? .england, call: id)
  }
}

extension SafetySummarySubject {
  init(ofOrder order: JSONValue, in home: Nation) {
    let patient: ResourceID? = order["subject"]?.referenced(R4.Patient.type)
    // Ignore the call if the order refers to no stored patient. Otherwise the order would be checked against the call's
    // patient, who may be somebody else.
    self.init(home: home, call: patient == nil ? nil : order.encounterReferred, patient: patient)
  }
}

/// Builds a ``SafetySummary``. The search first reads the patient's related records and their allergies. It then reads
/// each further resource type separately, so that a failure leaves a gap in that part only.
struct SafetySearch {

  let store: StoreContext
  let subject: SafetySummarySubject
  let extras: [SafetySummary.Source]
  private(set) var summary: SafetySummary = SafetySummary()
  private var call: R4.Encounter?

  init(store: StoreContext, subject: SafetySummarySubject, extras: [SafetySummary.Source]) {
    self.store = store
    self.subject = subject
    self.extras = extras
  }

  mutating func run() async {
    do { try await search() } catch {
      store.gaps?.noteOmission()
      noteGap(Self.reason(for: error))
    }
    summary.alerts += (call?.statedAlerts ?? []).filter { !summary.alerts.contains($0) }
  }

  private static var withheldDuplicate: String {
    "the patient record of a duplicate call is restricted or could not be read"
  }

  private static func reason(for error: EncounterError) -> String {
    error.code == .unauthorised ? "you lack permission to read them" : "the read failed or took too long"
  }

  /// Records a gap in the allergies and in every other requested part, for a failure that may affect any of them.
  private mutating func noteGap(_ reason: String, about: [String] = []) {
    noteAllergyGap(reason, about: about)
    for extra in extras { noteGap(reason, in: extra.part) }
  }

  private mutating func noteAllergyGap(_ reason: String, about: [String] = []) {
    var warning: EncounterWarning = .allergiesUnchecked(reason)
    warning.about = about
    summary.warnings.append(warning)
    noteGap(reason, in: .allergies)
  }

  private mutating func noteGap(_ reason: String, in part: SafetySummary.Part) {
    let gap = SafetySummary.Gap(part: part, reason: reason)
    if !summary.gaps.contains(gap) { summary.gaps.append(gap) }
  }

  private mutating func search() async throws(EncounterError) {
    let store: StoreContext = store
    let subject: SafetySummarySubject = subject
    async let reading = Self.rows(ofCallIn: subject, from: store)
    let indexes: Answers<Bool> = try await store.within(min(store.timeout / 2, .seconds(1))).indexGaps()
    take(callRows: await reading)
    guard let patient = summary.patient else { return noteGap("no patient record was found") }
    summary.silent = indexes.silent.map(\.nation)
    for (nation, error) in indexes.silent {
      noteGap(error.code == .unauthorised ? "you lack permission to read '\(nation)'" : "'\(nation)' does not answer")
    }
    if !indexes.silent.isEmpty { store.gaps?.noteOmission() }
    for (nation, hasGaps) in indexes.heard where hasGaps {
      noteGap("the indexes of '\(nation)' may be incomplete (run 'quartet encounters rebuild')")
    }
    // Try stale reads of unreachable nations first, because even an outdated allergy is worth showing. If that fails,
    // search again without those nations.
    if !indexes.stale.isEmpty {
      let old = store.without(summary.silent, lastKnown: indexes.stale.map(\.nation))
      let attempt = await outcome { try await read(patient, from: old.within(store.timeout / 2)) }
      if case .success = attempt { return }
    }
    try await read(patient, from: store.without(summary.silent))
  }

  /// Returns three rows: the call's current body, and the body and head (metadata) of its first version. Returns nil if
  /// the read fails.
  private static func rows(ofCallIn subject: SafetySummarySubject, from store: StoreContext)
    async
    -> [KeyValue?]?
  {
    guard let id = subject.call else { return [nil, nil, nil] }
    let type: String = R4.Encounter.type
    let keys: [Key] = [Keys.body(type, id), Keys.oldBody(type, id, 1), Keys.oldHead(type, id, 1)]
    return await store.unlessFailed {
      try await store.store(of: id.home ?? subject.home).get(keys, options: store.clock.reading).value
    }
  }

  private mutating func take(callRows rows: [KeyValue?]?) {
    call = rows?[0]?.json.flatMap { R4.Encounter(json: $0) }
    summary.patient = subject.patient ?? call?.patient
    summary.danger = call?.scene?.danger
    if rows == nil, summary.patient != nil { noteGap("the call could not be read") }
    if call?.lacksDuplicatePatient == true {
      noteAllergyGap(Self.withheldDuplicate)
      if extras.contains(where: { $0.part == .medicines }) { noteGap(Self.withheldDuplicate, in: .medicines) }
    }
    guard let first = rows?[1]?.json?["subject"]?.referenced(R4.Patient.type), first != summary.patient,
      let opening = ResourceHead(rows?[2]?.value?.bytes ?? [])?.request,
      first == ResourceID(home: subject.home, request: opening, role: "patient")
    else { return }
    summary.caller = first
  }

  /// Reads the patient's allergies and the other requested parts into `summary`. If this throws, `summary` is
  /// unchanged.
  private mutating func read(_ id: ResourceID, from source: StoreContext)
    async throws(EncounterError)
  {
    let (source, gaps) = source.observed()
    let patient: ResourceID = try await source.locate(R4.Patient.type, id, near: subject.home)
    var records = try await RecordSearch(
      source, patient, only: R4.AllergyIntolerance.type, withRelated: true, suspected: call?.duplicatePatients ?? [],
      scanning: []
    )

    var allergies = PatientRecord(patient: patient, resources: [], doubtful: [])
    do throws(EncounterError) {
      allergies = try await records.record()
    } catch {
      guard error.code == .unauthorised else { throw error }
      noteAllergyGap(Self.reason(for: error))
    }
    summary.patient = patient
    summary.take(records: records.own, related: records.related)
    summary.take(allergies: allergies.entries)
    if allergies.warnings.contains(where: { $0.code == .unchecked }) {
      noteGap("you lack permission to search for other records of the patient")
    }
    if let erasure = records.warnings.first(where: { $0.code == .beingErased }) {
      noteGap("a record is being erased", about: erasure.about)
    }
    if !allergies.doubtful.isEmpty {
      noteGap(
        "some records could not be confirmed as this patient's",
        about: Array(allergies.doubtful.prefix(SafetySummary.namedMax)))
    }
    // The allergies came first, so that they never wait for the indexes of a frequent caller's calls.
    if !extras.isEmpty { await records.prefetch(extras.map(\.rawValue)) }
    for extra in extras { await read(extra, from: &records) }
    if let row = gaps.damaged.first { noteGap("the row \(row) is corrupt") }
  }

  private mutating func read(_ extra: SafetySummary.Source, from records: inout RecordSearch) async {
    do throws(EncounterError) {
      let found: PatientRecord = try await records.record(only: extra.rawValue)
      let entries: [RecordEntry] = found.entries.filter { !$0.resource.json.isEnteredInError }
      if !found.doubtful.isEmpty {
        noteGap("some records could not be confirmed as this patient's", in: extra.part)
      }
      if extra == .flags { return summary.take(flags: entries, of: call) }
      if extra.part == .medicines, records.related.contains(where: \.isWithheld) {
        noteGap(Self.withheldDuplicate, in: .medicines)
      }
      guard !entries.isEmpty else { return }
      let now: Instant = await store.now(orElse: store.localTime(), of: subject.home) ?? store.localTime()
      let since: Instant = now.adding(seconds: -SafetySummary.recentDays * 86_400)
      if extra == .calls {
        summary.take(calls: entries.filter { $0.resource.id != subject.call }, since: since)
        guard summary.calls.contains(where: { !$0.resource.json.archiveTags.isEmpty }) else { return }
        for part in [SafetySummary.Part.calls, .medicines] { noteGap("some recent calls are archived", in: part) }
      } else {
        summary.items += entries.filter {
          extra == .items || R4.MedicationDispense(json: $0.resource.json)?.isSupplyWithoutPrescription == true
        }
        let open: [ResourceID] = records.related.filter { $0.isSuspected && !$0.isWithheld }.map(\.record.id)
        let supplied: Set<String> = summary.suppliedItems
        let recent: [RecordEntry] = entries.filter {
          ($0.isCertain || open.contains($0.owner)) && $0.resource.json.isMedicine(takenSince: since)
            && !$0.resource.json.isOrdinaryDispense(ofAnyOf: supplied)
        }
        let ids: [ResourceID] = recent.compactMap { $0.resource.json["medicationReference"]?.referenced("Medication") }
        let source: StoreContext = store.without(summary.silent)
        let named = await store.unlessFailed { try await source.bodies("Medication", ids, near: subject.home) }
        let standings = await source.standings(ofOrders: recent.map { ($0.resource.json, $0.resource.nation) })
        summary.take(medicines: recent, standings, medications: named ?? [:], at: now)
      }
    } catch {
      if error.code != .unauthorised { store.gaps?.noteOmission() }
      let lacksRole: Bool = error.code == .unauthorised && extra != .calls
      noteGap(lacksRole ? SafetySummary.lackOfRole : Self.reason(for: error), in: extra.part)
      guard MedicineCheck.sources.contains(extra) else { return }
      // A caller without permission to read the items can still list their ids, because every role may read the index.
      if error.code == .unauthorised, let names = await store.unlessFailed({ try await records.candidates() }) {
        summary.unreadableItems += names.map(\.description)
      } else {
        let noun: String = extra == .items ? "prescriptions" : "supplies"
        summary.warnings.append(EncounterWarning(.unchecked, "the patient's other \(noun) could not be read"))
      }
    }
  }
}
