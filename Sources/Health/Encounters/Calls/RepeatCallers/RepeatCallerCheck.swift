import QuartetBase
import QuartetJSON

extension DecisionView {
  /// Says whether a caller has called before, and counts this call, in one transaction: rows of recent calls of the own
  /// keyspace are pinned, so that of two calls at once one sees the other. Calls in other nations are looked up as they
  /// are; when none of a nation's nodes answers, the call is not held up for it.
  ///
  /// - Parameter since: when the call began.
  mutating func recordCall(
    of patient: R4.Patient, _ id: ResourceID, by encounter: ResourceID, since: Instant
  ) throws(DecisionStop) -> RepeatCaller {
    var marks = marks(of: patient, id)
    marks.merged = try merged(into: patient, id).names
    var tally = CallTally(
      marks: marks, Likeness(patient.spelled, secrets), call: encounter,
      windowStart: since.adding(seconds: -RepeatCaller.windowSeconds))
    tally.possibleRows = possibleRecords.map { Keys.calls(ofPatient: CallerMarks.name($0, at: home)) }
    let keys = tally.keys
    let nations = [home] + Nation.allCases.filter { $0 != home }
    var rows = nations.flatMap { nation in keys.map { RowAddress(nation, $0) } }
    // Nobody has called yet whose record is being made.
    let unheardOf = staged.first { $0.type == R4.Patient.type && $0.before == nil }
      .map { CallerMarks.name($0.id, at: home) }.flatMap { $0 == marks.patient ? Keys.calls(ofPatient: $0) : nil }
    rows.removeAll { $0.key == unheardOf && (isFirstTry || $0.nation != home) }
    // A new record will claim its numbers. Their rows come with the same round trip.
    let numbers = staged.isEmpty ? [] : patient.numbers.filter { $0.isVerified && $0.number.scheme.registry == home }
    let claims = numbers.map { RowAddress(home, Keys.claim(ofNumber: secrets.code(of: $0.number))) }
    try needEvidence(rows + claims, mustAnswer: false)
    if let unheardOf { _ = try fresh(unheardOf) }
    for row in rows {
      switch try elsewhere(row.nation, row.key, mustAnswer: false) {
      case .silent, .row(nil): break
      case .row(let bytes?):
        // Many callers share a row, so a damaged one must not hold up their calls.
        if let calls = SharedRow(calls: bytes) {
          tally.count(calls, at: row.key, of: row.nation)
        } else {
          tally.missed(row.nation)
        }
      }
    }
    for nation in unheardNations { tally.missed(nation) }
    try countCall(marks, by: encounter, since: since)
    let verdict = tally.verdict
    if !verdict.unheard.isEmpty, verdict.answer != .yes {
      let names = verdict.unheard.map { "'\($0)'" }.joined(separator: " and ")
      warnings.append(EncounterWarning(.unheard, "earlier calls in \(names) could not all be checked: ask the caller about them"))
    }
    return verdict
  }

  /// The records that were merged into this one. Of a nation that does not answer they are done without.
  mutating func merged(into patient: R4.Patient, _ id: ResourceID) throws(DecisionStop) -> MergedRecords {
    var records = MergedRecords(into: patient, id)
    while !records.unread.isEmpty {
      let rows = records.unread.map { RowAddress($0.nation, Keys.body(R4.Patient.type, $0.id)) }
      try needEvidence(rows, mustAnswer: false)
      var answers: [MergedRecords.Answer] = []
      for row in rows {
        switch try elsewhere(row.nation, row.key, mustAnswer: false) {
        case .silent: answers.append(.silent)
        case .row(let bytes):
          answers.append(.record(bytes.flatMap { try? JSONValue(parsing: $0) }.flatMap { R4.Patient(json: $0) }))
        }
      }
      records.learn(answers)
    }
    return records
  }

  /// Counts a call for those that follow, without a question about those before.
  mutating func countCall(_ marks: CallerMarks, by encounter: ResourceID, since: Instant) throws(DecisionStop) {
    put(Keys.caller(encounter), marks.bytes(at: since))
    try writeEntries(
      removed: [],
      added: marks.entries(of: encounter, at: since).map { ($0, "\(R4.Encounter.type)/\(encounter)") })
  }

  /// The call does not count any more, or counts for somebody else.
  ///
  /// - Returns: when it began; nil when it was not counted.
  mutating func forgetCall(_ encounter: ResourceID) throws(DecisionStop) -> Instant? {
    guard let bytes = try row(Keys.caller(encounter)) else { return nil }
    guard let (marks, at) = CallerMarks.read(bytes) else {
      throw .refused(.damaged("a call's entry in the repeat caller index cannot be read", ["\(R4.Encounter.type)/\(encounter)"]))
    }
    put(Keys.caller(encounter), nil)
    try writeEntries(
      removed: marks.entries(of: encounter, at: at).map { ($0, "\(R4.Encounter.type)/\(encounter)") }, added: [])
    return at
  }

  func marks(of patient: R4.Patient, _ id: ResourceID) -> CallerMarks {
    CallerMarks(
      number: patient.numbers.first { $0.isVerified }?.number, patient.spelled, of: CallerMarks.name(id, at: home),
      secrets)
  }
}
