import QuartetBase
import QuartetRaft
import Testing

@testable import QuartetSimulator

@Suite struct BanRuleTests {
  @Test("a replica may be banned only while it lacks a committed entry")
  func completeLog() {
    let cluster = SmallCluster()
    let log = cluster.log(.noop(2), .noop(2))
    let banned = cluster.inspected(1, .follower, 3, nil, isBanned: true)
    var trial = Trial(BanSparesCompleteLogs(), cluster)
    #expect(trial.see(cluster.leads(0, 2, commit: log[1]), cluster.submitted(1, log[..<1]), banned) == nil)
    #expect(trial.see(cluster.submitted(1, log[1...]), cluster.follows(1, 3, commit: nil)) == nil)
    #expect(
      trial.see(banned)
        == "ban: node 2 is banned from campaigning in term 3 of g1, although it has every committed entry")
  }
}
