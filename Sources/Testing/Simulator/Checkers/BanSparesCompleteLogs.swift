import QuartetBase
import QuartetRaft
import QuartetReplica

/// Checks that a replica that holds every committed entry is never banned from campaigning.
///
/// The ban is part of the protection against split brain (see the Raft README). This invariant shows that it prevents
/// no election that plain Raft would allow.
struct BanSparesCompleteLogs: Rule {
  static let name = "ban"

  /// For each group, the highest commit index seen on any replica, with that entry's term and hash (`mark`) if the
  /// replica had the entry in memory.
  private var newest = ByGroup<(index: LogIndex, mark: LogMark?)>((.genesis, nil))

  mutating func judge(_ observation: Observation, _ facts: Facts) -> String? {
    guard case .inspected(let node, let replica) = observation else { return nil }
    if replica.commit > newest[replica.group].index { newest[replica.group] = (replica.commit, replica.committed) }
    guard replica.isBanned else { return nil }
    let (index, mark) = newest[replica.group]
    // The replica has every committed entry if the newest one is in its log, or if its commit index has reached that
    // entry. A snapshot on its disk is not enough, because the replica may not have started to use it yet.
    let isInLog = mark != nil && facts.appended[node, replica.group].mark(at: index)?.hash == mark?.hash
    guard isInLog || replica.commit == index else { return nil }
    return "node \(node + 1) is banned from campaigning in term \(replica.term) of \(replica.group), "
      + "although it has every committed entry"
  }
}
