import QuartetAdministration
import QuartetBase
import QuartetTopology
import QuartetWire
import Testing

@testable import QuartetCLI
@testable import QuartetOperating

extension MadeUpCluster {
  /// Returns the cluster view after `edit` has changed each node's status.
  func view(_ edit: (inout NodeStatus, inout NodeStatus.Facts) throws -> Void) rethrows -> ClusterView {
    ClusterView(
      nodes: try self.view.nodes.map { node in
        guard var status = node.status else { return node }
        var facts = status.facts
        try edit(&status, &facts)
        status.facts = facts
        return NodeAnswer(file: node.file, status: status)
      })
  }

  /// Returns the nodes' rows in the cluster metadata, from which a membership change is planned.
  static func rows(stores: [String: Identifier] = [:]) throws -> [NodeRow] {
    try names.indices.map { place in
      let node = NodeDescription(
        id: NodeID(names[place])!, nation: Nation(nations[place])!, supplier: Supplier(suppliers[place])!)
      return try NodeRow(node: node, store: stores[names[place]] ?? Identifier(high: 1, low: UInt64(place)))
    }
  }

  /// A cluster in which supplier B's nodes are running, but the other nodes refuse their revoked certificates.
  static var withRevokedSupplier: ClusterView {
    let revoked = ["scotland-1", "wales-1"]
    return MadeUpCluster(leaders: ["england": "england-1", "wales": "england-2"]).view { status, facts in
      for place in status.peers.indices {
        let peer = status.peers[place].node
        guard revoked.contains(peer) != revoked.contains(status.node) else { continue }
        status.peers[place].isConnected = false
        status.peers[place].refusal = "words"
        facts.tlsFailures.append(.init(node: peer, cause: revoked.contains(peer) ? .revokedAuthority : .other))
      }
    }
  }
}

@Suite struct StatusFactsTests {
  @Test(
    "Status says when the first disk is full, and warns in its last week",
    arguments: [
      (220, "\nAt the current rate the disk of wales-1 will be full in 9 days.\n"),
      (100, "\n  the disk of wales-1 will be full in 4 days at the current rate: enlarge it soon\n"),
      (5, "\n  the disk of wales-1 will be full in 5 hours at the current rate: enlarge it NOW\n"),
    ])
  func fillingDisk(hours: Int64, line: String) {
    let view = MadeUpCluster(leaders: ["england": "england-1", "wales": "wales-1"]).view { status, facts in
      facts.diskFullIn = .seconds(3_600 * (status.node == "wales-1" ? hours : 900))
    }
    #expect(view.text.contains(line) && view.text.ranges(of: "will be full in").count == 1)
  }

  @Test("A revoked supplier gives one line, above the tables, and counts as lost")
  func revokedSupplier() throws {
    let view = MadeUpCluster.withRevokedSupplier
    #expect(view.warnings.count == 1)
    #expect(view.text.split(separator: "\n")[7].hasPrefix("  supplier B is revoked, so the other nodes refuse scot"))
    #expect(view.marginLine == "no node: 1 more loss stops writes")
    #expect(!view.isHeard("wales-1") && view.isHeard("northern-ireland-1"))
    #expect(view.bearsLoss(of: "wales-1") && !view.bearsLoss(of: "england-2"))
  }

  @Test("Warnings and failures of TLS are shown of a node that does not serve too")
  func notServing() {
    let view = MadeUpCluster(notServing: ["wales-1": "blank"]).view { status, facts in
      guard status.node == "wales-1" else { return }
      status.detail.warnings = ["it has heard of a rival"]
      status.peers[0].refusal = "its certificate has expired"
      facts.tlsFailures = [.init(node: "england-1", cause: .other)]
    }
    #expect(view.warnings.first == "wales-1: it has heard of a rival")
    #expect(view.warnings.contains("wales-1 and england-1: its certificate has expired"))
  }

