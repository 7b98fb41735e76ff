import QuartetAdministration
import QuartetBase
import QuartetClientCore
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetRights
import QuartetWire
import Testing

@testable import QuartetSimulator

/// Three simulated nodes on which every lookup and byte takes time, with heavy callers and a light one. The callers run
/// the production client, each its own or all the same one, as behind a gateway.
final class OverloadRun {
  enum Kind: CaseIterable {
    case manyPuts, largeValue, largeAnswer, manyLookups, count, page, splitRanges, pastRange, rangeDelete
  }

  struct Tally {
    /// The work of the heavy callers' answered writes, as a share of what the slowest node can apply.
    var heavyShare = 0.0
    /// The same for their answered reads, as a share of what one node can read.
    var heavyReadShare = 0.0
    var lightAnswers = 0
    var lightFailures: [String] = []
    var lightWait = Interval.zero
    var hasLostLease = false
  }

  static let timePerWork = Interval(nanoseconds: 100)
  private static let keyspace = "england"
  private static let keys = 1_280
  /// As many as an HTTP port passes on.
  private static let readsOutMax = 1_024
  private static let filled = KeyRange(prefix: "k/")

  let kinds: [Kind]
  let heavyCallers: Int
  let isShared: Bool
  /// The heavy callers' read, if they also read.
  let heavyRead: RangeQuery?
  private let slowestFactor: Int64
  private let world: World
  private var random: SplitMix64
  private var handlers: [UInt64: (Result<ClientReply, CallFailure>) -> Void] = [:]
  private var past = Revision.zero
  private var work: [Kind: Int] = [:]
  private let value = Value([UInt8](repeating: 7, count: 600_000))

