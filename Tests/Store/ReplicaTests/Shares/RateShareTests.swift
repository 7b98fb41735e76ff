import QuartetBase
import QuartetModel
import QuartetRights
import QuartetWire
import Testing

@testable import QuartetReplica

@Suite("A caller's share of written bytes")
struct RateShareTests {
  private let booking = ShareBench.booking
  private let dispatch = ShareBench.dispatch

  private func slowLeader() throws -> ShareBench { try ShareBench([.bytes: 64 << 10]) }

  /// Returns the first refusal.
  @discardableResult
  private func flood(_ leader: ShareBench, _ envelope: Envelope = Envelope(), by caller: Caller) throws -> Failure? {
    for _ in 0..<12 {
      if let failure = try leader.run(.put(bytes: 16 << 10), envelope, by: caller).failure { return failure }
    }
    return nil
  }

  @Test("It is refused before the log, harms no other name, and refills within seconds")
  func refills() throws {
    let leader = try slowLeader()
    let failure = try #require(try flood(leader, by: booking))
    #expect(failure.code == .overRate && failure.outcome == .notApplied)
    #expect(failure.message.contains("b/service/booking exceeded its quota of written bytes in 'england'"))
    let last = leader.lastIndex
    #expect(try leader.run(.put(), by: booking).failure != nil && leader.lastIndex == last)
    #expect(leader.bench.slowedConnections == [1])
    #expect(try flood(leader, by: dispatch) == nil)
    #expect(leader.use(of: booking)?.met == [.bytes] && leader.use(of: dispatch)?.met == [])
    #expect(leader.use(of: booking)?.refusals == 2)

    leader.wait(.milliseconds(400))
    #expect(try leader.run(.put(), by: booking).failure == nil)
  }

  @Test("A large commit that fails its compare leaves the quota for its second try, but not for further ones")
  func failedFirstCommit() throws {
    guard case .transaction(var failing) = CommandBody.put(bytes: 600_000) else { return }
    failing.compares = [Compare(key: Key("ix/au/1"), relation: .equal, target: .version(9))]
    for second in [.put(bytes: 600_000), CommandBody.transaction(failing)] {
      let leader = try slowLeader()
      #expect(try leader.run(.transaction(failing), by: booking).failure == nil)
      #expect(try leader.run(second, by: booking).failure == nil)
      #expect(try leader.run(.put(), by: booking).failure?.code == .overRate)
    }
  }

  @Test("Over time a name writes its rate and no more")
  func rate() throws {
    let leader = try slowLeader()
    var written = 0
    for _ in 0..<100 {
      while try leader.run(.put(bytes: 4 << 10), by: booking).failure == nil { written += 4 << 10 }
      leader.wait(.milliseconds(100))
    }
    // Expect ten seconds of quota plus a two-second burst, minus the overhead of each write.
    #expect(((600 << 10)...(768 << 10)).contains(written), "\(written)")
    #expect(((60 << 10)...(80 << 10)).contains(try #require(leader.use(of: booking)).used[.bytes]))
  }

  @Test("Administrators and imports are not slowed, and nobody is while there is no grant")
  func unbounded() throws {
    let leader = try ShareBench()
    for (caller, isSlowed) in [(ShareBench.administrator, false), (ShareBench.importer, false), (dispatch, true)] {
      let failures = try (0..<6).map { _ in try leader.run(.put(bytes: 1 << 20), by: caller).failure }
      #expect(failures.contains { $0 != nil } == isSlowed)
    }
    #expect(!AccessRules().share(of: dispatch).isBounded)
  }

  @Test("A repeat gets its first answer and does not enter the log", arguments: [false, true])
  func repeats(hasRequestID: Bool) throws {
    let leader = try slowLeader()
    let session = try leader.open(.session, by: booking)
    let named =
      hasRequestID
      ? Envelope(request: Identifier(high: 1, low: 2), keepFor: .seconds(3_600))
      : Envelope(session: session, sequence: 5, lowestUnacknowledged: 1)
    let first = try leader.run(.put(), named, by: booking)
    try #require(try flood(leader, by: booking) != nil)

    let last = leader.lastIndex
    let again = try leader.run(.put(), named, by: booking)
    #expect(again.body == first.body && again.header.revision == first.header.revision && again.failure == nil)
    #expect(try leader.run(.put(bytes: 2), named, by: booking).failure?.code == .overRate)
    let skipped = Envelope(session: session, sequence: 4, lowestUnacknowledged: 1)
    #expect(try leader.run(.put(), skipped, by: booking).failure?.code == .overRate)
    #expect(leader.lastIndex == last)
  }

  @Test("What renews or frees the caller's own passes, each twice a second")
  func renewals() throws {
    let leader = try slowLeader()
    let (own, others) = (LeaseID(try leader.open(.lease, by: booking)), LeaseID(try leader.open(.lease, by: dispatch)))
    let session = try leader.open(.session, by: booking)
    try #require(try flood(leader, by: booking) != nil)
    #expect(try leader.run(.transaction(Transaction(.renew(own))), by: booking).failure == nil)
    #expect(try leader.run(.transaction(Transaction(.renew(own))), by: booking).failure?.code == .overRate)
    leader.wait(.milliseconds(500))
    try #require(try flood(leader, by: booking) != nil)
    #expect(try leader.run(.transaction(Transaction(.renew(own))), by: booking).failure == nil)
    #expect(try leader.run(.transaction(Transaction(.renew(others))), by: booking).failure?.code == .overRate)
    #expect(try leader.run(.transaction(Transaction(.revoke(own))), by: booking).failure == nil)
    #expect(try leader.run(.closeSession, Envelope(session: session, sequence: 1), by: booking).failure == nil)
  }

  @Test("Through a gateway or a server the caller's name counts, and their connection is not slowed")
  func passedOn() throws {
    for door in [Caller(try #require(Principal("c/node/wales-1"))), ShareBench.server] {
      let leader = try slowLeader()
      #expect(try flood(leader, Envelope(actor: booking.actor(claiming: "")), by: door)?.code == .overRate)
      #expect(try flood(leader, Envelope(actor: dispatch.actor(claiming: "")), by: door) == nil)
      #expect(try leader.run(.put(), by: booking).failure != nil)
      #expect(leader.bench.slowedConnections == [1])
    }
    let leader = try slowLeader()
    try flood(leader, Envelope(actor: booking.actor(claiming: "")), by: ShareBench.server)
    #expect(leader.bench.slowedConnections.isEmpty)
  }

  @Test("Names that a server makes up share the server's own share")
  func madeUpNames() throws {
    let leader = try ShareBench()
    let failures = try (0..<6).map { number in
      let actor = Actor(principal: "b/service/nobody-\(number)", isAuthenticated: true)
      return try leader.run(.put(bytes: 1 << 20), Envelope(actor: actor), by: ShareBench.server).failure
    }
    #expect(failures.last??.message.hasPrefix("a/service/serve exceeded") == true)
  }
}
