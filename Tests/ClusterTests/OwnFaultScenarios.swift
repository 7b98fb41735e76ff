import Glibc
import QuartetBase
import QuartetClient
import QuartetModel
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("A node tells what holds it up", .serialized)
  struct OwnFaults {
    private func metrics(_ lab: LabCluster, _ name: String) throws -> String {
      String(decoding: try RawHTTP(lab.node(name).http).get("/metrics").body, as: UTF8.self)
    }

    private func until(_ lab: LabCluster, _ name: String, lacksFiles: Bool) async throws {
      _ = try await eventually("\(name) notices") {
        await lab.status(name)?.facts.lacksFiles == lacksFiles ? true : nil
      }
    }

    @Test(
      "Every data directory is deleted: writes stop, stale reads go on, and the runbook saves every acknowledged write")
    func deletedDirectories() async throws {
      try await LabCluster.with(LabCluster.Options().onThreeNodes) { lab in
        let (wales, names) = (lab.client.keyspace("wales"), lab.nodes.map(\.name))
        try await lab.put(200, in: "wales") { (Key("k/\($0)"), [1]) }
        try LabFiles.run("mv", lab.data(names[0]), lab.directory + "/moved")
        try await until(lab, names[0], lacksFiles: true)
        try await wales.put("k/while-moved", "")
        #expect(try await lab.quartet("cluster", "status").text.contains("Next: do not stop or restart \(names[0])"))
        try LabFiles.run("mv", lab.directory + "/moved", lab.data(names[0]))
        try await until(lab, names[0], lacksFiles: false)
        try await lab.untilCaughtUp()

        for name in names { try LabFiles.remove(lab.data(name)) }
        for name in names { try await until(lab, name, lacksFiles: true) }
        await #expect(throws: QuartetError.self) {
          try await wales.put("refused", "", options: WriteOptions(timeout: .seconds(1)))
        }
        #expect(try await wales.stale(maxAge: .seconds(3_600)).get("k/0").staleValue != nil)
        #expect(try await lab.quartet("cluster", "status").text.hasPrefix("Unavailable"))
        #expect(try await lab.quartet("cluster", "verify", "--timeout", "2s").code != 0)
        #expect(lab.log(names[1]).contains("missing from its data directory"))
        _ = try await eventually("the metric") {
          try metrics(lab, names[1]).contains("quartet_data_files_missing 12") ? true : nil
        }

        // The runbook's first line finds the process and the directories.
        let runbook = try Lab.commands(under: "Save the open files", of: "RECOVERY").dropFirst().joined(separator: "\n")
        for name in names {
          let variables =
            "pid=\(lab.pid(name)) data=\(lab.data(name)) saved=\(lab.directory)/saved-\(name) user=\(getuid())"
          // The first attempt has room for only a part of a file, and must leave the node its files.
          #expect(throws: LabFailure.self) { try LabFiles.run("sh", "-c", "ulimit -f 8; \(variables)\n\(runbook)") }
          #expect(lab.isRunning(name))
          try LabFiles.run("sh", "-c", "\(variables)\n\(runbook)")
          _ = try await lab.end(of: name)
        }
        try lab.startAll()
        try await lab.untilWriting()
        #expect(try await wales.range(prefix: "k/").value.count == 201)
        try await lab.untilCaughtUp()
        try await lab.does("cluster", "verify")
      }
    }

    @Test("A slow request's caller is in the log and in status, without its keys, and the log level changes on SIGHUP")
    func slowCaller() async throws {
      try await LabCluster.with(LabCluster.Options().onThreeNodes) { lab in
        let caller = try QuartetClient(
          nodes: lab.nodes.map(\.client), options: .init(name: "night report", timeout: .hangLimit))
        defer { caller.close() }
        let england = caller.keyspace("england")
        let count = Operation.range(RangeQuery(range: KeyRange(prefix: "secret/"), countOnly: true))
        let costly = Transaction(success: Array(repeating: count, count: 128))
        var keys = 0

        // No fixed amount of work is slow on every machine, so each attempt doubles the keys.
        let leader = try await eventually("the caller is named") { () -> String? in
          let wanted = max(12_800, 2 * keys)
          for start in stride(from: keys, to: wanted, by: 128) {
            let puts = (start..<start + 128).map {
              Operation.put(key: Key("secret/\($0)"), value: "", wantsPrevious: false)
            }
            _ = try await england.transaction(Transaction(success: puts))
          }
          keys = wanted
          let counted = OperationResult.range(RangeResult(items: [], more: false, count: keys))
          try await withThrowingDiscardingTaskGroup { group in
            for _ in 0..<16 {
              group.addTask {
                let answers = try await england.transaction(costly).value.responses
                #expect(answers == Array(repeating: counted, count: 128))
              }
            }
          }
          return lab.nodes.map(\.name).first {
            lab.log($0).contains("slow request: a transaction of the client 'night report'")
          }
        }
        #expect(try await lab.quartet("cluster", "status").text.contains("the client 'night report'"))
        #expect(!lab.log(leader).contains("secret"))
        #expect(try metrics(lab, leader).contains(#"quartet_slow_requests_total{keyspace="wales",kind="write"} 0"#))
        #expect(try !metrics(lab, leader).contains(#"quartet_slow_requests_total{keyspace="england",kind="write"} 0"#))

        let settings = LabFiles.text(of: lab.settings(leader))
        try #require(!settings.contains("[diagnostics]"))
        for (level, line) in [("loud", "cannot reload the settings"), ("debug", "the log level is now debug")] {
          try LabFiles.write(settings + "\n[diagnostics]\nlog-level = \"\(level)\"\n", to: lab.settings(leader))
          kill(lab.pid(leader), SIGHUP)
          _ = try await eventually(line) { lab.log(leader).contains(line) ? true : nil }
        }
        try await lab.kill(try #require(lab.nodes.first { $0.name != leader }).name)
        _ = try await eventually("a debug line") { lab.log(leader).contains(" debug \(leader) link to") ? true : nil }
      }
    }
  }
}