  @Test("A leader of an earlier era is a rival, whatever its voters and indexes", arguments: [true, false], [1, 9])
  func earlierEra(hasLeader: Bool, rival: Int) throws {
    let cluster = MadeUpCluster(leaders: hasLeader ? ["england": "wales-1", "wales": "wales-1"] : [:])
    let view = cluster.view { status, facts in
      for place in status.groups.indices where status.node == "england-1" {
        facts.replicas[place].configurationIndex = 900
        status.groups[place].term = 40
        status.groups[place].role = rival == 1 ? "leader" : "follower"
        status.groups[place].leader = "england-\(rival)"
      }
    }
    #expect(view.keyspaces.allSatisfy { $0.leader?.node == (hasLeader ? "wales-1" : nil) })
    #expect(try #require(view.warnings.first).hasPrefix("england, wales: england-\(rival) claims to lead"))
    #expect(view.text.contains("term 1.4;"))
  }

  @Test("Status asks again if an era began between the nodes' answers")
  func openingEra() {
    let view = MadeUpCluster().view { status, _ in
      for place in status.groups.indices where status.node == "scotland-1" {
        status.groups[place].term = Term(era: 2).rawValue
      }
    }
    #expect(view.keyspaces.allSatisfy { $0.mayBeElecting })
  }

  @Test("Status warns until the first era", arguments: [0, 1] as [UInt32])
  func unfinishedUpgrade(era: UInt32) {
    let view = MadeUpCluster().view { status, _ in
      for place in status.groups.indices { status.groups[place].term = Term(era: era).next.rawValue }
    }
    #expect(view.warnings.contains { $0.hasPrefix("the upgrade is not finished") } == (era == 0))
  }

  @Test("Old copies that lead in a higher term are rivals, not leaders", arguments: [true, false], [true, false])
  func rival(tellsIndexes: Bool, hasLeader: Bool) throws {
    let old = ["england-1", "england-2", "scotland-1"]
    let cluster = MadeUpCluster(leaders: hasLeader ? ["england": "wales-1", "wales": "wales-1"] : [:])
    let view = cluster.view { status, facts in
      let isCopy = status.node.hasPrefix("england")
      for place in status.groups.indices {
        if tellsIndexes { facts.replicas[place].configurationIndex = isCopy ? 1 : 9 }
        guard isCopy else { continue }
        status.groups[place].term += 36
        status.groups[place].voters = old
        status.groups[place].leader = "england-1"
        guard status.node == "england-1" else { continue }
        status.groups[place].role = "leader"
        status.groups[place].followers = [
          .init(node: "england-2", match: 9, lag: 0, lastContact: .milliseconds(9), fsyncAge: .zero, state: "replicate")
        ]
        facts.replicas[place].heard = ["england-2"]
      }
    }
    #expect(view.keyspaces.allSatisfy { $0.leader?.node == (hasLeader ? "wales-1" : nil) && $0.margin.nodes == 0 })
    #expect(view.writesPossible == hasLeader)
    #expect(try #require(view.warnings.first).hasPrefix("england, wales: england-1 claims to lead with an outdated"))
  }

  @Test("Where a restored node waits for lost ones, the first line says so and names no node that runs")
  func endlessWait() {
    let view = MadeUpCluster(down: ["england-1", "wales-1"], leaders: [:]).view { status, facts in
      guard status.node == "england-2" else { return }
      for place in status.groups.indices {
        status.groups[place].role = "suspended"
        facts.replicas[place].hasLostEntries = true
      }
    }
    #expect(view.summary.contains("bring back 1 of england-1 and wales-1.") && !view.summary.contains("england-2"))
    #expect(view.summary.contains("writes wait indefinitely for a node that may never return"))
  }

  @Test("Nobody is told to found a cluster while nodes that may have one are down")
  func blankNode() {
    let view = MadeUpCluster(down: ["england-1"]).view { status, _ in status.groups = [] }
    #expect(!view.summary.contains("init") && view.summary.contains("Start england-1"))
  }

