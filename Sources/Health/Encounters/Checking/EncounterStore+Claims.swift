import QuartetBase
package import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetClient

extension StoreContext {
  package func releaseClaim(on number: PatientNumber) async throws(EncounterError) -> Bool {
    try await release(RowAddress(number.scheme.registry, Keys.claim(ofNumber: secrets.code(of: number)))) { _, _ in true }
  }

  /// Releases the claim on a former number of an active record. Returns false for any other number, and on any error.
  func releaseIfCorrected(_ address: RowAddress) async -> Bool {
    // A reservation of an unverified number has the form of a source's id, and is never deleted.
    guard !address.key.isOfSourceID else { return false }
    let released = await unlessFailed { try await release(address) { claim, owner in
      // The record of the claim's request shows that its transaction is not still on its way.
      let keys = [Keys.request(claim.request), Keys.body(R4.Patient.type, owner.id)]
      guard let rows = await unlessFailed({ try await store(of: claim.home).get(keys, options: clock.reading).value }) else { return false }
      return owner.type == R4.Patient.type && rows[0] != nil && rows[1]?.json.flatMap { R4.Patient(json: $0) }?.isActive == true
    } }
    return released == true
  }

  private func release(
    _ address: RowAddress, if isWanted: (ClaimRow, LocalReference) async -> Bool
  ) async throws(EncounterError) -> Bool {
    let (key, registry) = (address.key, store(of: address.nation))
    let options = clock.reading
    let row = try await reading { () async throws(QuartetError) in try await registry.get(key, options: options) }
    guard let found = row.value else { return false }
    guard let claim = found.value.flatMap({ ClaimRow($0.bytes) }), let owner = LocalReference(claim.owner) else {
      throw .damaged("the registration of a number cannot be read")
    }
    guard await isWanted(claim, owner) else { return false }
    try await fence(key, claim, owner)
    let freed = try await reading { () async throws(QuartetError) in
      try await registry.transaction(
        Transaction(
          compares: [Compare(key: key, relation: .equal, target: .modRevision(found.modRevision))],
          success: [.delete(KeyRange(only: key), wantsPrevious: false)]),
        options: WriteOptions(timeout: timeout))
    }
    guard freed.value.succeeded else { throw EncounterError(.conflict, "the number's registration has just changed: check it and try again") }
    return true
  }

  private func fence(_ key: Key, _ claim: ClaimRow, _ owner: LocalReference) async throws(EncounterError) {
    let home = store(of: claim.home)
    let options = clock.reading
    let headKey = Keys.head(owner.type, owner.id)
    let rows = try await reading { () async throws(QuartetError) in
      try await home.get([headKey, Keys.body(owner.type, owner.id)], options: options)
    }
    let head = rows.value[0]
    if head != nil {
      guard let json = rows.value[1]?.json else { throw .damaged("a resource has no body", [claim.owner]) }
      let entries = IndexEntries(home: claim.home, secrets: secrets).of(owner.type, owner.id, json)
      guard !entries.contains(where: { $0.key == key }) else {
        throw EncounterError(.conflict, "the number is still in use by an active record", about: [claim.owner])
      }
    }
    let fenceKey = Keys.fence(key, claim.owner)
    let fenced = try await reading { () async throws(QuartetError) in
      try await home.transaction(
        Transaction(
          compares: [
            Compare(
              key: headKey, relation: .equal, target: .modRevision(head?.modRevision ?? .zero))
          ],
          success: [.put(key: fenceKey, value: Value(Array("released".utf8)), wantsPrevious: false)]),
        options: WriteOptions(timeout: timeout))
    }
    guard fenced.value.succeeded else {
      throw EncounterError(.conflict, "the record has just changed: check it and try again", about: [claim.owner])
    }
  }
}
