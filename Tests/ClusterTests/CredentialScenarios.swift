import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetTestSupport
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Nothing expires unseen", .serialized)
  struct Credentials {
    private static let metric: String = "quartet_caller_certificate_expiry_timestamp_seconds"
    private static var due: Validity { Validity(fromDay: -80, days: 10) }

    // The steps share a cluster, because its start takes longer than they do.
    @Test("Callers' certificates warn until they are renewed or revoked, and a server takes up or names what changed")
    func year() async throws {
      try await LabCluster.with(LabCluster.Options(usesTLS: true)) { lab in
        let pki = try #require(lab.certificates)
        try await lab.untilCaughtUp()
        try await lab.does(
          "grant", "health/person/operator", "administrator", "health/person/deputy", "administrator", "a/service/",
          "serve", "b/service/", "call-handling")
        try await openConnection(lab, pki)
        try await overHTTP(lab, pki)
        try await issuers(lab, pki)
        try await expiredServer(lab, pki)

        let keys = "\(lab.directory)/keys.json"
        try write(data: ["clear"], to: keys)
        let (own, web) = (try pki.issue("a", "service/serve"), try pki.issue("a", "node/wales/web"))
        let check = ["serve", "--check", "--tls-certificate", own.certificate, "--http-certificate", web.certificate]
        #expect(try await lab.quartet(words: check + ["--http-key", web.key]).code == 0)
        #expect(try await lab.quartet(words: check + ["--http-key", own.key]).code == 65)
        let server = try await LabServer(
          lab,
          ["--tls-certificate", own.certificate, "--index-keys", keys]
            + ["--http-certificate", web.certificate, "--http-key", web.key])
        defer { server.process.destroy() }
        let desk = try await callerOfServer(server, pki)
        try await changedKeys(lab, server, keys, desk)
        try await missingNode(lab)
        try await otherCluster(lab, server, desk)
      }
    }

    private func credentials(_ lab: LabCluster, _ name: String) async throws -> [JSONValue] {
      let json = try JSONValue(parsing: Array(try await lab.does("cluster", "credentials", "--json").utf8))
      return (json["credentials"]?.array ?? []).filter { $0["name"]?.string == name }
    }

    private func sample(_ name: String, _ files: TLSFiles) throws -> String {
      let expiry = try Certificate.all(in: files.certificate)[0].validity.until
      return "\(Self.metric){caller=\"\(name)\"} \(expiry.milliseconds / 1_000)\n"
    }

    private func untilAnswer(of address: String, _ path: String, as files: TLSFiles, has text: String) async throws {
      _ = try await eventually("\(path) has '\(text)'", every: .milliseconds(200)) {
        try await RawConnection.http(address, path, as: files).text.contains(text) ? true : nil
      }
    }

    private func untilLog(of server: LabServer, has text: String) async throws {
      _ = try await eventually("the server logs '\(text)'") {
        LabFiles.text(of: server.log).contains(text) ? true : nil
      }
    }

    private func openConnection(_ lab: LabCluster, _ pki: LabCertificates) async throws {
      let (name, old) = ("b/service/booking", try pki.issue("b", "service/booking", Self.due))
      let client = try QuartetClient(clusterFile: lab.clusterFile, options: .init(tls: old))
      defer { client.close() }
      for node in lab.nodes { _ = try await client.status(at: node.client) }
      #expect(try await lab.does("cluster", "status").contains("the certificate of \(name) expires in 9 days"))
      #expect(try await credentials(lab, name).map { $0["state"] } == ["due"])
      try await untilAnswer(of: lab.nodes[0].http, "/metrics", as: pki.person, has: try sample(name, old))
      try await lab.refuses("cluster", "credentials", "--tls-certificate", old.certificate, saying: "may not")

      let renewed = try sample(name, try pki.issue("b", "service/booking"))
      for node in lab.nodes { try await untilAnswer(of: node.http, "/metrics", as: pki.person, has: renewed) }
      #expect(try await !lab.does("cluster", "status").contains("expires in"))
      for name in [name, "b/authority", "root", "a/node/england-1", "health/person/operator"] {
        #expect(try await credentials(lab, name).map { $0["state"] } == ["valid"], "\(name)")
      }
    }

    private func overHTTP(_ lab: LabCluster, _ pki: LabCertificates) async throws {
      let (name, files) = ("c/person/leaver", try pki.issue("c", "person/leaver", Self.due))
      try await untilAnswer(of: lab.nodes[1].http, "/metrics", as: files, has: try sample(name, files))
      #expect(try await lab.does("cluster", "status").contains("the certificate of \(name) expires"))
      try await lab.does("cert", "revoke", name, "--reason", "has left")
      #expect(try await !lab.does("cluster", "status").contains(name))
      #expect(try await credentials(lab, name).map { $0["state"] } == ["revoked"])
      #expect(try await !RawConnection.http(lab.nodes[1].http, "/metrics", as: pki.person).text.contains(name))
    }

    private func issuers(_ lab: LabCluster, _ pki: LabCertificates) async throws {
      let deputy = try pki.issue("health", "person/deputy", Self.due).certificate
      #expect(try await lab.does("cluster", "status", "--tls-certificate", deputy).contains("you will be locked out"))
      try await lab.does(
        "token", "create", "web", "--role", "booking", "--supplier", "health", "--expires", "1h", "--tls-certificate",
        deputy)
      #expect(try await !lab.does("cluster", "status").contains("token/web"), "it is short-lived, and young")
      #expect(try await lab.does("token", "list").contains("health/person/deputy"))
      try await lab.does("token", "renew", "web", "--overlap", "10m")
      let secrets = try await credentials(lab, "health/token/web")
      #expect(secrets.map { $0["state"] } == ["replaced", "valid"])
      #expect(secrets.map { $0["issuer"] } == ["health/person/deputy", "health/person/operator"])
    }

    private func expiredServer(_ lab: LabCluster, _ pki: LabCertificates) async throws {
      let own = try pki.issue("a", "service/late", Validity(fromDay: -91, days: -1))
      let server = try await LabServer(lab, ["--tls-certificate", own.certificate])
      defer { server.process.destroy() }
      let caller = FHIRCaller(address: server.address)
      _ = try await eventually("the server has tried the nodes") {
        try await caller.send("GET", "/readyz").text.contains("cannot read the access rules: no connection")
          ? true : nil
      }
      for path in ["/readyz", "Task/1"] {
        let answer = try await caller.send("GET", path)
        #expect(answer.status == 503 && answer.text.contains("expired at") && !answer.text.contains("quartet grant"))
      }

      let web = try pki.issue("a", "node/wales/late-web")
      let overHTTPS = try await LabServer(
        lab, ["--tls-certificate", own.certificate, "--http-certificate", web.certificate, "--http-key", web.key])
      defer { overHTTPS.process.destroy() }
      try await untilAnswer(of: overHTTPS.address, "/metrics", as: pki.person, has: "quartet_serve_ready 0")
      #expect(try await !RawConnection.http(overHTTPS.address, "/metrics", as: pki.person).text.contains("certificate"))
    }

    /// Checks that a FHIR server reports a caller's expiring certificate and its renewal. Returns the caller's TLS
    /// files.
    private func callerOfServer(_ server: LabServer, _ pki: LabCertificates) async throws -> TLSFiles {
      let (name, old) = ("b/service/desk", try pki.issue("b", "service/desk", Self.due))
      try await untilAnswer(of: server.address, "/metrics", as: old, has: try sample(name, old))
      try await untilLog(of: server, has: "the certificate of \(name) expires in 9 days")
      let renewed = try pki.issue("b", "service/desk")
      try await untilAnswer(of: server.address, "/metrics", as: renewed, has: try sample(name, renewed))
      return renewed
    }

    /// Writes a key file. Each data key is given as one hex digit, which is repeated to make the key.
    private func write(data: [String], to path: String) throws {
      func key(_ digit: String) -> JSONValue { .string(digit == "clear" ? digit : String(repeating: digit, count: 64)) }
      let names = Nation.allCases.map(\.description) + ["demographics"]
      let members = zip(names, "12345").map { JSONMember($0, key(String($1))) }
      try LabFiles.write(JSONValue.object(members + [JSONMember("data", .array(data.map(key)))]).serialized(), to: path)
    }

    private func changedKeys(_ lab: LabCluster, _ server: LabServer, _ keys: String, _ desk: TLSFiles) async throws {
      func expectReady() async throws {
        let answer = try await RawConnection.http(server.address, "/readyz", as: desk).text
        #expect(answer.hasPrefix("HTTP/1.1 200") && !answer.contains("operations fail"), "\(answer)")
      }
      try write(data: ["clear", "a"], to: keys)
      try await untilLog(of: server, has: "reloaded the key file")
      try await lab.does("encounters", "encrypt", "--index-keys", keys)
      try await expectReady()
      try write(data: ["b"], to: keys)
      try await untilLog(of: server, has: "lacks the data key")
      try write(data: ["x"], to: keys)
      try await untilLog(of: server, has: "entry 1 of 'data'")
      try await expectReady()
    }

    private func missingNode(_ lab: LabCluster) async throws {
      try await lab.kill("northern-ireland-1")
      try await lab.untilWriting()
      let result = try await lab.quartet("cluster", "credentials")
      #expect(result.code == 4 && result.errors.contains("northern-ireland-1 has seen are not listed"))
      #expect(result.text.contains("/node/northern-ireland-1") && result.text.contains("england-1 since"))
    }

    /// Bootstraps a new cluster at the same addresses, which is how a restore looks to a running FHIR server.
    private func otherCluster(_ lab: LabCluster, _ server: LabServer, _ desk: TLSFiles) async throws {
      try await lab.kill(lab.nodes.map(\.name).filter(lab.isRunning))
      for node in lab.nodes { try LabFiles.remove(lab.data(node.name)) }
      try lab.startAll()
      _ = try await eventually("verify refuses blank nodes") {
        let result = try await lab.quartet("cluster", "verify")
        return result.code == 4 && result.errors.contains("nothing was verified") ? true : nil
      }
      _ = try await ClusterFounder(nodes: lab.nodes.map(\.mapNode), timeout: .seconds(5), tls: lab.certificates?.person)
        .foundWhenListening()
      try await untilLog(of: server, has: "this server needs a restart")
      for path in ["/readyz", "/fhir/R4/Task/1"] {
        let request = "GET \(path) HTTP/1.1\r\nhost: \(server.address)\r\nconnection: close\r\n\r\n"
        let answer = try await RawConnection(to: server.address, as: desk, sending: Array(request.utf8)).end().text
        #expect(answer.hasPrefix("HTTP/1.1 503") && answer.contains("the cluster id has changed"), "\(answer)")
      }
    }
  }
}
