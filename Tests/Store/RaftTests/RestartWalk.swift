import QuartetBase
import QuartetRaft

/// A randomised test of Raft voters whose disks are rolled back to earlier copies. Messages are delayed and lost, disk
/// writes are slow, and processes restart. As between real nodes, messages carry the start numbers (incarnations) that
/// the sender knows.
///
/// Until a rolled-back voter has caught up, at most a minority of voters is rolled back, down or partitioned. Within
/// that bound, no committed entry may be lost and no term may have two leaders.
struct RestartWalk {
  struct Voter {
    var group: RaftGroup?
    var disk: World.Disk
    var copies: [World.Disk] = []
    var pending: [Persist] = []
    var held: [(mark: WriteMark, message: Message)] = []
    /// The latest start number that this voter knows for each voter, including itself.
    var starts: [UInt64]
    /// For each voter, the start number of the process that this one is connected to, or 0 if there is no connection.
    var links: [UInt64]
    var isRestored = false
    var isCutOff = false
  }

  struct Packet {
    var message: Message
    /// The start numbers that the sender knew.
    var starts: [UInt64]
    /// The receiver's start number when the connection was made.
    var link: UInt64
  }

  private(set) var voters: [Voter] = []
  private var network: [Packet] = []
  private var random: SplitMix64
  private var now = Moment(nanoseconds: 1_000_000_000)
  private var effects = Effects()
  private var newestStart: UInt64 = 0
  private var token: UInt64 = 0
  private let count: Int
  private let seed: UInt64
  private(set) var leaders: [Term: Int] = [:]
  private(set) var committed: [LogIndex: Digest] = [:]
  private(set) var broken: [String] = []
  private(set) var trace: [String] = []
  private(set) var restorations = 0
  private(set) var rejoined = 0
  let isTraced: Bool

  /// How many voters may be faulty at once.
  private var bound: Int { (count - 1) / 2 }

  init(seed: UInt64, voters count: Int, isTraced: Bool = false) {
    self.seed = seed
    self.count = count
    self.isTraced = isTraced
    random = SplitMix64(seed: seed &* 104_729 &+ UInt64(count))
    let members = (1...UInt64(count)).map { World.member(World.id($0), .voter) }
    let mark = LogMark(index: .genesis, term: .zero, hash: .zero, logTime: .zero)
    let genesis = SnapshotMark(
      mark: mark, configuration: Configuration(members: members), configurationIndex: .genesis)
    let unknown = [UInt64](repeating: 0, count: count)
    for _ in 0..<count {
      let disk = World.Disk(snapshot: genesis, applied: .genesis)
      voters.append(Voter(group: nil, disk: disk, starts: unknown, links: unknown))
    }
    for place in 0..<count { start(place) }
  }

  mutating func run(steps: Int) {
    for _ in 0..<steps where broken.isEmpty { step() }
  }

  /// Ends all faults. A leader must then be elected, and every voter must commit every entry.
  mutating func heal() {
    for place in 0..<count {
      voters[place].isCutOff = false
      if voters[place].group == nil { start(place) }
    }
    for _ in 0..<4_000 where broken.isEmpty {
      pass(.milliseconds(10))
      settle()
    }
    guard broken.isEmpty else { return }
    let leading = (0..<count).filter { voters[$0].group?.role == .leader }
    guard leading.count == 1, let leader = voters[leading[0]].group, leader.hasCommittedInTerm else {
      return broken.append("no leader after healing: \(picture)")
    }
    for place in 0..<count
    where voters[place].group?.commit != leader.commit || voters[place].group?.isRejoining != false {
      broken.append("\(place + 1) did not come back: \(picture)")
    }
  }

  var picture: String {
    voters.indices.map { place in
      guard let group = voters[place].group else { return "\(place + 1) down" }
      return "\(place + 1) \(group.role.rawValue) t\(group.term) last \(group.lastIndex) commit \(group.commit)"
        + (group.isRejoining ? " waits for \(group.awaitedVoters)" : "") + (group.hardState.suspended ? " damaged" : "")
    }.joined(separator: ", ")
  }

  // MARK: Random faults

