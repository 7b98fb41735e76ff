import Glibc
import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetFHIR
import QuartetHTTP
import QuartetJSON
import QuartetNetwork
import QuartetRights
import QuartetTestSupport
import Testing

@testable import QuartetGateway
@testable import QuartetServe
@testable import QuartetServerSupport

private struct Credential {
  let name: String
  var role: String?
  var token: String?
  var certificate: TLSFiles?
  /// Set for a provider's token or a session.
  var account: OpenIDAccount?

  var principal: String { account?.principal.description ?? "a/token/\(name)" }
}

/// Sends each test request to `quartet serve` with each credential, and collects the access log entries to expect.
private struct Crossing {
  let plain: LabServer
  let secure: LabServer
  var table: RouteExpectations
  var seen: [String: Set<String>] = [:]
  /// The expected access log entries. Each request has a unique purpose, so that another request's entry cannot match.
  var owed: [(purpose: String, reader: String, records: [String], path: String)] = []

  /// The bodies that the validator has seen. Most credentials get the same ones.
  var validated: Set<[UInt8]> = []

  private func send(_ probe: RouteProbe, as credential: Credential, _ purpose: String) async throws -> RawHTTP.Answer {
    let body = probe.body?.serialized() ?? []
    let headers =
      [
        "x-purpose: \(purpose)", "x-request-id: \(Identifier.random())", "prefer: return=representation",
        "content-type: application/json",
      ]
      + (credential.token.map { ["authorization: Bearer \($0)"] } ?? [])
    guard probe.isStream || credential.certificate != nil else {
      return try await FHIRCaller(address: plain.address).send(probe.method, probe.path, bytes: body, headers)
    }
    let address = credential.certificate == nil ? plain.address : secure.address
    let head = [
      "\(probe.method) \(probe.path) HTTP/1.1", "host: \(address)", "connection: close",
      "content-length: \(body.count)",
    ]
    let connection = try RawConnection(
      to: address, as: credential.certificate,
      sending: Array((head + headers + ["", ""]).joined(separator: "\r\n").utf8) + body)
    // Read a board's stream until the unrestricted patient's phone number appears, which shows that its calls have been
    // checked.
    let end = probe.path.hasPrefix("/board") ? "zqOphone" : "\n\n"
    let text = try await eventually("\(probe.path) answers \(credential.name)", every: .milliseconds(1)) {
      let text = connection.record.text
      let isWhole =
        text.contains("event-stream") ? text.contains(end) || text.contains(#"{"end":"#) : text.contains("\r\n\r\n")
      return isWhole ? text : nil
    }
    return RawHTTP.Answer(status: Int(text.dropFirst(9).prefix(3)) ?? 0, body: Array(text.utf8))
  }

  /// Sends a request with all the credentials at once, and checks and returns the answers.
  @discardableResult
  mutating func check(_ probe: RouteProbe, as credentials: [Credential]) async throws -> [RawHTTP.Answer] {
    let exchanges = credentials.map { [self] credential in
      let purpose = "\(Identifier.random())"
      return (credential, purpose, Task { try await send(probe, as: credential, purpose) })
    }
    var answers: [RawHTTP.Answer] = []
    for (credential, purpose, task) in exchanges {
      let answer = try await task.value
      try check(answer, to: probe, as: credential, purpose)
      answers.append(answer)
    }
    return answers
  }

  private mutating func check(
    _ answer: RawHTTP.Answer, to probe: RouteProbe, as credential: Credential, _ purpose: String
  ) throws {
    let place: Comment = "\(credential.name): \(probe.method) \(probe.path)"
    #expect(answer.status < 500, place)
    if credential.role == nil, !probe.isPublic { #expect([401, 403].contains(answer.status), place) }
    if probe.method == "GET" { #expect(answer.status != 400, place) }
    if !probe.isPublic, validated.insert(answer.body).inserted, let json = answer.json, json["resourceType"] != nil {
      #expect(ResourceValidator().validate(json).errors == [], place)
      let named = json.references + json.entries
      table.names.formUnion(named.filter { $0.contains("/e-") }.map { String($0.split(separator: "/_history")[0]) })
    }
    let bytes = answer.body + "\(answer.headers)".utf8
    let markers = LabFiles.positions(of: Array("zq".utf8), in: bytes).map { bytes[$0...] }
    let readable = try credential.role.map(RouteExpectations.fields) ?? []
    for patient in table.patients {
      let shown = Set(
        MarkedPatient.Field.allCases.filter { field in markers.contains { $0.starts(with: patient[field].utf8) } })
      let allowed = !patient.isRestricted ? probe.ofOrdinary : credential.role == "auditor" ? [] : probe.ofRestricted
      #expect(shown.subtracting(allowed.intersection(readable)).map { patient[$0] } == [], place)
      seen[credential.name, default: []].formUnion(shown.map { patient[$0] })
      for field in shown {
        let isOnSecond = [.phone, .refuge, .assault, .remark].contains(field)
        let records = field == .name ? patient.records : [patient.records[isOnSecond ? 1 : 0]]
        owed.append((purpose, credential.principal, probe.isQueue ? ["Patient/everybody"] : records, probe.path))
      }
    }
  }

  /// Crawls the server until no response has a new resource id. Every credential tries every route. Each with a role
  /// also tries the ids that only others received, unless a search for the id finds nothing even for an administrator.
  /// A long run leaves out no combination.
  mutating func read(as credentials: [Credential]) async throws {
    let administrator = credentials.filter { $0.role == "administrator" }
    let otherRoles = credentials.filter { $0.role != nil && $0.role != "administrator" }
    var done: Set<RouteProbe> = []
    var routes: Set<String> = []
    while case let probes = Set(try ServeRoute.allCases.flatMap(table.probes)).subtracting(done), !probes.isEmpty {
      for probe in probes.sorted(by: { $0.path < $1.path }) {
        if routes.insert(probe.route).inserted || Lab.isLong {
          try await check(probe, as: credentials)
          continue
        }
        let answer = try #require(try await check(probe, as: administrator).first)
        let findsNothing =
          answer.json?["type"] == "searchset" && answer.json?["entry"] == nil && answer.headers["x-withheld"] == nil
        if !findsNothing { try await check(probe, as: otherRoles) }
      }
      done.formUnion(probes)
    }
  }
}

extension ClusterScenarios {
  @Suite("Who may see what", .serialized)
  struct Confidentiality {
    @Test("With every credential, every route shows only what the table allows, and the access log has it")
    func everyRoute() async throws {
      try await LabCluster.with(LabCluster.Options(usesTLS: true).onThreeNodes) { lab in
        let pki = try #require(lab.certificates)
        try await lab.untilCaughtUp()
        let keys = try await seal(lab)
        var credentials = try await credentials(lab)
        let provider = try LabProvider(in: lab.directory)
        try provider.install()
        let web = try pki.issue("a", "node/england/web")
        let words = [
          "--oidc", provider.settingsPath, "--index-keys", keys, "--tls-certificate",
          try pki.issue("a", "service/serve").certificate,
        ]
        let plain = try await LabServer(lab, words)
        defer { plain.process.destroy() }
        let secure = try await LabServer(lab, words + ["--http-certificate", web.certificate, "--http-key", web.key])
        defer { secure.process.destroy() }
        credentials += try await signIns(at: plain, provider, lab)
        for name in ["expired", "ended session"] {
          let caller = FHIRCaller(address: plain.address, token: credentials.first { $0.name == name }?.token)
          _ = try await eventually("'\(name)' is refused") {
            try await caller.send("GET", "Task/1").status == 401 ? true : nil
          }
        }

        let desk = FHIRCaller(address: plain.address, token: credentials.first { $0.role == "records" }?.token)
        try await desk.does("Slot/$publishSlots", Sample.slots(2))
        let restricted = try await MarkedPatient(isRestricted: true, by: desk)
        let ordinary = try await MarkedPatient(isRestricted: false, by: desk)
        try await checkGateway(lab, credentials)
        var crossing = Crossing(
          plain: plain, secure: secure, table: RouteExpectations(patients: [restricted, ordinary]))
        try await crossing.read(as: credentials)
        for probe in crossing.table.writes(on: try await desk.find("\(restricted.records[0])/$everything")) {
          for credential in credentials { try await crossing.check(probe, as: [credential]) }
        }
        for role in Role.builtIn.map(\.name) {
          let wanted = try RouteExpectations.fields(readableBy: role).map { ordinary[$0] }
          #expect(Set(wanted).subtracting(crossing.seen[role] ?? []) == [], "\(role)")
        }
        #expect(crossing.seen["session"] == crossing.seen["dispatch"])
        #expect(crossing.seen["provider token"] == crossing.seen["booking"])
        #expect(crossing.seen["dispatch"]?.isSuperset(of: [restricted[.scene], restricted[.danger]]) == true)
        #expect(crossing.seen["prescribing"]?.contains(restricted[.drug]) == true)

        try await checkLog(of: crossing, lab, keys: keys)
        try await lab.does(
          "encounter", "open", "--service", "england/X26", "--patient", ordinary.records[0], "--user", "eve",
          "--index-keys", keys)
        let log = try await lab.does("patient", "accesses", ordinary.records[0], "--limit", "500", "--index-keys", keys)
        #expect(log.contains(/eve +\S+\/person\//), "a command's write is listed with its certificate")
        let markers = MarkedPatient.Field.allCases.flatMap { [restricted[$0], ordinary[$0]] }
        #expect(throws: LabFailure.self, "a disk or a log has a marker") {
          try LabFiles.run("grep", "-rqaiF", markers.joined(separator: "\n"), lab.directory)
        }
        try LabFiles.run("grep", "-rqaF", "ix/need/", lab.directory)
      }
    }

    private func seal(_ lab: LabCluster) async throws -> String {
      func key() -> JSONValue { .string(Identifier.random().hex + Identifier.random().hex) }
      let members = (Nation.allCases.map(\.description) + ["demographics"]).map { JSONMember($0, key()) }
      let path = "\(lab.directory)/keys.json"
      try LabFiles.write(JSONValue.object(members + [JSONMember("data", [key()])]).serialized(), to: path)
      try await lab.does("encounters", "seal", "--index-keys", path)
      return path
    }

    private func credentials(_ lab: LabCluster) async throws -> [Credential] {
      let pki = try #require(lab.certificates)
      func token(_ name: String, _ role: String = "records", of supplier: String = "A", for time: String = "1d")
        async throws -> String
      {
        String(
          try await lab.does("token", "create", name, "--role", role, "--supplier", supplier, "--expires", time)
            .dropLast())
      }
      let (revoked, isolated) = (try pki.issue("a", "service/lost"), try pki.issue("b", "service/calls"))
      try await lab.does(
        "grant", "health/person/operator", "administrator", "a/service/serve", "serve", "a/service/lost", "records",
        "b/service/calls", "records")
      var all = try await [
        Credential(name: "none"),
        Credential(name: "node", certificate: pki.issue("a", "node/england/england-1", file: "stolen")),
        Credential(name: "expired", token: token("expired", for: "1s")),
        Credential(name: "revoked", token: token("revoked")),
        Credential(name: "isolated", token: token("isolated", of: "B")),
        Credential(name: "revoked certificate", certificate: revoked),
        Credential(name: "isolated certificate", certificate: isolated),
      ]
      for role in Role.builtIn.map(\.name) {
        all.append(Credential(name: role, role: role, token: try await token(role, role)))
      }
      try await lab.does("token", "revoke", "revoked")
      try await lab.does("cert", "revoke", revoked.certificate, "--reason", "stolen")
      try await lab.does("cluster", "isolate", "supplier", "B", "--reason", "ransomware", "--yes")
      // An isolated node keeps dialling its peers, and the refused handshakes would slow the whole test.
      try await lab.kill("scotland-1")
      return all
    }

    private func signIns(at server: LabServer, _ provider: LabProvider, _ lab: LabCluster) async throws -> [Credential]
    {
      let all: [(name: String, role: String?, token: String)] = try await [
        ("session", "dispatch", provider.session("session", at: server)),
        ("provider token", "booking", provider.token("provider token", role: "booking")),
        ("unmapped", nil, provider.token("unmapped", role: "administrator")),
        ("weak", nil, provider.token("weak", strength: "pwd")),
        ("ended session", nil, provider.session("ended session", at: server)),
      ]
      _ = try await lab.quartet(words: ["oidc", "revoke", "\(LabProvider.issuer)#ended session", "--reason", "stolen"])
      return all.map {
        Credential(name: $0, role: $1, token: $2, account: OpenIDAccount(issuer: LabProvider.issuer, subject: $0))
      }
    }

    private func checkLog(of crossing: Crossing, _ lab: LabCluster, keys: String) async throws {
      for server in [crossing.plain, crossing.secure] { server.process.signal(SIGTERM) }
      for server in [crossing.plain, crossing.secure] { #expect(try await server.process.end() == 0) }
      let text = try await lab.does("patient", "accesses", "--since", "1h", "--all", "--json", "--index-keys", keys)
      let entries = try JSONValue(parsing: Array(text.utf8), limits: ResponseFormat.answerLimits).elements("accesses")
      let logged = Set(entries.map { entry in ["purpose", "software", "patient"].map { entry[$0]?.string } })
      for (purpose, reader, records, path) in crossing.owed {
        let isLogged = records.contains { logged.contains([purpose, reader, $0]) }
        #expect(isLogged, "\(reader): \(path)")
      }
      let refused = Set(entries.filter { $0["operation"] == "refused" }.map { $0["user"]?.string })
      #expect(
        refused.isSuperset(of: [
          "unidentified", "a/token/expired", "a/token/booking", "a/node/england-1", "a/service/lost",
          "\(LabProvider.issuer)#unmapped", "\(LabProvider.issuer)#weak", "\(LabProvider.issuer)#ended session",
        ]))
    }

    /// Checks a node's HTTP gateway. A node has no data key, so it must never reveal patient data. A plaintext value of
    /// another application shows who may read rows.
    private func checkGateway(_ lab: LabCluster, _ credentials: [Credential]) async throws {
      try await lab.does("kv", "put", "q0", "zqrota")
      // This row is the last change under r/, so a watch that has delivered it has delivered all others.
      try await lab.does("kv", "put", "r/last", "zqlast", "--including-reserved")
      let rota = try #require(JSONValue.base64(Array("zqrota".utf8)).string)
      let ends = [rota, try #require(JSONValue.base64(Array("zqlast".utf8)).string), #""canceled":true"#]
      let node = try #require(lab.nodes.first { $0.name == "england-1" })
      let root = try #require(lab.certificates?.person.root)
      // A marker has three Base64 encodings, depending on its byte offset.
      let markers = ["zqRcomplaint", "zqOcomplaint"].flatMap { marker in
        (0..<3).compactMap { JSONValue.base64(Array(marker.utf8.dropFirst($0).prefix(9))).string }
      }
      // The tokens' clinical roles, such as `records`, allow nothing here.
      let readers = ["node", "administrator", "auditor"]
      let routes =
        Route.allCases.map { ($0, "q0") }
        + Route.allCases.filter { Self.expectation(of: $0, "").showsRows }.map { ($0, "r/") }
      for (route, prefix) in routes {
        let (body, showsRows) = Self.expectation(of: route, prefix)
        let path = route.rawValue.hasPrefix("/v3/") ? "/keyspaces/england" + route.rawValue : route.rawValue
        let target = path + (route == .outcome ? "/\(Identifier.random())" : "")
        let calls = try credentials.map { credential in
          let file = "\(lab.directory)/answer-\(Identifier.random())"
          var words = ["curl", "-sSiN", "--noproxy", "*", "--cacert", root, "https://\(node.http)"]
          words += ["--request-target", route == .unknown ? "/other" : target, "-X", "\(route.method ?? .get)"]
          if route.method == .post { words += ["-d", body.text()] }
          if let token = credential.token { words += ["-H", "authorization: Bearer \(token)"] }
          if let files = credential.certificate { words += ["--cert", files.certificate, "--key", files.key] }
          return (credential: credential, file: file, curl: try LabProcess(words, output: file, errors: file))
        }
        defer { for call in calls { call.curl.destroy() } }
        for (credential, file, curl) in calls {
          let isReader = showsRows && prefix == "q0" && readers.contains(credential.name)
          _ = try await eventually("\(path) answers \(credential.name)", every: .milliseconds(2)) {
            curl.exitCode != nil || (route == .watch && ends.contains(where: LabFiles.text(of: file).contains))
              ? true : nil
          }
          let text = LabFiles.text(of: file)
          let place: Comment = "\(credential.name): \(path): \(text.prefix(500))"
          let showsMarker = markers.contains(where: text.contains)
          #expect(text.contains(rota) == isReader && !showsMarker, place)
          if credential.role == nil || credential.account != nil, credential.name != "node", !route.isProbe {
            #expect(!text.hasPrefix("HTTP/1.1 2"), place)
          }
        }
      }
    }

    private static func expectation(of route: Route, _ prefix: String) -> (body: JSONValue, showsRows: Bool) {
      let range: JSONValue = ["key": .base64(Array(prefix.utf8)), "range_end": .base64(Array("\(prefix)~".utf8))]
      return switch route {
      case .range: (range, true)
      case .transaction: (["success": [["request_range": range]]], true)
      case .watch: (["create_request": range.with("start_revision", 1)], true)
      case .put, .deleteRange: (["key": .base64(Array("spare".utf8)), "prev_kv": true], false)
      case .grant: (["TTL": 60], false)
      case .keepAlive, .revoke, .timeToLive: (["ID": 1], false)
      case .server, .root, .version, .livez, .readyz, .metrics, .keyspaces, .compaction, .leases, .status, .members,
        .outcome, .unimplemented, .noKeyspace, .unknown:
        ([:], false)
      }
    }
  }
}
