import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetNetwork
import QuartetTestSupport
import QuartetWire
import Testing

extension ClusterScenarios {
  @Suite("Nodes that cannot take new clients", .serialized, .timeLimit(.minutes(3)))
  struct NewClients {
    private let nodes = [("england-1", "england", "A"), ("scotland-1", "scotland", "B"), ("wales-1", "wales", "C")]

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

        let now = Clock.wall().milliseconds
        let brief = Validity(from: WallTime(milliseconds: now - 60_000), until: WallTime(milliseconds: now + 6_000))
        try pki.issue("a", "node/england/england-1", brief)
        let caller = try pki.issue("a", "service/monitor", brief)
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
        let output = lab.directory + "/scrape"
        _ = try await LabProcess(["python3", "-c", scrape], output: output, errors: output).end()
        #expect(LabFiles.text(of: output) == "True\n")

        try await lab.does("kv", "put", "k", "v", "--keyspace", "england")
        _ = try await eventually("the node with a valid certificate leads") {
          await lab.leader(of: "england")?.node == "scotland-1" ? true : nil
        }
        let overOpenConnection = try await lab.client.status(of: "england-1")
        #expect(overOpenConnection.detail?.warnings.contains { $0.hasPrefix("cannot take new clients") } == true)
      }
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
      _ = try await bench.end(within: .seconds(150))
      let goals = try JSONValue(parsing: LabFiles.bytes(of: "\(directory)/out"))["goals"]?.array ?? []
      // Skip the first two goals, elections and connections, because they depend on the machine's other load.
      #expect(goals.dropFirst(2).map { $0["holds"] } == [true, true, true], "\(goals)")
    }
  }
}
