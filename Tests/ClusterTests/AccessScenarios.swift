import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetTestSupport
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("A stolen key, and a supplier that is shut out", .serialized)
  struct Access {
    private static let secret: Key = "r/MedicationRequest/9434765919"

    // The steps share a cluster, because its start takes longer than they do.
    @Test("Roles limit it, audit names it, and its supplier is drilled, isolated while it hangs, and readmitted")
    func stolenKey() async throws {
      try await LabCluster.with(LabCluster.Options(usesTLS: true)) { lab in
        let pki = try #require(lab.certificates)
        try await lab.untilCaughtUp()
        let files = try pki.issue("b", "service/booking")
        let booking = try QuartetClient(clusterFile: lab.clusterFile, options: .init(tls: files))
        defer { booking.close() }
        try await firstGrants(lab, booking.keyspace("wales"))
        try await refusals(lab, booking.keyspace("wales"))
        try await withoutRole(lab, pki, booking: files)
        let token = try await overHTTP(lab, files)
        try await renewal(lab)
        try await leaver(lab)
        try await writers(lab, booking.keyspace("wales"))
        try await takenBack(lab, booking.keyspace("wales"))
        try await revokedByName(lab, pki)
        try await drill(lab)
        try await isolation(lab, booking.keyspace("wales"), token)
        try await refusalByClients(lab, pki)
        try await renewalPlan(lab, pki)
        try await readmission(lab, pki, token)
      }
    }

    private func expectRefusal(at place: SourceLocation = #_sourceLocation, _ call: () async throws -> Any) async {
      let error = await #expect(throws: QuartetError.self, sourceLocation: place) { _ = try await call() }
      let message = error?.message ?? ""
      #expect(error?.code == .unauthorised && message.contains("b/service/booking may not"), sourceLocation: place)
      #expect(!message.contains("9434765919"), sourceLocation: place)
    }

    private func firstGrants(_ lab: LabCluster, _ stolen: Keyspace) async throws {
      await expectRefusal { try await stolen.put("before/grants", "x") }
      try await lab.does("role", "set", "rota", "write:wales:rota/")
      #expect(try await lab.does("cluster", "status").contains("no roles are granted"))
      try await lab.refuses("grant", "b/service/booking", "booking", saying: "the first grant must")
      try await lab.does("grant", "health/person/operator", "administrator", "B/Service/Booking", "booking")
      try await lab.does("grant", "b/service/booking", "rota")
      try await lab.refuses("grant", "health/person/operator", "administrator", "--undo", saying: "lock you out")
      try await lab.refuses("kv", "delete", "c/grant/", "--prefix", "--keyspace", "system", saying: "lock you out")
      #expect(try await !lab.does("cluster", "status").contains("no roles are granted"))
    }

    private func refusals(_ lab: LabCluster, _ stolen: Keyspace) async throws {
      let request = Identifier.random()
      let wales = lab.client.keyspace("wales")
      try await wales.put(Self.secret, "first", options: .forging)
      let named = WriteOptions(request: request, includingReserved: true)
      let revision = try await wales.put(Self.secret, "second", wantsPrevious: true, options: named).revision
      for node in lab.nodes.map(\.name) {
        let (there, stale) = (ReadOptions(node: node), stolen.stale(maxAge: .seconds(60), notBefore: revision))
        await expectRefusal { try await stolen.get(Self.secret, options: there) }
        await expectRefusal { try await stale.get(Self.secret, options: there) }
        await expectRefusal { try await stolen.history(Self.secret, options: there) }
        await expectRefusal { try await stolen.outcome(of: request, options: there) }
        #expect(lab.log(node).contains("refused a request: b/service/booking may not read"))
        #expect(!lab.log(node).contains("9434765919"))
      }
      await expectRefusal { try await stolen.put(Self.secret, "x", options: .forging) }
      await expectRefusal { try await stolen.delete(KeyRange(prefix: "r/Slot/"), options: .forging) }
      await expectRefusal { try await stolen.compact(revision) }
      await expectRefusal { try await stolen.put("meta/index-keys", "x", options: .forging) }
    }

    private func withoutRole(_ lab: LabCluster, _ pki: LabCertificates, booking: TLSFiles) async throws {
      let stranger = try pki.issue("c", "service/stranger")
      let status = try await lab.quartet("cluster", "status", "--tls-certificate", stranger.certificate)
      #expect(status.code != 0 && status.text.contains("No node reports its status"), "\(status.text)")
      try await lab.does("cluster", "status", "--tls-certificate", booking.certificate)

      let http = lab.node("england-2").http
      for (files, code) in [(stranger, 403), (booking, 200)] {
        #expect(try await RawConnection.http(http, "/keyspaces", as: files).text.hasPrefix("HTTP/1.1 \(code)"))
        let own = try await RawConnection.http(http, "/keyspaces/wales/v3/maintenance/status", body: "{}", as: files)
        #expect(own.text.hasPrefix("HTTP/1.1 \(code)"))
      }
      for path in ["/livez", "/metrics"] {
        #expect(try await RawConnection.http(http, path, as: stranger).text.hasPrefix("HTTP/1.1 200"))
      }
    }

    private func put(_ key: String, _ lab: LabCluster, as files: TLSFiles, token: String? = nil) async throws -> String
    {
      try await RawConnection.http(
        lab.node("england-2").http, "/keyspaces/wales/v3/kv/put",
        body: #"{"key":"\#(Base64.encode(Array(key.utf8)))"}"#,
        header: "x-including-reserved: true\r\n"
          + (token.map { "authorization: Bearer \($0)" } ?? "x-actor: somebody else"), as: files
      ).text
    }

    private func renewal(_ lab: LabCluster) async throws {
      let person = try #require(lab.certificates).person
      func working(_ secrets: String...) async throws -> [Bool] {
        var results: [Bool] = []
        for secret in secrets {
          let answer = try await put("rota/renewed", lab, as: person, token: String(secret.dropLast()))
          results.append(answer.hasPrefix("HTTP/1.1 200"))
        }
        return results
      }
      #expect(try await lab.does("cluster", "status").contains("/token/old expired at"))
      try await lab.does("token", "renew", "old")
      #expect(try await !lab.does("cluster", "status").contains("token/old"))
      try await lab.does("token", "revoke", "old")
      let first = try await lab.does(
        "token", "create", "due", "--role", "rota", "--supplier", "health", "--expires", "1h")
      let second = try await lab.does("token", "renew", "due")
      #expect(try await working(first, second) == [true, true])
      let name = "\(try #require(try await lab.does("token", "list").firstMatch(of: /\S+\/token\/due/)).output)"
      #expect(try await lab.quartet("grant", name, "rota", "--undo").errors.contains("at least one role"))
      try await lab.does("grant", name, "dispatch")
      try await lab.does("grant", name, "rota", "--undo")
      #expect(try await working(first, second) == [false, false])
      try await lab.does("grant", name, "rota")
      #expect(try await working(first, second) == [true, true])
      let third = try await lab.does("token", "renew", "due", "--overlap", "0s")
      let fourth = try await lab.does("token", "renew", "due")
      #expect(try await working(first, second, third, fourth) == [false, false, true, true])
      try await lab.does("token", "revoke", "due")
      #expect(try await working(third, fourth) == [false, false])
    }

    private func leaver(_ lab: LabCluster) async throws {
      let granted = try await lab.quartet("grant", "c/person/leaver", "dispatch", "--serve")
      #expect(granted.code == 0 && granted.errors.contains("no node has seen c/person/leaver"))
      let advice = "quartet grant c/person/leaver serve.dispatch --undo"
      #expect(try await lab.does("grant", "c/person/leaver", "dispatch", "--undo").contains(advice))
      #expect(try await !lab.does("grant", "c/person/leaver", "serve.dispatch", "--undo").contains("remains"))
      #expect(try await lab.quartet("grant", "c/person/levaer", "dispatch", "--undo").errors.contains("spelling"))
      #expect(
        try await lab.quartet("cert", "revoke", "c/person/levaer", "--reason", "left").errors.contains("spelling"))

      let mistyped = try await lab.quartet("token", "create", "slip", "--role", "booking", "--supplier", "bb")
      #expect(mistyped.errors.contains("no other record of the supplier 'bb'"))
      try await lab.does("token", "revoke", "slip")

      let pki = try #require(lab.certificates)
      let deputy = try pki.issue("health", "person/deputy")
      try await lab.does("grant", "health/person/deputy", "administrator")
      for name in ["deputy", "desk"] {
        try await lab.does(
          "token", "create", name, "--role", "booking", "--supplier", "health", "--tls-certificate", deputy.certificate)
      }
      #expect(try await lab.quartet("token", "revoke", "deputy").errors.contains("cert revoke health/person/deputy"))
      try await lab.does("token", "create", "deputy", "--role", "booking", "--supplier", "health")
      try await lab.does("grant", "health/person/deputy", "administrator", "--undo")
      let told = try await lab.quartet("cert", "revoke", "health/person/deputy", "--reason", "left").errors
      #expect(told.contains("token revoke health/token/deputy") && told.contains("token renew health/token/desk"))
      #expect(!told.contains("spelling") && !told.contains("token renew health/token/deputy"), "\(told)")
      for name in ["deputy", "desk"] { try await lab.does("token", "revoke", name) }
    }

    /// Returns a token of supplier B.
    private func overHTTP(_ lab: LabCluster, _ files: TLSFiles) async throws -> String {
      func create(_ name: String, _ life: String) async throws -> String {
        String(
          try await lab.does("token", "create", name, "--role", "booking,rota", "--supplier", "B", "--expires", life)
            .dropLast())
      }
      let (token, expired, revoked) = (
        try await create("web", "1d"), try await create("old", "1ms"), try await create("x", "1d")
      )
      try await lab.does("token", "revoke", "x")
      let person = try #require(lab.certificates).person
      for (holder, token) in [(files, nil), (person, token)] {
        #expect(try await put("rota/1", lab, as: holder, token: token).hasPrefix("HTTP/1.1 200"))
        let clinical = try await put("r/Slot/1", lab, as: holder, token: token)
        #expect(clinical.hasPrefix("HTTP/1.1 \(token == nil ? 200 : 403)"))
        for key in ["r/Patient/1", "meta/index-keys"] {
          #expect(try await put(key, lab, as: holder, token: token).hasPrefix("HTTP/1.1 403"))
        }
      }
      for bad in [expired, revoked] {
        #expect(try await put("r/Slot/1", lab, as: person, token: bad).hasPrefix("HTTP/1.1 401"))
      }
      let page = try await RawConnection.http(lab.node("england-2").http, "/metrics", as: files).text
      #expect(page.contains("\nquartet_requests_refused_total ") && !page.contains("quartet_requests_refused_total 0"))
      return token
    }

    private func writers(_ lab: LabCluster, _ stolen: Keyspace) async throws {
      let claim = Actor(principal: "health/person/operator", isAuthenticated: true)
      let revision = try await stolen.put("rota/1", "x", options: WriteOptions(actor: claim)).revision
      let stamps = try await stolen.history("rota/1").value.items.compactMap(\.stamp)
      let gateway = " via a/node/england-2"
      #expect(
        stamps.map(\.writer.description) == [
          "b/service/booking", "b/token/web" + gateway, "b/service/booking" + gateway,
        ])
      #expect(stamps.allSatisfy { abs($0.time.milliseconds - Clock.wall().milliseconds) < 300_000 })
      #expect(try await lab.does("kv", "history", "rota/1", "--keyspace", "wales").contains("b/token/web" + gateway))
      func audit(_ who: String, since: String = "1h") async throws -> [String] {
        let lines = try await lab.quartet("audit", "--by", who, "--since", since).text.split(separator: "\n")
        return lines.map { String($0.split(separator: "  ")[3]) }
      }
      #expect(try await audit("B") == ["put rota/1", "put r/Slot/1", "put rota/1", "put rota/1"])
      #expect(try await audit("b/token/web") == ["put rota/1"])
      #expect(try await audit("B", since: "1/1/2090") == [])
      try await lab.client.keyspace("wales").compact(revision)
      let own = try await audit("health/person/operator")
      #expect(own.contains("compact through \(revision)") && own.contains("put c/grant/b/service/booking"))
      #expect(try await lab.quartet("audit", "--by", "B").errors.contains("wales is compacted"))
    }

    private func takenBack(_ lab: LabCluster, _ stolen: Keyspace) async throws {
      try await lab.kill("england-1")
      try await lab.untilServing()
      try await lab.client.keyspace("system").delete("c/grant/b/service/booking")
      let begun = Clock.now()
      func untilRefused(at node: String) async throws {
        _ = try await eventually("\(node) refuses") { () -> Bool? in
          do throws(QuartetError) {
            _ = try await stolen.stale(maxAge: .seconds(600)).get("r/Slot/1", options: ReadOptions(node: node))
            #expect(node != "england-1", "a node that was down served by its old grants")
            return nil
          } catch { return error.code == .unauthorised ? true : nil }
        }
      }
      for node in lab.nodes.dropFirst() { try await untilRefused(at: node.name) }
      Lab.report("from taking a grant back until all open connections are refused", [Clock.now() - begun])
      try lab.start("england-1")
      try await untilRefused(at: "england-1")
      try await lab.untilCaughtUp()
      try await lab.does("grant", "b/service/", "booking")
      try await stolen.put("r/Slot/2", "x", options: .forging)
    }

    private func revokedByName(_ lab: LabCluster, _ pki: LabCertificates) async throws {
      let (old, new) = (try pki.issue("a", "service/lost"), try pki.issue("a", "service/lost", file: "found"))
      func isAccepted(_ files: TLSFiles) async throws -> Bool {
        try await lab.quartet("cert", "check", lab.nodes[0].client, "--tls-certificate", files.certificate).code == 0
      }
      try await lab.does("cert", "revoke", "a/service/lost", "--reason", "stolen")
      #expect(try await [isAccepted(old), isAccepted(new)] == [false, false])
      try await lab.does("cert", "revoke", "a/service/lost", "--accept", new.certificate)
      #expect(try await [isAccepted(old), isAccepted(new)] == [false, true])
      try await lab.refuses("cert", "revoke", "health/person/operator", "--reason", "x", saying: "lock you out")
    }

    /// Checks the certificate renewal plan. Earlier steps have revoked `a/service/lost` and isolated supplier B.
    private func renewalPlan(_ lab: LabCluster, _ pki: LabCertificates) async throws {
      for (supplier, name) in [("a", "due"), ("a", "lost"), ("b", "booking")] {
        let folder = "\(pki.directory)/renewal/\(supplier)"
        try LabFiles.run("mkdir", "-p", "\(folder)/\(name)")
        try LabFiles.run("cp", pki.files(supplier).certificate, "\(folder)/authority.pem")
        let due = Validity(fromDay: -56, days: 35)
        try pki.issue(supplier, "service/\(name)", due, file: "renewal/\(supplier)/\(name)/service")
      }
      let plan = try await lab.does(
        "cert", "renew", "\(pki.directory)/renewal/a", "\(pki.directory)/renewal/b", "--plan")
      let lines = plan.split(separator: "\n").dropFirst()
      let expected = ["renew until", "skip: it is revoked", "skip: its supplier is isolated", "Would renew 1 of 3"]
      #expect(lines.count == expected.count && zip(lines, expected).allSatisfy { $0.contains($1) }, "\(plan)")
    }

    private func lead(_ keyspace: String, at node: String, _ lab: LabCluster) async throws {
      _ = try await eventually("\(node) leads \(keyspace)") {
        try? await lab.does("cluster", "transfer", keyspace, node)
      }
    }

    private func drill(_ lab: LabCluster) async throws {
      try await lead("system", at: "wales-1", lab)
      _ = try await eventually("B may be lost") {
        try? await lab.does("cluster", "drill", "supplier", "B", "--plan")
      }
      #expect(try await lab.does("cluster", "drill", "supplier", "b", "--for", "1s").contains("Proven"))
      #expect(lab.log("wales-1").contains("no response from a majority"))
      let status = try await lab.does("cluster", "status")
      #expect(status.contains("drill: A never, B 20"), "\(status)")
      try await lab.kill("northern-ireland-1")
      try await lab.untilWriting()
      try await lab.refuses("cluster", "drill", "supplier", "B", saying: "would stop writes")
      try await lab.refuses("cluster", "isolate", "supplier", "B", "--reason", "x", saying: "2 of 5 voters")
      #expect(try Self.refused(lab).isEmpty)
      try lab.start("northern-ireland-1")
      try await lab.untilCaughtUp()
    }

    private static func refused(_ lab: LabCluster) throws -> QuartetClient.RefusedSuppliers {
      try .init(inClusterFile: try JSONValue(parsing: Array(LabFiles.text(of: lab.clusterFile).utf8)))
    }

    /// B's nodes still run, and answer a client that lacks the list.
    private func refusalByClients(_ lab: LabCluster, _ pki: LabCertificates) async throws {
      let listed = try Self.refused(lab)
      let authority = try Certificate.all(in: pki.files("b").certificate)[0].keyHash
      #expect(listed.names == ["b"] && listed.keys.contains(authority))
      let address = lab.node("wales-1").client
      func problem(_ refused: QuartetClient.RefusedSuppliers?) async throws -> String? {
        var options = QuartetClient.Options(tls: pki.person)
        options.refused = refused ?? .init()
        let client =
          try refused == nil
          ? QuartetClient(clusterFile: lab.clusterFile) : QuartetClient(nodes: [address], options: options)
        defer { client.close() }
        do { _ = try await client.identity(at: address) } catch { return error.message }
        return nil
      }
      #expect(try await problem(.init()) == nil)
      for refused in [nil, QuartetClient.RefusedSuppliers(names: ["B"]), .init(keys: [authority])] {
        #expect(try await problem(refused)?.contains("list of refused suppliers") == true)
      }
    }

    private func isolation(_ lab: LabCluster, _ stolen: Keyspace, _ token: String) async throws {
      try await lead("system", at: "wales-1", lab)
      for name in ["scotland-1", "wales-1"] { try lab.pause(name) }
      let begun = Clock.now()
      let done = try await lab.does("cluster", "isolate", "supplier", "B", "--reason", "ransomware")
      Lab.report("isolating a supplier that leads 'system' and hangs", [Clock.now() - begun])
      #expect(done.contains("keep 3 voters (A 2, C 1)") && done.contains("Done in"), "\(done)")
      for name in ["scotland-1", "wales-1"] { try lab.resume(name) }
      let status = try await lab.does("cluster", "status")
      #expect(status.contains("Supplier B is isolated since 20") && status.contains(": ransomware\n"), "\(status)")
      await #expect(throws: QuartetError.self) {
        try await stolen.put("r/Slot/3", "x", options: .init(timeout: .seconds(1), includingReserved: true))
      }
      #expect(
        try await put("r/Slot/3", lab, as: try #require(lab.certificates).person, token: token).hasPrefix(
          "HTTP/1.1 401"))
      #expect(try await lab.client.keyspace("wales").get("r/Slot/3").value == nil)
      try await lab.does("cluster", "isolate", "supplier", "B", "--reason", "once more")
    }

    private func readmission(_ lab: LabCluster, _ old: LabCertificates, _ token: String) async throws {
      let (names, authority) = (["scotland-1", "wales-1"], old.files("b").certificate)
      func refuses(_ reason: String) async throws {
        try await lab.refuses("cluster", "readmit", "supplier", "B", "--authority", authority, saying: reason)
      }
      func restart(isBlank: Bool) async throws {
        try await lab.kill(names)
        for name in names {
          if isBlank { try LabFiles.remove(lab.data(name)) }
          try lab.start(name)
          _ = try await eventually("\(name) answers") { await lab.status(name) }
        }
      }
      try await refuses("from before the isolation")
      var pki = old
      try pki.makeAuthority(of: "b")
      try await refuses("a key or an authority from before")
      for name in names { try pki.issue("b", "node/\(lab.node(name).nation)/\(name)") }
      try await restart(isBlank: false)
      try await refuses("already holds cluster data")
      try await restart(isBlank: true)
      try await lab.refuses("cluster", "add", lab.node("wales-1").client, saying: "readmit")
      func readmit(_ node: String) async throws -> String {
        try await lab.does(
          "cluster", "readmit", "supplier", "B", "--authority", authority, "--nodes", lab.node(node).client)
      }
      let before = try Self.refused(lab)
      #expect(before.names == ["b"])
      #expect(try await readmit("wales-1").contains("its nodes vote, except scotland-1"))
      #expect(try Self.refused(lab) == .init(keys: before.keys))
      #expect(try await readmit("scotland-1").contains("its nodes vote."))
      #expect(
        try await lab.quartet(
          "cert", "check", lab.nodes[0].client, "--tls-certificate", old.files("booking").certificate
        ).code == 1)
      #expect(try await put("r/Slot/3", lab, as: try pki.issue("b", "service/booking")).hasPrefix("HTTP/1.1 200"))
      #expect(try await put("r/Slot/3", lab, as: pki.person, token: token).hasPrefix("HTTP/1.1 401"))
      let there = ReadOptions(node: "wales-1")
      let stamp = try await lab.client.keyspace("wales").history("r/Slot/2", options: there).value.items.first?.stamp
      #expect(stamp?.writer.name == "b/service/booking")
      let status = try JSONValue(parsing: try await lab.quartet("cluster", "status", "--json").output)
      #expect(status["keyspaces"]?[0]?["replicas"]?[0]?["voters"]?.array?.count == 5)
      #expect(status["suppliers"]?[1]?["state"] == "readmitted")
    }
  }
}
