import QuartetBase
import QuartetRaft
import QuartetWire

/// The sets of voters, actual or desired, that each group has had since its last completed membership change.
///
/// Quartet tolerates disks that are rolled back to old copies only while a majority of each of these sets is healthy.
/// The simulator keeps its faults within that limit.
struct RestoreBound {
  private struct VoterSet: Equatable {
    /// The era (membership change number) of this set. The set applies until an entry of a later era is committed.
    let era: UInt32
    let stores: Set<Identifier>
  }

  private var sets = ByGroup<[VoterSet]>([])

  init(_ genesis: Genesis) {
    for group in genesis.groups { add(group.configuration.with(era: genesis.era), to: group.group) }
  }

  mutating func add(_ configuration: Configuration, to group: GroupID) {
    for half in [configuration.incoming, configuration.outgoing] where !half.isEmpty {
      add(half.compactMap { configuration.member($0)?.store }, era: configuration.era, to: group)
    }
  }

  mutating func add(_ stores: [Identifier], era: UInt32, to group: GroupID) {
    let voters = VoterSet(era: era, stores: Set(stores))
    if !sets[group].contains(voters) { sets[group].append(voters) }
  }

  func voters(of group: GroupID, since era: UInt32) -> Set<Set<Identifier>> {
    Set(sets[group].filter { $0.era >= era }.map(\.stores))
  }
}
