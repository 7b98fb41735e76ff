package import QuartetBase
import QuartetClient
package import QuartetModel

/// The result of comparing a client's index keys with each nation's key fingerprint.
package struct SealSurvey: Sendable {
  package var silent: [Nation] = []
  /// The nations whose key fingerprint does not match the index keys.
  package var mismatches: [(nation: Nation, error: EncounterError)] = []

  /// The nations in which a search may miss a patient, because they are unreachable or use other index keys.
  package var doubtful: [Nation] { silent + mismatches.map(\.nation) }
}

extension StoreContext {
  /// Compares the key fingerprints of all four nations with this client's index keys.
  ///
  /// - Throws: if no nation answers.
  package func surveySeals() async throws(EncounterError) -> SealSurvey {
    let answers = try await everywhereInReach { (store) async throws(QuartetError) in
      try await store.get(Keys.indexKeys, options: clock.reading)
    }
    var survey = SealSurvey(silent: answers.silent.map(\.nation))
    // A correct fingerprint never changes, so a stale read that matches is good enough.
    for (nation, reply) in answers.stale where reply.value?.value?.bytes == secrets.seal { sealed.insert(nation) }
    for (nation, reply) in answers.heard {
      // A keyspace without a fingerprint has not been written to by any operation yet.
      guard let seal = reply.value?.value?.bytes else { continue }
      if seal == secrets.seal {
        sealed.insert(nation)
      } else {
        survey.mismatches.append((nation, .otherSeal(seal, in: nation)))
      }
    }
    return survey
  }

  /// Returns the error that operations in this nation would get because of a key fingerprint mismatch, or nil if there
  /// is none.
  package func sealMismatch(in nation: Nation) async throws(EncounterError) -> EncounterError? {
    guard let seal = try await sealRow(of: nation)?.value?.bytes else { return nil }
    return seal == secrets.seal ? nil : .otherSeal(seal, in: nation)
  }

  func sealRow(of nation: Nation) async throws(EncounterError) -> KeyValue? {
    try await reading { () async throws(QuartetError) in
      try await store(of: nation).get(Keys.indexKeys, options: clock.reading).value
    }
  }
}

extension EncounterError {
  /// Returns the error for a key fingerprint mismatch. The message omits the stored bytes, which are untrusted.
  static func otherSeal(_ seal: [UInt8], in nation: Nation) -> EncounterError {
    switch RowCipher.Fault(standIn: seal) {
    case .unknownKey:
      return EncounterError(
        .wrongIndexKeys,
        "'\(nation)' is encrypted under a data key that your key file lacks. "
          + "Give the current key file with --index-keys, "
          + "and restart any service that loaded an older file")
    case .clearNotAccepted:
      return EncounterError(
        .wrongIndexKeys,
        "the key fingerprint of '\(nation)' is not encrypted, and the key file does not list \"clear\". "
          + "To encrypt a cluster, put \"clear\" first in 'data' and run 'quartet encounters encrypt'. "
          + "If the cluster was already encrypted, the fingerprint is wrong: "
          + "run 'quartet encounters seal --replace --nation \(nation)'. "
          + "That command also reports if records were stored with the public development keys"
      )
    case .notGenuine, .tooLarge, nil: break
    }
    if seal == IndexKeys.development.seal {
      return EncounterError(
        .wrongIndexKeys, "'\(nation)' is bound to the public development keys: \(IndexKeys.developmentAdvice)")
    }
    let cause =
      IndexKeys.canMake(seal: seal)
      ? "the key fingerprint of '\(nation)' does not match these index keys. "
        + "If other services can use that nation, get their index keys. If none can, the fingerprint is wrong"
      : "the key fingerprint of '\(nation)' is invalid: no index keys produce it"
    return EncounterError(
      .wrongIndexKeys,
      "\(cause). 'quartet kv history meta/index-keys --keyspace \(nation)' shows who wrote it, and an administrator "
        + "repairs it with 'quartet encounters seal --replace --nation \(nation) --index-keys FILE'")
  }
}

extension IndexKeys {
  package static var sealKey: Key { Keys.indexKeys }

  /// Returns the id of the data key whose retirement the row records, if these keys lack it. A forged row is ignored.
  package func missingKey(retiredBy row: KeyValue, in nation: Nation) -> String? {
    guard let value = row.value, value.isEncrypted, (try? RowCipher(self, of: nation).open(value, at: row.key)) != nil,
      !data.forms.contains(where: { Keys.retiredKey($0.keyID) == row.key })
    else { return nil }
    return row.key.lastPart
  }

  /// Returns the reason why these keys do not fit a keyspace that contains this row, or nil if the row shows no
  /// mismatch.
  package func misfit(with value: Value, at key: Key, of nation: Nation) -> String? {
    guard RowCipher.covers(key) else { return nil }
    do {
      let plain = try RowCipher(self, of: nation).open(value, at: key)
      return key == Keys.indexKeys && plain.bytes != seal
        ? "has index keys that do not match those of '\(nation)'" : nil
    } catch {
      switch error {
      case .unknownKey: return "lacks the data key \(DataKeys.text(ofKeyID: value.keyID)) of '\(nation)'"
      case .clearNotAccepted: return "does not list \"clear\", and '\(nation)' is not encrypted"
      case .notGenuine, .tooLarge: return nil
      }
    }
  }
}
