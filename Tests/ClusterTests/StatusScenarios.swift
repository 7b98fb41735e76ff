import QuartetBase
import QuartetClient
import QuartetModel
import QuartetNetwork
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("What a cluster says of itself", .serialized)
  struct Status {
    @Test(
      "With three of five nodes killed status and /readyz?writes say that nothing is written, and /readyz that reads go on"
    )
    func majorityDown() async throws {
      try await LabCluster.with { lab in
        _ = try await lab.client.keyspace("england").put(Key("a"), [1])
        // A keyspace has no leader for a moment while its leadership moves to its nation.
        for keyspace in LabCluster.keyspaces { _ = try await lab.homeLeader(of: keyspace) }
        try await lab.untilCaughtUp()
        let before = try await lab.quartet("cluster", "status")
        #expect(before.code == 0 && before.text.contains("All 5 keyspaces take writes.\n"), "\(before.text)")
        let left = "scotland-1"
        let address = lab.node(left).http
        // Let the surviving node read as a follower first. It later derives the age of its state from those reads.
        for keyspace in LabCluster.keyspaces + ["system"] {
          _ = try await eventually("\(left) follows in \(keyspace)") { () -> Bool? in
            if await lab.leader(of: keyspace)?.node == "england-1" { return true }
            try? await lab.client.transferLeadership(of: keyspace, to: "england-1", timeout: .seconds(2))
            return nil
          }
          _ = try await eventually("\(left) reads \(keyspace)") {
            try? await lab.client.keyspace(keyspace).get(Key("a"), options: ReadOptions(node: left))
          }
        }
        _ = try await eventually("\(left) sees every leader") { () -> Bool? in
          try await Self.ask(address, "/readyz?writes").status == 200 ? true : nil
        }

        try await lab.kill("england-1", "england-2", "wales-1")
        let during = try await eventually("the cluster's status tells it") { () -> LabCluster.CommandResult? in
          let result = try await lab.quartet("cluster", "status")
          return result.code == 4 ? result : nil
        }
        let line = "No keyspace takes writes: 2 of 5 voters are available, 3 are needed"
        #expect(
          during.text.hasPrefix("Unavailable: supplier A and wales-1 are") && during.text.contains(line),
          "\(during.text)")
        let refusal = try await eventually("\(left) knows of no leader") { () -> RawHTTP.Answer? in
          let answer = try await Self.ask(address, "/readyz?writes")
          return answer.status == 503 ? answer : nil
        }
        #expect(String(decoding: refusal.body, as: UTF8.self).contains("keyspace england takes no writes"))
        #expect(try await Self.ask(address, "/readyz").status == 200)

        try await lab.kill("scotland-1", "northern-ireland-1")
        #expect(try await lab.quartet("cluster", "status").code == 69)
        try lab.startAll()
        _ = try await eventually("all is well again") { () -> Bool? in
          try await lab.quartet("cluster", "status").code == 0 ? true : nil
        }
      }
    }

    @Test("Status waits for an election, and says of a dead node that nothing listens")
    func election() async throws {
      try await LabCluster.with { lab in
        try await lab.untilCaughtUp()
        let leader = try await lab.someLeader(of: "england").node
        try await lab.kill(leader)
        let status = try await lab.quartet("cluster", "status")
        #expect(status.code == 0, "\(status.text)")
        #expect(status.text.contains("nothing listens at its address") && !status.text.contains("no answer within"))
      }
    }

    private static func ask(_ address: String, _ path: String) async throws -> RawHTTP.Answer {
      try await onThread { try RawHTTP(address).get(path) }
    }
  }
}
