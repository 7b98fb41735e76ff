import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetRights
import QuartetWire
import Testing

@testable import QuartetReplica

@Suite("A caller's share of sessions, leases, watchers and remembered requests")
struct HoldingShareTests {
  private let booking = ShareBench.booking
  private let dispatch = ShareBench.dispatch

  @Test("Requests that come together get no more than the share", arguments: [CommandBody.session, .lease])
  func together(body: CommandBody) throws {
    let leader = try ShareBench([.sessions: 3, .leases: 3])
    let numbers = (0..<10).map { _ in leader.send(body, by: booking) }
    leader.commit()
    let failures = numbers.compactMap { leader.reply(to: $0)?.failure }
    #expect(failures.count == 7 && leader.header.sessions == 3)
    #expect(failures.allSatisfy { $0.code == .overloaded && $0.outcome == .notApplied })
    #expect(try leader.run(body, by: dispatch).failure == nil)
    let resource = try #require(body.openedResource)
    #expect(leader.use(of: booking)?.used[resource] == 3 && leader.use(of: booking)?.met == [resource])
  }

  @Test("At its share a name gives up its own session that is idle, and no other")
  func idle() throws {
    let leader = try ShareBench([.sessions: 2])
    let others = try leader.open(.session, by: dispatch)
    let (busy, idle) = (try leader.open(.session, by: booking), try leader.open(.session, by: booking))
    leader.wait(.seconds(55))
    try leader.run(.put(), Envelope(session: busy, sequence: 1), by: booking)
    #expect(try leader.run(.session, by: booking).failure != nil)
    leader.wait(.seconds(6))
    #expect(try leader.run(.session, by: booking).failure == nil)
    #expect(try leader.run(.session, by: booking).failure != nil)
    #expect(try leader.run(.put(), Envelope(session: idle, sequence: 1), by: booking).failure?.code == .unknownSession)
    #expect(try leader.run(.put(), Envelope(session: busy, sequence: 2), by: booking).failure == nil)
    #expect(try leader.run(.put(), Envelope(session: others, sequence: 1), by: dispatch).failure == nil)
  }

  private static let shuttingOut: [ControlRows.Change] = [
    .deletion(.grant("b/service/booking")),
    .grant("b/service/booking", roles: ["own"]),
    .revokedName(ShareBench.booking.principal, RevokedRow(name: "", by: "", at: "", reason: "")),
    .supplier(SupplierRow(name: "B", by: "", at: .zero, reason: "", former: [])),
  ]

  @Test("A name that is shut out loses its sessions, and keeps its leases until they expire", arguments: shuttingOut)
  func shutOut(change: ControlRows.Change) throws {
    let leader = try ShareBench()
    let sessions = try (0..<3).map { _ in try leader.open(.session, by: booking) }
    // The highest sequence that a client may use must not keep the session open.
    let highest = Envelope(
      session: sessions[0], sequence: Envelope.sequenceMax, lowestUnacknowledged: Envelope.sequenceMax)
    #expect(try leader.run(.put(), highest, by: booking).failure == nil)
    _ = try leader.open(.transaction(Transaction(.grant(timeToLive: .seconds(3)))), by: booking)
    _ = try leader.open(.session, by: dispatch)

    try leader.change([change])
    leader.wait(.seconds(2))
    #expect(leader.header.sessions == 2)
    #expect(leader.use(of: booking)?.used[.sessions] == 0 && leader.use(of: booking)?.used[.leases] == 1)
    leader.wait(.seconds(2))
    #expect(leader.header.sessions == 1 && leader.use(of: dispatch)?.used[.sessions] == 1)
  }

