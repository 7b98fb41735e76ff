import Glibc
import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetSystem
import QuartetTestSupport
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("quartet-bench on a cluster that it did not start", .serialized)
  struct Harness {
    private static let threeNodes = LabCluster.Options(usesTLS: true).onThreeNodes

    @Test func plainKeys() async throws {
      try await LabCluster.with(Self.threeNodes) { lab in
        let tester = try LoadTester(lab)
        try await lab.grantEverything()
        try await lab.client.keyspace("england").put("bench/2027-01/rota", "somebody else's")
        #expect(try await tester.run("run --kill supplier", code: 64).errors.contains("--fault-command"))

        let quiet = try await tester.run("run --clean --protocol http --require p99<30s", fault: "true").json
        #expect(quiet["nodes"] == 3 && quiet["tls"] == true && quiet["server"]?["memory_bytes"] == .null)
        #expect(try await tester.count("bench/") == 1)
        try await tester.run("run", fault: "false; true", code: 69)

        // The fault freezes all nodes for two seconds.
        let pids = lab.nodes.map { "\(lab.pid($0.name))" }.joined(separator: " ")
        let pause = "kill -STOP \(pids); sleep 2; kill -CONT \(pids)"
        let slow = try await tester.run("run --seconds 2 --rate 20 --require p99<1s", fault: pause, code: 1).json
        #expect(slow["requirements"]?.array?.map { $0["holds"] } == [false, true])
        #expect(slow["fault"]?["effects"]?[0]?.string?.contains("stopped answering") == true)
        try await lab.untilServing()
        let failing = try await tester.run("run --seconds 2 --timeout 1s", fault: pause, code: 1).json
        #expect(try #require(failing["failed"]?.int64) > 0)

        let interrupted = try await tester.run(
          "run --seconds 1h --fault-at 2 --clean", fault: "kill -INT $PPID", code: 130
        ).json
        #expect(try #require(interrupted["all"]?["count"]?.int64) > 0)
        #expect(try #require(interrupted["keys_removed"]?.int64) > 0)

        try await tester.run("run --keyspaces 4 --rate 20")
        for nation in LabCluster.keyspaces { #expect(try await tester.count("bench/", in: [nation]) > 0) }
        try await tester.run("clean")
        #expect(try await tester.count("bench/") == 1)
      }
    }

    @Test("The thin generator's puts reach the disks of a cluster that it starts") func thinGenerator() async throws {
      let directory = try TemporaryDirectory()
      let program = LocalFiles.directory(of: try #require(Lab.binary)) + "/quartet-bench"
      let line = "run --json --protocol thin --nodes 3 --clients 5 --seconds 1 --warm-up 0 --value-size 50000 --data"
      let words = [program] + line.split(separator: " ").map(String.init) + [directory.path]
      let process = try LabProcess(words, output: directory.path + "/out", errors: directory.path + "/err")
      defer { process.destroy() }
      #expect(try await process.end() == 0, "\(LabFiles.text(of: directory.path + "/err"))")
      let report = try JSONValue(parsing: LabFiles.bytes(of: directory.path + "/out"))
      let puts = try #require(report["all"]?["count"]?.int64)
      #expect(puts > 0 && report["failed"] == 0 && report["connections"] == 5)
      #expect(try #require(report["server"]?["disk_bytes"]?.int64) >= puts * 50_000)
    }

    @Test func calls() async throws {
      try await LabCluster.with(Self.threeNodes) { lab in
        let tester = try LoadTester(lab)
        let certificates = try #require(lab.certificates)
        let keys = try tester.writeKeyFile()
        _ = try await lab.does("grant", "health/person/operator", "administrator", "a/service/serve", "serve")
        let token = try await lab.quartet(
          "token", "create", "load", "--role", "call-handling,dispatch", "--supplier", "health", "--serve")
        try LabFiles.write(token.output, to: "\(lab.directory)/token")
        let own = try certificates.issue("a", "service/serve")
        let web = try certificates.issue("a", "node/england/web")
        let words = [
          "--tls-certificate", own.certificate, "--http-certificate", web.certificate, "--http-key", web.key,
          "--index-keys", keys,
        ]
        let servers = [try await LabServer(lab, words), try await LabServer(lab, words)]
        defer { for server in servers { server.process.destroy() } }
        let untrusted =
          servers.map { "--fhir https://\($0.address) " }.joined() + "--token-file \(lab.directory)/token --scale 0.2"
        let fhir = "\(untrusted) --fhir-ca \(own.root)"
        let library = "--workload calls --index-keys \(keys)"

        for way in [library, fhir] {
          #expect(try await tester.run("run \(way) --synthetic-calls", code: 64).errors.contains("no key fingerprint"))
        }
        try await LabCluster.with(LabCluster.Options(nodes: Self.threeNodes.nodes)) { other in
          let refusal = try await LoadTester(other).run("run \(fhir)", code: 64).errors
          #expect(refusal.contains("does not serve the cluster"))
        }
        #expect(try await tester.count("meta/") == 0)
        _ = try await lab.does("encounters", "seal", "--index-keys", keys)
        for way in [library, fhir] {
          #expect(try await tester.run("run \(way)", code: 64).errors.contains("--synthetic-calls"))
        }
        for wrong in [untrusted, fhir.replacing("127.0.0.1", with: "localhost")] {
          #expect(
            try await tester.run("run \(wrong) --synthetic-calls", code: 69).errors.contains("certificate was rejected")
          )
        }

        // Do not check the exit code of `capacity`, because it depends on the machine's speed.
        let reports = [
          try await tester.run("run \(library) --synthetic-calls").json,
          try await tester.run("capacity \(fhir) --synthetic-calls --up-to 0.3", code: nil).json,
          try await tester.run("run \(fhir) --synthetic-calls --seconds 2", fault: "kill -9 \(servers[0].process.pid)")
            .json,
        ]
        #expect(reports[2]["fault"]?["effects"]?[0]?.string?.contains(servers[0].address) == true)
        var acknowledged = 0
        for calls in reports.map({ $0["calls"] }) {
          let count = try #require(calls?["acknowledged"])
          #expect(count != 0 && calls?["found"] == count && calls?["open"] == [] && calls?["unknown"] == 0)
          acknowledged += Int(count.int64 ?? 0)
        }
        #expect(try await tester.count("r/Encounter/") == acknowledged)
        let messages = try await lab.quartet("fhir", "export", "--type", "Communication", "--index-keys", keys).output
        let statuses = try messages.split(separator: 0x0A).map { try JSONValue(parsing: Array($0))["status"]?.string }
        #expect(statuses == Array(repeating: "not-done", count: acknowledged))
        _ = try await lab.does("encounters", "check", "--index-keys", keys)
      }
    }
  }
}

