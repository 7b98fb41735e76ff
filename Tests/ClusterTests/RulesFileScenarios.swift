import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetRaft
import QuartetReplica
import QuartetStorage
import QuartetTestSupport
import Testing

@testable import QuartetServerSupport

extension LabCluster {
  /// Changes the cluster and not the rules file, as a modified node or another administrator's machine would.
  @discardableResult
  fileprivate func forge(_ words: String...) async throws -> String {
    try LabFiles.write(LabFiles.bytes(of: clusterFile), to: directory + "/other.json")
    let other = ["--cluster", directory + "/other.json"]
    _ = try await quartet(words: ["rules", "export", "--yes"] + other)
    let result = try await quartet(words: words + other)
    guard result.code == 0 else { throw LabFailure("\(words): \(result.errors)") }
    return String(result.text.dropLast())
  }

  fileprivate func differences() async throws -> [String] {
    let plan = try JSONValue(parsing: try await does("rules", "export", "--plan", "--json"))
    return ["added", "removed"].flatMap { name in (plan[name]?.array ?? []).map { "\(name) \($0.string ?? "")" } }
  }

  /// Appends what a false leader could send to a stopped node's log of `system`, in an invented era. That is
  /// a foreign configuration, the rows, and an entry that nobody can apply.
  fileprivate func forgeLog(of name: String, _ rows: [Operation]) throws {
    var random = SystemRandomNumberGenerator()
    let (record, store) = try SQLiteNodeStore.open(
      directory: data(name), files: PosixFiles(), random: &random, options: .init(reserveBytes: 0))
    defer { store.close() }
    let founded = try #require(record.genesis?.groups.first { $0.keyspace == "system" })
    let group = try #require(record.groups.first { $0.group == founded.group })
    let stranger = Member(
      replica: ReplicaID(99), node: try #require(NodeID("stranger")), store: .random(), role: .voter, nation: .wales,
      supplier: "B")
    let command = Command(envelope: Envelope(), body: .transaction(Transaction(success: rows)))
    var (mark, entries) = (group.last, [Entry]())
    let payloads = [Configuration(members: [stranger]).bytes, command.bytes, [0xFF]]
    for (place, payload) in payloads.enumerated() {
      let header = EntryHeader(
        epoch: 1, group: group.group, term: Term(era: 900), index: mark.index + 1,
        kind: place == 0 ? .configuration : .command, logTime: mark.logTime, wallTime: Clock.wall(),
        previousHash: mark.hash, featureLevel: 2)
      entries.append(Entry(header: header, payload: payload))
      mark = entries[place].mark
    }
    let persist = Persist(
      mark: WriteMark(1), hardState: HardState(term: mark.term, votedFor: nil, suspended: false), truncateFrom: nil,
      entries: entries)
    try store.log.perform([.write([GroupWrite(group: group.group, persist: persist)])])
  }
}

extension ClusterScenarios {
  @Suite("The rules file", .serialized)
  struct RulesFile {
    @Test("Commands write only their own change to it, and a server follows it")
    func commands() async throws {
      try await LabCluster.with(LabCluster.Options(usesTLS: true).onThreeNodes) { lab in
        let pki = try #require(lab.certificates)
        try await lab.does("grant", "health/person/operator", "administrator", "a/service/fhir", "serve")
        for name in ["kept", "lost"] {
          try await lab.does("token", "create", name, "--role", "booking", "--supplier", "health")
        }
        let options = [
          "--tls-certificate", try pki.issue("a", "service/fhir").certificate, "--index-keys", "development",
        ]

        // Without the master rules, access is only ever removed, and no server starts.
        try LabFiles.remove(lab.rulesFile)
        try await lab.refuses("token", "renew", "kept", "--overlap", "0s", saying: "master rules are not at")
        try await lab.refuses("grant", "b/", "records", saying: "master rules are not at")
        try await lab.does("token", "revoke", "lost")
        #expect(try await lab.quartet(words: ["serve"] + options).errors.contains("needs the rules file"))
        try await lab.refuses("rules", "export", saying: "approve with --approve")
        try await lab.does("rules", "export", "--yes")

        try await keepsUp(lab, certificate: try pki.issue("b", "service/booking").certificate)
        try await ignoresForgeries(lab)
        try await serves(lab, options)
      }
    }

    private func keepsUp(_ lab: LabCluster, certificate: String) async throws {
      let commands = [
        "role set rota write:wales:rota/", "grant b/service/ rota b/service/booking booking",
        "token create web --role rota --supplier health", "grant health/token/web booking --serve", "token renew web",
        "role set rota read:wales:rota/", "cert revoke \(certificate) --reason lost",
        "cert revoke \(certificate) --undo", "cert revoke b/service/booking --reason left",
        "cert revoke b/service/booking --accept \(certificate)", "cert revoke b/service/booking --undo",
        "oidc revoke https://id.example.org#Ann --reason left", "token revoke web", "grant b/service/ rota --undo",
        "role delete rota",
      ]
      for command in commands {
        let result = try await lab.quartet(words: command.split(separator: " ").map(String.init))
        #expect(result.errors.contains("Next, run 'quartet-deploy rules'"), "\(command): \(result.errors)")
        let isNewHolder = command.hasPrefix("token create") || command.hasSuffix("booking booking")
        #expect(result.errors.contains("is locked out") == isNewHolder, "\(command): \(result.errors)")
        #expect(try await lab.differences() == [], "\(command)")
      }
    }

