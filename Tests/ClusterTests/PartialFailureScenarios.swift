import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetNetwork
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Nodes that half work", .serialized)
  struct PartialFailures {
    @Test("A relay reaches only leaders, only for a certificate, and vouches for nobody")
    func relayGuards() async throws {
      try await LabCluster.with(LabCluster.Options(usesTLS: true)) { lab in
        let person = try #require(lab.certificates).person
        let leader = lab.node(try await lab.homeLeader(of: "england").node)
        let relay = lab.node("wales-1").client
        func send(_ bytes: [UInt8], to address: String, as files: TLSFiles?) async throws -> RawConnection.Record {
          try await RawConnection(to: address, as: files, sending: bytes).end()
        }
        func request(_ target: String) -> [UInt8] {
          var bytes = ConnectionPreamble(role: .relay).encoded
          QuartetNetwork.Frame.append(Array(target.utf8), to: &bytes)
          return bytes + ConnectionPreamble(role: .client).encoded
        }

        for target in ["wales-9", "wales-1", leader.peer] {
          #expect(try await send(request(target), to: relay, as: person).received.isEmpty)
        }
        _ = try await send(request(leader.name), to: relay, as: nil)
        #expect(!lab.log("wales-1").contains(" relaying "))
        #expect(try await !send(ConnectionPreamble(role: .tunnel).encoded, to: leader.peer, as: person).failure.isEmpty)
        #expect(try await send(ConnectionPreamble(role: .probe).encoded + [1], to: relay, as: person).received.isEmpty)

        // The leader answers plaintext with a TLS alert (0x15), because a relayed client must do its own handshake.
        let answer = try await eventually("the leader answers through the relay") {
          try await send(request(leader.name), to: relay, as: person).received.first
        }
        #expect(answer == 0x15 && lab.log("wales-1").contains(" relaying for health/person/operator"))
      }
    }

    @Test(
      "Writes resume under a fault that lasts, and none is lost or doubled",
      arguments: ["client-ports", "mtu", "partial-partition", "certificate"])
    func lastingFault(_ fault: String) async throws {
      try Machines.requireNamespaces()
      let directory = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(directory) }
      let options = "--faults \(fault) --systems quartet-library --suppliers A --seconds 2 --json".split(separator: " ")
      let words = [try #require(Lab.binary) + "-bench", "faults", "--data", directory] + options.map(String.init)
      let bench = try LabProcess(words, output: "\(directory)/out", errors: "\(directory)/err", environment: [:])
      defer { bench.destroy() }
      let code = try await bench.end()
      let progress = LabFiles.text(of: "\(directory)/err")
      try #require(code == 0, "\(progress)")
      let report = try JSONValue(parsing: LabFiles.bytes(of: "\(directory)/out"))
      #expect(report["single_faults"]?.array?.first?["runs_without_writes"] == .integer(0), "\(progress)")
    }

    @Test("Health turns red while a leader with a quorum completes no write")
    func measuredHealth() async throws {
      try await LabCluster.with(LabCluster.Options(usesFaultFiles: true)) { lab in
        _ = try await lab.homeLeader(of: "england")
        try await lab.untilWriting()
        let hung = ["scotland-1", "wales-1", "northern-ireland-1"]
        for name in hung { try lab.setFaults(name, "hang\n") }
        _ = try await eventually("a write fails") {
          let options = WriteOptions(timeout: .milliseconds(500))
          return (try? await lab.client.keyspace("england").put("k", "v", options: options)) == nil ? true : nil
        }
        for node in lab.nodes {
          let status = try await eventually("\(node.name) reports the failing writes") { () -> Int? in
            let answer = try RawHTTP(node.http).get("/readyz?writes")
            let body = String(decoding: answer.body, as: UTF8.self)
            return body.contains("england takes no writes: writes do not complete") ? Int(answer.status) : nil
          }
          #expect(status == 503)
        }
        for name in hung { try lab.setFaults(name, "clear\n") }
        try await lab.untilWriting()
      }
    }

    @Test("A drained supplier leads nothing, still votes, and leads again after the undo")
    func drain() async throws {
      try await LabCluster.with(LabCluster.Options(settings: ["raft.leader-patience": "1s"])) { lab in
        _ = try await lab.homeLeader(of: "england")
        try await lab.does("cluster", "drain", "--supplier", "A")
        let refused = try await lab.quartet("cluster", "transfer", "england", "england-1")
        #expect(refused.code != 0 && refused.errors.contains("drained"), "\(refused.errors)")

        try await lab.kill("scotland-1", "wales-1")
        _ = try await lab.client.keyspace("england").put("k", "v")
        _ = try await eventually("the only voter that is not drained leads") {
          await lab.leader(of: "england")?.node == "northern-ireland-1" ? true : nil
        }
        try await lab.does("cluster", "drain", "--supplier", "A", "--undo")
        _ = try await lab.homeLeader(of: "england")
      }
    }
  }
}
