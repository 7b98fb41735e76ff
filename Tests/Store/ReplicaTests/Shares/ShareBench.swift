import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetRights
import QuartetWire
import Testing

@testable import QuartetReplica

/// A fixture for quota tests: a leader with roles granted, whose followers acknowledge only when the test says so.
final class ShareBench {
  static let administrator = Caller(Principal("health/person/on-call")!, hasAdministratorsCertificate: true)
  static let booking = Caller(Principal("b/service/booking")!)
  static let dispatch = Caller(Principal("a/service/dispatch")!)
  static let importer = Caller(Principal("a/service/import")!)
  static let server = Caller(Principal("a/service/serve")!)

  let bench: Bench
  private var rows: [Key: [UInt8]] = [:]
  private var lastNumber: UInt64 = 0

  /// - Parameter share: the quotas that the caller `booking` gets from a second role.
  init(_ share: [SharedResource: Int] = [:]) throws {
    bench = try Bench()
    bench.readsAtOnce = true
    bench.elect()
    try change([
      .role(Role("own", [], share: ResourceAmounts(share))),
      .grant("health/person/on-call", roles: ["administrator"]),
      .grant("b/service/booking", roles: ["booking", "own"]),
      .grant("a/service/dispatch", roles: ["dispatch"]), .grant("a/service/import", roles: ["records"]),
      .grant("a/service/serve", roles: ["serve"]),
    ])
    commit()
  }

  func change(_ changes: [ControlRows.Change]) throws {
    for operation in ControlRows().transaction(changes).success {
      if case .put(let key, let value, _) = operation { rows[key] = value.bytes }
      if case .delete(let range, _) = operation { rows[range.start] = nil }
    }
    let copy = ControlCopy(revision: Revision(5), rows: rows.map { ControlCopy.Row(key: $0.key, value: $0.value) })
    try bench.replicas.control.adopt(copy, at: bench.now)
    bench.call { replicas, now, effects in replicas.followControl(at: now, into: &effects) }
  }

  var header: StateHeader { bench.replicas.groups[0].header }
  var lastIndex: LogIndex { bench.replicas.groups[0].raft.lastIndex }

  func commit() {
    let round = bench.messages.compactMap { if case .heartbeat(let beat) = $0.body { beat.round } else { nil } }.last
    bench.forgetFrames()
    let reply = AppendReply(round: round ?? Round(1), result: .matched(lastIndex), fsyncAge: .zero)
    for number in UInt64(2)...3 { bench.receive(from: number, term: 2, .appendReply(reply)) }
  }

  func wait(_ time: Interval) {
    let end = bench.now + time
    while bench.now < end {
      bench.wait(.milliseconds(100))
      commit()
    }
  }

  /// Sends a request and returns its number. A request that enters the log is not answered until ``commit()``.
  @discardableResult
  func send(_ body: ClientRequest.Body, by caller: Caller, on connection: UInt64 = 1) -> UInt64 {
    lastNumber += 1
    bench.feed(.client(ClientToken(connection: connection, number: lastNumber), body, caller))
    return lastNumber
  }

  @discardableResult
  func send(_ body: CommandBody, _ envelope: Envelope = Envelope(), by caller: Caller) -> UInt64 {
    send(.propose(keyspace: "england", command: Command(envelope: envelope, body: body).bytes), by: caller)
  }

  func reply(to number: UInt64) -> ClientReply? { bench.replies.last { $0.number == number } }

  @discardableResult
  func run(_ body: CommandBody, _ envelope: Envelope = Envelope(), by caller: Caller) throws -> ClientReply {
    let number = send(body, envelope, by: caller)
    commit()
    return try #require(reply(to: number))
  }

  /// Returns the id of the session or lease.
  func open(_ body: CommandBody, by caller: Caller) throws -> UInt64 {
    let reply = try run(body, by: caller)
    try #require(reply.failure == nil, "\(reply)")
    return reply.header.revision.rawValue
  }

  func use(of caller: Caller) -> CallerUse? {
    bench.replicas.callerUses(at: bench.now).first { $0.name == caller.principal.description }
  }
}

extension CommandBody {
  static let session = CommandBody.openSession(timeToLive: Limits.keepForMax)
  static let lease = CommandBody.transaction(Transaction(.grant(timeToLive: Limits.keepForMax)))

  /// Returns a put of a key that every service may write.
  static func put(bytes: Int = 1) -> CommandBody {
    let value = Value([UInt8](repeating: 7, count: bytes))
    return .transaction(Transaction(success: [.put(key: Key("ix/au/1"), value: value, wantsPrevious: false)]))
  }
}
