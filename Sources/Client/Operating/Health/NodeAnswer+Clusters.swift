import QuartetBase
import QuartetWire

extension NodeAnswer {
  /// Discards the status of nodes that belong to another cluster, because their terms, members and advice would
  /// mislead.
  ///
  /// If several clusters answer, prefer one with a leader, then the one with most nodes, then the one with the highest
  /// starting revision. The last rule favours a restored cluster, which starts far above its predecessor's revisions.
  static func ofOneCluster(_ answers: [NodeAnswer]) -> [NodeAnswer] {
    let clusters = Dictionary(grouping: answers.compactMap(\.status).filter { !$0.cluster.isZero }, by: \.cluster)
    func rank(_ cluster: Identifier) -> (Int, Int, UInt64, Identifier) {
      let statuses = clusters[cluster] ?? []
      let groups = statuses.flatMap(\.groups)
      let hasLeader = groups.contains { !$0.leader.isEmpty }
      return (hasLeader ? 1 : 0, statuses.count, groups.map(\.base).max() ?? 0, cluster)
    }
    guard clusters.count > 1, let inUse = clusters.keys.max(by: { rank($0) < rank($1) }) else { return answers }
    return answers.map { answer in
      guard let cluster = answer.status?.cluster, !cluster.isZero, cluster != inUse else { return answer }
      let failure = "its data directory is from cluster \(cluster), but other nodes belong to cluster \(inUse)"
      return NodeAnswer(file: answer.file, status: nil, failure: failure, isOfOtherCluster: true)
    }
  }
}
