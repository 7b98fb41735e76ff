import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetWire

/// Checks invariants on the old disk copies in a split-brain scenario (``Relapse``). The other checkers track a single
/// history, so they ignore these nodes.
extension World {
  static let rivalReadConnection = World.noConnection - 1

  /// Returns true if the term's era is at least the one that the real cluster had when the nodes were rolled back.
  func isOfClusterEra(_ term: Term, in group: GroupID) -> Bool { relapse?.eras[group].map { term.era >= $0 } ?? false }

  /// Returns true if the node's entry at `index` is divergent, that is, not part of the real cluster's history.
  private func isDivergentEntry(_ index: LogIndex, of node: Int, in group: GroupID) -> Bool {
    guard index > .genesis, let term = nodes[node].replicas?.term(of: group, at: index),
      !isOfClusterEra(term, in: group)
    else { return false }
    guard let entry = checks.facts.committed(group)[index] else { return true }
    return nodes[node].replicas?.mark(of: group, at: index).map { $0.hash != entry.hash } ?? (term != entry.term)
  }

  /// Counts a coverage probe at most once per run, so that the report shows how many seeds reached it.
  private func countProbeOnce(_ probe: Probe) { probes[probe.rawIndex] = 1 }

  func judgeRival(_ node: Int, slots: [Int]) {
    for slot in slots {
      guard let replica = nodes[node].inspection(of: slot) else { continue }
      let hasOwnHistory = isDivergentEntry(replica.commit, of: node, in: replica.group)
      if hasOwnHistory { countProbeOnce(.splitBrain) }
      guard isOfClusterEra(replica.term, in: replica.group) else { continue }
      if case .rivals = relapse?.stage {
        fail(
          node, "reached the real cluster's era (term \(replica.term) of \(replica.group)) while partitioned from it")
      }
      let lacksStamp = replica.configuration.era < replica.term.era
      if [.preCandidate, .candidate, .leader].contains(replica.role), hasOwnHistory || lacksStamp {
        fail(node, "campaigned in term \(replica.term) of \(replica.group) with a divergent or outdated log")
      }
      guard hasOwnHistory else { continue }
      let last = checks.facts.committed(replica.group).last
      if replica.commit > last, nodes[node].replicas?.term(of: replica.group, at: last) == nil {
        countProbeOnce(.rivalWithLongerCompactedLog)
      }
      if case .glimpses = relapse?.stage {
        countProbeOnce(.rivalPartitionedAgain)
        partitionRivalsAgain()
      }
    }
  }

  func judgeRival(_ node: Int, sending message: Message, in group: GroupID) {
    guard case .appendReply(let reply) = message.body, case .matched(let index) = reply.result,
      isOfClusterEra(message.term, in: group), isDivergentEntry(index, of: node, in: group)
    else { return }
    fail(node, "acknowledged index \(index) of \(group) in term \(message.term), but has a divergent entry there")
  }

  /// Sends a linearizable read to each divergent copy that has learnt of the newer era. The key exists only in the
  /// divergent history, so returning it is a violation.
  func readFromRivals(_ rivals: [Int]) {
    let token = ClientToken(connection: World.rivalReadConnection, number: eventCount)
    let request = ReadRequest(consistency: .linearizable, query: .rows([Relapse.key], revision: .zero))
    for node in rivals {
      for (group, pulse) in zip(genesis.groups, nodes[node].pulses)
      where isOfClusterEra(pulse.term, in: group.group) && isDivergentEntry(pulse.commit, of: node, in: group.group) {
        handle(node, .client(token, .read(keyspace: group.keyspace, request)))
      }
    }
  }

  /// Reports a violation if a rolled-back node's reply to ``readFromRivals(_:)`` contains the divergent key.
  func judgeRival(_ node: Int, answering reply: ClientReply) {
    guard case .read(let result) = reply.body, case .range(let found) = result.value, !found.items.isEmpty else {
      return
    }
    fail(node, "answered a linearizable read with divergent data after seeing the real cluster's newer term")
  }

  /// Returns true if the node has abandoned its divergent history, and serves the real cluster's state in every group.
  func hasAdoptedClusterHistory(_ node: Int) -> Bool {
    genesis.groups.enumerated().allSatisfy { slot, group in
      guard slot < nodes[node].pulses.count, let header = nodes[node].replicas?.stateInService(slot) else {
        return false
      }
      return isOfClusterEra(Term(header.appliedTerm), in: group.group)
        && checks.facts.committed(group.group).header(at: LogIndex(header.applied))?.chainHead == header.chainHead
    }
  }

  private func fail(_ node: Int, _ what: String) { violation = violation ?? "rivals: \(nodes[node].id) \(what)" }
}
