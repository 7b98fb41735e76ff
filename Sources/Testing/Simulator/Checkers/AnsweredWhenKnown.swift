import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetWire

/// A write is answered as soon as the node that took it up knows its fate: when its own state has passed the entry's index,
/// whatever stands there (TH 6.3; trap 37). A node that is down, paused or cut off has taken nothing up, or does not know.
struct AnsweredWhenKnown: Rule {
  static let name = "answered when known"

  private struct Proposal {
    var token: ClientToken
    var command: [UInt8]
    var asked: Moment
    /// Once it is in the log.
    var index: LogIndex?
    /// Its caller has hung up. It needs no answer, but its entry must not be taken for a retry's.
    var isAbandoned = false
    /// An entry with its bytes was written while another copy waited too, so its index is not known.
    var isAmbiguous = false
    /// When the node was first seen at work after this write should have left the admission queue.
    var seenOverdue: Moment?
  }
  /// A write waits for half of its timeout at most, and no simulated caller's timeout exceeds 15 s.
  private static let waitMax: Interval = .seconds(8)
  private var open = ByReplica<[Proposal]>([])

  mutating func judge(_ observation: Observation, _ facts: Facts) -> String? {
    switch observation {
    case .asked(let node, let token, .propose(let keyspace, let command)):
      guard let group = facts.keyspaces[keyspace] else { return nil }
      open[node, group].removeAll { $0.isAbandoned && $0.asked < facts.now }
      if let asked = swallowed(node, group, at: facts.now) {
        return "node \(node + 1) neither refused nor wrote what it was asked at \(asked)"
      }
      // The answer to a transaction over ranges may have to be completed first. The check of liveness covers it.
      if case .transaction(let transaction)? = try? Command.reading(command).0.body, transaction.isWide { return nil }
      open[node, group].append(Proposal(token: token, command: command, asked: facts.now))
    case .submitted(let node, let group, let persist): bind(node, group, persist)
    case .replied(let node, let token, let reply, _):
      guard let group = facts.keyspaces[reply.header.keyspace],
        let place = open[node, group].firstIndex(where: { $0.token == token })
      else { return nil }
      open[node, group].remove(at: place)
    case .learned(let node, let group, let index):
      guard let late = open[node, group].first(where: { $0.index.map { $0 <= index } ?? false }), let place = late.index
      else { return nil }
      return "node \(node + 1) has applied \(index) of \(group) and has not answered the proposal at \(place)"
    case .crashed(let node): open.forget(node: node)
    case .hungUp(let node, let connection):
      for group in facts.groups where !open[node, group].isEmpty {
        open[node, group].removeAll { $0.token.connection == connection && $0.index != nil }
        for place in open[node, group].indices where open[node, group][place].token.connection == connection {
          open[node, group][place].isAbandoned = true
        }
      }
    default: break
    }
    return nil
  }

  /// Returns when a write was asked for that has waited too long. A node that was paused takes up requests before it looks at
  /// its queue, so it is given one more second.
  private mutating func swallowed(_ node: Int, _ group: GroupID, at now: Moment) -> Moment? {
    for (place, proposal) in open[node, group].enumerated() {
      guard now - proposal.asked > Self.waitMax else { break }
      guard proposal.index == nil, !proposal.isAmbiguous else { continue }
      let seen: Moment = proposal.seenOverdue ?? now
      if now - seen >= .seconds(1) { return proposal.asked }
      open[node, group][place].seenOverdue = seen
    }
    return nil
  }

  /// Writes may wait for their turn, and pass those of other callers. So an entry is recognised by its bytes.
  private mutating func bind(_ node: Int, _ group: GroupID, _ persist: Persist) {
    guard open[node, group].contains(where: { $0.index == nil }) else { return }
    defer { open[node, group].removeAll(where: \.isAbandoned) }
    for entry in persist.entries where entry.kind == .command {
      let copies = open[node, group].indices.filter { open[node, group][$0].index == nil && open[node, group][$0].command == entry.payload }
      for place in copies {
        if copies.count > 1 { open[node, group][place].isAmbiguous = true }
        if !open[node, group][place].isAmbiguous { open[node, group][place].index = entry.index }
      }
    }
  }
}
