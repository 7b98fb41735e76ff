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
    return needsEra && level >= Versions.levelOfEras ? changes + [nextEra(in: genesis)] : changes
  }

  /// Returns an increment of the era if a group or the feature level was written without one, as older versions do.
  /// Otherwise returns nil.
  public func missingEra(in genesis: Genesis) -> Change? {
    let level: UInt16 = level ?? genesis.featureLevel
    guard level >= Versions.levelOfEras else { return nil }
    let keys: [ControlKey] = groups.keys.map { .group(keyspace: $0) } + [.level]
    return keys.contains { revision(of: $0) > revision(of: .era) } ? nextEra(in: genesis) : nil
  }

  private func nextEra(in genesis: Genesis) -> Change { .era(max(era, genesis.era) + 1) }
}
