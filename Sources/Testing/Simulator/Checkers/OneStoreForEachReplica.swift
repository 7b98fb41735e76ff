import QuartetBase
import QuartetRaft

/// A replica id stands for one store, and an id that has left its group never comes back (trap 8). A leader that followed
/// outdated control rows would bring one back.
struct OneStoreForEachReplica: Rule {
  static let name = "one store for each replica"

  private var present = ByGroup<[Member]>([])
  private var gone = ByGroup<Set<ReplicaID>>([])

  mutating func found(_ group: GroupID, _ configuration: Configuration) { present[group] = configuration.members }

  mutating func judge(_ observation: Observation, _ facts: Facts) -> String? {
    guard case .committed(let group, let committed) = observation, committed.entry.kind == .configuration,
      let next = Configuration(in: committed.entry)
    else { return nil }
    for member in next.members {
      if gone[group].contains(member.replica) { return "replica \(member.replica) of \(group) was removed and is back" }
      if present[group].contains(where: { $0.replica == member.replica && $0.store != member.store }) {
        return "replica \(member.replica) of \(group) is on another store"
      }
    }
    gone[group].formUnion(present[group].map(\.replica).filter { next.member($0) == nil })
    present[group] = next.members
    return nil
  }
}
