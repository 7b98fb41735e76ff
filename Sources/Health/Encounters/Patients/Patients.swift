public import QuartetBase
public import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetClient

/// Patients found, and how far each keyspace had come when it was asked: keyspaces have no common order.
public struct PatientsFound: Hashable, Sendable {
  public var patients: [Match]
  public var revisions: [KeyspaceRevision]
  /// Nations whose keyspace did not answer: others may be on record there.
  public var silent: [Nation] = []

  public struct Match: Hashable, Sendable {
    public var patient: ResourceID
    /// Of five demographics, in how many the record agrees; nil when it was found by its number.
    public var agreement: Int?
    /// Whether the number was traced to the person.
    public var isVerified: Bool
  }

  public struct KeyspaceRevision: Hashable, Sendable {
    public var nation: Nation
    public var revision: Revision
  }
}

extension EncounterStore {
  /// Who has a number, in whichever nation the record is at home: four keyspaces are read at once.
  ///
  /// - Throws: `unavailable` when nobody was found and a keyspace did not answer.
  public func findPatients(
    _ number: PatientNumber, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> PatientsFound {
    let clock = Deadline(timeout)
    let untold = try await requireOwnKeys(timeout: Self.patience(of: clock))
    let code = secrets.code(of: number)
    let patience = Self.patience(of: clock)
    let answers = try await everywhere { (store: Store) async throws(QuartetError) in
      try await store.range(
        RangeQuery(range: Keys.patients(ofNumber: code), limit: 100), options: ReadOptions(timeout: patience))
    }
    var found = PatientsFound(patients: [], revisions: [], silent: answers.silent.map(\.nation))
    for (nation, reply) in answers.heard {
      if untold.contains(nation), reply.value.items.isEmpty { found.silent.append(nation) }
      found.revisions.append(PatientsFound.KeyspaceRevision(nation: nation, revision: reply.revision))
      for row in reply.value.items {
        guard let patient = row.key.lastPart.flatMap({ ResourceID($0, at: nation) }) else { continue }
        let isVerified = row.json?["verified"]?.bool ?? false
        found.patients.append(PatientsFound.Match(patient: patient, agreement: nil, isVerified: isVerified))
      }
      let doubtful = found.patients.filter { $0.patient.home == nation && !$0.isVerified }.map(\.patient)
      let traced = await verified(number, among: doubtful, at: nation, timeout: Self.patience(of: clock))
      for place in found.patients.indices where traced.contains(found.patients[place].patient) {
        found.patients[place].isVerified = true
      }
    }
    try found.requireSomebody()
    return found
  }

  /// The active record that stands for a verified number, as its registry tells; nil when there is none. Of records that were merged
  /// it is the one that stayed.
  public func holder(
    of number: PatientNumber, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> ResourceID? {
    let clock = Deadline(timeout)
    let row = try await reading { () async throws(QuartetError) in
      try await store(of: number.scheme.registry).get(Keys.claim(ofNumber: secrets.code(of: number)), options: clock.reading)
    }
    guard let claim = row.value?.value.flatMap({ ClaimRow($0.bytes) }), let owner = LocalReference(claim.owner) else {
      return nil
    }
    return try await active(ResourceID(owner.id.text, at: claim.home) ?? owner.id, clock)?.id
  }

  /// One keyspace that is silent must leave time to tell what the others know.
  private static func patience(of clock: Deadline) -> Interval { clock.rest / 2 }

  /// Who agrees in at least three of the five demographics, best first.
  public func matchPatients(
    _ demographics: Demographics, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> PatientsFound {
    if let date = demographics.birthDate, !date.isEmpty, BirthDateText.iso(date) == nil {
      throw .invalid("demographics.birthDate", "it is no date: write it as 1961-04-12")
    }
    let search = PatientSearch(demographics.spelled, secrets)
    guard search.isPossible else {
      throw .invalid("demographics", "give three at least of given name, family name, date of birth, gender and postcode")
    }
    let clock = Deadline(timeout)
    let untold = try await requireOwnKeys(timeout: Self.patience(of: clock))
    let patience = Deadline(Self.patience(of: clock))
    let answers = try await everywhere { (store: Store) async throws(QuartetError) in
      try await search.run(in: store, within: patience)
    }
    var matches: [PatientsFound.Match] = []
    for (nation, answer) in answers.heard {
      for (id, agreement) in answer.agreements {
        guard let patient = ResourceID(id, at: nation) else { continue }
        matches.append(PatientsFound.Match(patient: patient, agreement: agreement, isVerified: false))
      }
    }
    matches.sort { ($1.agreement ?? 0, $0.patient) < ($0.agreement ?? 0, $1.patient) }
    let unheard = answers.heard.filter { untold.contains($0.nation) && $0.value.agreements.isEmpty }
    let found = PatientsFound(
      patients: matches,
      revisions: answers.heard.map { PatientsFound.KeyspaceRevision(nation: $0.nation, revision: $0.value.revision) },
      silent: answers.silent.map(\.nation) + unheard.map(\.nation))
    try found.requireSomebody()
    return found
  }

  /// Says whether a caller would count as a repeat caller, without opening anything.
  public func checkRepeatCaller(
    _ patient: ResourceID, at: Instant, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> RepeatCaller {
    let clock = Deadline(timeout)
    let found = try await read(R4.Patient.self, patient, timeout: clock.rest)
    let number = found.resource.numbers.first { $0.isVerified }?.number
    let person = found.resource.spelled
    var marks = CallerMarks(number: number, person, of: CallerMarks.name(found.id, at: found.nation), secrets)
    marks.merged = try await merged(into: found, mustAnswer: false, clock).names
    var tally = CallTally(
      marks: marks, Likeness(person, secrets), call: nil, windowStart: at.adding(seconds: -RepeatCaller.windowSeconds))
    let keys = tally.keys
    for nation in Nation.allCases {
      let patience = min(clock.rest, .seconds(1))
      guard let rows = try? await store(of: nation).get(keys, options: ReadOptions(timeout: patience)) else {
        tally.missed(nation)
        continue
      }
      for (key, row) in zip(keys, rows.value) {
        guard let shared = row?.value.flatMap({ SharedRow($0.bytes) }) else { continue }
        tally.count(shared, at: key, of: nation)
      }
    }
    return tally.verdict
  }

  /// The encounters of a patient, latest first, wherever they took place; with those of records that were merged into the
  /// patient's. Those without a start come last.
  public func encounters(
    of patient: ResourceID, limit: Int = 100, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [EncounterFound] {
    let clock = Deadline(timeout)
    var found = try await encounters(filedUnder: patient, limit, clock)
    do {
      let record = try await read(R4.Patient.self, patient, includingHidden: true, timeout: clock.rest)
      for merged in try await merged(into: record, mustAnswer: true, clock).ids {
        found += try await encounters(filedUnder: merged, limit, clock)
      }
    } catch where error.code == .notFound {
      // An imported encounter may name somebody who is not on record.
    }
    let rows = found.sorted(by: ListedRow.isBefore)
    return Array(rows.compactMap { EncounterFound($0, start: Instant(reverseSortText: $0.place)) }.prefix(limit))
  }

  private func encounters(
    filedUnder patient: ResourceID, _ limit: Int, _ clock: Deadline
  ) async throws(EncounterError) -> [ListedRow] {
    let others = try await namesakes(of: patient, R4.Patient.type, timeout: clock.rest)
    let answers = try await everywhere { (store: Store) async throws(QuartetError) in
      try await store.range(RangeQuery(range: Keys.ofPatient(patient), limit: limit), options: clock.reading)
    }
    var found: [ListedRow] = []
    for (nation, reply) in try answers.all() where !others.contains(nation) {
      found += try await reading { () async throws(QuartetError) in
        try await listed(reply.value.items, R4.Encounter.type, of: nation) { (keys) async throws(QuartetError) in
          try await store(of: nation).get(keys, options: clock.reading).value
        }
      }
    }
    return found
  }

  /// The records that were merged into one.
  ///
  /// - Parameter mustAnswer: whether a list without one of them is no answer.
  private func merged(
    into patient: Found<R4.Patient>, mustAnswer: Bool, _ clock: Deadline
  ) async throws(EncounterError) -> MergedRecords {
    var records = MergedRecords(into: patient.resource, patient.id)
    while !records.unread.isEmpty {
      let unread = records.unread
      let options = ReadOptions(timeout: mustAnswer ? clock.rest : min(clock.rest, .seconds(1)))
      let answers = await withTaskGroup(of: (place: Int, answer: MergedRecords.Answer).self) { group in
        for (place, claimed) in unread.enumerated() {
          group.addTask {
            let key = Keys.body(R4.Patient.type, claimed.id)
            guard let reply = try? await store(of: claimed.nation).get(key, options: options) else { return (place, .silent) }
            return (place, .record(reply.value?.json.flatMap { R4.Patient(json: $0) }))
          }
        }
        return await group.reduce(into: []) { $0.append($1) }.sorted { $0.place < $1.place }.map(\.answer)
      }
      for (claimed, answer) in zip(unread, answers) where mustAnswer {
        guard case .silent = answer else { continue }
        throw EncounterError(
          .unavailable, "'\(claimed.nation)' does not answer, where a record of the patient is: ask again")
      }
      records.learn(answers)
    }
    return records
  }

  /// Nations where an id means another resource: imported ids are not told apart by nation, and a reference means the own
  /// nation's where there is one.
  func namesakes(of id: ResourceID, _ type: String, timeout: Interval) async throws(EncounterError) -> [Nation] {
    guard !id.isMadeHere else { return [] }
    let (homes, silent) = try await homes(of: type, id, timeout: timeout)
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
  fileprivate func requireSomebody() throws(EncounterError) {
    guard patients.isEmpty, !silent.isEmpty else { return }
    let names = silent.map { "'\($0)'" }.joined(separator: " and ")
    throw EncounterError(.unavailable, "nobody was found, and \(names) did not answer: ask again")
  }
}