/// Runs `quartet-bench` as from another machine, where the pids of the cluster file belong to other processes.
private struct LoadTester {
  private let lab: LabCluster
  private let clusterFile: String

  init(_ lab: LabCluster) throws {
    self.lab = lab
    clusterFile = "\(lab.directory)/copied.json"
    try LabFiles.write(
      LabFiles.text(of: lab.clusterFile).replacing(/"pid": *\d+/, with: "\"pid\": \(getpid())"), to: clusterFile)
  }

  @discardableResult
  func run(_ line: String, fault: String? = nil, code: Int32? = 0) async throws -> (json: JSONValue, errors: String) {
    let small = line == "clean" ? [] : ["--seconds", "1", "--warm-up", "0", "--clients", "4", "--keys", "10"]
    let program = LocalFiles.directory(of: try #require(Lab.binary)) + "/quartet-bench"
    var words = [program, "--json", "--cluster", clusterFile] + small + line.split(separator: " ").map(String.init)
    if let fault { words += ["--fault-command", fault] }
    let name = "\(lab.directory)/bench-\(Identifier.random())"
    let process = try LabProcess(words, output: name + ".out", errors: name + ".err")
    defer { process.destroy() }
    let ended = try await process.end()
    let json = (try? JSONValue(parsing: LabFiles.bytes(of: name + ".out"))) ?? .null
    let errors = LabFiles.text(of: name + ".err")
    #expect(code == nil || ended == code, "\(line): \(json["conclusion"]?.string ?? "") \(errors)")
    return (json, errors)
  }

  func count(_ prefix: String, in keyspaces: [String] = LabCluster.keyspaces) async throws -> Int {
    var count = 0
    for name in keyspaces {
      let query = RangeQuery(range: KeyRange(prefix: Key(prefix)), keysOnly: true)
      for try await page in lab.client.keyspace(name).pages(query) { count += page.value.items.count }
    }
    return count
  }

  func writeKeyFile() throws -> String {
    func key() -> JSONValue { .string(Identifier.random().hex + Identifier.random().hex) }
    let members =
      (LabCluster.keyspaces + ["demographics"]).map { JSONMember($0, key()) } + [JSONMember("data", [key()])]
    let path = "\(lab.directory)/keys.json"
    try LocalFiles.replace(path, with: JSONValue.object(members).serialized(), mode: 0o600)
    return path
  }
}