  /// - Parameter sessionTimeToLive: if nil, the seed draws it.
  init(seed: UInt64, sessionTimeToLive: Interval? = nil) throws {
    var random = SplitMix64(seed: seed)
    kinds = Array(Kind.allCases.shuffled(using: &random).prefix(1 + random.below(3)))
    heavyCallers = [1, 3, 8][random.below(3)]
    isShared = random.oneIn(2)
    slowestFactor = random.oneIn(3) ? 2 : 1
    heavyRead = [nil, RangeQuery(range: Self.filled), RangeQuery(range: Self.filled, countOnly: true)][random.below(3)]
    self.random = random
    let places = try [Nation.england, .scotland, .wales].enumerated().map { position, nation in
      SimulatedTopology.Place(
        node: try #require(NodeID("node-\(position + 1)")), nation: nation, supplier: "S\(position)")
    }
    let plan = FaultPlan(undisturbed: SimulatedTopology(places), timing: Timing(), clients: 1 + heavyCallers)
    world = try World(SimulationOptions(seed: seed, kept: []), plan: plan, onLine: nil)
    if let sessionTimeToLive { world.workload.sessionTimeToLive = sessionTimeToLive }
    for client in world.clients.indices {
      // With a width of zero, a client makes no call of its own.
      let machine = world.newMachine(client, width: 0, isRoaming: false)
      machine.caller = isShared && client == 0 ? Caller(try #require(Principal("a/node/node-1"))) : nil
      machine.onFinish = { [unowned self] id, result in handlers.removeValue(forKey: id)?(result) }
      world.clients[client].machine = machine
      world.tell(client, .started)
    }
    pass(.seconds(3))
    if isShared { try grantRole() }
    for node in world.nodes { node.timePerWork = Self.timePerWork * (node.nation == .wales ? slowestFactor : 1) }
    for start in stride(from: 0, to: Self.keys, by: 128) {
      try perform(Transaction(success: (start..<start + 128).map { Self.put("k/\($0)") }))
    }
    past = try perform(Transaction(success: [.put(key: "large", value: value, wantsPrevious: false)])).header.revision
    for kind in kinds {
      let before = leader.workApplied
      try perform(transaction(of: kind))
      work[kind] = leader.workApplied - before
    }
  }

  /// Lets the services write, with the default share. Client 1 has no certificate, so it needs no role for this.
  private func grantRole() throws {
    let changes: [ControlRows.Change] = [
      .grant("a/person/first", roles: ["administrator"]), .role(Role("writer", [Right(.deleteRanges, "")])),
      .grant("a/service/", roles: ["writer"]),
    ]
    let (id, write) = (world.workload.nextCall(), Write(.transaction(ControlRows().transaction(changes))))
    var result: Result<ClientReply, CallFailure>?
    handlers[id] = { result = $0 }
    world.tell(1, .call(CallID(id), Call(.write(keyspace: "system", write), timeout: .seconds(6))))
    while result == nil { world.step() }
    _ = try #require(result).get()
    pass(.seconds(3))
  }

  private var leader: SimulatedNode {
    let group = world.genesis.groups.first { $0.keyspace == Self.keyspace }?.group
    return world.nodes[group.flatMap(world.leader(of:)) ?? 0]
  }

  private static func put(_ key: String) -> QuartetModel.Operation {
    .put(key: Key(key), value: "v", wantsPrevious: false)
  }

  private func transaction(of kind: Kind) -> Transaction {
    func ranges(_ count: Int, _ query: RangeQuery) -> [QuartetModel.Operation] {
      Array(repeating: .range(query), count: count)
    }
    let puts = (0..<64).map { Self.put("s/\($0)") }
    switch kind {
    case .manyPuts: return Transaction(success: (0..<128).map { Self.put("p/\($0)") })
    case .largeValue: return Transaction(success: [.put(key: "written", value: value, wantsPrevious: false)])
    case .largeAnswer:
      return Transaction(success: [Self.put("p/0")] + ranges(2, RangeQuery(range: KeyRange(only: "large"))))
    case .manyLookups:
      let absent = (0..<128).map { Compare(key: Key("absent/\($0)"), relation: .equal, target: .version(0)) }
      return Transaction(
        compares: absent, success: ranges(128, RangeQuery(range: KeyRange(only: "k/1"), revision: past)))
    case .count: return Transaction(success: ranges(7, RangeQuery(range: Self.filled, countOnly: true)))
    case .page: return Transaction(success: ranges(4, RangeQuery(range: Self.filled)))
    case .splitRanges: return Transaction(success: puts + ranges(16, RangeQuery(range: KeyRange(prefix: "s/"))))
    case .pastRange:
      return Transaction(success: puts + ranges(1, RangeQuery(range: Self.filled, revision: past, limit: 1)))
    case .rangeDelete: return Transaction(success: puts + [.delete(KeyRange(prefix: "p/"), wantsPrevious: false)])
    }
  }

  /// Caller 0 is the light one.
  private func send(
    _ transaction: Transaction, by caller: Int, then handle: @escaping (Result<ClientReply, CallFailure>) -> Void
  ) {
    let id = world.workload.nextCall()
    let actor = isShared ? Actor(principal: "a/service/caller-\(caller)", isAuthenticated: true) : Actor()
    let write = Write(.transaction(transaction), actor: actor, correlation: Identifier(high: 0, low: id))
    handlers[id] = handle
    world.tell(
      isShared ? 0 : caller, .call(CallID(id), Call(.write(keyspace: Self.keyspace, write), timeout: .seconds(6))))
  }

  private func send(
    _ query: RangeQuery, by caller: Int, then handle: @escaping (Result<ClientReply, CallFailure>) -> Void
  ) {
    let id = world.workload.nextCall()
    var read = ReadRequest(consistency: .linearizable, query: .range(query))
    if isShared { read.forwardedFor = "a/service/caller-\(caller)" }
    handlers[id] = handle
    let call = Call(.read(keyspace: Self.keyspace, read, node: nil), timeout: .seconds(6))
    world.tell(isShared ? 0 : caller, .call(CallID(id), call))
  }

  /// Returns the work of one such read.
  private func measure(_ query: RangeQuery) -> Int {
    let before = world.nodes.reduce(0) { $0 + $1.workRead }
    var isAnswered = false
    send(query, by: 0) { _ in isAnswered = true }
    while !isAnswered { world.step() }
    return world.nodes.reduce(0) { $0 + $1.workRead } - before
  }

  @discardableResult
  private func perform(_ transaction: Transaction) throws -> ClientReply {
    var result: Result<ClientReply, CallFailure>?
    send(transaction, by: 0) { result = $0 }
    while result == nil { world.step() }
    return try #require(result).get()
  }

  private func pass(_ time: Interval) {
    let end = world.now + time
    while world.now < end { world.step() }
  }

  /// One client offers twice what its link carries, and a small write every 250 ms beside it.
  /// - Returns: the share of the link that the writes answered in time have used, and the small writes' failures.
  func runOnSlowLink(for length: Interval) throws -> (share: Double, failures: [String], setting: String) {
    let rate = [300_000, 1_000_000, 2_000_000][random.below(3)]
    let size = [40_000, 100_000, 300_000][random.below(3)]
    let large = Transaction(success: [
      .put(key: "written", value: Value([UInt8](repeating: 7, count: size)), wantsPrevious: false)
    ])
    for node in world.nodes { node.timePerWork = Self.timePerWork / 10 }
    world.clients[0].machine?.uplink = (rate, world.now)
    var (offered, answered, failures) = (0, 0, [String]())
    // The first timeout's worth of writes meets an empty queue, and would flatter the result.
    let (begun, measured) = (world.now, world.now + .seconds(6))
    var nextSmall = begun
    while world.now < measured + length {
      while Double(offered) < 2 * Double(rate) * (world.now - begun).seconds {
        offered += size
        send(large, by: isShared ? 1 + random.below(heavyCallers) : 0) { [unowned self] result in
          if case .success = result, world.now >= measured { answered += size }
        }
      }
      if world.now >= nextSmall {
        nextSmall = world.now + .milliseconds(250)
        send(Transaction(success: [Self.put("light")]), by: 0) {
          if case .failure(let failure) = $0 { failures.append(failure.message) }
        }
      }
      pass(.milliseconds(5))
    }
    if let violation = world.violation { Issue.record("\(violation)") }
    return (Double(answered) / Double(rate) / length.seconds, failures, "\(size) bytes at \(rate) a second")
  }

  /// The heavy callers offer `load` times what the leader can apply and read, whatever becomes of their earlier requests.
  func run(load: Int, for length: Interval) throws -> Tally {
    let granted = try perform(Transaction(.grant(timeToLive: .seconds(5))))
    guard case .applied(let bytes, _) = granted.body, case .transaction(let grant) = try CommandResult(bytes: bytes)
    else { throw StorageError.missing }
    let lease = try #require(grant.leases.first).id
    let transactions = kinds.map { (body: transaction(of: $0), work: work[$0] ?? 0) }
    var tally = Tally()
    var (offered, answered) = (0, 0)
    let readWork = heavyRead.map(measure) ?? 0
    var (readsOffered, readsOut, readsAnswered) = (0, 0, 0)
    let begun = world.now
    func isDue(after work: Int) -> Bool {
      Int64(work) * Self.timePerWork.nanoseconds < (world.now - begun).nanoseconds * Int64(load)
    }
    var nextLight = begun
    while world.now - begun < length {
      while let heavyRead, isDue(after: readsOffered * readWork) {
        readsOffered += 1
        guard readsOut < Self.readsOutMax else { continue }
        readsOut += 1
        send(heavyRead, by: 1 + random.below(heavyCallers)) { result in
          readsOut -= 1
          if case .success = result { readsAnswered += 1 }
        }
      }
      while isDue(after: offered) {
        let next = transactions[random.below(transactions.count)]
        offered += next.work
        send(next.body, by: 1 + random.below(heavyCallers)) { if case .success = $0 { answered += next.work } }
      }
      if world.now >= nextLight {
        let sent = world.now
        nextLight = sent + .milliseconds(250)
        let note: (Result<ClientReply, CallFailure>) -> Void = { [unowned self] result in
          tally.lightWait = max(tally.lightWait, world.now - sent)
          switch result {
          case .failure(let failure): tally.lightFailures.append(failure.message)
          case .success(let reply):
            tally.lightAnswers += 1
            guard case .applied(let bytes, _) = reply.body else { return }
            if (try? CommandResult(bytes: bytes))?.succeeded != true { tally.hasLostLease = true }
          }
        }
        send(Transaction(success: [Self.put("light")]), by: 0, then: note)
        send(Transaction(.renew(lease)), by: 0, then: note)
        send(RangeQuery(range: KeyRange(prefix: "k/100")), by: 0, then: note)
      }
      pass(.milliseconds(5))
    }
    tally.heavyShare = Double(answered) * Self.timePerWork.seconds * Double(slowestFactor) / length.seconds
    tally.heavyReadShare = Double(readsAnswered * readWork) * Self.timePerWork.seconds / length.seconds
    if let violation = world.violation { Issue.record("\(violation)") }
    return tally
  }
}
