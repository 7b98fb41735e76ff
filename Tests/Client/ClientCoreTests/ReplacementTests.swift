import QuartetBase
import QuartetClientCore
import Testing

@Suite("A client whose cluster is restored or replaced")
struct ReplacementTests {
  enum Others: CaseIterable { case stopped, firewalled, blank }

  private func cluster(seed: Int = 1) -> FakeCluster {
    let cluster = FakeCluster(seed: UInt64(seed))
    cluster.put(9_000)
    cluster.run(for: .seconds(2))
    return cluster
  }

  /// Node 2 comes back as a member of another cluster.
  private func startStranger(in cluster: FakeCluster, withLeader: Bool = true) {
    cluster.stop(2)
    cluster.stranger = 2
    cluster.heal(2)
    cluster.servers[2].leader = withLeader ? 2 : nil
  }

  @Test("Waiting calls end, only a sent write is unknown, and calls work when the own cluster returns")
  func replacedAndBack() {
    for seed in 0..<10 {
      for others in Others.allCases {
        let cluster = cluster(seed: seed)
        cluster.hang(0)
        cluster.put(1, timeout: .seconds(600))
        cluster.run(for: .milliseconds(50))
        cluster.stop(0)
        cluster.stop(1)
        cluster.servers[0].isFirewalled = others == .firewalled
        if others == .blank {
          cluster.unfounded = 1
          cluster.heal(1)
          cluster.servers[1].leader = nil
          cluster.servers[1].isCutOff = true
        }
        cluster.put(2, timeout: .seconds(600))
        cluster.get(3, of: 9_000, timeout: .seconds(600))
        startStranger(in: cluster)
        cluster.run(for: .seconds(6))
        #expect((1...3).allSatisfy { cluster.failure($0)?.isClusterReplaced == true }, "seed \(seed), \(others)")
        #expect((1...3).map { cluster.failure($0)?.outcome } == [.unknown, .notApplied, .notApplied])
        #expect(cluster.machine.view.isClusterReplaced)

        cluster.put(4)
        cluster.run(for: .milliseconds(300))
        #expect(cluster.failure(4)?.isClusterReplaced == true)

        (cluster.unfounded, cluster.servers[0].isFirewalled) = (nil, false)
        for server in 0...1 { cluster.heal(server) }
        cluster.run(for: .seconds(3))
        cluster.put(5)
        cluster.run(for: .seconds(3))
        #expect(cluster.reply(5) != nil && [2, 4, 5].map(cluster.executions) == [0, 0, 1])
      }
    }
  }

  enum Harmless: CaseIterable { case outage, strangerWithoutLeader, ownNodeWithoutLeader, ownConnectionsBreak }

  @Test("Nothing else ends a call that way", arguments: Harmless.allCases)
  func notReplaced(_ event: Harmless) {
    for seed in 0..<10 {
      let cluster = cluster(seed: seed)
      switch event {
      case .outage: for server in 0...2 { cluster.stop(server) }
      case .strangerWithoutLeader:
        for server in 0...1 { cluster.stop(server) }
        startStranger(in: cluster, withLeader: false)
      case .ownNodeWithoutLeader:
        cluster.stop(0)
        (cluster.servers[1].leader, cluster.servers[1].isCutOff) = (nil, true)
        startStranger(in: cluster)
      case .ownConnectionsBreak: startStranger(in: cluster)
      }
      for id in UInt64(1)...40 {
        cluster.get(id, of: 9_000, timeout: .seconds(1))
        if event == .ownConnectionsBreak { (cluster.links(of: 0) + cluster.links(of: 1)).forEach(cluster.breakLink) }
        cluster.run(for: .milliseconds(310))
      }
      #expect((1...40).allSatisfy { cluster.failure($0)?.isClusterReplaced != true }, "seed \(seed)")
    }
  }
}
