import Glibc
import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetNetwork
import QuartetTestSupport
import Testing

@testable import QuartetServerSupport

/// The files and commands of a set-up by hand, on three nodes of three suppliers.
private struct Site {
  static let family = "Quillfeather"

  let lab: LabCluster
  let place: String

  var keys: String { place + "/index-keys.json" }
  var withKeys: [String] { ["--index-keys", keys] }

  static func with(hasBackups: Bool = true, _ body: (Site) async throws -> Void) async throws {
    let place = try LabFiles.temporaryDirectory()
    defer { try? LabFiles.remove(place) }
    var options = hasBackups ? try LabCluster.Options.backingUp(to: place) : LabCluster.Options()
    (options.usesTLS, options.isFounded) = (true, false)
    try await LabCluster.with(options.onThreeNodes) { lab in
      for node in lab.nodes { _ = try await lab.awaitStatus(node.name) }
      let site = Site(lab: lab, place: place)
      try site.writeKeys(data: [6])
      try await body(site)
    }
  }

  func writeKeys(data: [Int]?, mode: mode_t = 0o600) throws {
    func key(_ digit: Int) -> JSONValue { .string(String(repeating: "\(digit)", count: 64)) }
    var file: JSONValue = [
      "england": key(1), "scotland": key(2), "wales": key(3), "northern-ireland": key(4), "demographics": key(5),
    ]
    file.setMember("data", to: data.map { .array($0.map(key)) })
    try LabFiles.write(file.serialized(), to: keys)
    chmod(keys, mode)
  }

  func bootstrap(_ more: [String] = []) async throws -> LabCluster.CommandResult {
    let nodes = lab.nodes.map(\.client).joined(separator: ",")
    let person = try #require(lab.certificates).person.certificate
    return try await lab.quartet(
      words: ["cluster", "init", "--nodes", nodes, "--tls-certificate", person, "--write", lab.clusterFile] + more)
  }

  func patientFile(_ more: String = "") throws -> String {
    let text = #"{"resourceType": "Patient", "name": [{"family": "\#(Self.family)"}]\#(more)}"#
    try LabFiles.write(text, to: place + "/patient.json")
    return place + "/patient.json"
  }

  /// Returns the new patient's id, or nil if the command is refused.
  func register(_ more: [String], in nation: String = "england", details: String = "") async throws -> String? {
    let result = try await lab.quartet(
      words: ["patient", "register", "--nation", nation, "--patient-file", try patientFile(details)] + more)
    return result.code == 0 ? String(result.text.prefix { !$0.isWhitespace }.split(separator: "/").last ?? "") : nil
  }

  var hasPlaintext: Bool {
    (try? LabFiles.run(
      "sh", "-c", "! grep -rqa \(Self.family) \(lab.nodes.map { lab.data($0.name) }.joined(separator: " "))"))
      == nil
  }
}

extension ClusterScenarios {
  @Suite("A cluster with TLS is protected", .serialized)
  struct Posture {
    enum Step: CaseIterable {
      case backups, dataKey, privateKeyFile, bootstrap, bind, grant, store
    }

    /// The steps with each one left out, and with each pair of neighbouring commands swapped.
    static let mistakes: [[Step]] =
      Step.allCases.dropLast().map { step in Step.allCases.filter { $0 != step } }
      + (3..<6).map { place in
        var steps = Step.allCases
        steps.swapAt(place, place + 1)
        return steps
      }

    @Test(
      "A set-up by hand with one mistake is refused, or protects all the same", arguments: mistakes + [Step.allCases])
    func byHand(steps: [Step]) async throws {
      try await Site.with(hasBackups: steps.contains(.backups)) { site in
        let lab = site.lab
        try site.writeKeys(
          data: steps.contains(.dataKey) ? [6] : nil, mode: steps.contains(.privateKeyFile) ? 0o600 : 0o644)
        let pki = try #require(lab.certificates)
        let service = ["--tls-certificate", try pki.issue("a", "service/calls").certificate]
        var (isFounded, isStored) = (false, false)
        for step in steps {
          // Without a cluster, a command fails only at its deadline.
          let patience = ["--timeout", isFounded ? "60s" : "100ms"]
          switch step {
          case .backups, .dataKey, .privateKeyFile: break
          case .bootstrap: isFounded = try await site.bootstrap().code == 0
          case .bind: _ = try await lab.quartet(words: ["encounters", "seal"] + site.withKeys + patience)
          case .grant: _ = try await lab.quartet(words: ["grant", "a/service/calls", "call-handling"] + patience)
          case .store: isStored = try await site.register(site.withKeys + service + patience) != nil
          }
        }
        let isHarmless = Set(steps).count == Step.allCases.count && steps[3] == .bootstrap && steps.last == .store
        #expect(isStored == isHarmless && !site.hasPlaintext)
        guard isStored else { return }

        let stranger = try pki.issue("b", "service/prometheus").certificate
        let read = try await lab.quartet("kv", "range", "r/", "--prefix", "--tls-certificate", stranger, "--json")
        #expect((read.text + read.errors).contains("unauthorised"))
        try await lab.does("backup", "create", "--timeout", "60s")
        try await lab.does(
          "backup", "verify", site.place + "/backups", "--key", site.place + "/backup.key", "--index-keys", site.keys)
        #expect(try await lab.awaitStatus(lab.nodes[0].name).facts.settings.history == .seconds(35 * 86_400))
      }
    }

