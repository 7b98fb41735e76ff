import QuartetBase
public import QuartetWire

/// The row `c/era` numbers the commands that change the desired members.
extension ControlRows {
  /// Terms stay below 2^53, which readers of JSON with doubles would round.
  static let eraMax: UInt32 = 1 << 21 - 1

  /// Returns `changes`, with the next era if they need one.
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

  /// The change that is missing if an older program, which knows no eras, has written the members or the level.
  public func missingEra(in genesis: Genesis) -> Change? {
    guard level ?? genesis.featureLevel >= Versions.levelOfEras else { return nil }
    let keys: [ControlKey] = groups.keys.map { .group(keyspace: $0) } + [.level]
    return keys.contains { revision(of: $0) > revision(of: .era) } ? nextEra(in: genesis) : nil
  }

  private func nextEra(in genesis: Genesis) -> Change { .era(max(era, genesis.era) + 1) }
}
