import QuartetBase
import QuartetClient
import QuartetModel

/// Records every committed change of one keyspace, to verify what watchers receive, and checks the guarantees of key
/// leases and locks.
struct ChangeLedger {
  /// The key to which lock holders write their fencing token, on condition that they still hold the lock.
  static let guardedKey = Key("guarded")

  private var changes: [StateRow] = []
  private var replaced: [KeyValue?] = []
  private var live: [Key: StateRow] = [:]
  private(set) var leases: Set<LeaseID> = []
  /// When each lease expired. Revoked ones are not here.
  private(set) var expired: [LeaseID: Moment] = [:]
  private var lastToken: UInt64 = 0

  /// Records a committed entry. Returns a description of the invariant that it violates, or nil.
  mutating func note(_ committed: Committed, at now: Moment) -> String? {
    var step: LeaseStep?
    if case .transaction(let transaction)? = committed.command?.body { step = transaction.leaseStep }
    var (ended, deleted): (Set<LeaseID>, [StateRow]) = ([], [])
    for effect in committed.effects {
      switch effect {
      case .putSession(let id, let head) where head.isLease: leases.insert(LeaseID(id))
      case .removeSession(let id): if let lease = leases.remove(LeaseID(id)) { ended.insert(lease) }
      case .put(let ordinal, let key, let value, let created, let version, _, let lease):
        add(
          StateRow(
            revision: committed.revision, ordinal: ordinal, key: key, value: value, createRevision: created,
            version: version, lease: lease))
        guard key == Self.guardedKey, let token = Workload.number(value) else { continue }
        guard token >= lastToken else {
          return "locks: a write with fencing token \(token) succeeded after one with the newer token \(lastToken)"
        }
        lastToken = token
      case .delete(let ordinal, let key, _):
        deleted += [live[key]].compactMap(\.self)
        add(
          StateRow(
            revision: committed.revision, ordinal: ordinal, key: key, value: nil, createRevision: .zero, version: 0))
      default: continue
      }
    }
    if step == .expire { for lease in ended { expired[lease] = now } }
    if step == nil, !ended.isEmpty {
      return "leases: a command that is not a lease operation ended a lease at revision \(committed.revision)"
    }
    if step != nil, deleted.contains(where: { $0.lease.map(ended.contains) != true }) {
      return "leases: ending a lease deleted a key that was not attached to it, at revision \(committed.revision)"
    }
    let isOrphan = live.values.contains { $0.lease.map(leases.contains) == false }
    return isOrphan ? "leases: a key still exists after its lease ended, at revision \(committed.revision)" : nil
  }

  private mutating func add(_ row: StateRow) {
    changes.append(row)
    replaced.append(live[row.key]?.item())
    live[row.key] = row.value == nil ? nil : row
  }

  /// Returns true if a watcher received exactly the changes that were committed in this range of keys and revisions.
  func matches(_ got: [KeyChange], _ range: KeyRange, after: Revision, through: Revision, withPrevious: Bool) -> Bool {
    let first = changes.lastIndex { $0.revision <= after }.map { $0 + 1 } ?? 0
    let due = changes.indices[first...].filter { changes[$0].revision <= through && range.contains(changes[$0].key) }
    return got.count == due.count
      && zip(got, due).allSatisfy { change, place in
        change.item == changes[place].item() && change.isDeletion == (changes[place].value == nil)
          && change.previous == (withPrevious ? replaced[place] : nil)
      }
  }
}