    @Test("Less protection must be asked for by name, status shows it, and a repeated init refuses nothing")
    func accepted() async throws {
      try await Site.with(hasBackups: false) { site in
        let topology = site.place + "/nodes.topology"
        try LabFiles.write("survives = \"supplier+node\"\n" + site.lab.nodes.map(\.table).joined(), to: topology)
        let person = try #require(site.lab.certificates).person.certificate
        var words = ["cluster", "init", "--topology", topology, "--tls-certificate", person]
        let plain = words
        for option in [["--accept-loss-of", "supplier A, supplier B, supplier C"], ["--backup-suppliers", "0"]] {
          let refusal = try await site.lab.quartet(words: words)
          #expect(refusal.code == 2 && refusal.errors.contains(option[0]), "\(refusal.errors)")
          words += option
        }
        for command in [words, plain] { #expect(try await site.lab.quartet(words: command).code == 0) }
        let status = try await site.lab.quartet("cluster", "status").text
        #expect(status.contains("loss of supplier A or") && status.contains("no backups are needed"), "\(status)")
      }
    }

    @Test("Restores keep later restrictions, erasures and holds, and never run without TLS")
    func recovery() async throws {
      try await Site.with { site in
        let lab = site.lab
        try #require(try await site.bootstrap(site.withKeys).code == 0)
        func does(_ words: String...) async throws -> String {
          let result = try await lab.quartet(words: words + site.withKeys)
          try #require(result.code == 0, "\(words): \(result.text)\(result.errors)")
          return result.text
        }
        var patients: [String] = []
        for _ in 0..<3 { patients.append(try #require(try await site.register(site.withKeys))) }
        let (restricted, erased, held) = (patients[0], patients[1], patients[2])
        let points = [
          try await lab.client.keyspace("england").get("x").revision,
          try await lab.client.keyspace("system").get("x").revision,
        ]
        let label = #", "meta": {"security": [{"code": "R"}]}"#
        _ = try await does(
          "patient", "amend", restricted, "--expect-version", "1", "--patient-file", try site.patientFile(label))
        _ = try await does("patient", "erase", erased, "--reason", "review", "--yes")
        _ = try await does("patient", "hold", held, "--reason", "inquest")
        let history = try await does("fhir", "export", "--nation", "england", "--revision", "\(points[0])")
        #expect(history.contains(held) && !history.contains(erased))

        let source = [site.place + "/backups", "--key", site.place + "/backup.key"] + site.withKeys
        try site.writeKeys(data: [6, 7])
        _ = try await does("encounters", "encrypt", "--yes")
        try await lab.does("backup", "create", "--timeout", "60s")
        try site.writeKeys(data: [7])
        #expect(
          try await lab.quartet(words: ["backup", "verify"] + source).text.contains("lacks the retired data key"))
        try site.writeKeys(data: [6, 7])

        // The second restore reads the first one's cluster as a later one.
        let first = site.place + "/backups/" + (LabFiles.names(in: site.place + "/backups")[0])
        for round in 1...2 {
          let into = site.place + "/restored-\(round)"
          let at = ["--at", "england:\(points[0]),system:\(points[1])", "--into", into, "--yes"]
          let report = try await lab.quartet(words: ["restore", first] + source.dropFirst() + at)
          try #require(report.code == 0, "\(report.text)\(report.errors)")
          try await lab.refound(on: into, holders: 3).close()
          let lines = try await does("fhir", "export", "--type", "Patient").split(separator: "\n")
          #expect(patients.map { id in lines.first { $0.contains(id) }?.contains(#""R""#) } == [true, true, false])
          #expect(try await does("patient", "holds").contains("inquest"))
          _ = try await does("encounters", "check")
          #expect(try await lab.awaitStatus(lab.nodes[0].name).facts.settings.history == .seconds(35 * 86_400))
          try await lab.does("backup", "create", "--timeout", "60s")
        }
        try await runWithoutTLS(site)
      }
    }

    @Test("A restore protects the records that a later protection covered, and keeps the later reads")
    func coveredRecords() async throws {
      try await Site.with { site in
        let lab = site.lab
        try #require(try await site.bootstrap(site.withKeys).code == 0)
        func does(_ words: String...) async throws -> String {
          let result = try await lab.quartet(words: words + site.withKeys)
          try #require(result.code == 0, "\(words): \(result.text)\(result.errors)")
          return result.text
        }
        let label = #", "meta": {"security": [{"code": "R"}]}"#
        func born(_ year: Int) -> String { #", "gender": "female", "birthDate": "\#(1950 + year)-01-20""# }
        func register(_ year: Int, in nation: String = "england", _ more: String = "") async throws -> String {
          try #require(try await site.register(site.withKeys, in: nation, details: born(year) + more))
        }
        var old: [String] = []
        for year in 0..<6 { old.append(try await register(year)) }
        var points: [String] = []
        for name in ["england", "wales", "system"] {
          points.append("\(name):\(try await lab.client.keyspace(name).get("x").revision)")
        }

        // Wales is restored before England, and `system` before both.
        _ = try await register(0, in: "wales", label)
        _ = try await does("patient", "hold", try await register(1, in: "wales"), "--reason", "inquest")
        var survivors: [String] = []
        for year in 2...4 {
          survivors.append(try await register(year + 10, in: "wales"))
          _ = try await does("patient", "merge", old[year], survivors[year - 2])
        }
        _ = try await does(
          "patient", "amend", survivors[0], "--expect-version", "2", "--patient-file",
          try site.patientFile(born(12) + label))
        _ = try await does("patient", "hold", survivors[1], "--reason", "inquest")
        _ = try await does("patient", "erase", survivors[2], "--reason", "review", "--yes")
        _ = try await does("encounter", "list", "--patient", old[5], "--purpose", "curiosity")
        try await lab.does("backup", "create", "--timeout", "60s")

        let into = site.place + "/restored"
        let report = try await does(
          "restore", site.place + "/backups", "--key", site.place + "/backup.key", "--into", into,
          "--at", points.joined(separator: ","))
        #expect(report.contains("the erasure of Patient/\(old[4])") && !report.contains("of Patient/\(survivors[2])"))
        try await lab.refound(on: into, holders: 3).close()
        #expect(try await does("patient", "accesses", old[5]).contains("curiosity"))
        let lines = try await does("fhir", "export", "--type", "Patient").split(separator: "\n")
        #expect(
          old.indices.filter { year in lines.contains { $0.contains(old[year]) && $0.contains(#""R""#) } } == [0, 2, 4])
        let holds = try await does("patient", "holds")
        #expect(old.indices.filter { holds.contains(old[$0]) } == [1, 3])
        _ = try await does("encounters", "check")
      }
    }

    private func runWithoutTLS(_ site: Site) async throws {
      let (lab, name) = (site.lab, site.lab.nodes[0].name)
      _ = try await lab.stop(name)
      let settings = LabFiles.text(of: lab.settings(name)).replacing(/\[tls\]\n(.+\n){3}/, with: "")
      try LabFiles.write(settings, to: site.place + "/plain.conf")
      for isRestored in [false, true] {
        if isRestored {
          try LabFiles.remove(lab.data(name))
          try LabFiles.copy(site.place + "/restored-2", to: lab.data(name))
        }
        let node = try await lab.quartet("node", "--config", site.place + "/plain.conf")
        #expect(node.code == 65 && node.errors.contains("from a cluster with TLS"), "\(node.errors)")
      }

      let file = LabFiles.text(of: lab.clusterFile)
      try LabFiles.write(file, to: site.place + "/cluster.json")
      let intruder = try await lab.quartet("dev", "--data", site.place, "--fresh")
      #expect(intruder.code == 64 && LabFiles.text(of: site.place + "/cluster.json") == file, "\(intruder.errors)")

      let dev = try await DevProcess.start("--restored", site.place + "/restored-2", "--index-keys", site.keys)
      defer { dev.destroy() }
      let address = String(try #require(dev.output.firstMatch(of: /http:..(\S+)\/cluster/)).1)
      let token = String(try #require(dev.output.firstMatch(of: /quartet_[0-9a-f]+/)).0)
      let search = "Task?dispatch-queue=england/X26"
      _ = try await eventually("the token works") {
        try? await FHIRCaller(address: address, token: token).send("GET", search).status == 200 ? true : nil
      }
      #expect(try await FHIRCaller(address: address).send("GET", search).status == 401)
    }
  }
}
