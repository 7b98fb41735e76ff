import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetIdentifiers
import QuartetJSON

extension StoreContext {
  /// Returns the active record of the person with this NHS, CHI or H&C number, or nil if nobody has it.
  ///
  /// A number can be verified for only one person. With `prefersVerified`, that person's record is returned even if
  /// unverified records have the number too, or a nation is unreachable.
  /// - Returns: the record, the identity combined from the person's records, and whether the record came from a stale
  ///   read of an unreachable nation.
  func person(with number: PatientNumber, prefersVerified: Bool = true) async throws
    -> (record: StoredVersion, identity: PersonIdentity, isStale: Bool)?
  {
    let (store, gaps) = observed()
    let found = try await store.findPatients(number)
    var people = try await store.people(among: found).filter(\.identity.isActive)
    if prefersVerified, people.contains(where: { $0.identity.verified.contains(number) }) {
      people.removeAll { !$0.identity.verified.contains(number) }
    } else if let nation = found.silent.first {
      throw Problem.unavailable(
        "'\(nation)' does not answer, and may hold a record with this patient number. "
          + "Search with '_partial=true', then refer to the patient by id"
      )
    }
    guard people.count <= 1 else {
      throw Problem(
        .preconditionFailed, "duplicate", "several patients have this number: merge them, or refer to one by its id")
    }
    let names = people.map { (R4.Patient.type, $0.id) }
    if let person = people.first, let nation = person.id.home, found.silent.contains(nation) {
      guard let old = try await store.readingStale([nation]).current(names).first else {
        throw Problem.unavailable("the patient's record is stored in '\(nation)', which does not answer: retry later")
      }
      return (old, person.identity, true)
    }
    let records = try await store.current(names)
    // If nothing was found but a row was corrupt, throw. That row might be this patient's record, and returning nil
    // would let the caller register the patient a second time.
    if records.isEmpty, let row = gaps.damaged.first { throw EncounterError(.damaged, row.warning) }
    guard let record = records.first, let person = people.first else { return nil }
    return (record, person.identity, false)
  }
}
