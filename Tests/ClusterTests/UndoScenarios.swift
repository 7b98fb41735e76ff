import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetTestSupport
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Records are overwritten, and put back", .serialized)
  struct Undo {
    @Test("The runbook puts back what a stolen key has done, while desks go on")
    func runbook() async throws {
      try await LabCluster.with(LabCluster.Options(usesTLS: true).onThreeNodes) { lab in
        let pki = try #require(lab.certificates)
        try await lab.untilCaughtUp()
        let file = lab.directory + "/day.ndjson"
        try await lab.does("generate", "--encounters", Lab.isLong ? "1800" : "100", "--out", file)
        try await lab.does("fhir", "import", file)
        try await lab.grantEverything(to: "b/service/booking", "c/service/")
        let files = try pki.issue("b", "service/booking")
        let stolen = try QuartetClient(clusterFile: lab.clusterFile, options: .init(tls: files))
        defer { stolen.close() }
        let store = EncounterStore(lab.client, secrets: .development)
        let desk = BackgroundLoad(pause: .milliseconds(100)) { _ in
          _ = try await store.openCall(at: EncounterLab.services[0])
        }
        desk.grant(20)
        defer { desk.cancel() }
        let (before, call) = try await attack(stolen)
        // Close a call whose queue row the attacker has already deleted. Deleting it again leaves nothing in the
        // history.
        let finished = try await EncounterStore(lab.client, secrets: .development).openCall(
          at: EncounterLab.services[1])
        try await stolen.keyspace("scotland").delete(KeyRange(prefix: "q/"), options: .forging)
        try await lab.does("encounter", "close", "\(finished)", "--outcome", "19712007", "--tell", "W97003")
        var printed = ""
        for line in try Lab.commands(under: "Records were overwritten", of: "RECOVERY") {
          let words = line.split(separator: " ").dropFirst().map(String.init).prefix { $0 != "--index-keys" }
          desk.grant(10)
          let begun = Clock.now()
          let result = try await lab.quartet(words: Array(words))
          #expect(result.code == 0, "\(line): \(result.text.suffix(2_000))\(result.errors)")
          Lab.report("'\(line)' after \(before.values.joined().count) records were overwritten", [Clock.now() - begun])
          printed += result.text
        }
        #expect(printed.contains("b/service/booking  delete r/Patient/") && printed.contains("skipped operations: "))
        for (nation, rows) in before {
          let now = try await lab.client.keyspace(nation).get(rows.map(\.key)).value
          #expect(now.map { $0?.value } == rows.map(\.value))
        }
        #expect(try await lab.client.keyspace("wales").get(Key("r/Encounter/\(call)")).value != nil)
        await desk.stop()
        #expect(
          try await lab.quartet("kv", "revert", "--by", "B", "--since", "1h").text.contains("No key is reverted"))
        try await namedOperations(lab, call)
        try await stoodDown(lab, stolen: try pki.issue("c", "service/dispatch"))
        try await underFire(lab)
        try await passedOn(lab)
        try await byRevisions(lab)
      }
    }

    /// Attacks the records with the stolen key, and also opens a call with it. Returns the original records and that
    /// call.
    private func attack(_ stolen: QuartetClient) async throws -> ([String: [KeyValue]], ResourceID) {
      var before: [String: [KeyValue]] = [:]
      for nation in Nation.allCases.map(\.description) {
        let store = stolen.keyspace(nation)
        for try await page in store.pages(RangeQuery(range: KeyRange(prefix: "r/"))) {
          before[nation, default: []] += page.value.items
        }
        let keys = before[nation, default: []].map(\.key)
        try await withThrowingDiscardingTaskGroup { group in
          for lane in 0..<32 {
            group.addTask {
              for place in stride(from: lane, to: keys.count, by: 32) {
                try await store.put(keys[place], "pay", options: .forging)
              }
            }
          }
        }
        try await store.put("ransom/note", "pay")
      }
      try await stolen.keyspace("england").delete(KeyRange(prefix: "r/Patient/"), options: .forging)
      return (before, try await EncounterStore(stolen, secrets: .development).openCall(at: EncounterLab.services[2]))
    }

    private func namedOperations(_ lab: LabCluster, _ call: ResourceID) async throws {
      let words = ["kv", "revert", "--by", "B", "--since", "1h", "--keyspace", "wales", "--json"]
      let plan = try JSONValue(parsing: try await lab.quartet(words: words + ["--plan"]).output)
      let names = (plan["keyspaces"]?[0]?["operations"]?.array ?? []).compactMap { $0["operation"]?.string }
      let request = try #require(names.first { $0.count == 32 })
      #expect(try await lab.quartet(words: words + ["--operations", "7"]).code == 64)
      #expect(try await lab.quartet(words: words + ["--operations", request.uppercased()]).code == 0)
      #expect(try await lab.client.keyspace("wales").get(Key("r/Encounter/\(call)")).value == nil)
      #expect(try await EncounterStore(lab.client, secrets: .development).check().isClean)
    }

    /// A stolen key stands a call down, and the unit is sent elsewhere before the revert.
    private func stoodDown(_ lab: LabCluster, stolen: TLSFiles) async throws {
      func firstWord(_ words: String...) async throws -> String {
        String(try await lab.quartet(words: words).text.prefix { !$0.isWhitespace })
      }
      func sendUnit() async throws -> String {
        let call = try await firstWord("encounter", "open", "--service", "england/X26")
        let task = try await firstWord(
          "encounter", "dispatch", call, "--service", "england/RX7", "--priority", "C1", "--to", "the pier")
        try await lab.does("encounter", "allocate", task, "--unit", "Z1")
        return task
      }
      let task = try await sendUnit()
      try await lab.does("dispatch", "stand-down", task, "--reason", "hoax", "--tls-certificate", stolen.certificate)
      let words = ["kv", "revert", "--by", "c/service/dispatch", "--since", "1h", "--keyspace", "england", "--plan"]
      let deed = "(accepted C1 RX7 → cancelled C1 RX7); unit RX7/Z1 freed"

      let listed = try await lab.quartet(words: words).text
      #expect(listed.contains("operations by type: 1 standDown") && listed.contains(deed), "\(listed)")
      let chosen = try await lab.quartet(words: words + ["--operations", "all"]).text
      #expect(chosen.contains("Revert: england@") && chosen.contains(deed), "\(chosen)")
      _ = try await sendUnit()
      let left = try await lab.quartet(words: words + ["--operations", "all"]).text
      #expect(left.contains("changed since: u/RX7/Z1\n  This operation remains in effect: standDown: "), "\(left)")
      #expect(
        left.contains("\(deed), and written again since") && left.contains("No ambulance will be sent"), "\(left)")
    }

    /// A service writes to the attacked keys while they are being reverted.
    private func underFire(_ lab: LabCluster) async throws {
      let store = lab.client.keyspace("northern-ireland")
      let keys = (0..<3_000).map { Key("fire/\($0)") }
      var good = Revision.zero
      for start in stride(from: 0, to: keys.count, by: 100) {
        let puts = keys[start..<start + 100].map { Operation.put(key: $0, value: Value([1]), wantsPrevious: false) }
        good = try await store.transaction(Transaction(success: puts)).revision
      }
      let last = try await store.delete(KeyRange(prefix: "fire/")).revision
      let service = Task {
        var count = 0
        while !Task.isCancelled, count < keys.count {
          let key = keys[keys.count - 1 - count * 7 % keys.count]
          _ = try await Task { try await store.put(key, [2]) }.value
          count += 1
        }
        return count
      }
      let result = try await lab.quartet(
        "kv", "revert", "--keyspace", store.name, "--after", "\(good)", "--through", "\(last)")
      service.cancel()
      let count = try await service.value
      let values = try await store.get(keys).value.map { $0?.value?.bytes }
      #expect(result.code == 1 && values.count { $0 == [2] } == count && !values.contains(nil), "\(result.errors)")
    }

    private func passedOn(_ lab: LabCluster) async throws {
      _ = try await RawConnection.http(
        lab.node("scotland-1").http, "/keyspaces/wales/v3/kv/put",
        body: #"{"key":"\#(Base64.encode(Array("via".utf8)))"}"#,
        as: try #require(lab.certificates).person)
      for (more, isKept) in [([], true), (["--operations", "all"], false)] {
        let result = try await lab.quartet(
          words: ["kv", "revert", "--by", "B", "--since", "1h", "--prefix", "via"] + more)
        #expect(
          (try await lab.client.keyspace("wales").get("via").value != nil) == isKept, "\(result.text)\(result.errors)")
      }
    }

    private func byRevisions(_ lab: LabCluster) async throws {
      let store = lab.client.keyspace("scotland")
      let large = (0..<6).map { Key("x/large/\($0)") }
      var good = Revision.zero
      for key in large + ["x/a", "x/b", "x/same"] {
        good = try await store.put(key, [UInt8](repeating: 7, count: large.contains(key) ? Limits.valueBytesMax : 1))
          .revision
      }
      try await store.delete(KeyRange(prefix: "x/large/"))
      for key in ["x/a", "x/b", "x/new"] as [Key] { try await store.put(key, "bad") }
      let last = try await store.put("x/same", [7]).revision
      try await store.put("x/b", "mended")
      func diff(_ words: String...) async throws -> [String] {
        let lines = try await lab.quartet(words: ["diff", "scotland@\(good)"] + words).text.split(separator: "\n")
        return lines.map { $0.split(separator: "  ").prefix(2).joined(separator: " ") }
      }
      let deleted = (0..<6).map { "deleted x/large/\($0)" }
      #expect(try await diff("scotland@\(last)") == ["changed x/a", "changed x/b"] + deleted + ["added x/new"])
      let result = try await lab.quartet(
        "kv", "revert", "--keyspace", "scotland", "--after", "\(good)", "--through", "\(last)")
      #expect(
        result.code == 1 && result.text.contains("changed since: x/b\nDone: 8 keys"), "\(result.text)\(result.errors)")
      #expect(try await diff() == ["changed x/b"])
      #expect(try await diff("--prefix", "x/large/") == [])
      #expect(
        try await lab.does(
          "kv", "revert", "--keyspace", "scotland", "--after", "\(good)", "--by", "health", "--prefix", "x/b"
        ).contains(
          "Done: 1 keys"))
      #expect(try await diff() == [])
      try await lab.refuses(
        "kv", "revert", "--keyspace", "system", "--after", "1", "--through", "2", saying: "cannot be reverted")
      try await lab.refuses("diff", "scotland@1", "scotland@99999999", saying: "the newest revision")
      try await store.compact(last)
      try await lab.refuses(
        "kv", "revert", "--keyspace", "scotland", "--after", "\(good)", "--by", "B", saying: "is compacted")
      #expect(
        try await lab.quartet("kv", "revert", "--since", "1h", "--by", "B", "--plan").errors.contains(
          "scotland is compacted"))
    }
  }
}
