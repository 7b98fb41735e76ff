import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetTestSupport
import QuartetTopology
import QuartetWire
import Synchronization
import Testing

@testable import QuartetOperating
@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Northern Ireland is ruled at home", .serialized)
  struct Placement {
    private static let ruled = "northern-ireland"
    private let home = (1...3).map { "northern-ireland-\($0)" }
    private let abroad = ["england", "scotland", "wales"].flatMap { ["\($0)-1", "\($0)-2"] }

    /// Runs `body` on the nine nodes, and gives it their topology file.
    private func placed(_ body: (LabCluster, String) async throws -> Void) async throws {
      let example = try TopologyFile(parsing: LabFiles.bytes(of: Lab.package + "/cluster/nine-nodes.topology"))
      var options = LabCluster.Options()
      options.nodes = example.cluster.nodes.map { ($0.id.name, "\($0.nation)", $0.supplier.name) }
      try await LabCluster.with(options) { lab in
        try await lab.untilCaughtUp()
        let file = try topology(lab, "survives = \"supplier, nation\"\nruled-at-home = \"\(Self.ruled)\"")
        // Retry while leadership is still moving: the plan omits any node that a new leader has not heard from yet.
        let plan = try await eventually("the plan counts every node", every: .milliseconds(200)) {
          let text = try await lab.quartet("cluster", "apply", file, "--plan").text
          return text.contains("(not northern-ireland)") ? text : nil
        }
        #expect(plan.contains("whole cluster must be restored"), "\(plan)")
        try await lab.does("cluster", "apply", file)
        try await body(lab, file)
      }
    }

    private func topology(_ lab: LabCluster, _ head: String) throws -> String {
      let path = "\(lab.directory)/\(Identifier.random().hex).topology"
      try LabFiles.write(([head] + lab.nodes.map(\.table)).joined(separator: "\n"), to: path)
      return path
    }

    private func voters(_ lab: LabCluster, of keyspace: String = ruled) async throws -> [String] {
      try await lab.awaitStatus(home[0]).groups.first { $0.keyspace == keyspace }?.voters.sorted() ?? []
    }

    private func untilStatus(_ lab: LabCluster, says texts: String...) async throws {
      _ = try await eventually("status says \(texts)", every: .milliseconds(200)) {
        let status = try await lab.quartet("cluster", "status").text
        return texts.allSatisfy { status.contains($0) } ? true : nil
      }
    }

    @Test("It works on through a cut, a supplier is isolated during another, and the rule can be given up")
    func cuts() async throws {
      try await placed { lab, file in
        #expect(try await voters(lab) == ["england-1", "england-2"] + home)
        #expect(try await voters(lab, of: "wales").count == 9)
        #expect(try await lab.does("cluster", "apply", file).contains("Nothing to change"))
        try await untilStatus(lab, says: "Goals: supplier is met, nation is met except for northern-ireland")
        try await lab.refuses(
          "cluster", "apply", topology(lab, "survives = \"supplier+node\""), saying: "Relax 'survives'")
        let england = try topology(lab, "ruled-at-home = \"england, \(Self.ruled)\"")
        #expect(try await lab.does("cluster", "apply", england, "--plan").contains("other three nations at risk"))
        #expect(try await lab.does("cluster", "drill", "nation", Self.ruled, "--for", "1s").contains("keeps writing"))
        try await untilStatus(lab, says: "Last partition drill: northern-ireland 2")

        var desk = try await CutOffDesk(EncounterStore(lab.client))
        try await lab.untilCaughtUp()
        for name in abroad { try lab.pause(name) }
        try await desk.work(localNumber: "3200000015")
        try await untilStatus(lab, says: "it seems to be partitioned. It still accepts writes")
        let inside = try await lab.quartet("cluster", "status", "--json").text.filter { !$0.isWhitespace }
        #expect(inside.contains("\"cut_off\":true") && inside.contains("northern-irelandtakeswrites."), "\(inside)")
        try lab.pause(home[1])
        try await untilStatus(lab, says: "start its local voters that are down", "No keyspace takes writes from here")
        try lab.resume(home[1])
        for name in abroad { try lab.resume(name) }
        try await lab.untilCaughtUp()
        try await lab.does("encounters", "check")

        try await isolateDuringCut(lab)
        try await lab.does("cluster", "verify")
        try await lab.does("cluster", "apply", giveUp(lab))
        #expect(try await voters(lab).count == 7)
      }
    }

    private func isolateDuringCut(_ lab: LabCluster) async throws {
      for name in home { try lab.pause(name) }
      try await untilStatus(lab, says: "Do not restore until you know")
      let partly = try await lab.quartet("cluster", "isolate", "supplier", "D", "--reason", "ransomware")
      #expect(partly.code == 75 && partly.text.contains("everywhere but in northern-ireland"), "\(partly.errors)")
      #expect(partly.errors.contains("only a restore can") && partly.errors.contains("also stops the nation's writes"))
      // Run these commands concurrently, because each waits for the unreachable nodes.
      async let status = lab.quartet("cluster", "status")
      async let verifying = lab.quartet("cluster", "verify", "--timeout", "1s")
      try await lab.refuses("cluster", "drill", "nation", Self.ruled, saying: "takes no writes from here")
      let (seen, verified) = try await (status.text, verifying)
      #expect(seen.contains("bring back 1 of \(home[0]) and \(home[2]). \(home[1]) is isolated"), "\(seen)")
      #expect(seen.contains("has no leader on this side of the partition"), "\(seen)")
      #expect(verified.errors.contains("verified 4 keyspaces on 5 nodes"), "\(verified.errors)")
      #expect(verified.code == 75 && verified.text.contains("keyspace \(Self.ruled) was not"), "\(verified.errors)")
      for name in home { try lab.resume(name) }
      _ = try await eventually("the nation has followed") {
        try await voters(lab) == ["england-2", home[0], home[2]] ? true : nil
      }
      try await untilStatus(lab, says: "has a local quorum, with 2 of 3 voters. In a partition it keeps writing")
      try await lab.refuses("cluster", "remove", home[2], saying: "it needs two nodes in that nation")
    }

    @Test("During a cut, learners that are to vote go on serving, and isolations leave the nation its majority")
    func threeAtHome() async throws {
      try await placed { lab, _ in
        try await lab.does("cluster", "apply", topology(lab, "ruled-at-home = \"\(Self.ruled)+node\""))
        try await lab.untilCaughtUp()
        for name in home { try lab.pause(name) }
        try await untilStatus(lab, says: "Do not restore until you know")
        #expect(try await lab.quartet("cluster", "isolate", "supplier", "C", "--reason", "practice").code == 75)
        for node in lab.nodes where node.supplier != "C" && !home.contains(node.name) {
          #expect(try await lab.awaitStatus(node.name).notServing == "", "\(node.name)")
        }
        try await lab.refuses("cluster", "isolate", "supplier", "D", "--reason", "practice", saying: "1 of 3 voters")
        for name in home { try lab.resume(name) }
        try await untilStatus(lab, says: "reassign the voters")
      }
    }

    @Test("With a voter down at home, a drill ends early, and no isolation takes the majority")
    func voterDown() async throws {
      try await placed { lab, _ in
        try await lab.untilCaughtUp()
        let file = try ClusterFile(parsing: LabFiles.bytes(of: lab.clusterFile))
        let (lines, said) = AsyncStream<String>.makeStream()
        let run = Task { [client = lab.client] in
          defer { said.finish() }
          do {
            let drill = try await FailureDrill(nation: .northernIreland, client, file)
            // A drill of this length returns only if it ends early.
            _ = try await drill.run(for: .seconds(86_400)) { said.yield($0) }
          } catch { said.yield("\(error)") }
        }
        defer { run.cancel() }
        func untilDrill(says text: String) async throws {
          try #require(await lines.contains { $0.contains(text) }, "the drill did not say '\(text)'")
        }
        try await untilDrill(says: "despite the partition")
        try await lab.kill(home[1])
        try await untilDrill(says: "NOT proven")

        // Waiting for the dead node must not use up the time for retrying the others, which pass only on the second
        // try.
        let asked = Mutex<Set<String>>([])
        let behind = try await ClusterView.stragglers(among: lab.nodes.map { .init($0.mapNode) }, lab.client) { node in
          asked.withLock { !$0.insert(node.node).inserted }
        }
        #expect(behind == [home[1]])

        try await lab.kill(lab.nodes.filter { $0.supplier == "A" }.map(\.name))
        for name in lab.nodes.map(\.name).filter(lab.isRunning) {
          _ = try await eventually("\(name) knows no leader of the nation") {
            await lab.status(name)?.groups.first { $0.keyspace == Self.ruled }?.leader == "" ? true : nil
          }
        }
        try await lab.refuses("cluster", "isolate", "supplier", "A", "--reason", "practice", saying: "2 of 5 voters")
      }
    }

    private func giveUp(_ lab: LabCluster) throws -> String {
      let path = "\(lab.directory)/plain.topology"
      let tables = lab.nodes.filter { $0.supplier != "D" }.map(\.table)
      try LabFiles.write((["ruled-at-home = \"none\""] + tables).joined(separator: "\n"), to: path)
      return path
    }

    @Test("Each supplier is drilled, isolated and readmitted", .long("clusters"))
    func suppliers() async throws {
      try await placed { lab, _ in
        for supplier in ["A", "B", "C", "D"] {
          let own = lab.nodes.filter { $0.supplier == supplier }.map(\.name)
          try await untilStatus(lab, says: "any one supplier")
          try await lab.does("cluster", "drill", "supplier", supplier, "--for", "1s")
          try await lab.untilCaughtUp()
          try await lab.does("cluster", "isolate", "supplier", supplier, "--reason", "practice")
          try await untilStatus(lab, says: "In a partition it keeps writing")
          try await lab.kill(own)
          for name in own {
            try LabFiles.remove(lab.data(name))
            try lab.start(name)
            _ = try await eventually("the blank node answers") { await lab.status(name) }
          }
          try await lab.does("cluster", "readmit", "supplier", supplier)
          try await untilStatus(lab, says: "with 3 of 5 voters")
        }
      }
    }

    @Test("After the nation's loss, the learners' disks found a working cluster")
    func lostNation() async throws {
      try await placed { lab, _ in
        _ = try await lab.client.keyspace(Self.ruled).put("kept", [1])
        try await lab.untilCaughtUp()
        try await lab.kill(home)
        for name in home {
          try LabFiles.remove(lab.data(name))
          try lab.start(name)
          _ = try await eventually("the blank node answers") { await lab.status(name) }
        }
        try await untilStatus(lab, says: "Quorum loss")
        try await lab.kill(home + abroad)
        let restored = "\(lab.directory)/restored"
        let learners = abroad.dropFirst(2).map(lab.data)
        let result = try await lab.quartet(words: ["restore", "--into", restored, "--from-node"] + learners)
        #expect(result.code == 0, "\(result.errors)")
        for name in abroad {
          try LabFiles.remove(lab.data(name))
          try LabFiles.copy(restored, to: lab.data(name))
          try lab.start(name)
        }
        let survivors = lab.nodes.filter { abroad.contains($0.name) }.map(\.client)
        try await lab.does("cluster", "init", "--restored", "--nodes", survivors.joined(separator: ","))
        let client = try QuartetClient(nodes: survivors)
        defer { client.close() }
        #expect(try await client.keyspace(Self.ruled).get("kept").value?.value?.bytes == [1])
        _ = try await client.keyspace(Self.ruled).put("new", [2])
        // The survivors' settings still list the lost nodes.
        #expect(try await client.cluster().nodes.map(\.name).sorted() == abroad)
      }
    }

    @Test(
      "On eight machines with TLS and dropped packets, also after a restart", .long("machines"))
    func machines() async throws {
      try await Machines.with { machines in
        try await machines.start()
        try await machines.manual("Describe another node")
        for step in ["Prepare a machine", "Start a node"] { try await machines.manual(step, node: home[1]) }
        try await machines.manual("Add it")
        #expect(try await machines.manual("Set up a local quorum", of: "PLACEMENT").contains("Proven:"))
        try await machines.shell("quartet grant care/service/calls records")
        let keys = try IndexKeys(file: LabFiles.bytes(of: machines.directory + "/index-keys.json"))
        let client = try await machines.client(on: home[0])
        defer { client.close() }
        var desk = try await CutOffDesk(EncounterStore(client, secrets: keys))
        try await machines.shell("quartet cert service serve --authority pki/a && quartet grant a/service/serve serve")
        try await machines.shell("quartet cluster transfer wales wales-1 && ssh wales-1 systemctl kill quartet")
        try await desk.workDuringElection()
        try await machines.shell("ssh wales-1 systemctl start quartet")
        try await machines.untilStatus()
        try await machines.shell("quartet cluster verify")
        try await machines.network("cut", Array(home[..<2]))
        try await desk.work(localNumber: "3200000015")

        try await machines.shell("ssh \(home[1]) systemctl restart quartet")
        _ = try await client.keyspace(Self.ruled).put("probe", [1], options: WriteOptions(timeout: .hangLimit))
        try await desk.work(localNumber: "3200000023")
        let opened = try await machines.openCallThroughNewServer(on: home[0], for: "9434765919")
        #expect(opened.contains("Encounter/n-") && opened.contains("unchecked"), "\(opened)")
        try await machines.network("heal")
        try await machines.untilStatus()
        try await machines.shell("quartet cluster verify && quartet encounters check --index-keys index-keys.json")
      }
    }
  }
}

