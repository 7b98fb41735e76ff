package import QuartetBase
package import QuartetModel

/// Decides which transactions of one keyspace can be reverted. The caller must feed it every revision, starting with
/// the first selected one.
///
/// The plan writes each key at most once, directly to its last good value. So no reader sees an attacker's intermediate
/// values again, and a repeated revert can recognise from the values which keys are already done.
package struct RevertPlanner {
  /// Changes of one revision that are reverted together or not at all.
  package struct ChangeGroup {
    package let revision: Revision
    package let stamp: Stamp?
    package let keys: [Key]
    /// The name of the higher-level operation that made these changes, if they must not be reverted. The plan then only
    /// lists them under that name.
    package let operation: String?
  }

  /// A write that restores one key's earlier value.
  package struct RestoringWrite {
    package let key: Key
    /// The revision that the key must still have. It is zero if the key must be absent.
    package let expected: Revision
    /// Whether the key had a value before. Otherwise it is deleted.
    package let existed: Bool
  }

  /// The writes that restore keys to their values from just before one revision.
  package struct Step {
    package let revision: Revision
    /// Identifies a group of related steps: those whose transactions share keys, directly or transitively.
    let family: Int
    package var keys: [RestoringWrite] = []
  }

  /// A unit that is not reverted, because some of its keys were changed again later.
  package struct Conflict {
    package let unit: ChangeGroup
    /// The keys that were changed later.
    package let keys: [Key]
  }

  package struct Plan {
    /// The newest step comes first.
    package var steps: [Step] = []
    /// The units that this plan reverts, or that are already reverted.
    package var undone: [ChangeGroup] = []
    package var conflicts: [Conflict] = []
    /// The units that are only reported, because their `operation` is set.
    package var operations: [ChangeGroup] = []

    package var keyCount: Int { steps.reduce(0) { $0 + $1.keys.count } }
  }

  /// The history of one key, starting at the first selected change to it.
  private struct KeyDigestHistory {
    /// The digest of the key's value now. It is nil if the key is absent or leased.
    var digest: Digest?
    /// The revision of the key's row now. It is zero if the key is absent.
    var revision = Revision.zero
    /// The revision of the key's newest change that is not being reverted.
    var foreign = Revision.zero
    /// The digests of the values that the key had before each change selected for reverting (each ``ChangeGroup``), oldest
    /// first.
    var earlier: [Digest?] = []
    /// The first index in `earlier` that equals the current digest. It is cached, because a key may have been changed
    /// very often.
    lazy var firstMatch: Int = earlier.firstIndex(of: digest) ?? .max

    /// Whether a later write to this key prevents reverting its change at `revision`, which is the last change in
    /// `earlier`. A later write is no conflict if it already put back one of the values in `earlier`, as a previous run
    /// of the revert would.
    mutating func blocks(_ revision: Revision) -> Bool {
      let hasChangedSince = foreign > revision
      guard hasChangedSince else { return false }
      let isBackAlready = firstMatch < earlier.count
      return !isBackAlready
    }

    mutating func advance(to row: StateRow) {
      digest = row.unleasedDigest
      revision = row.value == nil ? .zero : row.revision
    }

    /// Simulates reverting the key's newest remaining selected change, which was made at `revision`. Returns false and
    /// keeps the current value if a later write, which is not being reverted, has replaced that change.
    mutating func undoLastUnit(at revision: Revision) -> Bool {
      guard !earlier.isEmpty else { return false }
      let before = earlier.removeLast()
      guard foreign < revision else { return false }
      digest = before
      return true
    }

    /// Skips the key's newest remaining selected change without reverting it. Because that change stays, it is recorded
    /// in `foreign`, and can block the revert of older changes to the key.
    mutating func keepLastUnit(at revision: Revision) {
      guard !earlier.isEmpty else { return }
      earlier.removeLast()
      foreign = max(foreign, revision)
    }
  }

  /// A working copy of the key histories, on which planning simulates reverting the units, newest first.
  private struct SimulatedRevert {
    var trails: [Key: KeyDigestHistory]
    /// Maps each key to revert to a revision. The key gets the value that it had just before that revision.
    var targets: [Key: Revision] = [:]

    mutating func blockedKeys(of unit: ChangeGroup) -> [Key] {
      var blocked: [Key] = []
      for key in unit.keys {
        let isBlocked = trails[key]?.blocks(unit.revision)
        if isBlocked == true { blocked.append(key) }
      }
      return blocked
    }

    mutating func undo(_ unit: ChangeGroup) {
      for key in unit.keys {
        let isRewound = trails[key]?.undoLastUnit(at: unit.revision)
        if isRewound == true { targets[key] = unit.revision }
      }
    }

    mutating func keep(_ unit: ChangeGroup) {
      for key in unit.keys { trails[key]?.keepLastUnit(at: unit.revision) }
    }
  }

  private var units: [ChangeGroup] = []
  private var trails: [Key: KeyDigestHistory] = [:]
  /// The keys whose original value the caller must still fetch, grouped by the revision of their first selected change.
  package private(set) var unread: [Revision: [Key]] = [:]

  package init() {}

  /// Splits the rows of a revision into units, each of which is reverted entirely or not at all.
  package static func parts(of rows: [StateRow], keyByKey: Bool) -> [[StateRow]] {
    if keyByKey { return rows.map { [$0] } }
    let fitsOneTransaction = rows.count <= Limits.transactionOperationsMax
    if fitsOneTransaction { return [rows] }

    // The revision has too many rows to revert in one transaction, which only a range deletion can cause. So make each
    // deleted key a unit of its own, and keep the puts together.
    let deletions = rows.filter { $0.value == nil }
    let puts = rows.filter { $0.value != nil }
    var parts = deletions.map { [$0] }
    if !puts.isEmpty { parts.append(puts) }
    return parts
  }

  /// Records rows of one revision as a unit to revert. If `operation` is given, the unit is only reported.
  package mutating func select(_ rows: [StateRow], operation: String? = nil) {
    guard let first = rows.first else { return }
    let keys = rows.map(\.key)
    units.append(ChangeGroup(revision: first.revision, stamp: first.stamp, keys: keys, operation: operation))
    guard operation == nil else {
      pass(rows)
      return
    }

    for row in rows {
      let isFirstUnit = trails[row.key] == nil
      if isFirstUnit, !row.createsKey { unread[row.revision, default: []].append(row.key) }

      // Remove the key's history from the dictionary first, so that appending does not trigger a copy-on-write.
      var trail = trails.removeValue(forKey: row.key) ?? KeyDigestHistory()
      trail.earlier.append(trail.digest)
      trail.advance(to: row)
      trails[row.key] = trail
    }
  }

  /// Records changes that are not to be reverted.
  package mutating func pass(_ rows: [StateRow]) {
    for row in rows {
      trails[row.key]?.advance(to: row)
      trails[row.key]?.foreign = row.revision
    }
  }

  /// Stores the digests of the values that keys had just before `revision`. `digests` must have one element for each
  /// key in `unread[revision]`, in the same order.
  package mutating func learn(_ digests: [Digest?], before revision: Revision) {
    let keys = unread.removeValue(forKey: revision) ?? []
    for (key, digest) in zip(keys, digests) {
      trails[key]?.earlier[0] = digest
    }
  }

  package func plan() -> Plan {
    precondition(unread.isEmpty, "the keys' earlier values must be read before planning")
    var plan = Plan()
    var rewind = SimulatedRevert(trails: trails)

    for unit in units.reversed() {
      guard unit.operation == nil else {
        plan.operations.append(unit)
        continue
      }

      let blocked = rewind.blockedKeys(of: unit)
      if blocked.isEmpty {
        plan.undone.append(unit)
        rewind.undo(unit)
      } else {
        plan.conflicts.append(Conflict(unit: unit, keys: blocked))
        rewind.keep(unit)
      }
    }

    plan.steps = steps(undoing: plan.undone, to: rewind)
    return plan
  }

  /// Returns the steps that change each key from its current value to its value in the simulated revert.
  private func steps(undoing units: [ChangeGroup], to rewind: SimulatedRevert) -> [Step] {
    var steps: [Step] = []
    for (unit, family) in zip(units, Self.families(of: units)) {
      var step = Step(revision: unit.revision, family: family)
      for key in unit.keys where rewind.targets[key] == unit.revision {
        guard let present = trails[key], let wanted = rewind.trails[key] else { continue }
        let isBackAlready = present.digest == wanted.digest
        if isBackAlready { continue }
        step.keys.append(RestoringWrite(key: key, expected: present.revision, existed: wanted.digest != nil))
      }
      if !step.keys.isEmpty { steps.append(step) }
    }
    return steps
  }

  /// Returns a group id for each unit. Units that share a key, directly or transitively, get the same id (union-find).
  private static func families(of units: [ChangeGroup]) -> [Int] {
    var parents = Array(units.indices)

    func root(of start: Int) -> Int {
      var place = start
      while parents[place] != place {
        let parent = parents[place]
        // Pointing past the parent shortens the path for later searches.
        parents[place] = parents[parent]
        place = parent
      }
      return place
    }

    var lastUnitByKey: [Key: Int] = [:]
    for (place, unit) in units.enumerated() {
      for key in unit.keys {
        let other = lastUnitByKey.updateValue(place, forKey: key)
        guard let other else { continue }
        let ownRoot = root(of: place)
        let otherRoot = root(of: other)
        parents[ownRoot] = otherRoot
      }
    }
    return units.indices.map { root(of: $0) }
  }
}

extension StateRow {
  /// The value's digest, or nil for a leased key. A revert treats leased keys as absent, so that it neither breaks a
  /// lock nor recreates one that would never expire.
  fileprivate var unleasedDigest: Digest? { lease == nil ? value?.digest : nil }
}
