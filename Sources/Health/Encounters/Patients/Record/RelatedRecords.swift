import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

// Decides which unmerged records may belong to a patient. Safety checks, lists, searches and the dispatch board all use
// this one rule.
extension RecordReader {
  /// An unmerged patient record that is certainly or possibly the same person's.
  struct RelatedPatient {
    /// The related record or, if that has itself been merged, its survivor.
    var record: Record
    /// True if the record is certainly the patient's. If false, its contents must never be presented as the patient's.
    var isCertain: Bool
    /// True if the record was created for a call that has since been linked to the patient, and its details fit the
    /// patient.
    var isCaller: Bool
    /// True if the record is one of those that the search was given as `suspected`.
    var isSuspected: Bool
    /// True if this suspected record, or another that is certainly its person's, is restricted.
    var isWithheld: Bool = false
  }

  static var relatedMax: Int { 64 }

  /// Returns the ranges that ``related(to:merged:besides:callers:suspected:having:)`` reads, so that they can be read ahead.
  func ranges(relating patient: R4.Patient) -> [KeyRange] {
    RelationSearch(patient, store.secrets, at: store.localTime()).ranges
  }

  /// Finds other Patient records that certainly or possibly describe the same person as `patient`, but have not been
  /// merged with it. Candidates are found by NHS, CHI or H&C number and by similar demographics.
  ///
  /// `merged` holds the duplicates that were already merged into `patient`, whose details widen the search. `own` holds
  /// the records already known to be this person's, which are left out of the result.
  ///
  /// `callers` and `suspected` add candidates, even if their demographics differ. `callers` are the Patient records
  /// that were created when the person's calls were opened. `suspected` are any others, such as the patient of a
  /// duplicate call.
  ///
  /// At most `relatedMax` candidates are examined, and the rest are returned as `overlooked`. If `alert` is set, there
  /// is no such limit, and only records with that alert, such as `restricted`, are returned.
  mutating func related(
    to patient: R4.Patient, merged: [Record] = [], besides own: Set<Person> = [], callers: [ResourceID] = [],
    suspected: [ResourceID] = [], having alert: PatientAlert? = nil
  ) async throws(EncounterError) -> (records: [RelatedPatient], overlooked: [ResourceID]) {
    var identity = PersonIdentity(patient: patient.json, at: store.localTime())
    for record in merged { identity.add(record.identity) }
    // Search by the record's own addresses too, so that adding others cannot hide a restricted record.
    let original = [patient.withoutAdditions].filter { $0.addresses != patient.addresses }
    let described = [patient] + original + merged.filter(\.identity.isKnown).prefix(4).map(\.resource)
    let searches = described.map { RelationSearch($0, store.secrets, at: store.localTime()) }
    _ = try await rows(searches.flatMap(\.ranges))
    let holders = try await rows(searches.flatMap(\.numberRanges)).compactMap { nation, row in
      row.key.lastPart.flatMap { ResourceID($0, at: nation) }
    }
    let alike = searches.flatMap { $0.alike(in: rowsRead) }
    var seen = own
    let named = callers + suspected + alike
    let candidates = (holders + named).filter { seen.insert(Person(id: $0, home: $0.home)).inserted }
    let examined = candidates.prefix(alert == nil ? Self.relatedMax : .max)
    try await preload(examined.map { ResourceName(type: R4.Patient.type, id: $0) })

    var found: [RelatedPatient] = []
    for id in examined {
      guard let record = try await self.patient(id) else { continue }
      let survivor = try await person(of: record)
      if let alert, !survivor.resource.alerts.contains(alert) { continue }
      let hasNumber = ([identity] + merged.map(\.identity)).contains {
        $0.agreesInNumber(with: record.identity) == true
      }
      let isCaller = callers.contains(id) && record.identity.canDescribe(identity)
      guard !own.contains(survivor.key), hasNumber || named.contains(id),
        !identity.hasDifferentVerifiedNumber(from: survivor.identity)
      else { continue }
      var theirs = survivor.identity
      theirs.add(record.identity)
      // The match is certain if the two records share a national number and no details conflict. There is one
      // exception: the candidate was merged into a record that lacks the number, and the number was never verified.
      // Such a number may have been mistyped.
      let isByNumber =
        identity.sharesNumberBeyondDoubt(with: record.identity) && identity.contradictions(with: theirs).isEmpty
        && identity.agreesInNumber(with: theirs) ?? !record.identity.verified.isEmpty
      let related = RelatedPatient(
        record: survivor, isCertain: isByNumber || isCaller && !theirs.isKnown, isCaller: isCaller,
        isSuspected: suspected.contains(id))
      let place = found.firstIndex { $0.record.key == survivor.key }
      if place == nil { found.append(related) }
      if let place, related.isCertain { found[place] = related }
      if let place, related.isSuspected { found[place].isSuspected = true }
    }
    return (Self.downgradingAmbiguousMatches(found, for: identity), Array(candidates.dropFirst(examined.count)))
  }

  /// Downgrades certain matches to possible ones if different people share a national number by mistake.
  ///
  /// Suppose Ann and Bob have the same number, and a third record has only that number, with no name or date of birth.
  /// The third record fits both equally well, so it is not a certain match for either. Likewise, if the third record is
  /// the patient's own, neither Ann nor Bob is a certain match for it.
  private static func downgradingAmbiguousMatches(_ all: [RelatedPatient], for patient: PersonIdentity)
    -> [RelatedPatient]
  {
    let strangers = all.map(\.record.identity).filter { !patient.contradictions(with: $0).isEmpty }
    return all.map { one in
      var one = one
      let own = one.record.identity
      let others = all.filter { $0.isCertain && $0.record.identity.agreesInNumber(with: own) == true }
      if !others.allSatisfy({ $0.record.identity.sharesNumberBeyondDoubt(with: own) }) { one.isCertain = false }
      if !own.hasNameOrBirthDate, strangers.contains(where: own.sharesNumberBeyondDoubt) { one.isCertain = false }
      return one
    }
  }

  /// Returns the patient records that were created together with these calls. Linking a call to another patient may
  /// leave such a record unmerged.
  func callers(of encounters: [ResourceID]) async throws(EncounterError) -> [ResourceID] {
    var callers: [ResourceID] = []
    for nation in Nation.allCases {
      let ids = encounters.filter { $0.isMadeHere && $0.home == nation }
      let keys = ids.flatMap { [Keys.body(R4.Encounter.type, $0), Keys.oldHead(R4.Encounter.type, $0, 1)] }
      let found = try await rows(keys, of: nation)
      // Prefer the patient id that the encounter stores in `callerRecord`. Not every release writes that field when it
      // links a call, so fall back to deriving the id from the encounter's first version. The fallback alone would not
      // be enough, because an imported encounter has no version history.
      callers += ids.enumerated().compactMap { place, id in
        found[2 * place]?.json.flatMap { R4.Encounter(json: $0) }?.callerRecord
          ?? ResourceHead(found[2 * place + 1]?.value?.bytes ?? [])?.caller(of: id)
      }
    }
    return callers
  }
}

extension ResourceHead {
  /// Returns the id of the Patient record that was created when `encounter` was opened, without checking that it
  /// exists. Both ids are derived from the id of the opening request, so call this on the version metadata of the
  /// encounter's first version. Returns nil if the encounter's id was not derived in that way.
  package func caller(of encounter: ResourceID) -> ResourceID? {
    guard let home = encounter.home, encounter == ResourceID(home: home, request: request, role: "encounter") else {
      return nil
    }
    return ResourceID(home: home, request: request, role: "patient")
  }
}
