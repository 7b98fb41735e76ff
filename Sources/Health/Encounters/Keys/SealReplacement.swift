package import QuartetBase
import QuartetClient
import QuartetModel

extension StoreContext {
  private static var sampleSize: Int { 16 }

  /// Overwrites a nation's wrong key fingerprint (its "seal") with that of this client's index keys.
  /// - Parameter isForced: proceed even if the nation's patients were indexed with other keys.
  /// - Returns: false if the nation already had this fingerprint.
  package func replaceSeal(of nation: Nation, isForced: Bool) async throws -> Bool {
    let row = try await sealRow(of: nation)
    if row?.value?.bytes == secrets.seal { return false }

    try await requireRecordsStayReadable(in: nation)
    // Check for signs that the stored fingerprint is correct. Replacing it by mistake would stop all operations in the
    // nation.
    if !isForced, try await hasPatientsOfOtherKeys(nation) {
      throw EncounterError(
        .wrongIndexKeys,
        "the key fingerprint was not replaced, "
          + "because the patients of '\(nation)' were indexed with other keys: use those keys. "
          + "If your keys are right, and those patients were stored with the wrong keys, add --force")
    }

    if !isForced, let present = row?.value?.bytes, let twin = await twin(of: nation, sealed: present) {
      throw EncounterError(
        .wrongIndexKeys,
        "the key fingerprint was not replaced, "
          + "because '\(twin)' has the same fingerprint and no nation matches these keys: "
          + "your key file is probably the wrong one. If all those fingerprints are wrong, add --force")
    }

    // Encrypt the new fingerprint with the newest data key that the other nations use. Clients encrypt new values the
    // same way as the fingerprint, so do not rely on how the wrong fingerprint was stored: if it was plaintext, copying
    // that would turn encryption off.
    let cipher = store(of: nation).cipher
    for other in Nation.allCases where other != nation && cipher.hasKeys {
      await unlessFailed { try await within(clock.rest / 4).sealRow(of: other) }
      cipher.advance(to: secrets.data.place(ofKeyID: store(of: other).cipher.currentKeyID) ?? 0)
    }
    let options = WriteOptions(timeout: clock.rest)
    guard try await store(of: nation).replaceFingerprint(of: row?.modRevision ?? .zero, options) else {
      throw EncounterError(.conflict, "the key fingerprint of '\(nation)' has changed meanwhile: repeat the command")
    }
    return true
  }

  /// Throws if replacing the fingerprint would leave the nation's records unreadable. That is the case if they were
  /// stored in plaintext under the development keys, and this client's key file does not accept plaintext.
  private func requireRecordsStayReadable(in nation: Nation) async throws {
    let keyspace = rawStore(of: nation)
    guard let seal = try await keyspace.get(Keys.indexKeys, options: clock.reading).value?.value,
      IndexKeys.isDevelopmentSeal(seal, of: nation), !secrets.data.acceptsClear
    else { return }
    let query = RangeQuery(range: KeyRange(prefix: Key("r/")), limit: Self.sampleSize)
    let sample: [KeyValue] = try await keyspace.range(query, options: clock.reading).value.items
    guard !sample.isEmpty, sample.allSatisfy({ $0.value?.isEncrypted == false }) else { return }
    throw EncounterError(
      .wrongIndexKeys,
      "'\(nation)' has plaintext records under the public development keys, which this key file could not read. Put "
        + "\"clear\" first in its 'data', and follow 'The cluster has the development keys' in RECOVERY.md")
  }

  /// Looks for evidence that this client's keys are wrong, rather than the stored key fingerprint `present`. Returns
  /// another nation that stores the same fingerprint. Returns nil if there is none, or if another nation's fingerprint
  /// matches this client's keys. Unreachable nations are ignored.
  private func twin(of nation: Nation, sealed present: [UInt8]) async -> Nation? {
    var twin: Nation?
    for other in Nation.allCases where other != nation {
      let seal = await unlessFailed { try await within(clock.rest / 4).sealRow(of: other)?.value?.bytes }
      if seal == secrets.seal { return nil }
      if seal == present { twin = twin ?? other }
    }
    return twin
  }

  /// Samples the hashed patient indexes. Returns true if it finds patients, but this client's index keys reproduce none
  /// of their index rows.
  private func hasPatientsOfOtherKeys(_ nation: Nation) async throws(EncounterError) -> Bool {
    var sample: [(key: Key, patient: ResourceID)] = []
    for range in Keys.patientsByHashes {
      try await scan(range, of: nation, limit: Self.sampleSize) { row in
        guard let patient = row.key.lastPart.flatMap({ ResourceID($0, at: nation) }) else { return }
        sample.append((row.key, patient))
      }
    }

    let patients = try await bodies(R4.Patient.type, sample.map(\.patient), near: nation)
    let index = IndexEntries(home: nation, secrets: secrets)
    for (key, patient) in sample {
      guard let body = patients[patient] else { continue }
      let isMadeByTheseKeys = index.of(R4.Patient.type, patient, body).contains { $0.key == key }
      if isMadeByTheseKeys { return false }
    }
    return !patients.isEmpty
  }
}
