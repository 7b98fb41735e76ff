public import QuartetBase
package import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetClient

/// Patients found, and how far each keyspace had come when it was asked: keyspaces have no common order.
public struct PatientsFound: Hashable, Sendable, Encodable {
  public var patients: [Match]
  public var revisions: [KeyspaceRevision]
  /// Nations whose keyspace did not answer: others may be on record there. What was found of them is an old copy.
  public var silent: [Nation] = []
  /// Records that had the number once. They are not in ``patients``, because it does not identify them.
  public var formerHolders: [ResourceID] = []

  public struct Match: Hashable, Sendable, Encodable {
    public var patient: ResourceID
    /// Of five demographics, in how many the record agrees; nil when it was found by its number.
    public var agreement: Int?
    /// Whether the number was traced to the person.
    public var isVerified: Bool
    /// Show these to the person who asked.
    public var alerts: [PatientAlert] = []
    /// The facts in which the record contradicts what was asked for, such as `given name`. It may be a twin's.
    public var differences: [String] = []
    /// Whether it has the number that ``EncounterStore/match(_:timeout:)`` was given, and is that person's beyond doubt.
    public var isSamePerson = false
    var identity: PersonIdentity?
    /// The record itself, so that the person who asked can confirm the name and date of birth.
    public var record: R4.Patient? { stored.value }
    var stored = Uncompared<R4.Patient>()

    private enum CodingKeys: CodingKey { case patient, agreement, isVerified, alerts, differences, isSamePerson }
  }

  public struct KeyspaceRevision: Hashable, Sendable, Encodable {
    public var nation: Nation
    public var revision: Revision
  }
}

extension StoreContext {
  package func findPatients(_ number: PatientNumber) async throws(EncounterError) -> PatientsFound {
    let seals = try await within(Self.patience(of: clock)).surveyForSearch()
    let code = secrets.code(of: number)
    let patience = Self.patience(of: clock)
    let answers = try await everywhereInReach { (store) async throws(QuartetError) in
      let rows = try await store.range(
        RangeQuery(range: Keys.patients(ofNumber: code), limit: 100), options: ReadOptions(timeout: patience))
      let keys = rows.value.items.map(\.key)
      return (rows.revision, keys, try await Self.patients(keys.compactMap(\.lastPart), in: store, Deadline(Self.patience(of: clock))))
    }
    var found = PatientsFound(patients: [], revisions: [], silent: answers.silent.map(\.nation))
    for (nation, (revision, keys, records)) in answers.heard + answers.stale {
      if seals.doubtful.contains(nation), keys.isEmpty, !found.silent.contains(nation) { found.silent.append(nation) }
      found.revisions.append(PatientsFound.KeyspaceRevision(nation: nation, revision: revision))
      for key in keys {
        guard let patient = key.lastPart.flatMap({ ResourceID($0, at: nation) }), let record = records[patient.text] else {
          reportDamage(key, of: nation)
          continue
        }
        let current = record.numbers(at: self.localTime()).filter { $0.number == number }
        if current.isEmpty {
          found.formerHolders.append(patient)
        } else {
          found.patients.append(
            PatientsFound.Match(
              patient: patient, agreement: nil, isVerified: current.contains(where: \.isVerified), alerts: record.alerts,
              identity: PersonIdentity(patient: record.json), stored: Uncompared(value: record)))
        }
      }
    }
    try found.requireSomebody(seals)
    return found
  }

  package func holder(of number: PatientNumber) async throws(EncounterError) -> ResourceID? {
    guard let owner = try await claimant(of: number) else { return nil }
    var reader = RecordReader(self)
    guard let record = try await reader.patient(owner) else { return nil }
    guard record.resource.numbers(at: self.localTime()).contains(where: { $0.number == number }) else { return nil }
    let person = try await reader.person(of: record)
    return person.resource.isActive ? person.id : nil
  }

  /// The record for which a number is registered.
  func claimant(of number: PatientNumber) async throws(EncounterError) -> ResourceID? {
    let row = try await reading { () async throws(QuartetError) in
      try await store(of: number.scheme.registry).get(Keys.claim(ofNumber: secrets.code(of: number)), options: clock.reading)
    }
    guard let claim = row.value?.value.flatMap({ ClaimRow($0.bytes) }), let owner = LocalReference(claim.owner) else {
      return nil
    }
    return ResourceID(owner.id.text, at: claim.home)
  }

  private static func patients(
    _ ids: [String], in store: EncryptedKeyspace, _ clock: Deadline
  ) async throws(QuartetError) -> [String: R4.Patient] {
    let ids = ids.compactMap { ResourceID($0) }
    guard !ids.isEmpty else { return [:] }
    var records: [String: R4.Patient] = [:]
    for (id, row) in zip(ids, try await store.get(ids.map { Keys.body(R4.Patient.type, $0) }, options: clock.reading).value) {
      records[id.text] = row?.json.flatMap { R4.Patient(json: $0) }
    }
    return records
  }

  /// One keyspace that is silent must leave time to tell what the others know.
  private static func patience(of clock: Deadline) -> Interval { clock.rest / 2 }

