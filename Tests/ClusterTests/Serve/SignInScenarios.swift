import QuartetBase
import QuartetHTTP
import QuartetJSON
import QuartetNetwork
import QuartetSystem
import QuartetTestSupport
import Synchronization
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Signing in with OpenID Connect", .serialized)
  struct SignIns {
    @Test("A session works at another server until its person, its issuer or its server is revoked")
    func endingSessions() async throws {
      try await LabCluster.with(LabCluster.Options(usesTLS: true).onThreeNodes) { lab in
        let provider = try LabProvider(in: lab.directory)
        try provider.install()
        try await lab.does("encounter", "open", "--service", "england/X26")
        let first = try await server(of: "a", lab, provider)
        defer { first.process.destroy() }
        let second = try await server(of: "b", lab, provider)
        defer { second.process.destroy() }
        let (ann, bea) = (try await provider.session("Ann", at: second), try await provider.session("Bea", at: second))
        let (annsToken, cat) = (try provider.token("Ann"), try await provider.session("Cat", at: first))
        for token in [ann, bea, cat, annsToken] { try await awaitStatus(200, of: token, at: first) }

        let caller = FHIRCaller(address: first.address, token: ann)
        #expect(try await caller.send("POST", "/board/session").status == 403, "a session cannot renew itself")
        #expect(try await caller.send("GET", "Slot/1", nil, "x-actor: Eve").status == 403)
        let entries = try await eventually("the session and the refusal are logged") {
          let text = try await lab.does("patient", "accesses", "everybody", "--by", "dr ann", "--json")
          let entries = try JSONValue(parsing: text)["accesses"]?.array
          return text.contains("GET Slot") && text.contains("start of a session") ? entries : nil
        }
        #expect(Set(entries.map { $0["user"] }) == ["\(LabProvider.issuer)#Ann"])
        #expect(Set(entries.map { $0["session"] }).map { $0?.string?.count } == [32])
        let signed = try await lab.does("patient", "accesses", "--by", "B", "--refused", "--since", "1h")
        #expect(signed.contains("GET Slot"), "the server that signed the session is named too")

        let mistyped = try await lab.quartet(words: ["oidc", "revoke", "\(LabProvider.issuer)#ann", "--reason", "left"])
        #expect(mistyped.code == 75)
        #expect(
          try await lab.does("oidc", "revoke", "A <\(LabProvider.issuer)#Ann>", "--reason", "left").contains("Dr Ann"))
        for token in [ann, annsToken] { try await awaitStatus(401, of: token, at: first) }
        #expect(try await lab.does("oidc", "revoked").contains("#Ann"))
        #expect(try await !lab.does("cert", "revoked").contains("#Ann"))

        try await awaitStatus(200, of: bea, at: first)
        try await lab.does("cert", "revoke", "b/service/serve", "--reason", "stolen")
        try await awaitStatus(401, of: bea, at: first)
        try await awaitStatus(200, of: cat, at: first)
        #expect(try await lab.quartet(words: ["oidc", "revoke", LabProvider.issuer, "--reason", "left"]).code == 64)
        try await lab.does("oidc", "revoke", LabProvider.issuer, "--everybody", "--reason", "breach")
        try await awaitStatus(401, of: cat, at: first)
      }
    }

    @Test("Keys and settings change without a restart, and a bad download or file changes nothing")
    func changingFiles() async throws {
      try await LabCluster.with(LabCluster.Options(usesTLS: true).onThreeNodes) { lab in
        let (old, new) = (try LabProvider(in: lab.directory), try LabProvider(in: lab.directory))
        let published = Mutex(HTTPResponse(.ok))
        let web = HTTPServer(address: .loopback(port: 0)) { _, responder in responder.respond(published.withLock { $0 })
        }
        try old.install(keysURL: "http://\(try web.start())/jwks")
        defer { web.stop() }
        func refresh(_ status: HTTPStatus, _ body: [UInt8]) async throws -> Int32 {
          published.withLock { $0 = HTTPResponse(status, body: body) }
          let log = "\(lab.directory)/refresh.log"
          let words = [try #require(Lab.binary), "oidc", "refresh", old.settingsPath]
          return try await LabProcess(words, output: log, errors: log).end()
        }
        let server = try await server(of: "a", lab, old)
        defer { server.process.destroy() }
        let oldToken = try old.token("Ann")
        try await awaitStatus(401, of: oldToken, at: server)
        #expect(try await refresh(.ok, old.keys) == 0)
        try await awaitStatus(200, of: oldToken, at: server)
        let session = try await old.session("Ann", at: server)

        #expect(try await refresh(.serviceUnavailable, new.keys) == 75)
        for body in ["<html>", #"{"keys":[]}"#] { #expect(try await refresh(.ok, Array(body.utf8)) == 75) }
        #expect(try LocalFiles.contents(of: old.keysPath) == old.keys)
        #expect(try await refresh(.ok, new.keys) == 0)
        try await awaitStatus(401, of: oldToken, at: server)

        for path in [old.settingsPath, old.keysPath] { try LocalFiles.replace(path, with: Array("broken".utf8)) }
        _ = try await eventually("the server warns") { LabFiles.text(of: server.log).firstRange(of: "is not a JWKS") }
        for token in [try new.token("Bea"), session] { try await awaitStatus(200, of: token, at: server) }
        let metrics = try await FHIRCaller(address: server.address).send("GET", "/metrics")
        #expect(metrics.text.contains(/quartet_serve_oidc_problems [12]/))
        for name in LabFiles.text(of: Lab.package + "/cluster/alerts.yml").matches(of: /quartet_serve_oidc_\w+/) {
          #expect([" ", "{"].contains { metrics.text.contains("\n\(name.output)\($0)") }, "an alert rule names it")
        }
        try LocalFiles.replace(old.settingsPath, with: Array("# No issuer.".utf8))
        try await awaitStatus(401, of: session, at: server)
      }
    }

    private func server(of supplier: String, _ lab: LabCluster, _ provider: LabProvider) async throws -> LabServer {
      let files = try #require(lab.certificates).issue(supplier, "service/serve", file: "serve-\(supplier)")
      try await lab.does("grant", "health/person/operator", "administrator", "\(supplier)/service/serve", "serve")
      return try await LabServer(lab, ["--oidc", provider.settingsPath, "--tls-certificate", files.certificate])
    }

    private func awaitStatus(_ status: Int, of token: String, at server: LabServer, line: Int = #line) async throws {
      let caller = FHIRCaller(address: server.address, token: token)
      _ = try await eventually("the server answers \(status) at line \(line)") {
        try await caller.send("GET", "/board/queues").status == status ? true : nil
      }
    }
  }
}
