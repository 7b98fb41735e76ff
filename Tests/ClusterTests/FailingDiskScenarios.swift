import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetClient
import Testing
import QuartetWire

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("A disk that fails", .serialized)
  struct FailingDisk {
    private static var options: LabCluster.Options {
      var options = LabCluster.Options()
      options.usesFaultFiles = true
      return options
    }

    /// What a node leads, with the terms, the keyspace of no clients apart.
    private func led(_ lab: LabCluster, by node: String) async throws -> [(keyspace: String, term: UInt64)] {
      try await lab.awaitStatus(node).groups.filter { $0.role == "leader" && $0.keyspace != "system" }
        .map { ($0.keyspace, $0.term) }
    }

    /// Waits until writes to all of `led` are acknowledged by later leaders; the longest wait.
    private func resumed(
      _ lab: LabCluster, _ histories: Histories, _ led: [(keyspace: String, term: UInt64)], since moment: Moment
    ) async throws -> Interval {
      var longest = Interval.zero
      for (keyspace, term) in led {
        let resumed = try await eventually("writes to \(keyspace) resume", every: .milliseconds(5)) {
          histories.firstAcknowledgement(in: keyspace, after: term, since: moment)
        }
        longest = max(longest, resumed - moment)
      }
      return longest
    }

    private func judge(_ lab: LabCluster, _ clients: HistoryClients) async throws {
      try await lab.untilCaughtUp()
      let records = try await clients.stop()
      let judgement = try await HistoryJudgement.of(records, through: lab.client)
      #expect(judgement.isGood, "\(judgement.summary)")
      #expect(judgement.acknowledged > 300)
      let verified = try await lab.quartet("cluster", "verify", "--deep")
      #expect(verified.code == 0, "\(verified.text)")
    }

    @Test(
      "A leader's disk hangs under load: writes resume, nothing is lost or done twice, and the node is well again when its disk is")
    func hangs() async throws {
      // England's leader belongs in England: a node there that is well is handed leadership after its patience. The wait is
      // longer, with an election before it.
      var options = Self.options
      options.settings["raft.leader-patience"] = Lab.isLong ? "10s" : "1s"
      let wait = Interval.seconds(Lab.isLong ? 12 : 4)
      try await LabCluster.with(options) { lab in
        let clients = try HistoryClients(lab, native: 3, http: 2)
        _ = try await eventually("load") { clients.histories.count > 400 ? true : nil }
        let victim = try await lab.homeLeader(of: "england").node
        let led = try await led(lab, by: victim)
        try #require(!led.isEmpty)
        let hung = Clock.now()
        try lab.setFaults(victim, "hang\n")
        let longest = try await resumed(lab, clients.histories, led, since: hung)
        print("measured: writes resume \(longest.milliseconds) ms after the disk of \(victim) hung, which led \(led.count)")
        // It leads nothing for as long as the disk hangs, though it is at home and heard.
        let count = clients.histories.records.count { $0.isAcknowledgedWrite }
        _ = try await eventually("load goes on") { () -> Bool? in
          guard Clock.now() - hung > wait else { return nil }
          return clients.histories.records.count { $0.isAcknowledgedWrite } > count + 300 ? true : nil
        }
        #expect(try await self.led(lab, by: victim).isEmpty)
        #expect(try await lab.awaitStatus(victim).fsyncAge > wait / 2)

        try lab.setFaults(victim, "clear\n")
        _ = try await eventually("its disk answers") { () -> Bool? in
          await lab.status(victim)?.fsyncAge ?? .seconds(9) < .seconds(1) ? true : nil
        }
        try await judge(lab, clients)
      }
    }

    @Test(
      "A failed fsync ends the process with its reason, whoever leads then, and nothing is lost; started again it takes part")
    func failedSync() async throws {
      try await LabCluster.with(Self.options) { lab in
        let clients = try HistoryClients(lab, native: 3, http: 1)
        _ = try await eventually("load") { clients.histories.count > 400 ? true : nil }
        let victim = try await lab.homeLeader(of: "wales").node
        let led = try await led(lab, by: victim)
        let failed = Clock.now()
        try lab.setFaults(victim, "fail-sync once\n")
        let code = try await lab.end(of: victim)
        #expect(code == 74)
        #expect(lab.log(victim).contains("stopping: raft.db: input or output failed"), "\(lab.log(victim).suffix(400))")
        let longest = try await resumed(lab, clients.histories, led, since: failed)
        print("measured: writes resume \(longest.milliseconds) ms after the fsync of \(victim) failed")
        try lab.setFaults(victim, "clear\n")
        try lab.start(victim)
        try await judge(lab, clients)
      }
    }

    @Test("A read that the disk refuses on a reader's thread ends the process with its reason")
    func failedRead() async throws {
      try await LabCluster.with(Self.options.onThreeNodes) { lab in
        let victim = "scotland-1"
        // More than a reader's cache holds.
        try await lab.put(3_000, in: "wales") { (Key("k/\($0)"), [UInt8](repeating: 0x61, count: 3_000)) }
        try await lab.untilCaughtUp()
        // The periodic check of the files' headers reads too, and stops the node if it meets the fault first.
        try lab.setFaults(victim, "eio-read once in state-wales\n")
        _ = try await lab.end(of: victim)
        #expect(lab.log(victim).contains("input or output failed"), "\(lab.log(victim).suffix(400))")

        let stale = lab.client.keyspace("wales").stale(maxAge: .seconds(600))
        _ = try await eventually("a reader stops it") { () -> Bool? in
          try lab.setFaults(victim, "")
          try lab.start(victim)
          try await lab.untilCaughtUp()
          if lab.log(victim).contains("stopping: state file: input or output failed") { return true }
          try lab.setFaults(victim, "eio-read once in state-wales\n")
          // Other rows each time, because earlier ones are in the readers' caches. Each read of a node that is gone takes
          // its whole time.
          for number in 0..<3_000 where lab.isRunning(victim) {
            _ = try? await stale.get(Key("k/\(number)"), options: ReadOptions(timeout: .milliseconds(200), node: victim))
          }
          _ = try await lab.end(of: victim)
          return nil
        }
      }
    }
  }
}
