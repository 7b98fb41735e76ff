import QuartetBase
import QuartetClientCore
import QuartetModel
import QuartetWire
import Testing

@Suite("A client that has met its share of bytes")
struct OverRateTests {
  @Test("A write over its share of bytes is tried while there is time, unless it is passed on for another caller")
  func overRate() {
    let cluster = FakeCluster(seed: 1)
    cluster.put(9_000)
    cluster.run(for: .seconds(1))
    cluster.isOverRate = true
    var passedOn = Write(.transaction(Transaction(success: [.delete(KeyRange(only: Key("k")), wantsPrevious: false)])))
    passedOn.actor = Actor(principal: "b/token/web", isAuthenticated: true)
    cluster.call(1, .write(keyspace: "england", passedOn), timeout: .seconds(10))
    cluster.run(for: .seconds(1))
    #expect(cluster.failure(1)?.code == .overRate && cluster.overloads == 1)

    cluster.put(2, timeout: .seconds(4))
    cluster.put(3, timeout: .seconds(10))
    cluster.run(for: .seconds(5))
    #expect(cluster.failure(2)?.code == .overRate && cluster.failure(2)?.outcome == .notApplied)
    cluster.isOverRate = false
    cluster.run(for: .seconds(2))
    #expect(cluster.reply(3) != nil && cluster.executions(3) == 1)
  }

  @Test("A write that waits for its session in vain tells the refusal of that session")
  func refusedSession() {
    let cluster = FakeCluster(seed: 1)
    cluster.isOverRate = true
    cluster.put(1, timeout: .seconds(2))
    cluster.run(for: .seconds(3))
    #expect(cluster.failure(1)?.message.contains("last error, from") == true)
    #expect(cluster.failure(1)?.outcome == .notApplied)
  }
}
