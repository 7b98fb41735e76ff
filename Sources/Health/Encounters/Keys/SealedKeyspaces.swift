package import QuartetBase
package import QuartetModel
import QuartetClient
import Synchronization

/// The keyspaces whose rows are known to be made with the store's index keys: only a false seal is ever replaced, so a
/// process looks once.
final class SealedKeyspaces: Sendable {
  private let known = Mutex<Set<Nation>>([])

  var areAll: Bool { known.withLock { $0.count == Nation.allCases.count } }
  var areNone: Bool { known.withLock { $0.isEmpty } }
  func insert(_ nation: Nation) { known.withLock { _ = $0.insert(nation) } }
}

extension IndexKeys {
  /// What binds a keyspace that has no resources yet.
  var sealing: [Operation] {
    [.put(key: Keys.indexKeys, value: Value(seal), wantsPrevious: false), .put(key: Keys.fullyIndexed, value: Value([]), wantsPrevious: false)]
  }

  /// Whether this command binds its keyspace to some index keys, for ever.
  package static func areSealed(by command: CommandBody) -> Bool {
    guard case .transaction(let transaction) = command else { return false }
    return transaction.success.contains { if case .put(Keys.indexKeys, _, _) = $0 { true } else { false } }
  }
}

extension StoreContext {
  /// Binds every keyspace to this store's index keys.
  ///
  /// - Returns: the nations that had no seal before.
  package func sealIndexKeys() async throws -> [Nation] {
    // If one keyspace has other keys, none is sealed.
    try await requireOwnKeys()
    let seal = Transaction(
      compares: [Compare(key: Keys.indexKeys, relation: .equal, target: .version(0))],
      success: secrets.sealing)
    var newlySealed: [Nation] = []
    for nation in Nation.allCases {
      var keyspace = store(of: nation)
      keyspace.mayBind = true
      if try await keyspace.transaction(seal, options: WriteOptions(timeout: timeout)).value.succeeded {
        newlySealed.append(nation)
        continue
      }
      let row = try await keyspace.get(Keys.indexKeys, options: clock.reading).value
      guard row?.value?.bytes == secrets.seal else { throw EncounterError.otherSeal(row?.value?.bytes ?? [], in: nation) }
    }
    return newlySealed
  }

  /// Refuses to go on if any keyspace has the seal of other index keys.
  package func requireOwnKeys() async throws(EncounterError) {
    if sealed.areAll { return }
    if let first = try await surveySeals().mismatches.first { throw first.error }
  }

  /// Prepares a search by hashed details. One nation's false seal must not stop the search in the others.
  ///
  /// - Throws: `wrongIndexKeys` if a keyspace has another seal, and none has that of these keys.
  func surveyForSearch() async throws(EncounterError) -> SealSurvey {
    if sealed.areAll { return SealSurvey() }
    let survey = try await surveySeals()
    if sealed.areNone, let first = survey.mismatches.first { throw first.error }
    return survey
  }
}
