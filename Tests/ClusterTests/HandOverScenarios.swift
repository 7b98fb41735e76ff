import Glibc
import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetNetwork
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Hand-overs that are killed on a cluster", .serialized)
  struct HandOvers {
    private static let services = [Nation.england: "HANDOVER1", .wales: "HANDOVER2"]

    private static func queue(
      _ store: EncounterStore<Keyspace>, _ nation: Nation
    ) async throws -> [QueueItem] {
      let service = try #require(services[nation].flatMap { Service(nation, $0) })
      return try await store.dispatchQueue(of: service)
    }

    private static func json(_ lab: LabCluster, _ line: String) async throws -> JSONValue {
      let got = try await lab.quartet(words: line.split(separator: " ").map(String.init) + ["--json"])
      #expect(got.code == 0, "\(line): \(got.errors)")
      return try JSONValue(parsing: got.output)
    }

    /// Restarts all nodes with their clocks `times` × two minutes ahead.
    private static func passTwoMinutes(_ lab: LabCluster, times: Int) async throws {
      try await lab.kill(lab.nodes.map(\.name))
      lab.setEnvironment(["QUARTET_CLOCK_AHEAD": "\(120 * times)"])
      try lab.startAll()
      try await lab.untilServing()
    }

    /// Starts to hand `task` over, and kills the command as soon as the hand-over is visible to other clients.
    ///
    /// - Returns: whether it was killed half way.
    private static func breakOff(
      _ task: String, _ lab: LabCluster, _ store: EncounterStore<Keyspace>
    ) async throws -> Bool {
      let binary = try #require(Lab.binary)
      let command = try LabProcess(
        [binary, "dispatch", "mutual-aid", task, "--to-service", "wales/HANDOVER2", "--reason", "nearer"],
        output: "\(lab.directory)/aid.out", errors: "\(lab.directory)/aid.err",
        environment: ["QUARTET_CLUSTER": lab.clusterFile])
      defer { command.destroy() }
      return try await eventually("the hand-over begins or ends", every: .milliseconds(1)) { () -> Bool? in
        if command.exitCode != nil { return false }
        guard try await queue(store, .england).contains(where: \.isBeingHandedOver) else { return nil }
        command.signal(SIGKILL)
        return command.wait() != 0
      }
    }

    @Test(
      "A command that is killed between two nations leaves one ambulance to be sent, and the next list goes on with it")
    func killed() async throws {
      try await LabCluster.with(LabCluster.Options(usesFaultFiles: true).onThreeNodes) { lab in
        let store = EncounterStore(lab.client)
        let wanted = Lab.isLong ? 3 : 1
        var broken = 0
        for _ in 0..<30 where broken < wanted {
          let opened = try await Self.json(lab, "encounter open --service england/HANDOVER1")
          let encounter = try #require(opened["encounter"]?["reference"]?.string)
          let asked = try await Self.json(
            lab, "encounter dispatch \(encounter) --service england/HANDOVER1 --priority C2 --to here")
          let task = try #require(asked["task"]?["reference"]?.string)
          let isBroken = try await Self.breakOff(task, lab, store)

          var tasks = try await Self.queue(store, .england) + Self.queue(store, .wales)
          #expect(!tasks.isEmpty)
          var claimed = 0
          for item in tasks {
            let claim = try await lab.quartet("dispatch", "claim", item.task.text, "--user", "desk of \(item.task)")
            if claim.code == 0 { claimed += 1 }
          }
          #expect(claimed <= 1)

          if isBroken {
            broken += 1
            try await Self.passTwoMinutes(lab, times: broken)
          }
          for queue in ["england/HANDOVER1", "wales/HANDOVER2"] {
            _ = try await Self.json(lab, "dispatch list \(queue)")
          }
          tasks = try await Self.queue(store, .england) + Self.queue(store, .wales)
          #expect(tasks.map(\.isBeingHandedOver) == [false])
          for item in tasks { _ = try await Self.json(lab, "dispatch stand-down \(item.task) --reason recovered") }
        }
        #expect(broken > 0, "no command was caught half way")
        let check = try await lab.quartet("encounters", "check", "--json")
        #expect(try JSONValue(parsing: check.output)["found"] == [], "\(check.errors)")
      }
    }
  }
}
