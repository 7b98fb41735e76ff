import QuartetBase
import QuartetModel

// Every operation of every desk rests on the seal, on the mark beside it, and on the records of
// requests. So the right to write these rows allows only their creation.
//
// The leader decides before the log, and does not know yet which rows will exist. A put therefore
// counts as a creation only if a compare of its transaction demands that the key is absent.

extension Transaction {
  private static let seal: Key = Key(KeyPrefix.indexKeySeal)
  private static let mark: Key = Key(KeyPrefix.fullyIndexedMark)
  private static let requestRecords: KeyRange = KeyRange(prefix: Key(KeyPrefix.requestRecords))

  /// Returns the write-once keys whose values this transaction may replace.
  ///
  /// - Parameter restoreRevisions: a restore has written its stand-ins for undone requests at these
  ///   revisions. A desk replaces such a row when it takes back a request over a border.
  func replacedWriteOnceKeys(restoreRevisions: ClosedRange<Revision>?) -> [Key] {
    var replaced: [Key] = []
    for case .put(let key, _, _) in success where Self.isWriteOnce(key) {
      // Desks put the mark together with the seal, under the seal's compare alone.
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
