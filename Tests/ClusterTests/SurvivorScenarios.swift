import QuartetBase
import QuartetJSON
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("A node that has lost its majority", .serialized)
  struct Survivor {
    @Test(
      "After a restart it gives its patients to an export and its queue to a desk, and says how old they are")
    func export() async throws {
      try await LabCluster.with(LabCluster.Options().onThreeNodes) { lab in
        let file = "\(lab.directory)/patients.ndjson"
        // Import enough patients to fill more than one page of an export.
        let patients = (1...210).map { #"{"resourceType":"Patient","id":"p\#($0)","active":true}"# }
        try LabFiles.write(patients.joined(separator: "\n"), to: file)
        try await lab.does("fhir", "import", file, "--nation", "wales", "--source", "gp")
        let call = try await lab.does("encounter", "open", "--service", "wales/7A1AU").prefix { $0 != "\n" }
        let task = try await lab.does(
          "encounter", "dispatch", String(call), "--service", "wales/RT4", "--priority", "red", "--to", "the pier")
        let whole = try await lab.does("fhir", "export")
        try await lab.untilCaughtUp()
        let survivor = lab.nodes[0]
        try await lab.kill(lab.nodes.dropFirst().map(\.name))
        _ = try await lab.stop(survivor.name)
        try lab.start(survivor.name)

        let stale = try await lab.quartet("fhir", "export", "--max-age", "1h", "--timeout", "30s", "--json")
        #expect(stale.code == 0 && stale.text == whole, "\(stale.errors)")
        let wales = try JSONValue(parsing: stale.errors)["keyspaces"]?.array?.first { $0["name"] == "wales" }
        #expect(wales?["exported"]?.int64 == 215 && wales?["node"]?.string == survivor.name)
        let age = try #require(wales?["age_ms"]?.int64)
        #expect(wales?["age_is_least"] == true && age >= 1_000)

        let one = try await lab.quartet(
          "fhir", "export", "--max-age", "1h", "--node", survivor.name, "--patient", "gp/p7")
        #expect(one.text.split(separator: "\n").count == 1 && one.errors.contains("as of at least"), "\(one.errors)")
        let queue = try await lab.does("dispatch", "list", "wales/RT4", "--max-age", "1h")
        #expect(queue.hasPrefix("Last known state of \(survivor.name), at least "), "\(queue)")
        #expect(queue.contains(task.dropLast()) && queue.contains(" red ") && queue.contains("the pier"), "\(queue)")
        let shown = try await lab.does("encounter", "show", String(call), "--max-age", "1h")
        #expect(shown.contains(task.dropLast()), "\(shown)")
        let blind = try await lab.quartet("dispatch", "list", "wales/RT4", "--timeout", "1s")
        #expect(blind.code == 4 && blind.errors.contains("--max-age"), "\(blind.errors)")
        let write = try await lab.quartet("encounter", "open", "--service", "wales/7A1AU", "--timeout", "1s")
        #expect(write.code != 0 && write.errors.contains("use paper"), "\(write.errors)")
        let young = try await lab.quartet("fhir", "export", "--max-age", "500ms")
        #expect(young.code != 0 && young.output.isEmpty && young.errors.contains("tooStale"), "\(young.errors)")
      }
    }
  }
}
