import QuartetBase
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("An outage in logs and metrics", .serialized)
  struct Outage {
    private func metrics(_ address: String) async throws -> String {
      String(decoding: try await onThread { try RawHTTP(address).get("/metrics") }.body, as: UTF8.self)
    }

    private func until(_ texts: String..., in source: @escaping @Sendable () async throws -> String) async throws {
      for text in texts {
        _ = try await eventually(text, every: .milliseconds(200)) {
          try await source().contains(text) ? true : nil
        }
      }
    }

    @Test("A node and a FHIR server name what they lose, and log its return")
    func story() async throws {
      let nodes = LabCluster.threeNodes
      try await LabCluster.with(LabCluster.Options(settings: ["diagnostics.log-format": "\"json\""], nodes: nodes)) {
        lab in
        let server = try await LabServer(lab)
        defer { server.process.destroy() }
        let (http, address, serverLog) = (lab.node("wales-1").http, server.address, server.log)
        _ = try await lab.homeLeader(of: "wales")
        try await lab.does("kv", "put", "k", "v", "--keyspace", "wales")
        try await until(#"spare_voters{keyspace="wales""#, #"commit_duration_seconds_count{keyspace="wales"}"#) {
          try await metrics(http)
        }
        let counts = try await metrics(http)
        #expect(counts.contains(/client_request_duration_seconds_count\{kind="write"\} [1-9]/))
        #expect(counts.contains(/fsync_duration_seconds_count [1-9]/))
        try await until("serve_ready 1") { try await metrics(address) }
        #expect(!lab.log("wales-1").contains(/refused|in term/))

        try await lab.kill("england-1")
        try await until(#""node_problems":{"england-1":"down"}"#, "Degraded: england-1 is down") {
          try await FHIRCaller(address: address).send("GET", "/board/cluster").text
        }
        try lab.pause("scotland-1")
        try await until(
          #""message":"lost contact with peer england-1 (supplier A)"#,
          "lost contact with peer scotland-1 (supplier B)",
          "lacks a quorum in all keyspaces", "no known leader for keyspace wales"
        ) { lab.log("wales-1") }
        try await until(#"peer_responding{peer="scotland-1",peer_supplier="B"} 0"#) { try await metrics(http) }
        let warnings = try await lab.awaitStatus("wales-1").detail.warnings.joined()
        #expect(warnings.contains("scotland-1 is connected but not responding") && !warnings.contains("as a client"))
        try await until("cannot reach node england-1", "is not ready") { LabFiles.text(of: serverLog) }
        try await until("serve_ready 0", #"nation_available{nation="wales"} 0"#) { try await metrics(address) }

        try lab.resume("scotland-1")
        try await until("regained contact with peer scotland-1 (supplier B) after", "has a quorum again after") {
          lab.log("wales-1")
        }
        try await until("did not run for") { lab.log("scotland-1") }
        try await until("is ready again after") { LabFiles.text(of: serverLog) }
        #expect(lab.log("wales-1").ranges(of: "lost contact with peer england-1").count == 1)

        #expect(!LabFiles.text(of: serverLog).contains("cannot reach any node"))
        try await lab.kill(["scotland-1", "wales-1"])
        try await until("cannot reach any node") { LabFiles.text(of: serverLog) }
      }
    }

    @Test("Labels name the operation, and hold nothing that the caller chose")
    func labels() async throws {
      try await FHIRCaller.withServer { caller, _ in
        for path in ["Patient/secret", "secret", "Patient/secret/$everything", "Task/secret/$secret"] {
          _ = try await caller.send("GET", path, bytes: [])
        }
        _ = try await caller.send("POST", "Task/secret/$claimTask", bytes: [])
        let text = try await metrics(caller.address)
        let labels = text.matches(of: /seconds_count\{operation="(.*)"\} 1/).map { String($0.1) }
        #expect(labels == ["$claimTask", "$everything", "read", "search", "unknown"] && !text.contains("secret"))
      }
    }
  }
}
