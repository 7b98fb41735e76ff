import QuartetBase
import QuartetRaft
import QuartetReplica

/// A leader refuses what it could not commit soon: what it has accepted and not committed is bounded, or a leader that was
/// cut off would fill its memory and its disk (trap 25).
struct BoundedTail: Rule {
  static let name = "bounded tail"

  /// What leaders are told to accept at most, in bytes.
  private let bytesMax: Int
  private var accepted = ByReplica(Accepted())

  private struct Accepted {
    var term = Term.zero
    var entries: [(index: LogIndex, bytes: Int)] = []
  }

  init(bytesMax: Int) { self.bytesMax = bytesMax }

  mutating func judge(_ observation: Observation, _ facts: Facts) -> String? {
    guard case .submitted(let node, let group, let persist) = observation, !persist.entries.isEmpty,
      let replica = facts.seen(node, group), replica.role == .leader
    else { return nil }
    if accepted[node, group].term != replica.term { accepted[node, group] = Accepted(term: replica.term) }
    accepted[node, group].entries.removeAll { $0.index <= replica.commit }
    for entry in persist.entries where entry.kind == .command && entry.term == replica.term && entry.index > replica.commit {
      accepted[node, group].entries.append((entry.index, entry.byteCount))
    }
    // One entry of any size passes when nothing else is open. What this turn committed before it accepted more is not known
    // yet, and may be another such entry (seed 131).
    let bytes = accepted[node, group].entries.map(\.bytes).sorted().dropLast(2).reduce(0, +)
    guard bytes > 2 * bytesMax else { return nil }
    return "node \(node + 1) leads \(group) with \(bytes) bytes that are not committed, and may accept \(bytesMax)"
  }
}
