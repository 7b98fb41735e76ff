import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetClient
import QuartetTestSupport
import Testing
import QuartetWire

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Nodes that are not who they were", .serialized)
  struct Identity {
    private static let victim = "wales-1"

    @Test("A wiped node with its old configuration is refused, says why, and the cluster goes on")
    func wiped() async throws {
      try await LabCluster.with { lab in
        try await write(lab, 20)
        try await lab.stop(Self.victim)
        try LabFiles.remove(lab.data(Self.victim))
        try lab.start(Self.victim)
        try await expectRefusal(lab, containing: ["but is running on a different one"])
        try await write(lab, 20)
      }
    }

    @Test("A node on a disk of an earlier cluster is stopped and named, and the cluster goes on")
    func earlierCluster() async throws {
      try await LabCluster.with { earlier in
        try await earlier.kill(earlier.nodes.map(\.name))
        try await LabCluster.with { lab in
          try await lab.stop(Self.victim)
          try LabFiles.remove(lab.data(Self.victim))
          try LabFiles.copy(earlier.data(Self.victim), to: lab.data(Self.victim))
          try lab.start(Self.victim)
          _ = try await eventually("the old disk knows that it is superseded") {
            await lab.status(Self.victim)?.notServing.contains("a newer cluster was found") == true ? true : nil
          }
          for node in lab.nodes where node.name != Self.victim {
            _ = try await eventually("\(node.name) is refused") { lab.log(node.name).contains("refusal is ignored") ? true : nil }
          }
          try await write(lab, 20)
          let status = try await lab.quartet("cluster", "status")
          #expect(status.code == 0 && status.text.contains("\(Self.victim) belongs to another cluster"), "\(status.text)")
          #expect(!status.text.contains("empty"), "\(status.text)")
        }
      }
    }

    @Test("A node restored from an earlier copy of its directory is told so, is caught up, and serves again")
    func restored() async throws {
      try await LabCluster.with { lab in
        try await write(lab, 20)
        let copy = "\(lab.directory)/copy"
        try LabFiles.copy(lab.data(Self.victim), to: copy)
        try await write(lab, 50)
        try await lab.untilCaughtUp()
        try await lab.stop(Self.victim)
        try await putBack(lab, copy)
        let told = try await eventually("what was found in its log") {
          lab.log(Self.victim).contains("rolled back to an older copy") ? true : nil
        }
        #expect(told)
        _ = try await eventually("it serves again") { await lab.status(Self.victim)?.notServing == "" ? true : nil }
        try await write(lab, 20)
        try await lab.untilCaughtUp()
        #expect(try await lab.quartet("cluster", "verify", "--deep").code == 0)
      }
    }

    @Test(
      "A node put back to a copy from while it ran, beside a leader that is lost, costs no acknowledged write")
    func restoredBesideALoss() async throws {
      for _ in 0..<(LongRun.isOn ? 10 : 1) {
        try await LabCluster.with { lab in
          try await write(lab, 5)
          for keyspace in LabCluster.keyspaces { _ = try await lab.quartet("cluster", "transfer", keyspace, "england-1") }
          // What a hypervisor's snapshot is: the process stands still while its disk is copied.
          let copy = "\(lab.directory)/copy"
          try lab.pause(Self.victim)
          try LabFiles.copy(lab.data(Self.victim), to: copy)
          try lab.resume(Self.victim)
          try await lab.untilCaughtUp()
          // Two nodes miss writes that three acknowledge; then the leader is lost, and one of the three forgets them.
          try await lab.kill("scotland-1", "northern-ireland-1")
          let keys = (0..<3).map { Key("acknowledged/\($0)") }
          for key in keys { _ = try await lab.client.keyspace("england").put(key, [1]) }
          try await lab.kill("england-1", Self.victim)
          try await putBack(lab, copy)
          try lab.start("scotland-1")
          try lab.start("northern-ireland-1")
          let rows = try await eventually("reads after the loss") { () -> [KeyValue?]? in
            try? await lab.client.keyspace("england").get(keys).value
          }
          #expect(rows.allSatisfy { $0 != nil }, "an acknowledged write is lost")
          try lab.start("england-1")
          try await lab.untilCaughtUp()
        }
      }
    }

    private func putBack(_ lab: LabCluster, _ copy: String) async throws {
      try LabFiles.remove(lab.data(Self.victim))
      try LabFiles.copy(copy, to: lab.data(Self.victim))
      try lab.start(Self.victim)
    }

    @Test(
      "Of two processes on copies of one directory the second is refused and says why; the first serves")
    func doubled() async throws {
      try await LabCluster.with { lab in
        try await write(lab, 20)
        try await lab.stop(Self.victim)
        let copy = "\(lab.directory)/twin"
        try LabFiles.copy(lab.data(Self.victim), to: copy)
        try lab.start(Self.victim)
        try await lab.untilCaughtUp()
        // Peers refuse the second for the links of the first.
        _ = try await eventually("links to every node") {
          await lab.status(Self.victim)?.peers.allSatisfy(\.isConnected) == true ? true : nil
        }
        let node = lab.node(Self.victim)
        let port = try LabCluster.freeBasePort(nodes: 1)
        // Other ports of its own; in the list of nodes it stays where the others are told it is.
        var text = LabFiles.text(of: lab.settings(Self.victim))
          .replacing("data = \"\(lab.data(Self.victim))\"", with: "data = \"\(copy)\"")
        let parts = text.split(separator: "[[node]]", maxSplits: 1, omittingEmptySubsequences: false)
        text =
          parts[0].replacing(node.client, with: "127.0.0.1:\(port)")
          .replacing(node.peer, with: "127.0.0.1:\(port + 1)").replacing(node.http, with: "127.0.0.1:\(port + 2)")
          + "[[node]]" + parts[1]
        let settings = "\(lab.directory)/twin.conf"
        let log = "\(lab.directory)/twin.log"
        try LabFiles.write(text, to: settings)
        let twin = try lab.startStranger(settings: settings, log: log)
        try await expectRefusal(lab, containing: ["same", "alive", "twice", "copy", "another process"], log: log)
        #expect(twin.exitCode == nil, "it waits for an administrator and does not vanish: \(LabFiles.text(of: log))")
        // The first one goes on as before.
        try await write(lab, 20)
        try await lab.untilCaughtUp()
        #expect(try await lab.awaitStatus(Self.victim).notServing == "")
      }
    }

    private func write(_ lab: LabCluster, _ count: Int) async throws {
      for keyspace in LabCluster.keyspaces {
        try await lab.put(count, in: keyspace) { (Key("k/\($0)"), Array("v".utf8)) }
      }
    }

    /// That the reason stands in the status of the cluster, as a program reads it, and in the node's own log.
    private func expectRefusal(_ lab: LabCluster, containing words: [String], log: String? = nil) async throws {
      func tells(_ text: String) -> Bool { words.contains { text.contains($0) } }
      var last = ""
      let refusals = try? await eventually("a refusal in the status") { () -> [String: String]? in
        let result = try await lab.quartet("cluster", "status", "--json")
        last = result.text
        guard let nodes = (try? JSONValue(parsing: result.output))?["nodes"]?.array else { return nil }
        var found: [String: String] = [:]
        for node in nodes {
          for peer in node["peers"]?.array ?? [] where peer["node"]?.string == Self.victim {
            if let refusal = peer["refusal"]?.string, tells(refusal) { found[node["name"]?.string ?? ""] = refusal }
          }
        }
        return found.isEmpty ? nil : found
      }
      print("refused: \(refusals?.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" } ?? [])")
      #expect(refusals != nil, "nothing in the status: \(last.suffix(300))")
      let path = log ?? "\(lab.directory)/\(Self.victim).log"
      let told = try? await eventually("the reason in its own log") { tells(LabFiles.text(of: path)) ? true : nil }
      #expect(told == true, "nothing in its log: \(LabFiles.text(of: path).suffix(2_000))")
      // A linearizable answer needs a majority of the others.
      try await lab.untilServing()
    }
  }
}
