import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  /// `Tests/run --long upgrade` runs these with the program of the last release.
  @Suite(
    "From a release", .serialized,
    .enabled(if: Lab.environment("QUARTET_RELEASED") != nil, "runs in Tests/run --long upgrade"))
  struct FromRelease {
    private let released = Lab.environment("QUARTET_RELEASED") ?? ""

    @Test(
      "Five nodes are upgraded one by one under load, with a rollback, and no write fails",
      arguments: [5, 1] as [UInt16])
    func rolling(level: UInt16) async throws {
      try await LabCluster.with(LabCluster.Options(program: released, level: level)) { lab in
        #expect(try await lab.does("cluster", "upgrade").contains("feature level \(level)."))
        let clients = try HistoryClients(lab, native: 2, http: 0)
        let wales = lab.client.keyspace("wales")
        let lease = level > 1 ? try await wales.grantLease(.seconds(600)) : nil
        let first = try await wales.put("kept", "before", lease: lease?.id)
        var watch = wales.watch("kept", after: first.revision).makeAsyncIterator()

        try await restart(lab.nodes.prefix(3), of: lab, with: nil)
        let table = try await lab.does("cluster", "upgrade").split(separator: "\n")
        #expect(table.count { $0.contains(Versions.program) } == 3, "\(table)")
        // Each version leads each keyspace in turn, so that each writes entries after the other.
        for leader in [lab.nodes[0], lab.nodes[4], lab.nodes[1]] {
          for keyspace in LabCluster.keyspaces + ["system"] {
            _ = try await eventually("\(leader.name) leads \(keyspace)") {
              try await lab.quartet("cluster", "transfer", keyspace, leader.name).code == 0 ? true : nil
            }
            try await lab.client.keyspace(keyspace).put("app/leader", leader.name)
          }
        }
        try await awaitEra(lab)
        try await restart(lab.nodes.prefix(3), of: lab, with: released)
        try LabFiles.run(released, "cluster", "verify", "--cluster", lab.clusterFile)
        try await restart(lab.nodes, of: lab, with: nil)
        #expect(try await lab.does("cluster", "upgrade", "--finish").contains("level 5, the highest"))

        try await lease?.renew()
        #expect(try await wales.get("kept").value?.modRevision == first.revision)
        let second = try await wales.put("kept", "after")
        var watched: [Revision] = []
        while watched.isEmpty, let update = try await watch.next() {
          watched = update.changes.map(\.item.modRevision)
        }
        #expect(watched == [second.revision])
        #expect(try await wales.history("kept").value.items.map { $0.stamp != nil } == [true, level > 1])

        try LabFiles.run(released, "kv", "history", "kept", "--keyspace", "wales", "--cluster", lab.clusterFile)
        let records = try await clients.stop()
        let judgement = try await HistoryJudgement.of(records, through: lab.client)
        Lab.report("upgrade from level \(level): \(judgement.summary)", records.map(\.latency))
        #expect(judgement.isGood && judgement.acknowledged > 0, "\(judgement.summary)")
        #expect(Set(records.map(\.failure)) == [""])
        try await lab.does("cluster", "verify")
        for node in lab.nodes { #expect(!lab.log(node.name).contains("left service")) }
      }
    }

    @Test("A cluster without grants is told what would be refused, and then is upgraded under load")
    func withoutGrants() async throws {
      try await LabCluster.with(LabCluster.Options(usesTLS: true, program: released)) { lab in
        try LabFiles.remove(lab.rulesFile)
        let pki = try #require(lab.certificates)
        let service = try QuartetClient(
          nodes: lab.nodes.map(\.client), options: .init(timeout: .hangLimit, tls: pki.issue("a", "service/calls")))
        defer { service.close() }
        try await service.keyspace("wales").put("app/first", "x")
        try LabFiles.run(released, "token", "create", "cad", "--role", "dispatch", "--cluster", lab.clusterFile)
        let written = Collected<Revision>()
        let load = Task { while true { written.add(try await service.keyspace("wales").put("app/k", "x").revision) } }
        defer { load.cancel() }

        let listed = try await lab.does("cluster", "upgrade")
        #expect(listed.contains("a/service/calls") && listed.contains("the role dispatch of health/token/cad"))
        let server = try await lab.quartet("serve", "--check")
        #expect(["own certificate", "rules file"].allSatisfy(server.errors.contains), "\(server.errors)")
        try await lab.does("rules", "export", "--yes")
        try await lab.does("role", "set", "app", "write:wales:app/")
        try await lab.does("grant", "health/person/operator", "administrator", "a/service/calls", "app")
        try await lab.does("grant", "health/token/cad", "dispatch", "--serve")
        try await lab.does("grant", "health/token/cad", "dispatch", "--undo")
        #expect(try await !lab.does("cluster", "upgrade").contains("would refuse"))

        try await restart(lab.nodes, of: lab, with: nil)
        let count = written.all.count
        _ = try await eventually("the service still writes") { written.all.count > count ? true : nil }
        #expect(try await lab.awaitStatus(lab.nodes[0].name).facts.settings.history == nil)
      }
    }

    @Test("Copies from before the cluster had eras cannot win, although they run the new program")
    func eras() async throws {
      try await LabCluster.with(LabCluster.Options(program: released, level: 1)) { lab in
        try await Rivals().backUpAndGrow(lab)
        #expect(try await lab.quartet("cluster", "status").text.contains("the upgrade is not finished"))
        try await restart(lab.nodes, of: lab, with: nil)
        try await awaitEra(lab)
        #expect(try await !lab.does("cluster", "status").contains("the upgrade is not finished"))
        try await Rivals().splitAndReunite(lab)

        try await lab.untilWriting()
        let era = Term(try await lab.client.keyspace("wales").put("era", "x").origin.term).era
        try LabFiles.run(
          released, "cluster", "remove", "wales-1", "--accept-loss-of", "supplier A, supplier B, nation england",
          "--cluster", lab.clusterFile)
        for keyspace in LabCluster.keyspaces {
          #expect(Term(try await lab.client.keyspace(keyspace).put("era", "y").origin.term).era == era + 1)
        }
      }
    }

    private func awaitEra(_ lab: LabCluster) async throws {
      for keyspace in LabCluster.keyspaces + ["system"] {
        _ = try await eventually("\(keyspace) is in an era") {
          Term(try await lab.client.keyspace(keyspace).put("app/era", "x").origin.term).era > 0 ? true : nil
        }
      }
    }

    @Test(
      "Old and new nodes agree on every digest after costly transactions, whichever leads",
      arguments: [5, 1] as [UInt16])
    func costlyTransactions(level: UInt16) async throws {
      try await LabCluster.with(LabCluster.Options(program: released, level: level).onThreeNodes) { lab in
        try await restart(lab.nodes.prefix(2), of: lab, with: nil)
        let wales = lab.client.keyspace("wales")
        try await lab.put(12_000, in: "wales") { (Key("k/\($0)"), [1]) }
        func write(_ name: String) async throws {
          let past = try await wales.get("k/0").revision
          let all = RangeQuery(range: KeyRange(prefix: "k/"), limit: 1)
          let steps: [Operation] = [
            .range(all), .put(key: Key("k/\(name)"), value: "", wantsPrevious: false), .range(all),
            .range(RangeQuery(range: all.range, revision: past, limit: 1)),
          ]
          let counts = try await wales.transaction(Transaction(success: steps)).value.responses.compactMap {
            if case .range(let page) = $0 { page.count } else { nil }
          }
          #expect(counts[0] >= 12_000 && counts == [counts[0], counts[0] + 1, counts[0]])
          try await lab.untilCaughtUp()
          // The nodes answer one after the other, so their digests compare only if no entry came between.
          let groups = try await eventually("all nodes have applied the same entry") { () -> [NodeStatus.Group]? in
            var groups: [NodeStatus.Group] = []
            for node in lab.nodes {
              groups += try await lab.awaitStatus(node.name).groups.filter { $0.keyspace == "wales" }
            }
            return Set(groups.map(\.applied)).count == 1 ? groups : nil
          }
          #expect(groups.count == 3 && Set(groups.map(\.chainHead)).count == 1)
          #expect(lab.nodes.allSatisfy { !lab.log($0.name).contains("left service") })
          try await lab.does("cluster", "verify")
        }
        for node in lab.nodes {
          try await lab.does("cluster", "transfer", "wales", node.name)
          try await write(node.name)
        }
        try await restart(lab.nodes.suffix(1), of: lab, with: nil)
        try await lab.does("cluster", "upgrade", "--finish")
        try await write("finished")
      }
    }

    /// Restarts the nodes one by one. A nil program is the one under test.
    private func restart(_ nodes: some Sequence<LabCluster.Node>, of lab: LabCluster, with program: String?)
      async throws
    {
      lab.setProgram(program)
      for node in nodes {
        #expect(try await lab.stop(node.name) == 0)
        try lab.start(node.name)
        try await lab.untilCaughtUp()
      }
    }

    @Test(
      "Its data is backed up and restored, and its programs repeat no request that is undone")
    func restored() async throws {
      let place = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(place) }
      let backups = try LabCluster.Options.backingUp(to: place).settings
      try await LabCluster.with(LabCluster.Options(program: released)) { lab in
        func old(_ words: String) throws -> String {
          try LabFiles.run(
            "sh", "-c",
            "'\(released)' \(words) --cluster \(lab.clusterFile) > \(place)/out 2>&1; echo \"exit $?\" >> \(place)/out")
          return LabFiles.text(of: place + "/out")
        }
        func requests(_ digit: String) -> [String] {
          let id = String(repeating: digit, count: 32)
          return [
            "encounter open --service wales/7A1AU --request-id \(id)",
            "kv put k\(digit) v --keyspace system --request-id \(id)",
          ]
        }
        for words in requests("1") { #expect(try old(words).hasSuffix("exit 0\n")) }
        let (wales, system) = (
          try await lab.client.keyspace("wales").get("?"), try await lab.client.keyspace("system").get("?")
        )
        let points = "wales:\(wales.revision),system:\(system.revision)"
        for words in requests("2") { #expect(try old(words).hasSuffix("exit 0\n")) }
        #expect(try await lab.stop("wales-1") == 0)
        let table = backups.map { "\($0.key.dropFirst("backup.".count)) = \($0.value)\n" }.joined()
        try LabFiles.write(
          LabFiles.text(of: lab.settings("wales-1")) + "[backup]\n" + table, to: lab.settings("wales-1"))
        lab.setProgram(nil)
        try lab.start("wales-1")
        try await lab.untilCaughtUp()
        try await lab.does("backup", "create")
        try await lab.does(
          "restore", place + "/backups", "--key", place + "/backup.key", "--into", place + "/r", "--at", points)
        try await lab.refound(on: place + "/r", holders: 5).close()
        for words in requests("1") + ["encounters check"] { #expect(try old(words).hasSuffix("exit 0\n"), "\(words)") }
        for words in requests("2") {
          let answer = try old(words)
          #expect(answer.contains("restore") && !answer.hasSuffix("exit 0\n"), "\(answer)")
        }
        #expect(try old("kv get k2 --keyspace system").hasSuffix("exit 1\n"))
      }
    }

    @Test(
      "Its data moves to seven machines by the manual")
    func moved() async throws {
      try await Machines.with { machines in
        try await machines.shell(
          """
          key=$(openssl rand -hex 31)
          printf '{"england": "%s", "scotland": "%s", "wales": "%s", "northern-ireland": "%s", "demographics": "%s"}' \\
            ${key}0{1..5} > index-keys.json
          export QUARTET_INDEX_KEYS=$PWD/index-keys.json
          '\(released)' dev --topology '\(Lab.package)/cluster/seven-nodes.topology' --data old --encounters 0 > dev.log 2>&1 &
          until grep -q 'Serving after' dev.log; do kill -0 $! || { cat dev.log; exit 1; }; sleep 0.2; done
          for service in {england/X26,scotland/SN924,wales/7A1AU,northern-ireland/ZT001}{,,}; do
            '\(released)' encounter open --cluster old/cluster.json --service $service
          done
          '\(released)' fhir export --cluster old/cluster.json --out before.ndjson
          kill $!
          wait
          """)
        for name in machines.names { try await machines.manual("Move a cluster from one machine", node: name) }
        try await machines.shell("jq '.data = [\"clear\"]' index-keys.json > keys && cat keys > index-keys.json")
        try await machines.manual("Move a cluster from one machine", block: 1)
        try await machines.untilStatus()
        try await machines.shell(
          "quartet cluster verify && quartet fhir export --index-keys index-keys.json --out after.ndjson")
        let (before, after) = (machines.directory + "/before.ndjson", machines.directory + "/after.ndjson")
        let exports = try [before, after].map { path in
          try Set(
            LabFiles.text(of: path).split(separator: "\n").map { try JSONValue(parsing: String($0)).withoutExportMeta })
        }
        #expect(exports[0].count >= 12 && exports[0] == exports[1])
      }
    }
  }
}
