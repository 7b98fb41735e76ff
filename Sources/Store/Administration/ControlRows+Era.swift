import QuartetBase
public import QuartetWire

/// Maintains the row `c/era`, a counter that rises with each membership change. The era forms the high bits of Raft
/// terms, which fences off nodes that run from older disk copies.
extension ControlRows {
  /// This limit keeps Raft terms below 2^53. JSON parsers that use doubles would round larger numbers.
  static let eraMax: UInt32 = 1 << 21 - 1

  /// Returns `changes`, plus an increment of the era if they alter a group or the feature level, and that level
  /// supports eras.
  public func raisingEra(with changes: [Change], in genesis: Genesis) -> [Change] {
    var level: UInt16 = level ?? genesis.featureLevel
    var needsEra = false
    for change in changes {
      switch change {
      case .group: needsEra = true
      case .level(let raised): (level, needsEra) = (raised, true)
      default: break
      }
    }
    guard needsEra, level >= Versions.levelOfEras else { return changes }
    return changes + [.era(max(era, genesis.era, membershipChanges) + 1)]
  }

  /// Returns what the leader of `system` must write by itself: the level of a cluster that is below
  /// `Versions.lowestWrittenLevel`, and an era if the members were changed without one. Empty if nothing is due.
  ///
  /// Nodes that run from old disk copies do the same, and must still end in an earlier era than the cluster. So a first
  /// era is above the number of membership changes, of which a copy has seen fewer, and any other era stays as it is.
  public func overdueChanges(in genesis: Genesis) -> [Change] {
    let level: UInt16 = level ?? genesis.featureLevel
    let isBelowLevel = level < Versions.lowestWrittenLevel
    let keys: [ControlKey] = groups.keys.map { .group(keyspace: $0) } + [.level]
    let isUnnumbered = keys.contains { revision(of: $0) > revision(of: .era) }
    guard isBelowLevel || isUnnumbered else { return [] }
    let present = max(era, genesis.era)
    let next = Change.era(present == 0 ? membershipChanges + 1 : present + (isUnnumbered ? 1 : 0))
    return isBelowLevel ? [.level(Versions.lowestWrittenLevel), next] : [next]
  }

  /// Whether a disk copy from before the cluster had eras could raise itself to the cluster's era. Only an
  /// administrator's command may correct that, because newer copies would make the same correction by themselves.
  public func isEraWithinReachOfCopies(in genesis: Genesis) -> Bool { max(era, genesis.era) <= membershipChanges }
}
