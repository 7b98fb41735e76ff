import QuartetBase
import QuartetIdentifiers
import QuartetJSON

// `PersonIdentity.doubt(thatItIs:)` decides whether two records with the same national number describe the same person.
// Import, registration, conditional create and patient matching share this rule.

extension PatientsFound.Match {
  /// Compares this match with the person being searched for, and sets `differences` and `isSamePerson`.
  mutating func compare(with person: PersonIdentity) {
    guard let identity else { return }
    let sharesNumber = person.agreesInNumber(with: identity)
    differences =
      (sharesNumber == false ? ["number"] : []) + person.contradictions(withEarlier: identity).map(\.rawValue)
    isSamePerson = sharesNumber == true && person.doubt(thatItIs: identity) == nil
  }
}

extension StoreContext {
  package func match(_ patient: R4.Patient) async throws(EncounterError)
    -> PatientsFound
  {
    let person = PersonIdentity(patient: patient.json, at: localTime())
    var found = PatientsFound(patients: [], revisions: [])
    if person.numbers.isEmpty || PatientSearch(patient.demographics.spelled, secrets).isPossible {
      do {
        found = try await within(clock.rest / (person.numbers.isEmpty ? 1 : 2)).matchPatients(patient.demographics)
      } catch {
        // If the demographic search failed because a nation is unreachable, carry on with the search by national number
        // below, which reports unreachable nations itself. Without a number to search by, rethrow.
        guard error.code == .unavailable, !person.numbers.isEmpty else { throw error }
      }
    }
    for number in person.numbers {
      let holders = try await findPatients(number)
      found.silent += holders.silent.filter { !found.silent.contains($0) }
      if found.revisions.isEmpty { found.revisions = holders.revisions }
      for (id, identity) in try await people(among: holders) where identity.isActive {
        let known = found.patients.first { $0.patient == id && $0.patient.home == id.home }
        var reader = RecordReader(self)
        reader.takesLastKnown = id.home.map(holders.silent.contains) ?? false
        guard let record = try await reader.patient(id)?.resource else { continue }
        var match = PatientsFound.Match(
          patient: id, agreement: known?.agreement, isVerified: identity.verified.contains(number),
          alerts: record.alerts)
        match.identity = identity
        match.stored.value = record
        found.patients = [match] + found.patients.filter { $0 != known }
      }
    }
    for place in found.patients.indices { found.patients[place].compare(with: person) }
    found.patients = found.patients.filter(\.isSamePerson) + found.patients.filter { !$0.isSamePerson }
    return found
  }

  /// Follows the merges of the records that were found, and returns each person once, with the surviving record's id.
  package func people(among found: PatientsFound) async throws(EncounterError)
    -> [(id: ResourceID, identity: PersonIdentity)]
  {
    var reader = RecordReader(self)
    reader.takesLastKnown = !found.silent.isEmpty
    return try await reader.people(found).map { ($0.id, $0.identity) }
  }

  /// Rewords a duplicate-number error if the record that has the number seems to be another person's. The default
  /// message advises using that record, which would then be wrong.
  func explaining(_ refusal: EncounterError, of patient: R4.Patient) async -> EncounterError {
    guard refusal.code == .duplicate, refusal.rule == 10,
      let holder = refusal.about.first.flatMap({ LocalReference($0) }),
      let record = await unlessFailed({
        try await within(min(clock.rest, .seconds(1))).read(R4.Patient.self, holder.id)
      })
    else { return refusal }
    let differences = PersonIdentity(patient: patient.json).contradictions(
      withEarlier: PersonIdentity(patient: record.resource.json))
    guard let text = differences.text else { return refusal }
    var explained = refusal
    explained.message =
      "another record has this number. It seems to be another person's, because the records differ in \(text): "
      + "do not use that record, and correct the number that is wrong"
    return explained
  }
}

extension EncounterWarning {
  static func sharedNumber(of person: PersonIdentity, with others: [PatientsFound.Match]) -> EncounterWarning {
    let identities = others.compactMap(\.identity)
    var advice = "merge the records if they are the same person, or correct the wrong number"
    if let text = identities.lazy.compactMap({ person.contradictions(withEarlier: $0).text }).first {
      advice = "it seems to be another person's, because the records differ in \(text). Correct the wrong number"
    } else if identities.allSatisfy({ person.doubt(thatItIs: $0) == nil }) {
      advice = "it seems to be the same person's, so merge the two records"
    }
    return EncounterWarning(
      .sharedNumber, "another record has this number: \(advice)",
      about: others.map { "\(R4.Patient.type)/\($0.patient)" })
  }
}