  @Test("A rival's members are not shown for their higher revision; if both sides changed theirs, status says so")
  func rivalMembers() throws {
    func view(rivalsRemove: Bool) throws -> ClusterView {
      try MadeUpCluster().view { status, facts in
        status.groups[0].keyspace = "system"
        let isRival = status.node.hasPrefix("england")
        var rows = Array(try MadeUpCluster.rows().prefix(isRival ? 3 : 5))
        if isRival, rivalsRemove { rows[2] = try rows[2].with(state: .removed) }
        status.detail.controlRevision = Revision(isRival ? 50 : 5)
        status.detail.members = [.init(name: status.node, nation: "", supplier: "", client: "", peer: "", http: "")]
        facts.rows.rows = rows.map { .init(key: ControlKey.node($0.node.id).key, value: $0.bytes) }
      }
    }
    let oneChanged = try view(rivalsRemove: false)
    #expect(oneChanged.rows.nodes.count == 5 && oneChanged.dissenters.isEmpty)
    let warning = try #require(try view(rivalsRemove: true).warnings.first)
    #expect(
      warning.hasPrefix("a divergent history was found on scotland-1, wales-1 and northern-ireland-1."))
  }

  @Test("Goals are shown with whether they are met now")
  func goals() {
    func lines(down: Set<String>) -> [String] {
      MadeUpCluster(down: down).view { status, facts in
        status.detail.controlRevision = Revision(5)
        status.detail.members = [.init(name: status.node, nation: "", supplier: "", client: "", peer: "", http: "")]
        facts.rows.rows = [
          .init(key: ControlKey.goals.key, value: Array(#"{"survives":["nation","supplier+node"]}"#.utf8))
        ]
      }.goalLines
    }
    #expect(lines(down: []) == ["Goals: nation is met, supplier+node is NOT met now"])
    #expect(lines(down: ["scotland-1"]) == ["Goals: nation is NOT met now, supplier+node is NOT met now"])
    var nodes = MadeUpCluster().view.nodes
    for place in nodes.indices { nodes[place].file.supplier = "S\(place)" }
    #expect(
      ClusterView(nodes: nodes).goalLines == [
        "After the loss of any one supplier, writes survive one more node failure."
      ])
  }
}

@Suite struct ChangeOutlookTests {
  @Test("A replacement while another node is lost promises what status will say")
  func oneOfTwo() throws {
    let leaders = ["england": "wales-1", "wales": "wales-1"]
    let blank = Identifier(high: 9, low: 9)
    let outlook = FaultToleranceForecast(
      view: MadeUpCluster(down: ["england-1", "england-2"], leaders: leaders).view,
      members: try MadeUpCluster.rows(stores: ["england-1": blank]), arriving: [blank])
    #expect(outlook.margin?.text == MadeUpCluster(down: ["england-2"], leaders: leaders).view.marginLine)
    #expect(outlook.lost == ["england-2"])
  }

  @Test("Nodes that answer the command and are cut off are not ready for a change")
  func cutOff() throws {
    let outlook = FaultToleranceForecast(view: MadeUpCluster.withRevokedSupplier, members: try MadeUpCluster.rows())
    #expect(outlook.ready(in: outlook.view.keyspaces[0]).count == 3)
    #expect(outlook.lost == ["scotland-1", "wales-1"])
  }

  @Test("Nodes that are low on space can still carry a change out")
  func lowOnSpace() throws {
    let view = MadeUpCluster(lowOnSpace: Set(MadeUpCluster.names)).view
    #expect(
      FaultToleranceForecast(view: view, members: try MadeUpCluster.rows()).ready(in: view.keyspaces[0]).count == 5)
  }

  @Test("Only a removal or a lower goal needs a confirmation")
  func confirmation() {
    func risks(_ before: [String], _ after: [String], removed: [String] = []) -> Int {
      ConfirmationPrompt(
        removed: removed, goalsBefore: before.compactMap { SurvivalGoal(word: $0) },
        goalsAfter: after.compactMap { SurvivalGoal(word: $0) }
      ).risks.count
    }
    #expect(risks(["supplier"], ["nation", "supplier+node"]) == 0)
    #expect(risks(["supplier+node", "nation"], ["supplier"]) == 2)
    #expect(risks([], [], removed: ["wales-1"]) == 1)
  }

  @Test("A change that waits for five minutes prints a few lines, and one that is quick prints none")
  func pace() {
    let start = Moment(nanoseconds: 1)
    var pace = ProgressThrottle(at: start)
    let reports = (0..<1_500).map { step in
      pace.report(
        waits: ["england: \(step) entries", "wales: \(step) entries"], causes: ["supplier B is revoked"],
        at: start + .milliseconds(200 * Int64(step)))
    }
    #expect(reports.prefix(10).joined().isEmpty)
    #expect((5...12).contains(reports.joined().count))
    #expect(reports.joined().count { $0.contains("revoked") } == 1)
  }
}
