import QuartetBase
import QuartetRaft
import QuartetReplica

/// Who knows that it votes no more does not stand for election (TH 4.2.3; trap 6): it would disturb the others
/// for ever.
struct RemovedAreSilent: Rule {
  static let name = "removed are silent"

  /// The newest term in which each replica would stand though it knows better. A vote for itself alone may be one that is used up.
  private var suspected = ByReplica<(term: Term, problem: String)?>(nil)

  mutating func judge(_ observation: Observation, _ facts: Facts) -> String? {
    if case .sent(let node, let group, let message) = observation, case .vote = message.body,
      let suspected = suspected[node, group], suspected.term == message.term
    {
      return suspected.problem
    }
    guard case .submitted(let node, let group, let persist) = observation, let hard = persist.hardState,
      let candidate = hard.votedFor, let replica = facts.seen(node, group), hard.term > replica.term
    else { return nil }
    let known = facts.appended[node, group].configurations
    guard let committed = known.lastIndex(where: { $0.id.index <= replica.commit }),
      known.contains(where: { $0.configuration.member(candidate)?.node == facts.nodes[node] })
    else { return nil }
    let mayVote = known[committed...].contains { each in
      each.configuration.incoming.contains(candidate) || each.configuration.outgoing.contains(candidate)
    }
    guard !mayVote else { return nil }
    let problem =
      "node \(node + 1) campaigns in term \(hard.term) of \(group) and knows since \(known[committed].id) that it is no voter"
    suspected[node, group] = (hard.term, problem)
    return nil
  }
}
