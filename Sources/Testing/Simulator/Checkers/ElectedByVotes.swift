import QuartetBase
import QuartetRaft

/// Who leads was voted for in that term by a majority of the voters that it goes by (TH 3.4). What was said of an earlier
/// term, or before anybody voted, is no vote (traps 12 and 15).
struct ElectedByVotes: Rule {
  static let name = "elected by votes"

  /// By candidate: who voted for it, in its newest terms.
  private var votes = ByGroup<[ReplicaID: [Term: [ReplicaID]]]>([:])
  private static let termsKept: UInt64 = 8

  mutating func judge(_ observation: Observation, _ facts: Facts) -> String? {
    switch observation {
    case .sent(_, let group, let message):
      guard case .voteReply(let reply) = message.body, reply.granted else { return nil }
      var terms = votes[group][message.to] ?? [:]
      terms[reply.requestTerm, default: []].append(message.from)
      votes[group][message.to] = terms.filter { $0.key.rawValue + Self.termsKept > reply.requestTerm.rawValue }
      return nil
    case .elected(let node, let group, let term, _, _, _):
      guard let configuration = facts.appended[node, group].configurations.last?.configuration,
        let own = configuration.member(on: facts.nodes[node])?.replica
      else { return nil }
      let voters = (votes[group][own]?[term] ?? []) + [own]
      for half in [configuration.incoming, configuration.outgoing] where !half.isEmpty {
        let count = half.count { voters.contains($0) }
        if count <= half.count / 2 {
          return "node \(node + 1) leads \(group) in term \(term) by \(count) votes of \(half.count)"
        }
      }
      return nil
    default: return nil
    }
  }
}
