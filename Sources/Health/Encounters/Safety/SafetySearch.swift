public import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

extension EncounterStore {
  /// Returns the safety summary of a call. A part that is forbidden, corrupt or late is named in its `gaps`.
  ///
  /// - Throws: if the call itself cannot be read.
  public func safetySummary(of encounter: ResourceID, timeout: Interval = .seconds(5)) async throws(EncounterError)
    -> PatientRecord.SafetySummary
  {
    let clock = Deadline(timeout)
    let call = try await read(R4.Encounter.self, encounter, includingHidden: true, timeout: clock.rest)
    return await safetySummary(about: .call(call.id), adding: SafetySearch<Store>.Extra.allCases, clock)
  }

  /// The same for the call of a prescription item, or for its patient if it has no call.
  public func safetySummary(ofItem item: ResourceID, timeout: Interval = .seconds(5)) async throws(EncounterError)
    -> PatientRecord.SafetySummary
  {
    let clock = Deadline(timeout)
    let found = try await read(R4.MedicationRequest.self, item, includingHidden: true, timeout: clock.rest)
    let subject: SafetySubject = await subject(ofOrder: found.resource.json, in: found.nation, clock)
    return await safetySummary(about: subject, adding: SafetySearch<Store>.Extra.allCases, clock)
  }

  /// The one search behind summaries, pharmacy lists and the operations' allergy warnings. It cannot fail, and it
  /// follows index rows only, so it never waits for a scan.
  func safetySummary(about subject: SafetySubject, adding extras: [SafetySearch<Store>.Extra], _ clock: Deadline) async
    -> SafetySummary
  {
    var search = SafetySearch(store: self, subject: subject, extras: extras)
    await search.run(clock)
    return search.summary
  }

  /// An order is for the patient to whom its call was linked, even if it still names another.
  func subject(ofOrder order: JSONValue, in home: Nation, _ clock: Deadline) async -> SafetySubject {
    let standing: LinkStanding = await standings(of: [(order, home)], clock)[0]
    return SafetySubject(ofOrder: standing.subject.map(order.naming) ?? order, in: home)
  }
}

/// Whom a safety summary is about.
struct SafetySubject: Hashable, Sendable {
  var home: Nation
  /// The patients of its duplicates are possible records.
  var call: ResourceID?
  /// Nil for the call's patient.
  var patient: ResourceID?

  static func call(_ id: ResourceID) -> SafetySubject { SafetySubject(home: id.home ?? .england, call: id) }
}

extension SafetySubject {
  init(ofOrder order: JSONValue, in home: Nation) {
    let patient: ResourceID? = order["subject"]?.referenced(R4.Patient.type)
    // An order that names no stored patient must not be checked against a call's, who may be somebody else.
    self.init(home: home, call: patient == nil ? nil : order.encounterReferred, patient: patient)
  }
}

/// Reads a ``SafetySummary``: first the related records and their allergies, and then each further type by itself, so
/// that one which fails costs only its own part.
struct SafetySearch<Store: KeyValueStore> {
  /// What is read besides allergies.
  enum Extra: String, CaseIterable {
    case flags = "Flag"
    case calls = "Encounter"
    case items = "MedicationRequest"
    case statements = "MedicationStatement"

    fileprivate var part: SafetySummary.Part {
      switch self {
      case .flags: .alerts
      case .calls: .calls
      case .items, .statements: .medicines
      }
    }
  }

  private typealias Records = RecordSearch<AnsweringKeyspace<Store>>

  let store: EncounterStore<Store>
  let subject: SafetySubject
  let extras: [Extra]
  private(set) var summary: SafetySummary = SafetySummary()
  private var call: R4.Encounter?

  init(store: EncounterStore<Store>, subject: SafetySubject, extras: [Extra]) {
    self.store = store
    self.subject = subject
    self.extras = extras
  }

  mutating func run(_ clock: Deadline) async {
    do { try await search(clock) } catch { noteGap(Self.reason(for: error)) }
  }

  private static func reason(for error: EncounterError) -> String {
    error.code == .unauthorised ? "your roles may not read them" : "the read failed or took too long"
  }

  /// Notes something that may hide any part.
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

  private mutating func search(_ clock: Deadline) async throws(EncounterError) {
    let store: EncounterStore<Store> = store
    let subject: SafetySubject = subject
    async let reading = Self.rows(ofCallIn: subject, from: store, clock)
    let indexes: Answers<Bool> = try await store.indexGaps(timeout: min(clock.rest / 2, .seconds(1)))
    take(callRows: await reading)
    guard let patient = summary.patient else { return noteGap("no patient's record was found") }
    summary.silent = indexes.silent.map(\.nation)
    for (nation, error) in indexes.silent {
      noteGap(error.code == .unauthorised ? "your roles may not read '\(nation)'" : "'\(nation)' does not answer")
    }
    for (nation, hasGaps) in indexes.heard where hasGaps { noteGap("'\(nation)' needs 'quartet encounters rebuild'") }
    // An allergy in an old copy is worth showing. If that copy fails, the other nations' allergies still count.
    if !indexes.stale.isEmpty {
      let old = store.without(summary.silent, lastKnown: indexes.stale.map(\.nation))
      if (try? await read(patient, from: old, Deadline(clock.rest / 2))) != nil { return }
    }
    try await read(patient, from: store.without(summary.silent), clock)
  }

