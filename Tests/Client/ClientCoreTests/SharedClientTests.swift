import QuartetBase
import QuartetModel
import QuartetWire
import Testing

@testable import QuartetClientCore

@Suite("A client that several callers share")
struct SharedClientTests {
  private final class Gateway {
    let cluster = FakeCluster(seed: 1)
    private var lastCall: UInt64 = 0

    init(holding callers: [String]) {
      cluster.heldCallers = Set(callers)
    }

    @discardableResult
    func send(_ transaction: Transaction, by caller: String) -> UInt64 {
      lastCall += 1
      let write = Write(.transaction(transaction), actor: Actor(principal: caller, isAuthenticated: caller != "own"))
      cluster.call(lastCall, .write(keyspace: "england", write), timeout: .seconds(60))
      return lastCall
    }

    @discardableResult
    func put(_ count: Int, by caller: String, bytes: Int = 1) -> [UInt64] {
      let put = Operation.put(key: "k", value: Value([UInt8](repeating: 1, count: bytes)), wantsPrevious: false)
      return (0..<count).map { _ in send(Transaction(success: [put]), by: caller) }
    }

    func areAnswered(_ calls: [UInt64]) -> Bool {
      cluster.run(for: .milliseconds(500))
      return calls.allSatisfy { cluster.reply($0) != nil }
    }
  }

  @Test("A caller whose write pins a session's window stops nobody else")
  func pinnedWindow() {
    let gateway = Gateway(holding: ["first", "second"])
    for heavy in ["first", "second"] {
      gateway.put(1, by: heavy)
      #expect(gateway.areAnswered(gateway.put(1_500, by: "light")))
    }
    #expect(gateway.cluster.state.sessions.count == 3)
    gateway.cluster.drive { $0.closeSessions(within: .seconds(1), at: $1, into: &$2) }
    gateway.cluster.run(for: .seconds(1))
    #expect(gateway.cluster.state.sessions.isEmpty && !gateway.cluster.machine.isClosingSessions)
  }

  @Test("However many callers pin windows, the sessions are bounded")
  func boundedSessions() {
    let callers = (0..<20).map { "caller-\($0)" }
    let gateway = Gateway(holding: callers)
    for caller in callers {
      gateway.put(600, by: caller)
      gateway.cluster.run(for: .milliseconds(50))
      gateway.put(1, by: "light")
    }
    #expect(gateway.cluster.state.sessions.count <= ClientMachine.sessionsMax)
    #expect(gateway.areAnswered(gateway.put(10, by: "light")))
  }

  @Test("Heavy callers leave room in the bytes that may be in flight")
  func bytes() {
    let gateway = Gateway(holding: ["first", "second", "third"])
    for heavy in ["first", "second", "third"] { gateway.put(40, by: heavy, bytes: 1_000_000) }
    gateway.cluster.run(for: .milliseconds(500))
    #expect(gateway.areAnswered(gateway.put(3, by: "light", bytes: 1_000_000)))
    #expect(gateway.cluster.machine.routes[0].bytesOut < 8_000_000)
  }

  @Test("An idle client takes the largest transaction, and large writes never cause a small one's refusal")
  func sizes() {
    let gateway = Gateway(holding: [])
    let value = Value([UInt8](repeating: 1, count: Limits.valueBytesMax - 1_024))
    #expect(
      gateway.areAnswered([
        gateway.send(
          Transaction(success: (0..<4).map { .put(key: Key("\($0)"), value: value, wantsPrevious: false) }), by: "own")
      ]))
    gateway.cluster.heldCallers = ["own"]
    let large = gateway.put(300, by: "own", bytes: 1_000_000) + gateway.put(40, by: "own", bytes: 33_000)
    gateway.cluster.run(for: .milliseconds(500))
    gateway.cluster.heldCallers = []
    #expect(gateway.cluster.failure(large[339])?.code == .overloaded)
    #expect(gateway.areAnswered(gateway.put(10, by: "own", bytes: 20_000)))
  }

  @Test("A renewal passes the writes of its own service that wait for a place")
  func renewal() {
    let gateway = Gateway(holding: ["own"])
    gateway.put(Limits.sessionWindowMax + 10, by: "own")
    gateway.cluster.run(for: .milliseconds(500))
    gateway.cluster.heldCallers = []
    #expect(gateway.areAnswered([gateway.send(Transaction(.renew(LeaseID(5))), by: "own")]))
    #expect(gateway.cluster.state.sessions.count == 1)
  }
}
