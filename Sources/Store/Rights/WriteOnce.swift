import QuartetBase
import QuartetModel

// Write permission allows creating the following rows, but not overwriting them, because all services depend on them:
// - the fingerprint of the secret keys with which the indexes are computed (`seal`);
// - the marker which says that a keyspace has all its index rows (`mark`);
// - the records of requests.
//
// The leader authorises a write before appending it to the log, when it cannot know which rows will exist. So a put
// counts as a creation only if its transaction has a compare that requires the key to be absent.

extension Transaction {
  private static let seal: Key = Key(KeyPrefix.indexKeySeal)
  private static let mark: Key = Key(KeyPrefix.fullyIndexedMark)
  private static let requestRecords: KeyRange = KeyRange(prefix: Key(KeyPrefix.requestRecords))

  /// Returns the write-once keys that this transaction could overwrite, because it puts them without checking that they
  /// are absent. The caller needs delete permission for these keys.
  /// - Parameter restoreRevisions: the revisions at which a restore from backup wrote a placeholder record for each
  ///   request that it undid. A key is not returned if the transaction checks that it holds such a placeholder, because
  ///   a service must overwrite the placeholder to roll back a request that spans two nations.
  func replacedWriteOnceKeys(restoreRevisions: ClosedRange<Revision>?) -> [Key] {
    var replaced: [Key] = []
    for case .put(let key, _, _) in success where Self.isWriteOnce(key) {
      // Services create the fully-indexed marker (`mark`) and the key fingerprint (`seal`) in one transaction, which
      // checks only that `seal` is absent. So accept that check for `mark` too.
      let comesWithSeal = key == Self.mark && demandsAbsence(of: Self.seal)
      let isAllowed = demandsAbsence(of: key) || comesWithSeal || demands(key, writtenAt: restoreRevisions)
      if !isAllowed { replaced.append(key) }
    }
    for case .put(let key, _, _) in failure where Self.isWriteOnce(key) {
      replaced.append(key)
    }
    return replaced
  }

  private static func isWriteOnce(_ key: Key) -> Bool {
    requestRecords.contains(key) || key == seal || key == mark
  }

  private func demandsAbsence(of key: Key) -> Bool {
    compares.contains { compare in
      guard compare.relation == .equal else { return false }
      switch compare.target {
      case .version(0), .createRevision(.zero), .modRevision(.zero): return compare.key == key
      case .version, .createRevision, .modRevision, .value: return false
      }
    }
  }

  private func demands(_ key: Key, writtenAt revisions: ClosedRange<Revision>?) -> Bool {
    guard let revisions else { return false }
    return compares.contains { compare in
      guard compare.relation == .equal, case .modRevision(let revision) = compare.target else { return false }
      return compare.key == key && revisions.contains(revision)
    }
  }
}
