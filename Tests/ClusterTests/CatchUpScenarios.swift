import QuartetBase
import Glibc
import QuartetModel
import QuartetNetwork
import QuartetClient
import QuartetSimulator
import Testing
import QuartetWire

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Nodes that come back after a while", .serialized)
  struct CatchUp {
    private static let victim = "scotland-1"
    private static let lowRetention = LabCluster.Options.smallLogs
    /// Enough for states larger than what SQLite keeps in memory of a copy: those are written in another order.
    private static let valueBytes = Lab.isLong ? 1_000 : 2_000

    @Test("A node that missed less than the log keeps catches up by the log, one that missed more by a snapshot")
    func byLogAndBySnapshot() async throws {
      try await LabCluster.with(Self.lowRetention.onThreeNodes) { lab in
        for (count, bySnapshot) in [(300, false), (Lab.isLong ? 20_000 : 1_600, true)] {
          let held = try await lab.awaitStatus(Self.victim).groups
          try await lab.kill(Self.victim)
          let before = lab.log(Self.victim).utf8.count
          try await write(lab, count)
          if bySnapshot { try await writeUntilCut(lab, held) }
          let begun = Clock.now()
          try lab.start(Self.victim)
          try await lab.untilCaughtUp()
          print("measured: caught up with \(count) entries of each keyspace in \((Clock.now() - begun).milliseconds) ms")
          let told = String(decoding: lab.log(Self.victim).utf8.dropFirst(before), as: UTF8.self)
          #expect(told.contains("installed a snapshot") == bySnapshot, "\(told)")
        }
        try await write(lab, 50)
        try await lab.untilCaughtUp()
        let verified = try await lab.quartet("cluster", "verify", "--deep")
        #expect(verified.code == 0, "\(verified.text)")
      }
    }

    /// So many entries in each keyspace, many at a time.
    private func write(_ lab: LabCluster, _ count: Int) async throws {
      try await withThrowingTaskGroup(of: Void.self) { group in
        for keyspace in LabCluster.keyspaces {
          group.addTask {
            try await lab.put(count, in: keyspace) {
              (Key("k/\($0 % 500)"), [UInt8](repeating: UInt8($0 & 0xFF), count: Self.valueBytes))
            }
          }
        }
        try await group.waitForAll()
      }
    }

    /// Writes on until no leader's log reaches back to what a node has.
    private func writeUntilCut(_ lab: LabCluster, _ held: [NodeStatus.Group]) async throws {
      for group in held where group.keyspace != "system" {
        _ = try await eventually("the log of \(group.keyspace) is cut after \(group.lastIndex)") { () -> Bool? in
          let leader = try await lab.someLeader(of: group.keyspace).node
          let now = await lab.status(leader)?.groups.first { $0.keyspace == group.keyspace }
          if let now, now.firstIndex > group.lastIndex + 1 { return true }
          try await write(lab, 100)
          return nil
        }
      }
    }

    @Test("A leader that is stopped gracefully hands over, and no write is lost")
    func gracefulStop() async throws {
      try await LabCluster.with(LabCluster.Options(settings: ["diagnostics.log-level": "\"debug\""]).onThreeNodes) { lab in
        let clients = try HistoryClients(lab, native: 4, http: 0)
        var handOvers = 0
        // A hand-over gives up if the successor is slow, so a majority of the stops decides.
        let needed = Lab.isLong ? 10 : 2
        for round in 0..<2 * needed - 1 where handOvers < needed {
          let keyspace = LabCluster.keyspaces[round % 4]
          let leader = try await lab.someLeader(of: keyspace)
          let (begun, logged) = (Clock.now(), lab.log(leader.node).count)
          #expect(try await lab.stop(leader.node) == 0)
          // Without a hand-over, the node would exit as the leader.
          if lab.log(leader.node).dropFirst(logged).contains("is follower in term") { handOvers += 1 }
          _ = try await eventually("writes go on") {
            clients.histories.firstAcknowledgement(in: keyspace, after: leader.term, since: begun)
          }
          try lab.start(leader.node)
          try await lab.untilCaughtUp()
        }
        #expect(handOvers == needed)
        let judgement = try await HistoryJudgement.of(try await clients.stop(), through: lab.client)
        #expect(judgement.isGood, "\(judgement.summary)")
      }
    }

    @Test("A node with encounters serves again after a restart, and stays small")
    func restartWithData() async throws {
      let encounters = Lab.isLong ? 20_000 : 200
      let dev = try await DevProcess.start("--encounters", "\(encounters)")
      defer { dev.destroy() }
      let client = try QuartetClient(nodes: dev.nodes.map(\.client))
      defer { client.close() }
      // Straight after the load, with all its entries in the log, and again when all is quiet.
      var restarts: [Interval] = []
      for position in stride(from: 0, to: dev.nodes.count, by: Lab.isLong ? 1 : dev.nodes.count - 1) {
        let name = dev.nodes[position].name
        let before = try await dev.current(name)
        kill(before.pid, SIGKILL)
        _ = try await eventually("its death is seen") { try await dev.current(name).pid == 0 ? true : nil }
        let begun = Clock.now()
        let restarted = try await dev.run("dev", "restart", name)
        #expect(restarted.code == 0, "\(restarted.errors)")
        _ = try await eventually("\(name) serves", every: .milliseconds(5)) { () -> Bool? in
          for keyspace in LabCluster.keyspaces {
            let options = ReadOptions(timeout: .seconds(1), node: name)
            guard (try? await client.keyspace(keyspace).get(Key("?"), options: options)) != nil else { return nil }
          }
          return true
        }
        restarts.append(Clock.now() - begun)
      }
      Lab.report("a node from restart to serving, \(encounters) encounters", restarts)
      var memory: [UInt64] = []
      for node in dev.nodes { memory.append(try await client.status(of: node.name).memory) }
      print("measured: memory of the nodes: \(memory.map { "\($0 >> 20) MiB" })")
      #expect((memory.max() ?? 0) < 300 << 20)
    }
  }
}
