import QuartetBase
import QuartetModel

// Write-once rows. All services depend on the index key fingerprint (`seal`), the fully-indexed marker (`mark`) and the
// request records. Write permission therefore allows creating these rows, but not overwriting them.
//
// The leader authorises a write before appending it to the log, when it cannot know which rows will exist. So a put
// counts as a creation only if its transaction has a compare that requires the key to be absent.

extension Transaction {
  private static let seal: Key = Key(KeyPrefix.indexKeySeal)
  private static let mark: Key = Key(KeyPrefix.fullyIndexedMark)
  private static let requestRecords: KeyRange = KeyRange(prefix: Key(KeyPrefix.requestRecords))

  /// Returns the write-once keys whose values this transaction may replace.
  ///
  /// - Parameter restoreRevisions: the revisions at which a restore wrote placeholder records for the requests that it
  ///   undid. These may be overwritten, which a service does when it rolls back a cross-border request.
  func replacedWriteOnceKeys(restoreRevisions: ClosedRange<Revision>?) -> [Key] {
    var replaced: [Key] = []
    for case .put(let key, _, _) in success where Self.isWriteOnce(key) {
      // Services create the marker and the fingerprint in one transaction, which checks only that the fingerprint is
      // absent.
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
