import QuartetBase
import QuartetClient
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Rival histories", .serialized)
  struct Rivals {
    private let restored = ["england-1", "england-2"]
    private let joined = ["wales-1", "northern-ireland-1"]

    @Test("Two copies from before the cluster grew set their writes aside for those of the other three")
    func copiesYield() async throws {
      try await LabCluster.with { lab in
        try await backUpAndGrow(lab)
        try await splitAndReunite(lab)
      }
    }

    @Test("Beyond the bound, the one surviving disk exports every acknowledged write", .long("clusters"))
    func beyondTheBound() async throws {
      try await LabCluster.with { lab in
        let (survivor, others) = ("scotland-1", restored + joined)
        try await lab.untilWriting()
        try await lab.kill(others)
        for name in others { try LabFiles.copy(lab.data(name), to: lab.data(name) + ".copy") }
        // Start only these nodes, so that every quorum includes the survivor. It is killed before it applies the last
        // writes.
        for name in restored { try lab.start(name) }
        try await put("first", in: "england", lab)
        let keys = (0..<20).map { "acknowledged-\($0)." }
        for key in keys { try await lab.client.keyspace("england").put(Key(key), "x") }
        try await lab.kill([survivor] + restored)

        for name in others {
          try LabFiles.remove(lab.data(name))
          try LabFiles.copy(lab.data(name) + ".copy", to: lab.data(name))
          try lab.start(name)
        }
        try await put("later", in: "england", lab)
        // Raise the copies' term above the survivor's. In an equal term its longer log would win, and keep the writes.
        for name in restored + restored { _ = try await lab.quartet("cluster", "transfer", "england", name) }
        try lab.start(survivor)
        try await lab.untilCaughtUp()

        var exported = ""
        for line in try await lab.does("aside", "list", "--all", "--data", lab.data(survivor)).split(separator: "\n") {
          let id = String(line.prefix { $0 != ":" })
          try await lab.does("aside", "export", id, "--data", lab.data(survivor), "--out", "\(lab.directory)/\(id).out")
          exported += LabFiles.text(of: "\(lab.directory)/\(id).out")
        }
        #expect(keys.filter { !exported.contains($0) } == [])
      }
    }

    /// Causes a split brain: runs the old disk copies alone until they accept a write, and then starts the other nodes.
    func splitAndReunite(_ lab: LabCluster) async throws {
      try await lab.kill(restored)
      for keyspace in LabCluster.keyspaces { try await put("healthy", in: keyspace, lab) }

      try await lab.kill(joined + ["scotland-1"])
      for name in restored {
        try LabFiles.remove(lab.data(name))
        try LabFiles.copy(lab.data(name) + ".copy", to: lab.data(name))
        try lab.start(name)
      }
      try await put("rival", in: "england", lab)
      for name in restored + restored { _ = try await lab.quartet("cluster", "transfer", "england", name) }

      try lab.startAll()
      for name in restored {
        _ = try await eventually("\(name) has the voters of the others") {
          await lab.status(name)?.groups.allSatisfy { $0.voters.count == 5 } == true ? true : nil
        }
      }
      try await lab.untilCaughtUp()
      for keyspace in LabCluster.keyspaces {
        #expect(try await lab.client.keyspace(keyspace).get(Key("healthy")).value != nil)
      }
      #expect(try await lab.client.keyspace("england").get(Key("rival")).value == nil)
      #expect(try await lab.does("aside", "list", "--data", lab.data("england-1")).contains("england-"))
      try await lab.does("cluster", "verify")
    }

    private func put(_ key: String, in keyspace: String, _ lab: LabCluster) async throws {
      _ = try await eventually("'\(key)' is written to \(keyspace)") {
        try await lab.quartet("kv", "put", key, "x", "--keyspace", keyspace).code == 0 ? true : nil
      }
    }

    func backUpAndGrow(_ lab: LabCluster) async throws {
      let losses = "supplier A, supplier B, nation england"
      try await lab.untilWriting()
      for name in joined { try await lab.does("cluster", "remove", name, "--accept-loss-of", losses) }
      try await lab.kill(joined)
      // Stop both nodes before copying either. If one copy had seen a later start of the other, the other would detect
      // its rollback.
      try await lab.kill(restored)
      for name in restored { try LabFiles.copy(lab.data(name), to: lab.data(name) + ".copy") }
      for name in restored { try lab.start(name) }
      try await lab.untilCaughtUp()
      for name in joined {
        try LabFiles.remove(lab.data(name))
        try lab.start(name)
        _ = try await eventually("the blank node answers") { await lab.status(name) }
        try await lab.does("cluster", "add", lab.node(name).client, "--accept-loss-of", losses)
      }
      try await lab.untilCaughtUp()
    }
  }
}
