import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("A restored cluster is lost, and the first one is restored again", .serialized)
  struct SecondRestore {
    @Test("The restore asks about the later cluster, and then lists and refuses its requests")
    func laterCluster() async throws {
      let place = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(place) }
      try await LabCluster.with(try LabCluster.Options.backingUp(to: place).onThreeNodes) { lab in
        let (repository, key) = (place + "/backups", ["--key", place + "/backup.key"])
        func backUpAndStop() async throws -> Identifier {
          try await lab.does("backup", "create")
          let cluster = try await lab.awaitStatus("wales-1").cluster
          for node in lab.nodes { _ = try await lab.stop(node.name) }
          return cluster
        }
        _ = try await EncounterStore(lab.client).openCall(at: EncounterLab.services[0])
        let first = try await backUpAndStop()
        try #require(try await lab.quartet(words: ["restore", repository, "--into", place + "/one"] + key).code == 0)

        var client = try await lab.refound(on: place + "/one", holders: 3)
        let call = try await EncounterStore(client).openCall(at: EncounterLab.services[0])
        let priority = try #require(Priority(.england, "C1"))
        let work = RequestAmbulance(for: call, from: EncounterLab.ambulance, priority, at: R4.Location("the library"))
        let (request, plain) = (EncounterLab.request(), WriteOptions(request: .random(), keepFor: .seconds(3_600)))
        _ = try await EncounterStore(client).settle(work, as: request)
        let fence = try await client.keyspace("wales").put("plain", "x", options: plain).revision
        client.close()
        let second = try await backUpAndStop()

        let words = ["restore", "\(repository)/\(first.hex)"] + key
        let plan = try JSONValue(parsing: try await lab.quartet(words: words + ["--plan", "--json"]).output)
        #expect(plan["other_clusters"]?[0]?["standing"] == "later" && plan["undone_requests"]?.uint64 == 3)
        let survivors = try await lab.quartet(words: words + [lab.data("wales-1"), "--plan", "--json"])
        #expect(try JSONValue(parsing: survivors.output)["undone_requests"]?.uint64 == 3, "\(survivors.errors)")
        let without = try await lab.quartet(words: words + ["--plan", "--without", "\(second)"])
        #expect(without.text.contains("left out: \(second)") && !without.text.contains("requests are undone"))

        let refused = try await lab.quartet(words: words + ["--into", place + "/second try"])
        #expect(refused.code == 2 && refused.errors.contains("--without \(second)"), "\(refused.errors)")
        #expect(!LabFiles.names(in: place).contains("second try"))
        let command = try #require(refused.errors.firstMatch(of: /quartet (restore .* --yes.*)/)).1
        let binary = try #require(Lab.binary)
        try LabFiles.run("sh", "-c", "'\(binary)' \(command) > /dev/null")
        #expect(LabFiles.text(of: place + "/second try/undone.csv").contains("the library"))

        let verify = ["backup", "verify", repository, "--json", "--max-age", "1h"] + key
        func verdict(_ more: String...) async throws -> JSONValue {
          try JSONValue(parsing: try await lab.quartet(words: verify + more).output)
        }
        let (anyCluster, older) = (try await verdict(), try await verdict("--cluster-id", "\(first)"))
        #expect(anyCluster["ok"] == true && anyCluster["warnings"]?[0]?.string?.contains("--cluster-id") == true)
        #expect(older["ok"] == true && older["warnings"] == [])
        let alone = try await lab.quartet(words: ["backup", "verify", "\(repository)/\(first.hex)", "--json"] + key)
        #expect(try older["recovery_point"] == JSONValue(parsing: alone.output)["recovery_point"])
        #expect(try await verdict("--cluster-id", "\(Identifier.random())")["ok"] == false)

        guard Lab.isLong else { return }
        client = try await lab.refound(on: place + "/second try", holders: 3)
        defer { client.close() }
        let (store, wales) = (EncounterStore(client), client.keyspace("wales"))
        #expect(
          await #expect(throws: EncounterError.self) { try await store.settle(work, as: request) }?.code == .undone)
        #expect(
          await #expect(throws: QuartetError.self) { try await wales.put("plain", "x", options: plain) }?.code
            == .undone)
        #expect(try await wales.put("next", "x").revision > fence)
      }
    }
  }
}
