import Glibc
import QuartetBase
import QuartetClient
import QuartetModel
import QuartetNetwork
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Quartet checks what its surroundings tell it", .serialized)
  struct Surroundings {
    private func edit(_ path: String, _ old: String, _ new: String) throws {
      let text = LabFiles.text(of: path)
      try #require(text.contains(old))
      try LabFiles.write(text.replacing(old, with: new), to: path)
    }

    private func untilStatus(_ lab: LabCluster, says text: String) async throws {
      _ = try await eventually("status says '\(text)'") {
        try await lab.quartet("cluster", "status").text.contains(text) ? true : nil
      }
    }

    @Test("A node with closed standard streams keeps its files, and notices when they are overwritten")
    func ownFiles() async throws {
      let place = try TemporaryDirectory()
      var options = LabCluster.Options().onThreeNodes
      options.program = place.path + "/silent"
      try LabFiles.write(
        "#!/bin/sh\nexec \(try #require(Lab.binary)) \"$@\" <&- >&- 2>&-\n", to: place.path + "/silent")
      chmod(place.path + "/silent", 0o700)
      try await LabCluster.with(options) { lab in
        for descriptor in 0...2 {
          try LabFiles.run("test", "/proc/\(lab.pid("wales-1"))/fd/\(descriptor)", "-ef", "/dev/null")
        }
        let wales = lab.client.keyspace("wales")
        try await wales.put("before", "1")
        // A checkpoint may restore one header before the node looks, so overwrite them until it has noticed.
        for name in lab.nodes.map(\.name) {
          let script =
            "for file in \(lab.data(name))/*.db*; do echo encrypted | dd of=$file conv=notrunc status=none; done"
          _ = try await eventually("\(name) notices") {
            try LabFiles.run("sh", "-ec", script)
            return await lab.status(name)?.facts.lacksFiles == true ? true : nil
          }
        }
        await #expect(throws: QuartetError.self) {
          try await wales.put("refused", "", options: WriteOptions(timeout: .milliseconds(500)))
        }
        let status = try await lab.quartet("cluster", "status").text
        #expect(status.hasPrefix("Unavailable") && status.contains("another program has overwritten"), "\(status)")
      }
    }

    // The steps share a cluster, because its start takes longer than they do.
    @Test("Labels, settings, backup keys and addresses that do not agree are named")
    func disagreements() async throws {
      let place = try TemporaryDirectory()
      var options = try LabCluster.Options.backingUp(to: place.path).onThreeNodes
      options.settings["retention.history"] = "35d"
      options.usesTLS = true
      try await LabCluster.with(options) { lab in
        try await refusesMistypedLabels(lab)
        try await namesDifferingNode(lab, place: place.path)
        try await namesOtherNode(lab)
      }
    }

    private func refusesMistypedLabels(_ lab: LabCluster) async throws {
      let path = lab.directory + "/labelled.topology"
      func write(_ labels: String...) throws {
        let tables = zip(lab.nodes, labels).map { $0.table + "labels = \"\($1)\"\n" }
        try LabFiles.write("survives = \"site\"\n" + tables.joined(), to: path)
      }
      try write("site=leeds", "stie=leeds", "site=hull")
      try await lab.refuses("cluster", "apply", path, saying: "the label 'site' is missing on scotland-1")
      try write("site=leeds", "site=york", "site=hull")
      try await lab.does("cluster", "apply", path)
      try await untilStatus(lab, says: "site is met")

      // Release 0.7.0 stored such labels.
      let system = lab.client.keyspace("system")
      let row = try #require(try await system.get("c/node/scotland-1").value?.string)
      try await system.put("c/node/scotland-1", row.replacing("york", with: "Leeds"))
      try await untilStatus(lab, says: "the site values 'Leeds' and 'leeds' differ only in letter case")
      #expect(try await lab.does("cluster", "status").contains("site is NOT met now"))
      try await lab.does("cluster", "apply", path)
      try await untilStatus(lab, says: "site is met")
    }

    /// Gives wales-1 a short retention and another backup key.
    private func namesDifferingNode(_ lab: LabCluster, place: String) async throws {
      try LabFiles.write(try EncryptionRecipients.makePair().certificate.pem, to: place + "/other.pem")
      try edit(lab.settings("wales-1"), "backup.pem", "other.pem")
      try edit(lab.settings("wales-1"), "history = 35d", "history = 1s")
      _ = try await lab.stop("wales-1")
      try lab.start("wales-1")
      try await lab.untilServing()
      _ = try await eventually("wales-1 leads") {
        try? await lab.client.transferLeadership(of: "wales", to: "wales-1")
        return await lab.leader(of: "wales")?.node == "wales-1" ? true : nil
      }
      let wales = lab.client.keyspace("wales")
      let good = try await wales.put("rota", "good").revision
      try await wales.put("rota", "overwritten")
      let backup = try await lab.quartet("backup", "create")
      #expect(backup.errors.contains("the backup key differs") && backup.errors.contains(" on wales-1;"))
      try await untilStatus(lab, says: "the backup key differs")
      try await untilStatus(lab, says: "1s on wales-1;")

      // A leader with the short time would have compacted the good value by the time that a later write is 2 s old.
      let written = try #require(try await wales.put("later", "").origin.clusterTime)
      _ = try await eventually("the cluster's time has passed the short retention twice") {
        let now = try await wales.get("later").origin.clusterTime
        return now.flatMap { $0.milliseconds > written.milliseconds + 2_000 ? true : nil }
      }
      let compacted = try await lab.awaitStatus("wales-1").groups.first { $0.keyspace == "wales" }?.compacted
      #expect(try #require(compacted) < good.rawValue)
    }

    /// Lets the recorded address of wales-1 lead to scotland-1.
    private func namesOtherNode(_ lab: LabCluster) async throws {
      try await lab.kill("wales-1")
      let (own, other) = (lab.node("wales-1").client, lab.node("scotland-1").client)
      let system = lab.client.keyspace("system")
      let row = try #require(try await system.get("c/node/wales-1").value?.string)
      try await system.put("c/node/wales-1", row.replacing(own, with: other))
      let mismatch = "the node at \(other) is 'scotland-1', not 'wales-1'"
      try await untilStatus(lab, says: "the address of wales-1 leads to another node: \(mismatch)")
      let upgrade = try await lab.quartet("cluster", "upgrade", "--finish")
      #expect(upgrade.code != 0 && upgrade.errors.contains(mismatch), "\(upgrade.errors)")
      let backup = try await lab.quartet("backup", "create")
      #expect(backup.errors.contains(mismatch) && !backup.text.contains("wales-1"), "\(backup.text)\(backup.errors)")
    }
  }
}