  private mutating func step() {
    switch random.below(1_000) {
    case 0..<560: deliver(reach: random.oneIn(6) ? network.count : 3)
    case 560..<760: persist(random.below(count))
    case 760..<850: pass(random.interval(.zero, .milliseconds(random.oneIn(40) ? 3_000 : random.oneIn(10) ? 300 : 20)))
    case 850..<910: propose()
    case 910..<930: if !network.isEmpty { network.remove(at: random.below(network.count)) }
    case 930..<950: copy(random.below(count))
    case 950..<956: restart(random.below(count))
    case 956..<960: restore(random.below(count))
    case 960..<964: cut(random.below(count))
    default: if random.oneIn(3) { settle() }
    }
    if network.count > 200 { network.removeFirst(100) }
    for place in 0..<count where voters[place].isRestored {
      guard let group = voters[place].group, !group.isCatchingUp else { continue }
      voters[place].isRestored = false
      rejoined += 1
      if isTraced { trace.append("\(place + 1) has caught up") }
    }
  }

  private func isHit(_ place: Int) -> Bool {
    voters[place].group == nil || voters[place].isCutOff || voters[place].isRestored
  }

  /// Returns true if a fault at this voter stays within `bound`, which applies only when a rollback is involved.
  private func mayHit(_ place: Int, restores: Bool = false) -> Bool {
    let others = voters.indices.count { $0 != place && isHit($0) }
    return others < bound || (!restores && !voters.contains(where: \.isRestored))
  }

  private mutating func copy(_ place: Int) {
    if voters[place].copies.count > 2 { voters[place].copies.removeFirst() }
    voters[place].copies.append(voters[place].disk)
  }

  /// Starts a stopped voter from its durable state, or stops a running one and usually restarts it at once.
  private mutating func restart(_ place: Int) {
    if voters[place].group == nil { return start(place) }
    guard mayHit(place) else { return }
    stop(place)
    if !random.oneIn(4) { start(place) }
  }

  private mutating func restore(_ place: Int) {
    guard mayHit(place, restores: true), let copy = voters[place].copies.randomElement(using: &random) else { return }
    stop(place)
    voters[place].disk = copy
    voters[place].isRestored = true
    restorations += 1
    if isTraced { trace.append("\(place + 1) is put back to \(copy.last), t\(copy.hardState.term)") }
    start(place)
  }

  private mutating func cut(_ place: Int) {
    if !voters[place].isCutOff, !mayHit(place) { return }
    voters[place].isCutOff.toggle()
    if isTraced { trace.append("\(place + 1) is \(voters[place].isCutOff ? "cut off" : "back")") }
  }

  private mutating func propose() {
    let leading = (0..<count).filter { voters[$0].group?.role == .leader }
    guard let place = leading.randomElement(using: &random) else { return }
    token += 1
    let payload = withUnsafeBytes(of: token) { Array($0) }
    step(place, .propose([Proposal(payload: payload, wallTime: .zero, token: token)]))
  }

  // MARK: Starting and stopping

  private mutating func stop(_ place: Int) {
    if isTraced { trace.append("\(place + 1) ends") }
    voters[place].group = nil
    voters[place].pending = []
    voters[place].held = []
  }

  private mutating func start(_ place: Int) {
    newestStart += 1
    voters[place].disk.boots += 1
    voters[place].starts = [UInt64](repeating: 0, count: count)
    voters[place].starts[place] = newestStart
    voters[place].links = [UInt64](repeating: 0, count: count)
    let disk = voters[place].disk
    let restored = RestoredState(
      group: World.group, epoch: World.epoch, replica: World.id(UInt64(place + 1)), hardState: disk.hardState,
      snapshot: disk.snapshot, tail: disk.entries, trail: [], configurations: [], applied: disk.applied,
      bootCount: disk.boots, seed: seed &* 1_000_003 &+ newestStart)
    voters[place].group = RaftGroup(restored, timing: Timing(), at: now)
    if isTraced { trace.append("\(place + 1) starts as \(newestStart) with \(disk.last), t\(disk.hardState.term)") }
  }

  // MARK: Steps

