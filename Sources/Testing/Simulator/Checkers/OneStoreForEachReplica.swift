import QuartetBase
import QuartetRaft

/// Checks that a replica id stays bound to one data directory, and that an id removed from its group never returns
/// (known trap 8 in the Raft README). A leader that acted on outdated cluster metadata would bring one back.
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
      if gone[group].contains(member.replica) {
        return "replica \(member.replica) of \(group) reappeared after its removal"
      }
      if present[group].contains(where: { $0.replica == member.replica && $0.store != member.store }) {
        return "replica \(member.replica) of \(group) moved to a different data directory"
      }
    }
    gone[group].formUnion(present[group].map(\.replica).filter { next.member($0) == nil })
    present[group] = next.members
    return nil
  }
}
