import QuartetBase
import QuartetRaft
import QuartetReplica

/// A replica that holds every committed entry is never banned, so the ban prevents no election that Raft would allow.
struct BanSparesCompleteLogs: Rule {
  static let name = "ban"

  /// The highest commit index that any replica has shown, and its entry if that was in memory.
  private var newest = ByGroup<(index: LogIndex, mark: LogMark?)>((.genesis, nil))

  mutating func judge(_ observation: Observation, _ facts: Facts) -> String? {
    guard case .inspected(let node, let replica) = observation else { return nil }
    if replica.commit > newest[replica.group].index { newest[replica.group] = (replica.commit, replica.committed) }
    guard replica.isBanned else { return nil }
    let (index, mark) = newest[replica.group]
    // A snapshot is on the disk before the replica uses it, so it counts only by the commit index.
    let isInLog = mark != nil && facts.appended[node, replica.group].mark(at: index)?.hash == mark?.hash
    guard isInLog || replica.commit == index else { return nil }
    return "node \(node + 1) is banned in term \(replica.term) of \(replica.group), and holds all that is committed"
  }
}
