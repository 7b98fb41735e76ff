package import QuartetBase
package import QuartetModel

/// Decides which transactions of one keyspace can be put back. It is shown every revision from the first one in question.
///
/// Each key is written once at most, straight to its last good value. So no reader sees an attacker's earlier values
/// again, and a repeat can tell from the values what is back already.
package struct RevertLedger {
  /// What is put back whole or not at all.
  package struct Unit {
    package let revision: Revision
    package let stamp: Stamp?
    package let keys: [Key]
    /// The name of the operation that it belongs to, if it is to be left alone for that.
    package let operation: String?
  }

  /// Sets keys to what they held before one revision.
  package struct Step {
    package let revision: Revision
    /// Steps whose transactions share keys, also through others, have the same family.
    let family: Int
    /// Each key, the revision that it must still have (zero if it is absent), and whether it had a value before.
    package var keys: [(key: Key, expected: Revision, existed: Bool)] = []
  }

  package struct Plan {
    /// Newest first.
    package var steps: [Step] = []
    /// The units that are put back, or are back already.
    package var undone: [Unit] = []
    /// The units that are left because of later changes, with the keys in the way.
    package var conflicts: [(unit: Unit, keys: [Key])] = []
    package var operations: [Unit] = []

    package var keyCount: Int { steps.reduce(0) { $0 + $1.keys.count } }
  }

  private struct Trail {
    /// The digest of the key's value now. It is nil if the key is absent or leased.
    var digest: Digest?
    /// The revision of the key's row now. It is zero if the key is absent.
    var revision = Revision.zero
    /// The newest change that belongs to no unit.
    var foreign = Revision.zero
    /// For each unit that has changed the key, oldest first: the digest before it.
    var earlier: [Digest?] = []
    /// The first place in `earlier` that has the present digest. It is looked for once, because a key may be hot.
    lazy var firstMatch: Int = earlier.firstIndex(of: digest) ?? .max

    /// Whether a later change has left another value than the key had before the last unit of `earlier`, or an older one.
    mutating func blocks(_ revision: Revision) -> Bool { foreign > revision && firstMatch >= earlier.count }
  }

  private var units: [Unit] = []
  private var trails: [Key: Trail] = [:]
  /// The keys whose value before their first unit must be read, by the revision of that unit.
  package private(set) var unread: [Revision: [Key]] = [:]

  package init() {}

  /// Splits a revision into the parts that are put back whole. Only a range's deletion exceeds one transaction.
  package static func parts(of rows: [StateRow], keyByKey: Bool) -> [[StateRow]] {
    guard keyByKey || rows.count > Limits.transactionOperationsMax else { return [rows] }
    let (single, puts) = (rows.filter { keyByKey || $0.value == nil }, rows.filter { !keyByKey && $0.value != nil })
    return single.map { [$0] } + (puts.isEmpty ? [] : [puts])
  }

  /// Takes rows of one revision that are to be put back, unless they belong to `operation`.
  package mutating func select(_ rows: [StateRow], operation: String? = nil) {
    guard let first = rows.first else { return }
    units.append(Unit(revision: first.revision, stamp: first.stamp, keys: rows.map(\.key), operation: operation))
    guard operation == nil else { return pass(rows) }
    for row in rows {
      if trails[row.key] == nil, row.version != 1 { unread[row.revision, default: []].append(row.key) }
      var trail = trails.removeValue(forKey: row.key) ?? Trail()
      trail.earlier.append(trail.digest)
      (trail.digest, trail.revision) = (row.lastingDigest, row.value == nil ? .zero : row.revision)
      trails[row.key] = trail
    }
  }

  /// Takes rows that stay.
  package mutating func pass(_ rows: [StateRow]) {
    for row in rows {
      trails[row.key]?.digest = row.lastingDigest
      trails[row.key]?.revision = row.value == nil ? .zero : row.revision
      trails[row.key]?.foreign = row.revision
    }
  }

  /// Takes the digests of the keys that ``unread`` lists under `revision`, in that order.
  package mutating func learn(_ digests: [Digest?], before revision: Revision) {
    for (key, digest) in zip(unread.removeValue(forKey: revision) ?? [], digests) {
      trails[key]?.earlier[0] = digest
    }
  }

  package func plan() -> Plan {
    precondition(unread.isEmpty, "earlier values are unread")
    var plan = Plan()
    var trails = self.trails
    var targets: [Key: Revision] = [:]
    for unit in units.reversed() {
      guard unit.operation == nil else {
        plan.operations.append(unit)
        continue
      }
      let blocked = unit.keys.filter { trails[$0]?.blocks(unit.revision) == true }
      if blocked.isEmpty { plan.undone.append(unit) } else { plan.conflicts.append((unit, blocked)) }
      for key in unit.keys {
        guard let before = trails[key]?.earlier.popLast(), let foreign = trails[key]?.foreign else { continue }
        if !blocked.isEmpty {
          trails[key]?.foreign = max(foreign, unit.revision)
        } else if foreign < unit.revision {
          trails[key]?.digest = before
          targets[key] = unit.revision
        }
      }
    }
    for (unit, family) in zip(plan.undone, Self.families(of: plan.undone)) {
      var step = Step(revision: unit.revision, family: family)
      for key in unit.keys where targets[key] == unit.revision {
        guard let now = self.trails[key], let then = trails[key], now.digest != then.digest else { continue }
        step.keys.append((key, now.revision, then.digest != nil))
      }
      if !step.keys.isEmpty { plan.steps.append(step) }
    }
    return plan
  }

  /// Joins the units that share a key, by union and find.
  private static func families(of units: [Unit]) -> [Int] {
    var (parents, owners) = (Array(units.indices), [Key: Int]())
    func root(_ place: Int) -> Int {
      var place = place
      while parents[place] != place { (parents[place], place) = (parents[parents[place]], parents[place]) }
      return place
    }
    for (place, unit) in units.enumerated() {
      for key in unit.keys {
        guard let other = owners.updateValue(place, forKey: key) else { continue }
        let (own, theirs) = (root(place), root(other))
        parents[own] = theirs
      }
    }
    return units.indices.map(root)
  }
}

extension StateRow {
  /// A revert takes a leased key for absent. So it neither breaks a lock, nor brings one back that nothing would end.
  fileprivate var lastingDigest: Digest? { lease == nil ? value?.digest : nil }
}