    private func ignoresForgeries(_ lab: LabCluster) async throws {
      for name in ["desk", "leaver"] {
        try await lab.does("token", "create", name, "--role", "booking", "--supplier", "health")
      }
      try await lab.forge("role", "set", "forged", "read:*:")
      try await lab.forge("grant", "b/service/booking", "records", "health/token/desk", "records")
      try await lab.forge("token", "create", "forged", "--role", "records", "--supplier", "health")
      try await lab.forge("token", "revoke", "leaver")

      try await lab.does("grant", "b/service/booking", "dispatch")
      try await lab.refuses("grant", "b/service/booking", "forged", saying: "in the rules file, there is no role")
      try await lab.refuses("token", "renew", "forged", saying: "in the rules file, there is no token")
      let renewal = try await lab.quartet("token", "renew", "desk", "--overlap", "0s", "--json")
      #expect(try JSONValue(parsing: renewal.output)["roles"] == ["booking"] && renewal.errors.contains("locked out"))
      #expect(renewal.errors.contains("has lost the role records"))
      let shown = try await lab.does("rules", "show")
      #expect(shown.contains("dispatch") && !shown.contains("records") && !shown.contains("forged"))
      #expect(try await lab.differences().count == 4)

      // An approval covers only what its plan showed.
      let code = try #require(
        JSONValue(parsing: try await lab.does("rules", "export", "--plan", "--json"))["code"]?.string)
      try await lab.forge("token", "create", "late", "--role", "records", "--supplier", "health")
      try await lab.refuses("rules", "export", "--approve", code, saying: "not that of these differences")
      try await lab.does("token", "revoke", "late")

      // Each removal works whichever side has the rule.
      for name in ["forged", "leaver"] { try await lab.does("token", "revoke", name) }
      try await lab.refuses("token", "revoke", "leaver", saying: "there is no token")
      try await lab.does("role", "delete", "forged")
      try await lab.does("grant", "b/service/booking", "records", "--undo")
      #expect(try await lab.differences() == [])
    }