extension Machines {
  /// Starts a FHIR server on a machine, and returns its answer to a call for the patient with this NHS number.
  fileprivate func openCallThroughNewServer(on machine: String, for number: String) async throws -> String {
    let patient: JSONValue = ["identifier": ["system": "https://fhir.nhs.uk/Id/nhs-number", "value": .string(number)]]
    let call: JSONValue = [
      "resourceType": "Parameters",
      "parameter": [
        ["name": "service", "valueString": .string("\(EncounterLab.services[3])")],
        ["name": "encounter", "resource": R4.Encounter(.virtual).json], ["name": "patient", "valueReference": patient],
      ],
    ]
    try LabFiles.write(call.text(), to: directory + "/call.json")
    // A service's certificate names no host, so curl cannot check it.
    let script = """
      quartet serve --listen 127.0.0.1:8443 --tls-certificate pki/a/serve/service.pem --index-keys index-keys.json \\
        --http-certificate pki/a/serve/service.pem --http-key pki/a/serve/service.key >&2 &
      trap "kill $!" EXIT
      curl -sSk --noproxy '*' --fail-with-body --retry 30 --retry-delay 1 --retry-connrefused \\
        --cert pki/care/calls/service.pem --key pki/care/calls/service.key --data @call.json \\
        -H 'Content-Type: application/json' -H 'X-Request-ID: \(Identifier.random())' \\
        'https://127.0.0.1:8443/fhir/R4/Encounter/$openEncounter'
      """
    try LabFiles.write(script, to: directory + "/call.sh")
    return try await shell("ssh \(machine) 'cd \(directory) && sh -e call.sh'")
  }
}
