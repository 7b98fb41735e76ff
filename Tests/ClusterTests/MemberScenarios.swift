import Glibc
import QuartetBase
import QuartetClient
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Changes of members", .serialized)
  struct Members {
    @Test(
      "A replacement ends though its leaders die at every step and a second node is down; the old disk is refused")
    func replace() async throws {
      try await LabCluster.with(.smallLogs) { lab in
        let clients = try HistoryClients(lab, native: 1, http: 0)
        try await lab.refuses("cluster", "replace", "wales-1", saying: "still runs with its old data")
        try await lab.put(1_600, in: "england") { (Key("k/\($0)"), [UInt8](repeating: 1, count: 2_000)) }
        try await lab.kill("wales-1")
        try LabFiles.run("mv", lab.data("wales-1"), "\(lab.directory)/old")
        try lab.start("wales-1")
        _ = try await eventually("the blank node answers") { await lab.status("wales-1") }
        try await lab.untilWriting()
        try await lab.does("cluster", "replace", "wales-1", "--no-wait")

        // A replacement is recorded, becomes a learner, and then a voter. Pausing the node stalls it as a learner.
        try lab.pause("wales-1")
        try await restartLeader(lab)
        _ = try await eventually("status says what the change waits for") {
          try await lab.quartet("cluster", "status").text.contains("replica 6 on wales-1 cannot be reached")
            ? true : nil
        }
        try await restartLeader(lab)
        try await lab.kill("scotland-1")
        try lab.resume("wales-1")
        _ = try await eventually("it votes") {
          await lab.status("wales-1")?.groups.first {
            $0.keyspace == "england" && $0.replica == ReplicaID(6) && $0.commit > 1_600 && $0.role == "follower"
          }
        }
        try await restartLeader(lab)
        try await lab.does("cluster", "replace", "wales-1")
        for keyspace in LabCluster.keyspaces { #expect(Term(try await lab.someLeader(of: keyspace).term).era == 2) }

        let port = try LabCluster.freeBasePort(nodes: 1)
        var settings = LabFiles.text(of: lab.settings("wales-1")).replacing(
          lab.data("wales-1"), with: "\(lab.directory)/old")
        let node = lab.node("wales-1")
        for (offset, address) in [node.client, node.peer, node.http].enumerated() {
          settings = settings.replacing(address, with: "127.0.0.1:\(port + offset)")
        }
        try LabFiles.write(settings, to: lab.settings("old"))
        _ = try lab.startStranger(settings: lab.settings("old"), log: "\(lab.directory)/old.log")
        _ = try await eventually("the old disk is told") {
          lab.log("old").contains("its data directory was replaced") ? true : nil
        }

        try lab.start("scotland-1")
        try await lab.untilCaughtUp()
        let judgement = try await HistoryJudgement.of(try await clients.stop(), through: lab.client)
        #expect(judgement.isGood && judgement.acknowledged > 0, "\(judgement.summary)")
        try await lab.does("cluster", "verify")
      }
    }

    private func restartLeader(_ lab: LabCluster) async throws {
      let leader = try await lab.someLeader(of: "england").node
      try await lab.kill(leader)
      try lab.start(leader)
      _ = try await eventually("\(leader) serves") {
        await lab.status(leader)?.notServing == "" ? true : nil
      }
      try await lab.untilWriting()
    }

    @Test("A node that was away while two others were replaced makes a majority with them")
    func away() async throws {
      try await LabCluster.with { lab in
        try await lab.kill("northern-ireland-1")
        _ = try await lab.client.keyspace("wales").put(Key("kept"), [1])
        for name in ["scotland-1", "wales-1"] {
          try await lab.kill(name)
          try LabFiles.remove(lab.data(name))
          try lab.start(name)
          _ = try await eventually("the blank node answers") { await lab.status(name) }
          try await lab.untilWriting()
          try await lab.does("cluster", "replace", name)
        }
        try await lab.refuses("cluster", "upgrade", "--finish", saying: "no answer from northern-ireland-1")
        try await lab.kill("england-1", "england-2")
        try lab.start("northern-ireland-1")
        try await lab.untilCaughtUp()
        #expect(try await lab.client.keyspace("wales").get(Key("kept")).value != nil)
      }
    }

    @Test(
      "Goals and mistakes refuse a change; a node that leads is replaced by one of another name")
    func goals() async throws {
      try await LabCluster.with { lab in
        try await lab.untilWriting()
        let nodes = lab.nodes.map(\.table).joined()
        func file(_ text: String) throws -> String {
          try LabFiles.write(text, to: "\(lab.directory)/nodes.topology")
          return "\(lab.directory)/nodes.topology"
        }
        let labels = "labels = \"\((1...17).map { "l\($0)=x" }.joined(separator: ", "))\"\n"
        try await lab.refuses("cluster", "apply", file(nodes + labels), saying: "at most 16")
        let moved = nodes.replacing(lab.nodes[0].peer, with: "127.0.0.1:9")
        try await lab.refuses("cluster", "apply", file(moved), saying: "does not listen at the file's addresses")
        try await lab.refuses(
          "cluster", "apply", file("survives = \"supplier+node\"\n" + nodes), saying: "would not be met")
        #expect(try await lab.quartet("cluster", "apply", file("survives = \"suplier\"\n" + nodes)).code == 65)
        try await lab.does("cluster", "apply", file("survives = \"Supplier, nation\"\n" + nodes))
        let leader = try await lab.someLeader(of: "system").node
        #expect(try await lab.awaitStatus(leader).groups.first { $0.keyspace == "system" }?.sessions == 0)
        try await lab.refuses("kv", "delete", "c/", "--prefix", "--keyspace", "system", saying: "cluster metadata")
        try await lab.refuses("kv", "put", "c/next", "7", "--keyspace", "system", saying: "cluster metadata")

        let port = try LabCluster.freeBasePort(nodes: 1)
        let new = LabCluster.Node(
          name: "england-3", nation: "england", supplier: "A", client: "127.0.0.1:\(port)",
          peer: "127.0.0.1:\(port + 1)", http: "127.0.0.1:\(port + 2)")
        try LabFiles.write(
          new.identityLines + "data = \"\(lab.data(new.name))\"\n[storage]\nreserve = 1MiB\n[listen]\n"
            + new.addressLines,
          to: lab.settings(new.name))
        let process = try lab.startStranger(settings: lab.settings(new.name), log: "\(lab.directory)/new.log")
        _ = try await lab.client.status(at: new.client, timeout: .hangLimit)
        try await lab.refuses("cluster", "add", new.client, saying: "supplier A has 3 of 6 voters")

        _ = try await lab.quartet("cluster", "transfer", "england", "england-1")
        try await lab.does("cluster", "replace", "england-1", "--by", new.client, "--no-wait")
        process.signal(SIGSTOP)
        try await lab.refuses(
          "cluster", "add", lab.node("england-1").client, saying: "is being removed and still votes")
        process.signal(SIGCONT)
        try await lab.does("cluster", "replace", "england-1", "--by", new.client)
        _ = try await eventually("the old node knows") {
          await lab.status("england-1")?.notServing == "this node was removed from the cluster" ? true : nil
        }
        try await lab.kill("england-1")
        #expect(try await lab.does("cluster", "verify", "--json").contains("england-3"))

        try await lab.refuses("cluster", "remove", "wales-1", saying: "--accept-loss-of 'nation england, supplier A'")
        try await lab.does("cluster", "remove", "wales-1", "--accept-loss-of", "supplier a, Nation England")
        let status = try await lab.quartet("cluster", "status").text
        #expect(status.contains("england-3 ") && !status.contains("wales-1 "))
      }
    }
  }
}