    private func serves(_ lab: LabCluster, _ options: [String]) async throws {
      let server = try await LabServer(lab, options)
      defer { server.process.destroy() }
      let token = try await lab.forge("token", "create", "night", "--role", "dispatch", "--supplier", "health")
      func awaitAnswer(_ text: String) async throws {
        _ = try await eventually("the server answers '\(text)'") {
          let read = try await FHIRCaller(address: server.address, token: token).send("GET", "Slot/1")
          return read.text.contains(text) ? true : nil
        }
      }
      func untilLogged(_ text: String) async throws {
        _ = try await eventually("the server logs '\(text)'") {
          LabFiles.text(of: server.log).contains(text) ? true : nil
        }
      }
      try await awaitAnswer("quartet-deploy rules")
      try await untilLogged("the cluster allows more than this server's rules file: the token health/token/night")
      let metrics = try await FHIRCaller(address: server.address, token: token).send("GET", "/metrics").text
      #expect(metrics.contains("\nquartet_serve_rules_unapproved 1\n"))
      let plan = try JSONValue(parsing: try await lab.does("rules", "export", "--plan", "--json"))
      try await lab.does("rules", "export", "--approve", try #require(plan["code"]?.string))
      try await awaitAnswer("it has only the role dispatch")

      let good = LabFiles.bytes(of: lab.rulesFile)
      try LabFiles.write(Array(good.prefix(100)), to: lab.rulesFile)
      try await untilLogged("the previous rules stay in use")
      try await awaitAnswer("it has only the role dispatch")
      #expect(try await lab.quartet(words: ["serve"] + options).code == 65)
      #expect(try await lab.quartet("token", "create", "more", "--role", "dispatch", "--supplier", "health").code == 65)
      #expect(try await lab.quartet("token", "revoke", "desk").code == 75, "a broken file delays no revocation")
      try LabFiles.write(good, to: lab.rulesFile)

      try await lab.kill("scotland-1", "wales-1")
      #expect(try await lab.quartet("token", "revoke", "night", "--timeout", "500ms").code == 75)
      try await awaitAnswer("rules file")
      #expect(try await lab.quartet("grant", "b/", "records", "--timeout", "500ms").code == 4)
      #expect(try await !lab.does("rules", "show").contains("records"))

      // No export undoes a revocation that the cluster has missed.
      for name in ["scotland-1", "wales-1"] { try lab.start(name) }
      try await lab.untilCaughtUp()
      try await lab.forge("token", "create", "deputy", "--role", "dispatch", "--supplier", "health")
      try await lab.refuses("rules", "export", "--yes", saying: "repeat the command that removed it")
      try await lab.does("token", "revoke", "night")
      try await lab.does("rules", "export", "--yes")
    }

    @Test("One restore undoes an invented era, a foreign configuration and forged isolations")
    func restoreAfterForgery() async throws {
      let place = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(place) }
      var options = try LabCluster.Options.backingUp(to: place)
      options.usesTLS = true
      try await LabCluster.with(options.onThreeNodes) { lab in
        try await lab.untilCaughtUp()
        try await lab.does("grant", "health/person/operator", "administrator", "a/service/calls", "call-handling")
        try await lab.does("token", "create", "desk", "--role", "dispatch", "--supplier", "A")
        try await lab.does("rules", "export", "--yes")
        let point = try await lab.client.keyspace("system").put("before", "x").revision
        try await lab.forge("token", "create", "forged", "--role", "records", "--supplier", "health")
        try await lab.forge("token", "revoke", "desk")
        try await lab.does("kv", "put", "latest", "kept", "--keyspace", "wales")
        try await lab.does("backup", "create")
        try await lab.kill(lab.nodes.map(\.name))
        let sources = try forgeSources(lab, place)

        let words = ["restore"] + sources + ["--key", place + "/backup.key", "--json"]
        let compromised = words + ["--compromised", "b"]
        #expect(try await lab.quartet(words: words + ["--plan"]).code != 0)
        #expect(try await lab.quartet(words: compromised + ["--plan", "--time", "1s ago"]).code == 64)
        let byPoint = try await lab.quartet(words: compromised + ["--plan", "--at", "system:\(point)"])
        let byFile = try await lab.quartet(
          words: compromised + ["--rules", lab.rulesFile, "--into", place + "/restored"])
        for result in [byPoint, byFile] {
          try #require(result.code == 0, "\(result.errors)")
          let report = try JSONValue(parsing: result.output)
          #expect(report["administrators"] == ["health/person/operator"])
          #expect(report["isolated"]?.array?.map { $0["name"] } == ["B"])
          #expect(report["dropped_tokens"]?.array?.map { $0["name"] } == ["health/token/forged"])
          let unverified = report["unverified_revocations"]?.array?.compactMap(\.string) ?? []
          #expect(unverified.count == 3 && unverified.contains("access for supplier health"), "\(unverified)")
          #expect(report["warnings"]?.array?.count { $0.string?.contains("is left out, because") == true } == 3)
        }
        try await bootstrap(lab, from: place + "/restored")
      }
    }

    /// Returns the sources of all suppliers. Those of B would each spoil a restore.
    private func forgeSources(_ lab: LabCluster, _ place: String) throws -> [String] {
      let isolations = ["A", "health"].map {
        ControlRows.Change.supplier(
          SupplierRow(name: $0, by: "health/person/operator", at: .zero, reason: "", former: []))
      }
      let junk: [Operation] = ["c/goals", "c/role/x", "c/junk"].map { .put(key: $0, value: "{", wantsPrevious: false) }
      let rows = ControlRows().transaction(isolations + [.era(900)]).success + junk
      for name in ["england-1", "wales-1"] { try lab.forgeLog(of: name, rows) }
      try LabFiles.write("not a database", to: lab.data("scotland-1") + "/raft.db")
      try LabFiles.run(
        "sh", "-ec",
        """
        cd \(place); mkdir -p storage/scotland-1/repository; cp -r backups wales-1; cp -r backups shared
        rm -r wales-1/*/*/scotland-1.*; mv shared/* shared/\(Identifier.random().hex)
        """)
      return lab.nodes.map { lab.data($0.name) }
        + ["wales-1", "shared", "storage/scotland-1/repository"].map { place + "/" + $0 }
    }

    private func bootstrap(_ lab: LabCluster, from restored: String) async throws {
      let honest = lab.nodes.filter { $0.supplier != "B" }
      for node in honest {
        try LabFiles.remove(lab.data(node.name))
        try LabFiles.copy(restored, to: lab.data(node.name))
        try lab.start(node.name)
      }
      let person = try #require(lab.certificates).person.certificate
      let addresses = honest.map(\.client).joined(separator: ",")
      try await lab.does("cluster", "init", "--restored", "--nodes", addresses, "--tls-certificate", person)
      #expect(try await lab.does("kv", "get", "latest", "--keyspace", "wales").hasPrefix("kept"))
      #expect(try await lab.differences() == ["removed access for supplier b"])
      #expect(try await lab.quartet("kv", "get", "c/junk", "--keyspace", "system").code == 1)
      try await lab.does("grant", "c/service/calls", "call-handling")
    }
  }
}
