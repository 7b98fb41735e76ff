import QuartetBase
import QuartetClientCore
import Testing

@Suite("Shutting a client down, and asking for its state")
struct ShutdownTests {
  @Test("No session is left, whenever the shutdown comes and even if leadership has moved", arguments: 0..<60)
  func sessionIsClosed(seed: Int) {
    let cluster = FakeCluster(seed: UInt64(seed))
    for id in UInt64(1)...3 { cluster.put(id) }
    cluster.run(for: .milliseconds(Int64(seed) * 3))
    if seed.isMultiple(of: 2) { cluster.elect(2) }
    cluster.drive { $0.closeSessions(within: .seconds(2), at: $1, into: &$2) }
    #expect(cluster.finishes == 3)
    cluster.run(for: .milliseconds(500))
    #expect(!cluster.machine.isClosingSessions && cluster.state.sessions.isEmpty)
  }

  @Test("A shutdown gives up on a cluster that does not answer")
  func outage() {
    let cluster = FakeCluster(seed: 1)
    cluster.put(1)
    cluster.run(for: .seconds(1))
    for server in 0...2 { cluster.hang(server) }
    cluster.drive { $0.closeSessions(within: .seconds(2), at: $1, into: &$2) }
    cluster.run(for: .milliseconds(1_900))
    #expect(cluster.machine.isClosingSessions)
    cluster.run(for: .milliseconds(200))
    #expect(!cluster.machine.isClosingSessions)
  }

  @Test("The view of an idle client shows a frozen node, a new leader and a lost quorum once it is refreshed")
  func view() {
    let cluster = FakeCluster(seed: 1)
    func refreshed() -> ClientView {
      cluster.drive { $0.refreshView(at: $1, into: &$2) }
      #expect(!cluster.machine.isViewCurrent)
      cluster.run(for: .milliseconds(510))
      #expect(cluster.machine.isViewCurrent)
      return cluster.machine.view
    }
    cluster.run(for: .seconds(2))
    #expect(refreshed().leaders == ["england": "node-0"])
    cluster.hang(0)
    cluster.elect(1)
    let view = refreshed()
    #expect(view.leaders == ["england": "node-1"] && view.responsiveNodes == ["node-1", "node-2"])
    for server in 1...2 { cluster.servers[server].leader = nil }
    #expect(refreshed().leaders.isEmpty)
  }
}