  private mutating func step(_ place: Int, _ event: Event) {
    guard var group = voters[place].group else { return }
    voters[place].group = nil
    effects.removeAll()
    group.step(event, at: now, into: &effects)
    voters[place].group = group
    if let persist = effects.persist { voters[place].pending.append(persist) }
    if isTraced { for line in effects.lines { trace.append("\(place + 1): \(line)") } }
    for message in effects.sends { post(message, from: place) }
    for message in effects.sendsAfterPersist {
      if group.durableMark == group.newestMark {
        post(message, from: place)
      } else {
        voters[place].held.append((group.newestMark, message))
      }
    }
    for note in effects.notes {
      if case .becameRole(.leader, let term) = note { elected(place, term, group) }
    }
    judgeCommitted(place, group)
  }

  private mutating func persist(_ place: Int) {
    guard let write = voters[place].pending.first else { return }
    voters[place].pending.removeFirst()
    voters[place].disk.write(write)
    let released = voters[place].held.filter { $0.mark <= write.mark }
    voters[place].held.removeAll { $0.mark <= write.mark }
    for item in released { post(item.message, from: place) }
    step(place, .persisted(write.mark))
  }

  private mutating func post(_ message: Message, from place: Int) {
    let to = Int(message.to.rawValue) - 1
    guard voters[place].links[to] != 0 else { return }
    network.append(Packet(message: message, starts: voters[place].starts, link: voters[place].links[to]))
  }

  /// Simulates the handshake that precedes any other message between two nodes.
  private mutating func connect(_ place: Int, _ to: Int) {
    guard place != to, voters[place].group != nil, voters[to].group != nil, !voters[place].isCutOff,
      !voters[to].isCutOff,
      voters[place].links[to] != voters[to].starts[to]
    else { return }
    voters[place].links[to] = voters[to].starts[to]
    learn(place, start: voters[to].starts[to], of: to)
    learn(to, start: voters[place].starts[place], of: place)
  }

  private mutating func learn(_ place: Int, start: UInt64, of other: Int) {
    guard place != other, start > voters[place].starts[other] else { return }
    voters[place].starts[other] = start
    let receiver = World.id(UInt64(other + 1))
    voters[place].held.removeAll { $0.message.to == receiver }
    step(place, .restarted(receiver))
  }

  private mutating func deliver(reach: Int) {
    guard !network.isEmpty else { return }
    let packet = network.remove(at: random.below(min(max(reach, 1), network.count)))
    let (from, to) = (Int(packet.message.from.rawValue) - 1, Int(packet.message.to.rawValue) - 1)
    // Drop the message if its connection has ended: the receiver has stopped or restarted, either side is partitioned,
    // or the receiver knows of a later start of the sender.
    guard voters[to].group != nil, !voters[from].isCutOff, !voters[to].isCutOff, packet.link == voters[to].starts[to],
      packet.starts[from] >= voters[to].starts[from]
    else { return }
    for place in 0..<count { learn(to, start: packet.starts[place], of: place) }
    if isTraced { trace.append("\(to + 1) < \(from + 1) \(packet.message.line)") }
    step(to, .received(packet.message))
  }

  private mutating func pass(_ length: Interval) {
    now = now + length
    for place in 0..<count { for to in 0..<count where random.oneIn(2) { connect(place, to) } }
    for place in 0..<count { if let group = voters[place].group, group.deadline <= now { step(place, .tick) } }
  }

  /// Completes all pending disk writes, and delivers all messages in flight.
  private mutating func settle() {
    for _ in 0..<400 {
      for place in 0..<count { while !voters[place].pending.isEmpty { persist(place) } }
      if network.isEmpty { return }
      deliver(reach: 1)
    }
  }

  // MARK: Invariants

  private mutating func elected(_ place: Int, _ term: Term, _ group: RaftGroup) {
    if let other = leaders[term], other != place { broken.append("\(other + 1) and \(place + 1) lead term \(term)") }
    leaders[term] = place
    for (index, hash) in committed where group.mark(at: index)?.hash != hash {
      return broken.append("\(place + 1) leads term \(term) without entry \(index)")
    }
  }

  private mutating func judgeCommitted(_ place: Int, _ group: RaftGroup) {
    var index = group.commit
    while index > .genesis, let hash = group.mark(at: index)?.hash, committed[index] != hash {
      if committed[index] != nil { return broken.append("\(place + 1) committed another entry \(index)") }
      committed[index] = hash
      index = index - 1
    }
  }
}
