package import QuartetBase
package import QuartetModel
import QuartetClient
import Synchronization

/// The keyspaces whose rows are known to be made with the store's index keys: a seal never changes, so that a process looks
/// once.
final class SealedKeyspaces: Sendable {
  private let known = Mutex<Set<Nation>>([])

  var areAll: Bool { known.withLock { $0.count == Nation.allCases.count } }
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

extension EncounterStore {
  /// Binds every keyspace to this store's index keys, as its first operation would.
  ///
  /// - Returns: the nations that had no seal before.
  package func sealIndexKeys(timeout: Interval) async throws -> [Nation] {
    // If one keyspace has other keys, none is sealed.
    try await requireOwnKeys(timeout: timeout)
    let seal = Transaction(
      compares: [Compare(key: Keys.indexKeys, relation: .equal, target: .version(0))],
      success: secrets.sealing)
    var newlySealed: [Nation] = []
    for nation in Nation.allCases {
      let keyspace = store(of: nation)
      if try await keyspace.transaction(seal, options: WriteOptions(timeout: timeout)).value.succeeded {
        newlySealed.append(nation)
        continue
      }
      let row = try await keyspace.get(Keys.indexKeys, options: ReadOptions(timeout: timeout)).value
      guard row?.value?.bytes == secrets.seal else { throw EncounterError.wrongIndexKeys(nation) }
    }
    return newlySealed
  }

  /// Refuses to look for anybody with other index keys than those that the rows were made with.
  ///
  /// - Returns: nations that did not tell: who is not found there may be on record.
  @discardableResult
  func requireOwnKeys(timeout: Interval) async throws(EncounterError) -> [Nation] {
    if sealed.areAll { return [] }
    let answers = try await everywhere { (store: Store) async throws(QuartetError) in
      try await store.get(Keys.indexKeys, options: ReadOptions(timeout: timeout))
    }
    for (nation, reply) in answers.heard {
      // A keyspace without a seal has no rows of operations yet.
      guard let bytes = reply.value?.value?.bytes else { continue }
      guard bytes == secrets.seal else { throw .wrongIndexKeys(nation) }
      sealed.insert(nation)
    }
    return answers.silent.map(\.nation)
  }
}
