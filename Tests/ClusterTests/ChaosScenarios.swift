import QuartetBase
import QuartetNetwork
import QuartetSimulator
import Testing
import QuartetWire

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Under load, with nodes killed, paused and restarted", .serialized)
  struct Chaos {
    /// What one loss of leaders cost.
    private struct Loss {
      var at: Moment
      /// From the loss to the first write acknowledged by a new leader, for each keyspace that lost its own.
      var resumes: [Interval] = []
      var isDeath = false
    }

    @Test(
      "Nodes killed, paused and restarted, singly and two at a time: nothing acknowledged is lost or applied twice, every key is linearizable, and writes resume")
    func killsAndPauses() async throws {
      try await LabCluster.with(.smallLogs) { lab in
        let clients = try HistoryClients(lab, native: 4, http: 4)
        let rounds = Lab.isLong ? 2 * Lab.longFactor : 1
        // It lasts until writes go on, and for so long at least.
        let pause = Lab.isLong ? Interval.seconds(20) : .zero
        var losses: [Loss] = []
        for round in 0..<rounds {
          for (position, keyspace) in LabCluster.keyspaces.prefix(Lab.isLong ? 4 : 2).enumerated() {
            losses.append(try await lose(lab, clients.histories, leaderOf: keyspace, pausedFor: nil))
            if position % 2 == round % 2 {
              losses.append(try await lose(lab, clients.histories, leaderOf: keyspace, pausedFor: pause))
            } else {
              losses.append(try await lose(lab, clients.histories, leaderOf: keyspace, pausedFor: nil, withAnother: true))
            }
          }
          let first = LabCluster.keyspaces[round % 4]
          losses.append(
            try await lose(lab, clients.histories, leaderOf: first, pausedFor: pause, withAnother: true))
          try await restartGracefully(lab, leaderOf: first)
        }
        try await lab.untilCaughtUp()
        let records = try await clients.stop()
        let judgement = try await HistoryJudgement.of(records, through: lab.client)
        print("chaos: \(judgement.summary)")
        #expect(judgement.isGood, "\(judgement.summary)")
        #expect(judgement.undecided == 0)
        reportTimes(losses, records)
        let verified = try await lab.quartet("cluster", "verify", "--deep")
        #expect(verified.code == 0, "\(verified.text)")
      }
    }

    /// Kills or pauses the leader of a keyspace, alone or with another node, waits until writes to all that it led are
    /// acknowledged again, and brings it back.
    private func lose(
      _ lab: LabCluster, _ histories: Histories, leaderOf keyspace: String, pausedFor pause: Interval?,
      withAnother: Bool = false
    ) async throws -> Loss {
      let leader = try await lab.someLeader(of: keyspace)
      var victims = [leader.node]
      if withAnother, let other = lab.nodes.first(where: { $0.name != leader.node && $0.nation != keyspace }) {
        victims.append(other.name)
      }
      var led: [(keyspace: String, term: UInt64)] = []
      for victim in victims {
        for group in try await lab.awaitStatus(victim).groups where group.role == "leader" && group.keyspace != "system" {
          led.append((group.keyspace, group.term))
        }
      }
      var loss = Loss(at: Clock.now(), isDeath: pause == nil)
      if pause == nil { try await lab.kill(victims) } else { for victim in victims { try lab.pause(victim) } }
      for (keyspace, term) in led {
        let resumed = try await eventually("writes to \(keyspace) resume", every: .milliseconds(10)) {
          histories.firstAcknowledgement(in: keyspace, after: term, since: loss.at)
        }
        loss.resumes.append(resumed - loss.at)
      }
      if let pause {
        try await pass(pause - (Clock.now() - loss.at))
        for victim in victims { try lab.resume(victim) }
      } else {
        for victim in victims { try lab.start(victim) }
      }
      try await lab.untilCaughtUp()
      return loss
    }

    private func restartGracefully(_ lab: LabCluster, leaderOf keyspace: String) async throws {
      let leader = try await lab.someLeader(of: keyspace)
      let code = try await lab.stop(leader.node)
      #expect(code == 0)
      try lab.start(leader.node)
      try await lab.untilCaughtUp()
    }

    /// Prints the times, which depend on the machine. `FailoverTimeTests` asserts them in virtual time.
    private func reportTimes(_ losses: [Loss], _ records: [HistoryRecord]) {
      let deaths = losses.filter(\.isDeath).flatMap(\.resumes)
      let pauses = losses.filter { !$0.isDeath }.flatMap(\.resumes)
      Lab.report("writes resume after a leader's death", deaths)
      Lab.report("writes resume after a leader's pause", pauses)
      let native = records.filter { !$0.isHTTP && $0.isAcknowledgedWrite }.map(\.latency)
      Lab.report("native writes, answered", native)
      Lab.report("HTTP writes, answered", records.filter { $0.isHTTP && $0.isAcknowledgedWrite }.map(\.latency))
      Lab.report("native reads", records.filter { !$0.isHTTP && $0.operation.kind == .read }.map(\.latency))
    }
  }
}
