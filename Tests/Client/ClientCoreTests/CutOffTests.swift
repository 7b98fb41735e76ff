import QuartetBase
import QuartetClientCore
import QuartetWire
import Testing

@Suite("A client that is cut off with a minority")
struct CutOffTests {
  /// Returns a cluster in which the client can still reach node 1, which has lost its leader.
  private func cluster(isWarm: Bool = true, _ lose: (FakeCluster) -> Void) -> FakeCluster {
    let cluster = FakeCluster(seed: 1)
    if isWarm {
      cluster.put(9_000)
      cluster.run(for: .seconds(1))
    }
    cluster.servers[1].leader = nil
    cluster.servers[1].isCutOff = true
    lose(cluster)
    return cluster
  }

  private func heal(_ cluster: FakeCluster) {
    for server in cluster.servers.indices { cluster.heal(server) }
    cluster.run(for: .seconds(3))
  }

  @Test("Writes and linearizable reads end within two seconds and name the nodes", arguments: [false, true])
  func refused(isWarm: Bool) {
    let cluster = cluster(isWarm: isWarm) { [0, 2].forEach($0.hang) }
    // Run for long enough that the client drops the unresponsive connections and redials them.
    for id in UInt64(1)...6 {
      cluster.put(id)
      cluster.get(100 + id, of: 9_000)
      cluster.run(for: .seconds(2))
      #expect(cluster.failure(id)?.code == .unavailable && cluster.failure(100 + id)?.code == .unavailable)
      #expect(cluster.failure(id)?.message.contains("no answer from node-0, node-2") == true)
      #expect(cluster.failure(id)?.outcome == (isWarm && id == 1 ? .unknown : .notApplied))
    }
    cluster.put(7)
    heal(cluster)
    #expect((2...7).map(cluster.executions) == [0, 0, 0, 0, 0, 1])
  }

  @Test("A new client whose first node is out of touch waits for its first connections", arguments: [false, true])
  func firstNodeIsOld(othersAnswer: Bool) {
    let cluster = cluster(isWarm: false) { [0, 2].forEach($0.hang) }
    cluster.run(for: .milliseconds(50))
    cluster.get(1, of: 9_000, .stale(maxAge: .seconds(2), notBefore: .zero))
    if othersAnswer { cluster.after(.milliseconds(150)) { [0, 2].forEach($0.heal) } }
    cluster.run(for: .seconds(2))
    #expect((cluster.reply(1) != nil) == othersAnswer)
    #expect(cluster.failure(1)?.code == (othersAnswer ? nil : .tooStale))
  }

  enum Reason: CaseIterable { case longTimeout, nodesRestart, majorityAnswers, leaderIsKnown }

  @Test("Otherwise a write waits", arguments: Reason.allCases)
  func waits(reason: Reason) {
    let cluster = cluster { cluster in
      let lost = reason == .majorityAnswers ? [0] : [0, 2]
      for server in lost { reason == .nodesRestart ? cluster.stop(server) : cluster.hang(server) }
      cluster.servers[2].leader = nil
      if reason == .leaderIsKnown { cluster.servers[1].leader = 0 }
    }
    cluster.put(1, timeout: reason == .longTimeout ? .seconds(11) : nil)
    cluster.run(for: .seconds(6))
    heal(cluster)
    #expect(cluster.reply(1) != nil && cluster.executions(1) == 1)
  }
}
