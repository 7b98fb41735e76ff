import QuartetAdministration
import QuartetBase
import QuartetTopology
import QuartetWire
import Testing

@testable import QuartetOperating

@Suite("What status and isolate make of nodes that mislead them")
struct StatusDoubtTests {
  private func tell(_ rows: [NodeRow], _ status: inout NodeStatus, _ facts: inout NodeStatus.Facts) {
    status.detail.controlRevision = Revision(5)
    status.detail.members = [.init(name: status.node, nation: "", supplier: "", client: "", peer: "", http: "")]
    facts.rows.rows = rows.map { .init(key: ControlKey.node($0.node.id).key, value: $0.bytes) }
  }

  @Test("A node of another cluster gives one line, and neither its rows nor its advice count")
  func otherCluster() throws {
    let other = Dictionary(uniqueKeysWithValues: MadeUpCluster.names.map { ($0, Identifier(high: 9, low: 9)) })
    let view = try MadeUpCluster().view { status, facts in
      guard status.node == "england-2" else { return }
      status.cluster = Identifier(high: 9, low: 9)
      status.notServing = "start england-1 with an empty directory"
      tell(try MadeUpCluster.rows(stores: other), &status, &facts)
    }
    #expect(view.writesPossible && view.rows.nodes.isEmpty)
    #expect(view.warnings.count == 1 && view.warnings[0].hasPrefix("england-2 belongs to another cluster"))
  }

  @Test("The leader of the members on record is no old copy, though copies have a configuration at a higher index")
  func copiesThatChangedVoters() throws {
    let today = ["england-1", "england-2", "wales-1"]
    let rows = try MadeUpCluster.rows().map { today.contains($0.node.id.name) ? $0 : try $0.with(state: .removed) }
    let view = MadeUpCluster().view { status, facts in
      tell(rows, &status, &facts)
      let isCopy = !["england-1", "wales-1"].contains(status.node)
      for place in status.groups.indices {
        facts.replicas[place].configurationIndex = isCopy ? 40 : 9
        if isCopy { status.groups[place].term += 26 } else { status.groups[place].voters = today }
      }
    }
    #expect(view.keyspaces.map(\.leader?.node) == ["england-1", "wales-1"])
    #expect(view.writesPossible && view.keyspaces.allSatisfy(\.rivals.isEmpty))
  }

  @Test("The members on record stay the voters while they elect a leader beside such copies")
  func electionBesideCopies() throws {
    let today = ["england-1", "england-2", "wales-1"]
    let rows = try MadeUpCluster.rows().map { today.contains($0.node.id.name) ? $0 : try $0.with(state: .removed) }
    let view = MadeUpCluster().view { status, facts in
      tell(rows, &status, &facts)
      let isCopy = !["england-1", "wales-1"].contains(status.node)
      for place in status.groups.indices {
        facts.replicas[place].configurationIndex = isCopy ? 40 : 9
        status.groups[place].role = "follower"
        status.groups[place].leader = ""
        if !isCopy { status.groups[place].voters = today }
      }
    }
    #expect(view.keyspaces.allSatisfy { $0.voters == Set(today) && $0.problem == .noLeader })
  }

  @Test("Voters that are out of service count for writes only while they take the leader's entries")
  func otherHistories() {
    var cluster = MadeUpCluster(sick: ["england-2": "england", "scotland-1": "england", "wales-1": "england"])
    #expect(cluster.view.writesPossible)
    cluster.lag = cluster.sick.mapValues { _ in 120_000 }
    #expect(cluster.view.summary.hasPrefix("england takes no writes"), "\(cluster.view.summary)")
  }

  @Test("A silent node gets more time if it may be slow, and either decides about writes or is heard by a leader")
  func slowNodes() {
    func waits(for down: Set<String>, mayBeSlow: Bool = true, silence: Interval = .seconds(75)) -> Bool {
      var nodes = MadeUpCluster(down: down, silence: silence).view.nodes
      for place in nodes.indices where down.contains(nodes[place].name) { nodes[place].mayBeSlow = mayBeSlow }
      return ClusterView(nodes: nodes).needsLongerTimeout
    }
    let majority: Set = ["england-2", "scotland-1", "northern-ireland-1"]
    #expect(waits(for: majority) && !waits(for: majority, mayBeSlow: false))
    #expect(waits(for: ["england-2"], silence: .milliseconds(20)) && !waits(for: ["england-2"]))
  }

  @Test(
    "Isolating supplier C counts on suspended nodes, unless a node that stays refuses them",
    arguments: ["northern-ireland-1", "england-1"], [false, true])
  func suspendedByOnePeer(refuser: String, hasLostEntries: Bool) {
    let all = MadeUpCluster().view { status, facts in
      guard status.supplier == "B" else { return }
      for place in status.peers.indices where status.peers[place].node == refuser { status.peers[place].refusal = "no" }
      for place in status.groups.indices {
        status.groups[place].role = "suspended"
        facts.replicas[place].hasLostEntries = hasLostEntries
      }
    }
    let others = ClusterView(nodes: all.nodes.filter { $0.file.supplier != "C" })
    #expect((SupplierIsolation.lostMajority(in: others) == nil) == (refuser != "england-1"))
    #expect(SupplierIsolation.nodesLackingEntries(in: others) == (hasLostEntries ? ["scotland-1", "wales-1"] : []))
  }

  @Test("Nodes of an earlier era do not count for the quorum after an isolation", arguments: [true, false])
  func copiesDoNotCount(areCopies: Bool) {
    let all = MadeUpCluster().view { status, _ in
      for place in status.groups.indices where areCopies && status.supplier == "B" { status.groups[place].term = 9 }
    }
    let others = ClusterView(nodes: all.nodes.filter { $0.file.supplier != "C" })
    #expect((SupplierIsolation.lostMajority(in: others) != nil) == areCopies)
  }

  @Test(
    "An isolation waits for its own nodes to leave, and not for a replacement that hangs", arguments: [true, false])
  func hangingReplacement(haveLeft: Bool) throws {
    let members = try MadeUpCluster.rows().filter { $0.node.id.name != "northern-ireland-1" }
    let voters = ["england-1", "england-2", "wales-1"] + (haveLeft ? [] : ["northern-ireland-1"])
    let view = MadeUpCluster().view { status, _ in
      for place in status.groups.indices { status.groups[place].voters = voters }
    }
    let watch = MembershipChangeWatcher(members: members, voters: members, revision: .zero)
    #expect(watch.waitsOnlyForOthers(than: ["northern-ireland-1"], in: view) == haveLeft)
  }
}
