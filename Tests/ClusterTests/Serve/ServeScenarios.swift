import Glibc
import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetNetwork
import QuartetTestSupport
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("FHIR servers as processes", .serialized)
  struct Serving {
    @Test("Callers are proven, their roles count, and a revocation ends their requests and their board")
    func callers() async throws {
      try await LabCluster.with(LabCluster.Options(usesTLS: true)) { lab in
        let pki = try #require(lab.certificates)
        try await lab.untilCaughtUp()
        let (own, booking) = (try pki.issue("a", "service/serve"), try pki.issue("b", "service/booking"))
        try await lab.does("grant", "health/person/operator", "administrator")
        try await lab.does("grant", "b/service/booking", "booking", "--serve")
        func token(_ name: String, _ role: String) async throws -> String {
          String(try await lab.does("token", "create", name, "--role", role, "--serve", "--supplier", "B").dropLast())
        }
        let tokens = (desk: try await token("desk", "dispatch"), handler: try await token("handler", "call-handling"))
        #expect(try await lab.quartet("serve").errors.contains("needs its own certificate"))
        let exposed = try await lab.quartet("serve", "--listen", "192.0.2.1:1", "--tls-certificate", own.certificate)
        #expect(exposed.errors.contains("--http-certificate"))
        let server = try await LabServer(lab, ["--tls-certificate", own.certificate])
        defer { server.process.destroy() }
        let (nobody, desk, handler) = (
          FHIRCaller(address: server.address), FHIRCaller(address: server.address, token: tokens.desk),
          FHIRCaller(address: server.address, token: tokens.handler)
        )
        _ = try await eventually("it names the grant that it lacks") {
          try await desk.send("GET", "Task/1").text.contains("quartet grant a/service/serve serve") ? true : nil
        }
        try await lab.does("grant", "a/service/serve", "serve")
        _ = try await eventually("it is ready") { try await nobody.send("GET", "/readyz").status == 200 ? true : nil }
        let expiry = try Certificate.all(in: own.certificate).map(\.validity.until.milliseconds).min() ?? 0
        #expect(try await nobody.send("GET", "/metrics").text.contains("expiry_timestamp_seconds \(expiry / 1_000)\n"))
        let task = try await roles(lab, nobody, desk, handler)
        try await certificates(lab, own: own, booking: booking)
        try await revocation(lab, desk, task)
        try await cutOff(lab, handler, task)
        for log in [LabFiles.text(of: server.log)] + lab.nodes.map({ lab.log($0.name) }) {
          #expect(!log.contains("9434765919") && !log.contains("bandstand") && !log.contains(tokens.desk))
        }
        server.process.signal(SIGTERM)
        #expect(try await server.process.end() == 0)
      }
    }

    private func roles(_ lab: LabCluster, _ nobody: FHIRCaller, _ desk: FHIRCaller, _ handler: FHIRCaller) async throws
      -> String
    {
      for path in ["Task/1", "/board/cluster", "/board/queues", "/board/events?service=england/RX6"] {
        #expect(try await nobody.send("GET", path).status == 401, "\(path)")
      }
      _ = try await nobody.get("metadata")
      let patient = try await handler.create(Sample.patient("9434765919"))
      #expect(try await handler.find("Patient?identifier=\(Sample.nhs)|9434765919") == [patient])
      #expect(try await desk.send("POST", "Patient", Sample.patient("9434765870")).verdict == "403 unauthorised")
      #expect(try await desk.call("Slot/$publishSlots", Sample.slots(1)).verdict == "403 unauthorised")
      let call = try await handler.open()
      let task = try await handler.does("\(call)/$requestAmbulance", Sample.ambulance("C1")).reference("task")
      #expect(
        try await handler.call("\(call)/$issuePrescription", Sample.prescription(1)).verdict == "403 unauthorised")
      try await lab.does(
        "encounter", "prescribe", call, "--number", Sample.prescriptionNumber(1), "--medicine", "322236009", "--dosage",
        "one", "--pharmacy", "FH542")
      #expect(try await desk.send("GET", "MedicationRequest?encounter=\(call)").verdict == "403 unauthorised")
      let everything = try await desk.send("GET", "\(call)/$everything")
      #expect(
        everything.headers["x-withheld"]?.contains("MedicationRequest") == true
          && everything.json?.entries.contains(task) == true)
      // A request id is applied only once, even if it is sent over FHIR and then by the command line.
      let request = Identifier.random()
      #expect(try await desk.call("\(task)/$claimTask", ["holder": "desk 1"], as: request).status == 200)
      #expect(
        try await lab.does("dispatch", "claim", task, "--user", "desk 1", "--request-id", request.hex, "--json")
          .contains(#""repeat": true"#))
      let stamps = try await lab.client.keyspace("england").history(Key("r/\(task)")).value.items.compactMap(\.stamp)
      #expect(
        stamps.map(\.writer.description) == ["b/token/desk via a/service/serve", "b/token/handler via a/service/serve"])
      let atNode = try await RawConnection.http(
        lab.nodes[0].http, "/keyspaces/england/v3/kv/put", body: #"{"key":"ci9UYXNrLzE="}"#,
        header: "authorization: Bearer \(desk.token ?? "")\r\nx-including-reserved: true",
        as: #require(lab.certificates).person)
      #expect(atNode.text.hasPrefix("HTTP/1.1 403"))
      return task
    }

    private func certificates(_ lab: LabCluster, own: TLSFiles, booking: TLSFiles) async throws {
      let shown = try #require(lab.certificates).issue("a", "node/england/web")
      let server = try await LabServer(
        lab, ["--tls-certificate", own.certificate, "--http-certificate", shown.certificate, "--http-key", shown.key])
      defer { server.process.destroy() }
      func status(_ path: String, as files: TLSFiles? = nil) async throws -> String {
        let whole = path.hasPrefix("/") ? path : "/fhir/R4/\(path)"
        let request = "GET \(whole) HTTP/1.1\r\nhost: \(server.address)\r\nconnection: close\r\n\r\n"
        let connection = try RawConnection(to: server.address, as: files ?? booking, sending: Array(request.utf8))
        return String(try await connection.end().text.dropFirst(9).prefix(3))
      }
      _ = try await eventually("it admits the certificate") { try await status("Slot/none") == "404" ? true : nil }
      #expect(try await status("Task/none") == "403")
      let stranger = try #require(lab.certificates).issue("c", "service/stranger")
      #expect(try await [status("/board/cluster"), status("/board/cluster", as: stranger)] == ["200", "403"])
      #expect(try await status("/readyz", as: stranger) == "200")
      try await lab.does("cert", "revoke", booking.certificate, "--reason", "stolen")
      _ = try await eventually("it refuses the certificate") { try await status("Slot/none") == "401" ? true : nil }
    }

    private func revocation(_ lab: LabCluster, _ desk: FHIRCaller, _ task: String) async throws {
      let request =
        "GET /board/events?service=england/RX6 HTTP/1.1\r\nhost: \(desk.address)\r\nauthorization: Bearer \(desk.token ?? "")\r\n\r\n"
      let board = try RawConnection(to: desk.address, as: nil, sending: Array(request.utf8))
      _ = try await eventually("the board shows the call") {
        board.record.text.contains("by the bandstand") ? true : nil
      }
      try await lab.does("token", "revoke", "desk")
      // The cluster or the rules file may reach the server first.
      #expect(try await board.end().text.contains(/\{"end":"the token is (unknown or )?revoked/))
      #expect(try await desk.send("GET", task).status == 401)
    }

    private func cutOff(_ lab: LabCluster, _ handler: FHIRCaller, _ task: String) async throws {
      try await lab.untilCaughtUp()
      try await lab.kill("england-1", "england-2", "wales-1")
      let stale = try await handler.send("GET", task, nil, "x-max-age-ms: 600000")
      #expect(
        stale.status == 200 && stale.headers["x-stale-age-ms"] != nil
          && stale.json?["meta"]?["tag"]?[0]?["code"] == "stale")
      let isLeast = stale.json?["meta"]?["tag"]?[0]?["display"]?.string?.contains("at least")
      #expect(isLeast != nil && stale.headers["x-stale-age-is-least"] == isLeast.map { "\($0)" })
      #expect(try await handler.send("GET", task).verdict == "503 unavailable")
    }

    @Test(
      "Of 60 callers at five servers one wins each unit, slot, dispense and number, while leaders and servers are killed"
    )
    func races() async throws {
      try await LabCluster.with { lab in
        var servers: [LabServer] = []
        defer { for server in servers { server.process.destroy() } }
        for _ in 0..<5 { servers.append(try await LabServer(lab)) }
        let first = FHIRCaller(address: servers[4].address)
        var (calls, claims): ([String], [(task: String, lease: JSONValue)]) = ([], [])
        for _ in 0..<60 {
          let call = try await first.open()
          let task = try await first.does("\(call)/$requestAmbulance", Sample.ambulance("C2")).reference("task")
          calls.append(call)
          claims.append((task, try await first.does("\(task)/$claimTask", ["holder": "desk", "seconds": 600]).lease))
        }
        let slot = try await first.does("Slot/$publishSlots", Sample.slots(1)).reference("resource", to: "Slot")
        let item = try await first.does("\(calls[0])/$issuePrescription", Sample.prescription(1)).reference(
          "resource", to: "MedicationRequest")
        let patient = try Sample.patient("9434765919")
        let races: [[(path: String, values: JSONValue)]] = [
          claims.map { ("\($0.task)/$allocateUnit", ["unit": "england/RX6/A1", "lease": $0.lease]) },
          calls.map { ("\(slot)/$bookAppointment", ["encounter": .string($0)]) },
          calls.indices.map { ("\(item)/$recordDispense", ["pharmacy": .string("FH\(100 + $0)")]) },
          calls.indices.map {
            ("Patient/$registerPatient", ["nation": $0 % 2 == 0 ? "england" : "wales", "patient": patient])
          },
        ]
        let metrics = try await first.send("GET", "/metrics").text
        // Only a server with OpenID Connect settings has their metrics, which `SignIns.changingFiles` checks.
        // The same holds for a rules file, and `RulesFile.commands`.
        #expect(!metrics.contains("quartet_serve_oidc_") && !metrics.contains("quartet_serve_rules_"))
        for name in LabFiles.text(of: Lab.package + "/cluster/alerts.yml").matches(
          of: /quartet_serve_(?!oidc_|rules_)\w+/)
        {
          #expect([" ", "{"].contains { metrics.contains("\n\(name.output)\($0)") }, "an alert rule names this metric")
        }
        for (round, race) in races.enumerated() {
          let (leader, addresses) = (try await lab.someLeader(of: "england").node, servers.map(\.address))
          let answered = Collected<Int>()
          async let statuses = Self.run(race, at: addresses, answered)
          // Wait until the server that is about to be killed is handling one of the racing requests, or the race is over.
          _ = try await eventually("a request is under way", every: .milliseconds(1)) {
            let metrics = try await FHIRCaller(address: addresses[round]).send("GET", "/metrics").text
            return metrics.contains("under_way 1\n") && answered.all.count < race.count ? nil : true
          }
          servers[round].process.destroy()
          try await lab.kill(leader)
          #expect(try await statuses.sorted() == [200] + Array(repeating: 409, count: 59), "\(race[0].path)")
          servers[round] = try await LabServer(lab)
          try lab.startAll()
          try await lab.untilCaughtUp()
        }
        try await lab.does("encounters", "check")
      }
    }

    /// Sends the requests concurrently. Each is retried at the next server until it gets a definite answer.
    private static func run(
      _ race: [(path: String, values: JSONValue)], at addresses: [String], _ answered: Collected<Int>
    )
      async throws -> [Int]
    {
      try await withThrowingTaskGroup(of: Int.self) { group in
        for (place, request) in race.enumerated() {
          group.addTask {
            let id = Identifier.random()
            var tries = place
            return try await eventually("an answer that stands") {
              tries += 1
              let answer = try? await FHIRCaller(address: addresses[tries % addresses.count]).call(
                request.path, request.values, as: id)
              return answer.flatMap { $0.status < 500 ? $0.status : nil }
            }
          }
        }
        for try await status in group { answered.add(status) }
        return answered.all
      }
    }
  }
}