  package func matchPatients(_ demographics: Demographics) async throws(EncounterError) -> PatientsFound {
    if let date = demographics.birthDate, !date.isEmpty, BirthDateText.iso(date) == nil {
      throw .invalid("demographics.birthDate", "the date of birth is not valid: write it as 1961-04-12")
    }
    let search = PatientSearch(demographics.spelled, secrets)
    guard search.isPossible else {
      throw .invalid("demographics", "give at least three of given name, family name, date of birth, gender and postcode")
    }
    let seals = try await within(Self.patience(of: clock)).surveyForSearch()
    let patience = Deadline(Self.patience(of: clock))
    let answers = try await everywhereInReach { (store) async throws(QuartetError) in
      let (agreements, revision) = try await search.run(in: store, within: patience)
      return (agreements: agreements, revision: revision, records: try await Self.patients(Array(agreements.keys), in: store, patience))
    }
    var matches: [PatientsFound.Match] = []
    let person = PersonIdentity(patient: R4.Patient(demographics).json)
    for (nation, answer) in answers.heard + answers.stale {
      for (id, agreement) in answer.agreements {
        guard let patient = ResourceID(id, at: nation) else { continue }
        if answer.records[id] == nil { reportDamage(Keys.body(R4.Patient.type, patient), of: nation) }
        let alerts = answer.records[id]?.alerts ?? []
        var match = PatientsFound.Match(patient: patient, agreement: agreement, isVerified: false, alerts: alerts)
        match.identity = answer.records[id].map { PersonIdentity(patient: $0.json) }
        match.stored.value = answer.records[id]
        match.compare(with: person)
        matches.append(match)
      }
    }
    matches.sort { ($1.agreement ?? 0, $0.patient) < ($0.agreement ?? 0, $1.patient) }
    let unheard = answers.heard.filter { seals.doubtful.contains($0.nation) && $0.value.agreements.isEmpty }
    let found = PatientsFound(
      patients: matches,
      revisions: answers.heard.map { PatientsFound.KeyspaceRevision(nation: $0.nation, revision: $0.value.revision) },
      silent: answers.silent.map(\.nation) + unheard.map(\.nation))
    try found.requireSomebody(seals)
    return found
  }

  package func checkRepeatCaller(_ patient: ResourceID, at: Instant) async throws(EncounterError) -> RepeatCaller {
    let found = try await read(R4.Patient.self, patient)
    let number = found.resource.numbers.first { $0.isVerified }?.number
    let person = found.resource.spelled
    var marks = CallerMarks(number: number, person, of: CallerMarks.name(found.id, at: found.nation), secrets)
    let (records, unheard) = await merged(into: found)
    marks.merged = records.names
    var tally = CallTally(
      marks: marks, Likeness(person, secrets), call: nil, windowStart: at.adding(seconds: -RepeatCaller.windowSeconds))
    let keys = tally.keys
    for nation in unheard { tally.missed(nation) }
    for nation in Nation.allCases {
      let patience = min(clock.rest, .seconds(1))
      guard let rows = await unlessFailed({ try await store(of: nation).get(keys, options: ReadOptions(timeout: patience)) }) else {
        tally.missed(nation)
        continue
      }
      for (key, row) in zip(keys, rows.value) {
        guard let bytes = row?.value?.bytes else { continue }
        if let calls = SharedRow(calls: bytes) { tally.count(calls, at: key, of: nation) } else { tally.missed(nation) }
      }
    }
    return tally.verdict
  }

  /// The records that were merged into one. A silent nation is not waited for.
  private func merged(into patient: Found<R4.Patient>) async -> (records: MergedRecords, unheard: [Nation]) {
    var unheard: [Nation] = []
    var records = MergedRecords(into: patient.resource, patient.id)
    while !records.unread.isEmpty {
      let unread = records.unread
      let options = ReadOptions(timeout: min(clock.rest, .seconds(1)))
      let answers = await withTaskGroup(of: (place: Int, answer: MergedRecords.Answer).self) { group in
        for (place, claimed) in unread.enumerated() {
          group.addTask {
            let key = Keys.body(R4.Patient.type, claimed.id)
            guard let reply = await unlessFailed({ try await store(of: claimed.nation).get(key, options: options) }) else { return (place, .silent) }
            return (place, .record(reply.value?.json.flatMap { R4.Patient(json: $0) }))
          }
        }
        return await group.reduce(into: []) { $0.append($1) }.sorted { $0.place < $1.place }.map(\.answer)
      }
      for case (let claimed, .silent) in zip(unread, answers) { unheard.append(claimed.nation) }
      records.learn(answers)
    }
    return (records, unheard)
  }

  /// Nations where an id means another resource: imported ids are not told apart by nation, and a reference means the own
  /// nation's where there is one.
  package func namesakes(of id: ResourceID, _ type: String) async throws(EncounterError) -> [Nation] {
    guard !id.isMadeHere else { return [] }
    let (homes, silent) = try await homes(of: type, id)
    if let first = silent.first { throw first.error }
    guard let home = id.home ?? (homes.count == 1 ? homes.first : nil) else {
      guard homes.isEmpty else { throw .ambiguous(type, id, homes) }
      return []
    }
    return homes.filter { $0 != home }
  }
}

extension PatientsFound {
  /// That nobody was found says nothing while a keyspace is silent.
  fileprivate func requireSomebody(_ seals: SealSurvey) throws(EncounterError) {
    guard patients.isEmpty, !silent.isEmpty else { return }
    if let mismatch = seals.mismatches.first {
      var error = mismatch.error
      error.message = "nobody was found in the searchable nations, so go on with a new or unknown patient. \(error.message)"
      throw error
    }
    let names = silent.map { "'\($0)'" }.joined(separator: " and ")
    throw EncounterError(.unavailable, "nobody was found, and \(names) did not answer: try again, or continue with a new patient")
  }
}