  /// Returns the call, and the body and head of its first version. Nil if they could not be read.
  private static func rows(ofCallIn subject: SafetySubject, from store: EncounterStore<Store>, _ clock: Deadline) async
    -> [KeyValue?]?
  {
    guard let id = subject.call else { return [nil, nil, nil] }
    let type: String = R4.Encounter.type
    let keys: [Key] = [Keys.body(type, id), Keys.oldBody(type, id, 1), Keys.oldHead(type, id, 1)]
    return try? await store.store(of: id.home ?? subject.home).get(keys, options: clock.reading).value
  }

  private mutating func take(callRows rows: [KeyValue?]?) {
    call = rows?[0]?.json.flatMap { R4.Encounter(json: $0) }
    summary.patient = subject.patient ?? call?.patient
    summary.danger = call?.scene?.danger
    if rows == nil, summary.patient != nil { noteGap("the call could not be read") }
    if call?.lacksDuplicatePatient == true {
      noteAllergyGap("the patient of a duplicate call is restricted or was unreadable")
    }
    guard let first = rows?[1]?.json?["subject"]?.referenced(R4.Patient.type), first != summary.patient,
      let opening = ResourceHead(rows?[2]?.value?.bytes ?? [])?.request,
      first == ResourceID(home: subject.home, request: opening, role: "patient")
    else { return }
    summary.caller = first
  }

  /// Changes nothing if it throws.
  private mutating func read(_ id: ResourceID, from source: EncounterStore<AnsweringKeyspace<Store>>, _ clock: Deadline)
    async throws(EncounterError)
  {
    let damage = DamageLog()
    let source = source.reportingDamage { damage.note($0) }
    let patient: ResourceID = try await source.locate(R4.Patient.type, id, near: subject.home, timeout: clock.rest)
    var records = try await Records(
      source, patient, only: R4.AllergyIntolerance.type, withRelated: true, suspected: call?.duplicatePatients ?? [],
      scanning: []
    ) { clock.rest }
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
    if !allergies.warnings.isEmpty { noteGap("your roles may not search for other records of the patient") }
    if !allergies.doubtful.isEmpty {
      noteGap(
        "it is unclear whether further resources are the patient's",
        about: Array(allergies.doubtful.prefix(SafetySummary.namedMax)))
    }
    for extra in extras { await read(extra, from: &records, clock) }
    if let row = damage.rows.first { noteGap("the row \(row) is damaged") }
  }

  private mutating func read(_ extra: Extra, from records: inout Records, _ clock: Deadline) async {
    do throws(EncounterError) {
      let found: PatientRecord = try await records.record(only: extra.rawValue)
      let entries: [RecordEntry] = found.entries.filter { !$0.resource.json.isEnteredInError }
      if !found.doubtful.isEmpty {
        noteGap("it is unclear whether further resources are the patient's", in: extra.part)
      }
      let now: Instant = await store.now(orElse: store.clock(), of: subject.home, within: clock) ?? store.clock()
      let since: Instant = now.adding(seconds: -SafetySummary.recentDays * 86_400)
      switch extra {
      case .flags: summary.take(flags: entries, of: call)
      case .calls:
        summary.take(calls: entries.filter { $0.resource.id != subject.call }, since: since)
        guard summary.calls.contains(where: { !$0.resource.json.archiveTags.isEmpty }) else { return }
        for part in [SafetySummary.Part.calls, .medicines] { noteGap("some recent calls are archived", in: part) }
      case .items, .statements:
        if extra == .items { summary.items = entries }
        let recent: [RecordEntry] = entries.filter { $0.isCertain && $0.resource.json.isMedicine(takenSince: since) }
        let ids: [ResourceID] = recent.compactMap { $0.resource.json["medicationReference"]?.referenced("Medication") }
        let source: EncounterStore<AnsweringKeyspace<Store>> = store.without(summary.silent)
        let named = try? await source.bodies("Medication", ids, near: subject.home, clock)
        let standings = await source.standings(ofOrders: recent.map { ($0.resource.json, $0.resource.nation) }, clock)
        summary.take(medicines: recent, standings, medications: named ?? [:], at: now)
      }
    } catch {
      noteGap(Self.reason(for: error), in: extra.part)
      guard extra == .items else { return }
      // Every role may read the index, so it learns that there are items.
      if error.code == .unauthorised, let names = try? await records.candidates() {
        summary.unreadableItems = names.map(\.description)
      } else {
        summary.warnings.append(EncounterWarning(.unchecked, "the patient's other prescriptions could not be read"))
      }
    }
  }
}
