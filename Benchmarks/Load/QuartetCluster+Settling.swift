import QuartetBase
import QuartetBenchmarking
import QuartetNetwork
import QuartetOperating
import QuartetClient
import QuartetSystem
import QuartetWire

/// When a cluster is as it should be: what a run does to it begins from there.
extension QuartetCluster {
  private static let patience = Interval.seconds(120)
  /// Leaders that are kept from going home for so long are taken as they are.
  private static let homePatience = Interval.seconds(20)
  /// Entries that a follower under load may be behind and still count as caught up.
  private static let lagMax: UInt64 = 256

  /// Waits until every node serves, every keyspace has one leader at home, and followers have caught up.
  /// - Returns: who leads `keyspace`.
  func settledLeader(of keyspace: String, _ client: QuartetClient) async throws -> String {
    let begun = Clock.now()
    var before: String?
    var lastComplaint = ""
    let leader: String? = try await Polling.first(until: begun + Self.patience, every: .milliseconds(500)) {
      let isPatient = Clock.now() - begun < Self.homePatience
      let (leader, complaint) = await look(keyspace, client, atHome: isPatient)
      lastComplaint = complaint
      // Twice the same, half a second apart.
      let isSame = leader == before
      before = leader
      return isSame ? leader : nil
    }
    guard let leader else { throw Problem("the cluster did not become stable: \(lastComplaint); see \(directory)/dev.log") }
    return leader
  }

  /// The keyspace's leader, or what is not settled.
  private func look(
    _ keyspace: String, _ client: QuartetClient, atHome: Bool
  ) async -> (leader: String?, complaint: String) {
    var all: [NodeStatus] = []
    for node in nodes {
      do {
        let status = try await client.status(at: node.client, timeout: .seconds(2))
        guard status.notServing.isEmpty else { return (nil, "\(node.name): \(status.notServing)") }
        all.append(status)
      } catch {
        return (nil, "\(node.name): \(error)")
      }
    }
    var leader: String?
    for name in Set(all.flatMap { $0.groups.map(\.keyspace) }).sorted() {
      let views = all.compactMap { status in
        status.groups.first { $0.keyspace == name && $0.role == "leader" }.map { (node: status.node, group: $0) }
      }
      guard views.count == 1, let view = views.first else { return (nil, "\(views.count) nodes lead \(name)") }
      if atHome, !view.group.notHome.isEmpty { return (nil, "the leader of \(name) is outside its nation: \(view.group.notHome)") }
      for follower in view.group.followers where follower.state != "replicate" || follower.lag > Self.lagMax {
        return (nil, "\(follower.node) is behind in \(name): \(follower.state), \(follower.lag) entries")
      }
      if name == keyspace { leader = view.node }
    }
    return leader.map { ($0, "") } ?? (nil, "there is no \(keyspace)")
  }
}
