import QuartetBase
import QuartetRaft
import QuartetReplica

/// A replica whose log was damaged votes again only when it holds whatever it once held of what is committed. Its old
/// acknowledgement counts for ever, so without the entry its vote could elect somebody who lacks it as well (TH 3.6.3).
struct CaughtUpBeforeVoting: Rule {
  static let name = "caught up before voting"

  mutating func judge(_ observation: Observation, _ facts: Facts) -> String? {
    guard case .persisted(let node, let group, let persist) = observation, persist.hardState?.suspended == false else {
      return nil
    }
    for log in facts.forgotten(node, group) {
      guard let entry = newestCommitted(of: log, facts.committed(group)), !facts.appended[node, group].holds(entry) else {
        continue
      }
      return "node \(node + 1) votes again in \(group) without \(entry.id), which it had and which is committed"
    }
    return nil
  }

  private func newestCommitted(of log: NodeLogs.Log, _ committed: CommittedLog) -> LogMark? {
    var index = min(log.last, committed.last)
    while index > log.base, let entry = committed[index] {
      if log.mark(at: index)?.hash == entry.hash { return entry.mark }
      index = index - 1
    }
    return nil
  }
}