  @Test("The leases of such a name leave room for others")
  func uncountedLeases() throws {
    let leader = try ShareBench([.leases: Limits.sessionsMax, .bytes: 1 << 30])
    for number in 1...Limits.sessionsMax / 2 {
      leader.send(.lease, by: booking)
      if number.isMultiple(of: 500) { leader.commit() }
    }
    #expect(try leader.run(.lease, by: dispatch).failure?.code == .memoryFull)
    try leader.change([Self.shuttingOut[0]])
    leader.wait(.milliseconds(200))
    #expect(try leader.run(.lease, by: dispatch).failure == nil)
    #expect(leader.use(of: booking)?.used[.leases] == Limits.sessionsMax / 2)
  }

  @Test("An administrator gets a session whoever has taken the others")
  func administrator() throws {
    let leader = try ShareBench([.sessions: 2 * Limits.sessionsMax, .bytes: 1 << 30])
    for caller in [booking, ShareBench.administrator] {
      for number in 1...(caller == booking ? Limits.sessionsMax : 100) {
        leader.send(.session, by: caller)
        if number.isMultiple(of: 100) { leader.commit() }
      }
      #expect(leader.header.sessions == (caller == booking ? 9_900 : 10_000))
    }
    #expect(try leader.run(.session, by: dispatch).failure?.message.contains("no room for more sessions") == true)
    #expect(leader.use(of: dispatch)?.met == [] && leader.use(of: booking)?.met == [])
    #expect(try leader.run(.session, by: ShareBench.administrator).failure == nil)
    #expect(leader.header.sessions == 10_000)
  }

  @Test("Remembered requests count until they are forgotten, and other writes go on")
  func remembered() throws {
    let leader = try ShareBench([.remembered: 2])
    func write(_ number: UInt64, for seconds: Int64 = 61, by caller: Caller = ShareBench.booking) throws -> Failure? {
      let envelope = Envelope(request: Identifier(high: 1, low: number), keepFor: .seconds(seconds))
      return try leader.run(.put(), envelope, by: caller).failure
    }
    #expect(try [write(1), write(2)] == [nil, nil])
    #expect(try write(3)?.message.contains("quota of idempotency keys") == true)
    #expect(try [write(1), write(4, for: 60), write(5, by: dispatch)] == [nil, nil, nil])
    leader.wait(.seconds(122))
    #expect(try write(3) == nil)
  }

  @Test("A memory that is nearly full is kept for names that have little, and its end for administrators")
  func crowdedMemory() throws {
    let leader = try ShareBench([.remembered: 100])
    func write(by caller: Caller, whileAllHave all: Int) throws -> Failure? {
      leader.bench.replicas.groups[0].header.remembered = UInt64(all)
      let envelope = Envelope(request: Identifier(high: 1, low: leader.lastIndex.rawValue), keepFor: .seconds(3_600))
      return try leader.run(.put(), envelope, by: caller).failure
    }
    #expect(try write(by: booking, whileAllHave: 4_000_000) == nil)
    #expect(try write(by: booking, whileAllHave: 4_000_000) != nil)
    #expect(try write(by: dispatch, whileAllHave: 4_000_000) == nil)
    #expect(try write(by: dispatch, whileAllHave: 4_950_000) != nil)
    #expect(try write(by: ShareBench.administrator, whileAllHave: 4_950_000) == nil)
  }

  @Test("A watcher beyond the share gets a refusal that watches retry, until a place is free")
  func watchers() throws {
    let leader = try ShareBench([.watchers: 2])
    func watch(by caller: Caller) -> FailureCode? {
      var query = ChangeQuery(range: KeyRange(prefix: Key("ix/au/")), after: leader.header.revision)
      query.wait = .seconds(1)
      return leader.reply(to: leader.send(.changes(keyspace: "england", query, .linearizable), by: caller))?.failure?
        .code
    }
    #expect([booking, booking, booking, dispatch].map(watch) == [nil, nil, .overloaded, nil])
    #expect(leader.use(of: booking)?.used[.watchers] == 2)
    try leader.run(.put(), by: dispatch)
    #expect([booking, booking, booking].map(watch) == [nil, nil, .overloaded])
    leader.wait(.milliseconds(1_200))
    #expect(leader.use(of: booking)?.used[.watchers] == 0)
  }
}
