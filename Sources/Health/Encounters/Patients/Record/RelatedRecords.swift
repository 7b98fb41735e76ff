import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

// The one rule for which unmerged records may be a patient's. Checks, lists, searches and the board all go by it.
extension RecordReader {
  struct Related {
    /// The record that stayed after all merges.
    var record: Record
    /// Otherwise it is only possible, and its contents must never pass for the patient's.
    var isCertain: Bool
    /// Whether it was made with a call that is now the patient's, and its details fit the patient.
    var isCaller: Bool
  }

  static var relatedMax: Int { 64 }

  /// These details must agree without a number. Any three would also fit relatives and namesakes.
  private static var tellingDetails: [Set<Int>] {
    let (given, family, born, postcode) = (0, 1, 2, 4)
    return [[family, born], [given, born, postcode], [given, family, postcode]]
  }

  /// Returns the ranges that ``related(to:merged:besides:callers:suspected:having:)`` reads, so that they can be read ahead.
  func ranges(relating patient: R4.Patient) -> [KeyRange] {
    numberRanges(of: patient) + searches(for: patient).flatMap(\.ranges)
  }

  /// - Parameters:
  ///   - merged: the records that were merged into the patient's.
  ///   - own: all the person's records.
  ///   - callers: the records that were made with the person's calls.
  ///   - suspected: records that are at least possible, whatever their details.
  ///   - alert: only records that have it are wanted. None of those is overlooked, however many the candidates are.
  /// - Returns: also the candidates that were too many to be looked at.
  mutating func related(
    to patient: R4.Patient, merged: [Record] = [], besides own: Set<Person> = [], callers: [ResourceID] = [],
    suspected: [ResourceID] = [], having alert: PatientAlert? = nil
  ) async throws(EncounterError) -> (records: [Related], overlooked: [ResourceID]) {
    var identity = PersonIdentity(patient: patient.json, at: store.clock())
    for record in merged { identity.add(record.identity) }
    let described = [patient] + merged.filter(\.identity.isKnown).prefix(4).map(\.resource)
    _ = try await rows(described.flatMap(ranges(relating:)))
    let holders = try await rows(described.flatMap(numberRanges)).compactMap { nation, row in
      row.key.lastPart.flatMap { ResourceID($0, at: nation) }
    }
    let alike = described.flatMap(searches).flatMap(alike)
    var seen = own
    let named = callers + suspected + alike
    let candidates = (holders + named).filter { seen.insert(Person(id: $0, home: $0.home)).inserted }
    let examined = candidates.prefix(alert == nil ? Self.relatedMax : .max)
    try await preload(examined.map { ResourceName(type: R4.Patient.type, id: $0) })

    var found: [Related] = []
    for id in examined {
      guard let record = try await self.patient(id) else { continue }
      let survivor = try await person(of: record)
      if let alert, !survivor.resource.alerts.contains(alert) { continue }
      let hasNumber = ([identity] + merged.map(\.identity)).contains {
        $0.agreesInNumber(with: record.identity) == true
      }
      let isCaller = callers.contains(id) && record.identity.canDescribe(identity)
      guard !own.contains(survivor.key), hasNumber || named.contains(id),
        !identity.wasTracedApart(from: survivor.identity)
      else { continue }
      var theirs = survivor.identity
      theirs.add(record.identity)
      // An unverified number that stands only on a merged record may have been a slip.
      let isByNumber =
        identity.sharesNumberBeyondDoubt(with: record.identity) && identity.contradictions(with: theirs).isEmpty
        && identity.agreesInNumber(with: theirs) ?? !record.identity.verified.isEmpty
      let related = Related(record: survivor, isCertain: isByNumber || isCaller && !theirs.isKnown, isCaller: isCaller)
      let place = found.firstIndex { $0.record.key == survivor.key }
      if place == nil { found.append(related) }
      if let place, related.isCertain { found[place] = related }
    }
    return (Self.doubtingContradictory(found, for: identity), Array(candidates.dropFirst(examined.count)))
  }

  /// A bare number fits two people who have it by mistake equally well, whether it is the patient's or a record's.
  private static func doubtingContradictory(_ all: [Related], for patient: PersonIdentity) -> [Related] {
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

  private func numberRanges(of patient: R4.Patient) -> [KeyRange] {
    patient.numbers(at: store.clock()).map { Keys.patients(ofNumber: store.secrets.code(of: $0.number)) }
  }

  /// Day and month are often swapped. Dates of birth are indexed with the gender, so an unknown one is tried both ways.
  private func searches(for patient: R4.Patient) -> [PatientSearch] {
    let details = patient.demographics
    guard details.given != nil || details.family != nil else { return [] }
    var dates = [details.birthDate]
    if let parts = details.birthDate?.split(separator: "-"), parts.count == 3, parts[1] != parts[2], parts[2] <= "12" {
      dates.append("\(parts[0])-\(parts[2])-\(parts[1])")
    }
    let both: [String?] = ["female", "male"]
    let genders = details.birthDate == nil || both.contains(details.gender) ? [details.gender] : both
    return dates.flatMap { date in
      genders.map { gender in
        var variant = patient
        variant.json.setMember("birthDate", to: .text(date))
        variant.json.setMember("gender", to: .text(gender))
        return PatientSearch(variant.spelled, store.secrets)
      }
    }.filter(\.isPossible)
  }

  private func alike(_ search: PatientSearch) -> [ResourceID] {
    Nation.allCases.flatMap { nation in
      search.agreements(in: rowsRead[nation] ?? [:])
        .filter { Self.tellingDetails.contains(where: $0.value.isSuperset) }
        .keys.sorted().compactMap { ResourceID($0, at: nation) }
    }
  }

  /// Returns the records that were made with these calls. A link may leave such a record unmerged.
  func callers(of encounters: [ResourceID]) async throws(EncounterError) -> [ResourceID] {
    var callers: [ResourceID] = []
    for nation in Nation.allCases {
      let ids = encounters.filter { $0.isMadeHere && $0.home == nation }
      let keys = ids.flatMap { [Keys.body(R4.Encounter.type, $0), Keys.oldHead(R4.Encounter.type, $0, 1)] }
      let found = try await rows(keys, of: nation)
      // The history tells it after links by any release, but an import brings none.
      callers += ids.enumerated().compactMap { place, id in
        found[2 * place]?.json.flatMap { R4.Encounter(json: $0) }?.callerRecord
          ?? ResourceHead(found[2 * place + 1]?.value?.bytes ?? [])?.caller(of: id)
      }
    }
    return callers
  }
}

extension ResourceHead {
  /// Returns the record that was made with an encounter, given the head of its first version.
  package func caller(of encounter: ResourceID) -> ResourceID? {
    guard let home = encounter.home, encounter == ResourceID(home: home, request: request, role: "encounter") else {
      return nil
    }
    return ResourceID(home: home, request: request, role: "patient")
  }
}
