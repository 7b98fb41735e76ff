import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetNetwork
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Nodes that cannot take new clients", .serialized)
  struct NewClients {
    private let nodes = LabCluster.threeNodes

    @Test("During an outage, a leader whose certificate expires hands over, and serve closes an expired caller")
    func expiry() async throws {
      try await LabCluster.with(LabCluster.Options(usesTLS: true, nodes: nodes)) { lab in
        let pki = try #require(lab.certificates)
        _ = try await lab.homeLeader(of: "england")
        try await lab.does("grant", "health/person/operator", "administrator", "a/service/serve", "serve")
        let (own, web) = (try pki.issue("a", "service/serve"), try pki.issue("a", "node/england/web"))
        let server = try await LabServer(
          lab, ["--tls-certificate", own.certificate, "--http-certificate", web.certificate, "--http-key", web.key])
        defer { server.process.destroy() }
        try await lab.kill("wales-1")

        async let closes = closesExpiredCaller(server, pki, output: lab.directory + "/scrape")
        try await expireCertificate(of: lab.node("england-1"), pki)
        #expect(try await closes)
        try await lab.does("kv", "put", "k", "v", "--keyspace", "england")
        _ = try await eventually("the node with a valid certificate leads") {
          await lab.leader(of: "england")?.node == "scotland-1" ? true : nil
        }
        let overOpenConnection = try await lab.client.status(of: "england-1")
        #expect(overOpenConnection.detail.warnings.contains { $0.hasPrefix("cannot take new clients") })
      }
    }

    /// Certificate lifetimes in seconds. A slow machine may need a longer one to use the certificate before it expires.
    private let lifetimes: [Int64] = [4, 16, 64]

    private func validity(lasting seconds: Int64) -> Validity {
      let now = Clock.wall().milliseconds
      return Validity(from: WallTime(milliseconds: now - 60_000), until: WallTime(milliseconds: now + seconds * 1_000))
    }

    /// Gives a node a short-lived certificate, and returns when that has expired in use.
    private func expireCertificate(of node: LabCluster.Node, _ pki: LabCertificates) async throws {
      for seconds in lifetimes {
        let brief = validity(lasting: seconds)
        let files = try pki.issue("a", "node/england/\(node.name)", brief)
        let hash = try Certificate.all(in: files.certificate)[0].keyHash
        let isLoaded = try await eventually("the certificate is loaded or has expired", every: .milliseconds(100)) {
          () -> Bool? in
          let hasExpired = Clock.wall().milliseconds > brief.until.milliseconds + 1_000
          let end = try await RawConnection(to: node.client, as: pki.person, hangsUp: true).end()
          if end.node?.keyHash == hash || end.failure.contains("expired") { return true }
          return hasExpired ? false : nil
        }
        guard isLoaded else { continue }
        return try await pass(.milliseconds(brief.until.milliseconds + 1_000 - Clock.wall().milliseconds))
      }
      throw LabFailure("\(node.name) loaded no certificate before it expired")
    }

    /// Scrapes over one connection until its certificate expires, and returns whether the server then closes it.
    private func closesExpiredCaller(_ server: LabServer, _ pki: LabCertificates, output: String) async throws -> Bool {
      for seconds in lifetimes {
        let caller = try pki.issue("a", "service/monitor", validity(lasting: seconds))
        let scrape = """
          import http.client, ssl, time
          context = ssl._create_unverified_context(certfile="\(caller.certificate)", keyfile="\(caller.key)")
          link = http.client.HTTPSConnection("\(server.address)", context=context)
          while True:
              link.request("GET", "/metrics")
              answer = link.getresponse()
              answer.read()
              if answer.status == 401:
                  break
              time.sleep(0.1)
          print(answer.will_close)
          """
        try LabFiles.remove(output)
        let python = try LabProcess(["python3", "-c", scrape], output: output, errors: output)
        defer { python.destroy() }
        if try await python.end() == 0 { return LabFiles.text(of: output) == "True\n" }
      }
      throw LabFailure(LabFiles.text(of: output))
    }

    @Test("A leader at its connection limit hands over, so that a new client can write")
    func connectionLimit() async throws {
      try await LabCluster.with(LabCluster.Options(settings: ["service.max-connections": "16"], nodes: nodes)) { lab in
        let leader = lab.node(try await lab.homeLeader(of: "england").node)
        for _ in 0..<20 { _ = try RawConnection(to: leader.client, as: nil) }
        _ = try await eventually("another node leads") {
          await lab.leader(of: "england").flatMap { $0.node == leader.name ? nil : true }
        }
        try await lab.does("kv", "put", "k", "v", "--keyspace", "england")
      }
    }

    @Test("Clients that start together all get an answer, and reach every node")
    func storm() async throws {
      let directory = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(directory) }
      let options = ["--nodes", "3", "--connections", "100", "--json", "--data", directory]
      let words = [try #require(Lab.binary) + "-bench", "strain", "reconnect"] + options
      let bench = try LabProcess(words, output: "\(directory)/out", errors: "\(directory)/err", environment: [:])
      defer { bench.destroy() }
      _ = try await bench.end()
      let goals = try JSONValue(parsing: LabFiles.bytes(of: "\(directory)/out"))["goals"]?.array ?? []
      // Skip the first two goals, elections and connections, because they depend on the machine's other load.
      #expect(goals.dropFirst(2).map { $0["holds"] } == [true, true, true], "\(goals)")
    }
  }
}
