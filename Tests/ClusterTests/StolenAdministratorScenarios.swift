import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetTestSupport
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("A restore gives the cluster back", .serialized)
  struct StolenAdministrator {
    @Test("A thief shuts the administrator out and wipes the backups, and the runbook undoes it")
    func runbook() async throws {
      let place = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(place) }
      var options = try LabCluster.Options.backingUp(to: place)
      options.usesTLS = true
      try await LabCluster.with(options.onThreeNodes) { lab in
        let thief = try #require(lab.certificates).issue("health", "person/second").certificate
        try await lab.untilCaughtUp()
        try await lab.does("grant", "health/person/operator", "administrator", "health/person/second", "administrator")
        let point = try await lab.client.keyspace("system").put("before", "x").revision
        let wales = try await lab.client.keyspace("wales").put("k", "x").revision
        try await wipe(lab, place)

        try await lab.does("grant", "a/service/thief", "records", "--tls-certificate", thief)
        try await lab.does("cert", "revoke", "health/person/operator", "--reason", "mine", "--tls-certificate", thief)
        try await lab.does("backup", "create", "--tls-certificate", thief)
        try await lab.kill(lab.nodes.map(\.name))

        let sources = ["restore", place + "/backups", "--key", place + "/backup.key", "--at", "system:\(point)"]
        try await restore(lab, sources, into: place + "/restored")
        let client = try await lab.refound(on: place + "/restored", holders: 3)
        defer { client.close() }
        #expect(try await lab.quartet("kv", "put", "k", "v", "--tls-certificate", thief, "--timeout", "2s").code != 0)
        try await lab.does("grant", "a/service/calls", "records")
        try await watchFromSkippedRevision(lab, after: wales)
      }
    }

    @Test(
      "An isolated supplier's files are left out, its nodes found no cluster, and a readmission adds none by itself")
    func isolatedSupplier() async throws {
      let place = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(place) }
      try await LabCluster.with(try LabCluster.Options.backingUp(to: place)) { lab in
        try await lab.untilCaughtUp()
        let before = try await lab.client.keyspace("wales").put("k", "x").revision
        try await lab.does("backup", "create")
        try await lab.does("cluster", "isolate", "supplier", "B", "--reason", "ransomware")
        #expect(try await lab.stop("england-1") == 0)
        try await lab.kill(lab.nodes.map(\.name).filter(lab.isRunning))

        let survivors = [lab.data("england-1"), lab.data("wales-1")]
        let report = try await lab.quartet(words: ["restore", "--into", place + "/restored"] + survivors).text
        #expect(report.contains("the files of wales-1 are left out"))

        try LabFiles.run("sh", "-c", "cd \(place)/backups/*/wales && rm -r england-* northern-* scotland-*")
        let sources = ["restore", place + "/backups", "--key", place + "/backup.key", "--at", "wales:\(before)"]
        let plan = try await lab.quartet(words: sources + ["--plan"])
        #expect(plan.code != 0 && plan.errors.contains("add --with wales-1"), "\(plan.errors)")
        #expect(try await lab.quartet(words: sources + ["--plan", "--with", "wales-1"]).code == 0)

        for node in lab.nodes {
          try LabFiles.remove(lab.data(node.name))
          try LabFiles.copy(place + "/restored", to: lab.data(node.name))
        }
        try lab.startAll()
        let all = lab.nodes.map(\.client).joined(separator: ",")
        try await lab.refuses("cluster", "init", "--restored", "--nodes", all, saying: "supplier B is isolated")

        let isolated = ["scotland-1", "wales-1"]
        try await lab.kill(isolated)
        let others = lab.nodes.filter { !isolated.contains($0.name) }.map(\.client).joined(separator: ",")
        let file = place + "/cluster.json"
        let founded = try await lab.quartet("cluster", "init", "--restored", "--nodes", others, "--write", file)
        try #require(founded.code == 0, "\(founded.errors)")
        let readmitted = try await lab.quartet("cluster", "readmit", "supplier", "B", "--cluster", file)
        #expect(readmitted.text.contains("but has no node"), "\(readmitted.errors)")
      }
    }

    /// Empties the backup repository. There are no new writes, so `backup create` notices only if it checks the
    /// storage.
    private func wipe(_ lab: LabCluster, _ place: String) async throws {
      try await lab.does("backup", "create")
      try LabFiles.run("sh", "-c", "mkdir \(place)/old && mv \(place)/backups/* \(place)/old")
      try await lab.does("backup", "create")
      try await lab.does("backup", "verify", place + "/backups")
      #expect(try await lab.does("cluster", "status").contains("repository was wiped or replaced"))
    }

    private func restore(_ lab: LabCluster, _ sources: [String], into target: String) async throws {
      let plain = try await lab.quartet(words: sources + ["--plan", "--into", target]).text
      #expect(
        plain.contains("administrators: health/person/second\n") && plain.contains("dropped grant: a/service/thief"))
      let named = sources + ["--administrator", "health/person/operator"]
      #expect(try await lab.quartet(words: named + ["--into", target]).errors.contains("add --distrust"))
      #expect(!LabFiles.names(in: parentDirectory(of: target)).contains("restored"))

      let words = named + ["--distrust", "health/person/second", "--json"]
      let plan = try JSONValue(parsing: try await lab.quartet(words: words + ["--plan"]).output)
      let report = try JSONValue(parsing: try await lab.quartet(words: words + ["--into", target]).output)
      #expect(report["administrators"] == ["health/person/operator"])
      for name in ["administrators", "dropped_grants", "revoked_after_point", "undone_requests", "warnings"] {
        #expect(plan[name] == report[name], "\(name)")
      }
      for name in ["revision", "time", "statement"] {
        #expect(plan["keyspaces"]?.array?.map { $0[name] } == report["keyspaces"]?.array?.map { $0[name] }, "\(name)")
      }
    }

    /// An etcd client resumes its watch at `compact_revision`, so that must be past the revisions that the restore
    /// skipped.
    private func watchFromSkippedRevision(_ lab: LabCluster, after last: Revision) async throws {
      let body = #"{"create_request":{"key":"aw==","start_revision":"\#(last.rawValue + 1_000)"}}"#
      let request =
        "POST /keyspaces/wales/v3/watch HTTP/1.1\r\nhost: lab\r\ncontent-length: \(body.count)\r\n\r\n\(body)"
      let person = try #require(lab.certificates).person
      let watch = try RawConnection(to: lab.nodes[0].http, as: person, sending: Array(request.utf8))
      let told = try await eventually("the watch is cancelled") {
        watch.record.text.firstMatch(of: /"compact_revision":"(\d+)"/).flatMap { UInt64($0.1) }
      }
      #expect(told > 1 << 32)
    }
  }
}
