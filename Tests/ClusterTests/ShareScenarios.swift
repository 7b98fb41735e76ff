import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetTestSupport
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Each caller has a share", .serialized)
  struct Shares {
    // The steps share a cluster, because its start takes longer than they do.
    @Test(
      "A key that floods is slowed and named, also after a restart of all nodes, and revoking it frees its sessions")
    func flood() async throws {
      try await LabCluster.with(LabCluster.Options(usesTLS: true)) { lab in
        let files = try #require(lab.certificates).issue("b", "service/booking")
        try await lab.untilCaughtUp()
        try await lab.does("role", "set", "small", "read:wales:x/", "--leases", "4")
        try await lab.does("role", "set", "small", "--standard-share", "--kib-per-second", "256")
        try await lab.does("role", "set", "small", "--sessions", "2")
        #expect(try await lab.does("role", "show", "small") == "read:wales:x/\n--kib-per-second 256\n--sessions 2\n")
        try await lab.does(
          "grant", "health/person/operator", "administrator", "b/service/booking", "booking", "b/service/booking",
          "small")
        let clients = try (0..<3).map { _ in try QuartetClient(clusterFile: lab.clusterFile, options: .init(tls: files))
        }
        defer { for client in clients { client.close() } }
        _ = try await eventually("the leader knows the share") {
          try await use(lab, clients[0])?["share"]?["sessions"]?.int64 == 2 ? true : nil
        }

        // With a quota of two sessions, this works only if each command closes its session.
        for _ in 0..<12 {
          try await lab.does(
            "kv", "put", "r/Slot/1", "x", "--including-reserved", "--keyspace", "scotland",
            "--tls-certificate", files.certificate)
        }
        try await bytes(lab, clients[0].keyspace("wales"))
        _ = try await eventually("a log names the caller") {
          lab.nodes.first { lab.log($0.name).contains("b/service/booking exceeded its quota") }
        }
        try await sessions(lab, clients.map { $0.keyspace("wales") })
        try await lab.does("cert", "revoke", "b/service/booking", "--reason", "stolen")
        _ = try await eventually("its sessions have ended") {
          try await use(lab)?["used"]?["sessions"]?.int64 == 0 ? true : nil
        }
        try await lab.does("cluster", "verify")
      }
    }

    private func use(_ lab: LabCluster, _ writer: QuartetClient? = nil) async throws -> JSONValue? {
      try await writer?.keyspace("wales").put("r/Slot/first", "x", options: .forging)
      let answer = try JSONValue(parsing: try await lab.quartet("cluster", "callers", "--json").output)
      return answer["callers"]?.array?.first { $0["name"] == "b/service/booking" && $0["keyspace"] == "wales" }
    }

    /// Writes more than the caller's burst allowance, which is two seconds of its byte quota.
    private func bytes(_ lab: LabCluster, _ wales: Keyspace) async throws {
      try await withThrowingTaskGroup(of: Void.self) { group in
        for number in 0..<24 {
          group.addTask {
            let value = [UInt8](repeating: 7, count: 32 << 10)
            try await wales.put(
              "r/Slot/\(number)", value, options: WriteOptions(timeout: .hangLimit, includingReserved: true))
          }
        }
        try await group.waitForAll()
      }
      #expect(try await use(lab)?["met"] == ["bytes"])
      let status = try await lab.quartet("cluster", "status").text
      #expect(status.contains("b/service/booking exceeded its quota of written bytes in 'wales'"), "\(status)")
    }

    private func sessions(_ lab: LabCluster, _ wales: [Keyspace]) async throws {
      try await wales[1].put("r/Slot/second", "x", options: .forging)
      try await lab.kill(lab.nodes.map(\.name))
      try lab.startAll()
      try await lab.untilCaughtUp()
      for keyspace in LabCluster.keyspaces { _ = try await lab.homeLeader(of: keyspace) }
      for holder in wales.prefix(2) { try await holder.put("r/Slot/again", "x", options: .forging) }
      let error = await #expect(throws: QuartetError.self) {
        try await wales[2].put("r/Slot/third", "x", options: .forging)
      }
      #expect(error?.code == .overloaded && error?.outcome == .notApplied)
      #expect(error?.message.contains("exceeded its quota of sessions") == true)
      #expect(try await lab.does("cluster", "callers").contains("2 of 2"))
    }
  }
}
