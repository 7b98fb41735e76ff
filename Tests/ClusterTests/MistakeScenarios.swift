import Glibc
import QuartetBase
import QuartetJSON
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Ordinary mistakes at the command line", .serialized)
  struct Mistakes {
    @Test("Plans change nothing, and each message leads to a step that works")
    func nextSteps() async throws {
      try await LabCluster.with { lab in
        try await deleteAndRevert(lab)
        try await planCompaction(lab)
        try await connectByAddress(lab)
        #expect(try await run("grant list", lab).text.contains("no grant"))
        #expect(try await run("patient find Smith", lab, exit: 64).errors.contains("'quartet patient match'"))
        for list in ["dispatch list", "dispatch units", "callback list"] {
          #expect(try await run("\(list) wales/ZZ9", lab).errors.contains("'quartet dispatch queues'"))
        }
        try await giveWrongIDs(lab)
        try await undoMerge(lab)
        try await loseQuorum(lab)
      }
    }

    @discardableResult
    private func run(_ line: some StringProtocol, _ lab: LabCluster, exit: Int32 = 0) async throws
      -> LabCluster.CommandResult
    {
      let result = try await lab.quartet(words: String(line).split(separator: " ").map(String.init))
      try #require(result.code == exit, "\(String(line)): \(result.errors)")
      return result
    }

    private func deleteAndRevert(_ lab: LabCluster) async throws {
      for key in ["apple", "mango", "zebra"] { try await run("kv put \(key) 1", lab) }
      #expect(try await run("kv delete apple zebra --including-reserved --plan", lab).text == "apple\nmango\n")
      #expect(try await run("kv range app", lab).errors.contains("add --prefix"))
      #expect(try await run("kv range app --prefix", lab).errors.isEmpty)
      let deletion = "kv delete apple zebra --including-reserved --cluster \(lab.clusterFile) --request-id order-17"
      let message = try await run(deletion, lab).errors
      #expect(message.contains("deleted 2 keys"))
      #expect(try await run("kv delete apple zebra", lab, exit: 2).errors.contains("patients' records"))
      #expect(try await run("kv delete zeb*", lab).errors.contains("not a wildcard"))
      // A retry must name the deletion's revision, and not that of this later write.
      try await run("kv put zebra 2", lab)
      #expect(try await run(deletion, lab).errors == message)
      let revert = try #require(message.firstMatch(of: /quartet (kv revert .*)/)).1
      #expect(revert.hasSuffix("--cluster \(lab.clusterFile)"))
      try await run("\(revert) --yes", lab)
      #expect(try await run("kv range", lab).text == "apple\t1\nmango\t1\nzebra\t2\n")
    }

    private func planCompaction(_ lab: LabCluster) async throws {
      for _ in 0..<2 {
        #expect(try await run("kv compact newest --plan", lab).text.contains("1 overwritten and 2 deleted"))
      }
      try await run("kv compact newest", lab)
      #expect(try await !run("kv delete mango", lab).errors.contains("revert"))
      #expect(try await run("kv compact newest --plan", lab).text.contains("0 overwritten and 1 deleted"))
      for refused in ["1", "999999"] {
        for plan in ["--plan", ""] { try await run("kv compact \(refused) \(plan)", lab, exit: 2) }
      }
    }

    private func connectByAddress(_ lab: LabCluster) async throws {
      let node = lab.node("wales-1")
      #expect(try await run("kv get zebra --nation england --cluster \(node.client)", lab).text == "2")
      #expect(try await lab.quartet("cluster", "status", "--cluster", node.client).text.contains("scotland-1"))
      #expect(
        try await run("kv get a --timeout 300ms --cluster \(node.http)", lab, exit: 69).errors.contains("client port"))
      #expect(try await run("serve --cluster \(node.client)", lab, exit: 64).errors.contains("not an address"))
    }

    private func giveWrongIDs(_ lab: LabCluster) async throws {
      let call = try await run("encounter open --service wales/X26", lab).text.prefix { $0 != "\n" }
      let request = "encounter dispatch \(call) --service wales/RT4 --priority red --to park"
      let task = try await run(request, lab).text.prefix { $0 != "\n" }
      let mistakes = [
        ("encounter allocate \(call) --unit A1", task), ("allergy list \(call)", task),
        ("encounter amend \(task) --note late", call),
      ]
      for (mistake, wanted) in mistakes {
        let errors = try await run(mistake, lab, exit: 2).errors
        let next = try #require(errors.firstMatch(of: /'quartet (encounter show .*?)'/), "\(errors)").1
        #expect(try await run(next, lab).text.contains(wanted))
      }
      let hints: [(line: String, exit: Int32, hint: String)] = [
        ("encounter close \(call) --outcome 182992009 --tell W97003", 2, "--status clear"),
        ("backup create snap.db", 64, "no file name"), ("kv get a --keyspace wales", 1, "--keyspace"),
        ("prescription list FH132 --nation england", 0, "omit --nation"),
        ("dispatch release \(task) --lease 1", 2, "'quartet dispatch claim'"),
        ("cluster transfer england-2 england", 2, "KEYSPACE NODE"),
        ("cert show 127.0.0.1:1", 65, "'quartet cert check"),
      ]
      for (line, exit, hint) in hints { #expect(try await run(line, lab, exit: exit).errors.contains(hint), "\(line)") }
      let dispense = "prescription dispense 24F5DA-A83008-7EFE6Z --pharmacy FH123"
      #expect(try await run(dispense, lab, exit: 2).errors.contains("'quartet prescription status NUMBER'"))
      #expect(try await run("allergy list 9991234004", lab, exit: 2).errors.contains("'quartet patient find NUMBER'"))
    }

    private func undoMerge(_ lab: LabCluster) async throws {
      var ids: [Substring] = []
      for number in ["9991234004", "9990000018"] {
        ids.append(try await run("patient register --nation wales --number \(number)", lab).text.prefix { $0 != "\n" })
      }
      let before = try await run("kv range r/Patient/ --prefix --keyspace wales", lab).text
      let errors = try await run("patient merge \(ids[0]) \(ids[1])", lab).errors
      let revert = try #require(errors.firstMatch(of: /quartet (kv revert .*)/), "\(errors)").1
      try await run("\(revert) --yes", lab)
      #expect(try await run("kv range r/Patient/ --prefix --keyspace wales", lab).text == before)
      try await run("encounters check", lab)
    }

    private func loseQuorum(_ lab: LabCluster) async throws {
      try await lab.kill("england-1", "england-2", "wales-1")
      _ = try await eventually("a read reports the quorum loss") { () -> Bool? in
        let errors = try await lab.quartet("kv", "get", "zebra", "--timeout", "2s").errors
        return errors.contains("england has no quorum (waited 2 s). See 'quartet cluster status'") ? true : nil
      }
      let text = try await interrupt("kv put a b", lab)
      #expect(text.contains(/--request-id [0-9a-f-]{36} to retry safely within/), "\(text)")
      #expect(try await interrupt("encounters rebuild", lab).contains("Run it again"))
      let json = try JSONValue(
        parsing: Array(try await interrupt("encounter open --service wales/X26 --json", lab).utf8))
      #expect(json["outcome"] == "unknown" && json["request"]?.string.flatMap { Identifier($0) } != nil)
    }

    /// Ends a command as soon as it has a handler for the signal, and returns its standard error. This sends SIGTERM,
    /// because tests that run in a shell's background inherit an ignored SIGINT.
    private func interrupt(_ line: String, _ lab: LabCluster) async throws -> String {
      let words = line.split(separator: " ").map(String.init) + ["--timeout", "60s", "--cluster", lab.clusterFile]
      let log = "\(lab.directory)/interrupted-\(words[0])"
      let process = try LabProcess([try #require(Lab.binary)] + words, output: log + ".out", errors: log)
      defer { process.destroy() }
      _ = try await eventually("the command handles SIGTERM") { () -> Bool? in
        let caught = LabFiles.text(of: "/proc/\(process.pid)/status").firstMatch(of: /SigCgt:\s*(\w+)/)?.1 ?? "0"
        let signals = UInt64(caught, radix: 16) ?? 0
        return signals & (1 << UInt64(SIGTERM - 1)) != 0 ? true : nil
      }
      process.signal(SIGTERM)
      #expect(try await process.end() == 128 + SIGTERM)
      return LabFiles.text(of: log)
    }
  }
}
