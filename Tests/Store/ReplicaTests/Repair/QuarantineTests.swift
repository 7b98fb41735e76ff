import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetRig
import QuartetStorage
import Testing
import QuartetWire

@testable import QuartetReplica

@Suite("Replicas that are out of service")
struct QuarantineTests {
  private let client = ClientToken(connection: 1, number: 1)
  private static let digestAt = LogIndex(Limits.digestInterval)

  private func failures(_ bench: Bench) -> [Failure] {
    bench.replies.compactMap { if case .failed(let failure) = $0.body { failure } else { nil } }
  }

  private func bodies(_ bench: Bench) -> [SnapshotFrame.Body] { bench.snapshotFrames.map(\.body) }

  private func read(_ bench: Bench) {
    let query = ReadRequest.Query.range(RangeQuery(range: .all))
    bench.feed(.client(client, .read(keyspace: "england", ReadRequest(consistency: .stale(maxAge: .seconds(60), notBefore: .zero), query: query))))
  }

  private func heartbeat(_ bench: Bench, round: UInt64 = 2) {
    bench.receive(from: 3, term: 3, .heartbeat(Heartbeat(commit: .genesis, round: Round(round), quorumAge: .zero)))
  }

  /// A follower of replica 3 with everything applied through `last`.
  private func follower(through last: UInt64 = Limits.digestInterval + 6) throws -> (bench: Bench, entries: [Entry]) {
    let bench = try Bench()
    let entries = bench.entries(through: last)
    for start in stride(from: 0, to: entries.count, by: Limits.appendEntriesMax) {
      let some = Array(entries[start..<min(start + Limits.appendEntriesMax, entries.count)])
      bench.receive(from: 3, term: 3, bench.append(some, commit: last))
    }
    try #require(bench.replicas.groups[0].applied == LogIndex(last))
    return (bench, entries)
  }

  private func report(_ bench: Bench, from number: UInt64, chain: Digest) {
    let report = DigestReport(group: Bench.group, index: Self.digestAt, chainHead: chain, setHash: .zero)
    bench.feed(.received(LinkID(number), .digests([report])))
  }

  private func give(_ bench: Bench, _ snapshot: (description: SnapshotDescription, bytes: [UInt8]), transfer: UInt64 = 7) {
    bench.receive(from: 3, transfer: transfer, .offer(snapshot.description))
    bench.receive(from: 3, transfer: transfer, .chunk(offset: 0, bytes: snapshot.bytes))
  }

  @Test("One that a majority contradicts leaves service, asks the leader for its state and is back in service with it")
  func rebuilt() throws {
    let (bench, entries) = try follower()
    let group = { bench.replicas.groups[0] }
    report(bench, from: 2, chain: Digest(9, 0, 0, 0))
    #expect(group().causes.quarantine == nil)
    report(bench, from: 3, chain: Digest(9, 0, 0, 0))
    #expect(group().outOfService.contains("differs"))
    #expect(bench.replicas.groupStatus(at: bench.now)[0].role == "quarantined")
    read(bench)
    #expect(failures(bench).map(\.code) == [.notServing])

    bench.forgetFrames()
    bench.wait(.milliseconds(150))
    #expect(bodies(bench) == [.wanted(atLeast: LogIndex(1))])
    // It says that it may not lead, and does not try to.
    heartbeat(bench)
    #expect(
      bench.messages.contains { if case .heartbeatReply(let reply) = $0.body { reply.isSuspended } else { false } })
    bench.wait(.milliseconds(500))
    #expect(!bench.hasCampaigned)

    // Its log holds the snapshot's place and goes on: nothing of it that was acknowledged may go.
    give(bench, try bench.snapshot(of: Array(entries[..<1_025])))
    #expect(group().causes.quarantine == nil)
    #expect(group().rebuilds.count == 1)
    #expect(group().applied == LogIndex(Limits.digestInterval + 6))
    #expect(bench.logged.contains { if case .rebuild = $0 { true } else { false } })
    #expect(!bench.logged.contains { if case .install = $0 { true } else { false } })
    #expect(bodies(bench).last == .installed(LogIndex(1_026)))
    heartbeat(bench, round: 3)
    #expect(
      bench.messages.last { if case .heartbeatReply = $0.body { true } else { false } }?.body
        == .heartbeatReply(HeartbeatReply(round: Round(3), fsyncAge: .zero, isSuspended: false)))

    try bench.restart()
    #expect(group().causes.quarantine == nil)
    #expect(group().applied >= LogIndex(1_026))
    #expect(group().raft.lastIndex == LogIndex(Limits.digestInterval + 6))
    #expect(group().raft.firstIndex == LogIndex(1_027))
  }

  @Test("Who reports something else than this replica is told what this one has, once")
  func answersDifference() throws {
    let (bench, _) = try follower()
    bench.forgetFrames()
    let reports = { bench.frames.compactMap { if case .digests(let reports) = $0.frame { (reports, $0.node) } else { nil } } }
    report(bench, from: 2, chain: Digest(9, 0, 0, 0))
    #expect(reports().map(\.1) == [Bench.nodes[1]])
    #expect(reports().first?.0.map(\.index) == [Self.digestAt])
    // It answers with its own, which is known by now.
    report(bench, from: 2, chain: Digest(9, 0, 0, 0))
    #expect(reports().count == 1)
  }

  @Test("What it knows of its state it knows after a restart too, and a snapshot beyond its log cures it as well")
  func restartedBefore() throws {
    let (bench, entries) = try follower(through: 40)
    bench.call { replicas, now, effects in replicas.foundDamage(0, "a test", at: now, into: &effects) }
    try bench.restart()
    let group = { bench.replicas.groups[0] }
    #expect(!group().outOfService.isEmpty)
    #expect(group().raft.lastIndex == LogIndex(40))
    bench.wait(.seconds(2))
    #expect(!bench.hasCampaigned)
    read(bench)
    #expect(failures(bench).last?.code == .notServing)

    heartbeat(bench)
    bench.forgetFrames()
    bench.wait(.milliseconds(150))
    #expect(bodies(bench) == [.wanted(atLeast: LogIndex(1))])
    give(bench, try bench.snapshot(of: bench.entries(through: 60)))
    #expect(group().causes.quarantine == nil)
    #expect(group().applied == LogIndex(60))
    #expect(group().raft.lastIndex == LogIndex(60))
    try bench.restart()
    #expect(group().causes.quarantine == nil && group().applied == LogIndex(60))
    _ = entries
  }

  @Test("A snapshot that is not what was announced leaves it out of service, and it asks less and less often")
  func spoilt() throws {
    let (bench, entries) = try follower(through: 40)
    bench.call { replicas, now, effects in replicas.foundDamage(0, "a test", at: now, into: &effects) }
    heartbeat(bench)
    let good = try bench.snapshot(of: Array(entries[..<20]))
    var bad = good
    bad.bytes[bad.bytes.count / 2] ^= 1
    var waits: [Int64] = []
    for transfer in UInt64(1)...3 {
      bench.forgetFrames()
      var steps: Int64 = 0
      while !bodies(bench).contains(.wanted(atLeast: LogIndex(1))), steps < 1_000 {
        bench.wait(.milliseconds(500))
        heartbeat(bench, round: 3 + transfer)
        steps += 1
      }
      waits.append(steps)
      give(bench, bad, transfer: transfer)
      #expect(bodies(bench).last == .failed)
      #expect(bench.replicas.groups[0].causes.quarantine != nil)
    }
    #expect(waits == [1, 20, 40])
    give(bench, good, transfer: 9)
    #expect(bench.replicas.groups[0].causes.quarantine == nil)
  }

  @Test("Where no majority agrees nobody asks for anything, and nothing is taken")
  func noMajority() throws {
    let (bench, entries) = try follower()
    report(bench, from: 2, chain: Digest(8, 0, 0, 0))
    report(bench, from: 3, chain: Digest(9, 0, 0, 0))
    #expect(bench.replicas.groups[0].outOfService.contains("no majority"))
    bench.forgetFrames()
    bench.wait(.seconds(2))
    #expect(bodies(bench).isEmpty)
    bench.receive(from: 3, transfer: 7, .offer(try bench.snapshot(of: Array(entries[..<30])).description))
    #expect(bodies(bench) == [.failed])
    try bench.restart()
    #expect(bench.replicas.groups[0].causes.quarantine != nil)
  }

  @Test("While replicas differ and the one that could decide is silent, nobody is served; its word ends that")
  func doubt() throws {
    let (bench, _) = try follower()
    let own = try #require(
      bench.frames.compactMap { frame -> DigestReport? in
        if case .digests(let reports) = frame.frame { reports.last } else { nil }
      }.last)
    report(bench, from: 3, chain: Digest(9, 0, 0, 0))
    bench.wait(.milliseconds(500))
    read(bench)
    #expect(failures(bench).isEmpty)
    bench.wait(.milliseconds(700))
    #expect(failures(bench).map(\.code) == [.notServing])
    read(bench)
    #expect(failures(bench).map(\.code) == [.notServing, .notServing])
    #expect(!bench.replicas.isReady(at: bench.now))
    #expect(bench.replicas.groups[0].causes.quarantine == nil)
    bench.feed(
      .received(
        LinkID(2),
        .digests([
          DigestReport(group: Bench.group, index: own.index, chainHead: own.chainHead, setHash: own.setHash)
        ])))
    #expect(bench.replicas.groups[0].causes.mismatch == nil)
    read(bench)
    #expect(failures(bench).count == 2)
  }

  /// Else it would make others like itself, and with them a majority against those who are right.
  @Test("A leader that comes into doubt takes back the state that is on its way, and who has it all drops it")
  func takesBack() throws {
    let bench = try Bench()
    bench.elect()
    let raft = { bench.replicas.groups[0].raft }
    func acknowledge() {
      for peer: UInt64 in 2...3 {
        bench.receive(
          from: peer, term: 2,
          .appendReply(AppendReply(round: raft().newestRound, result: .matched(raft().lastIndex), fsyncAge: .zero)))
      }
    }
    acknowledge()
    bench.call { $0.snapshotNeeded(0, ReplicaID(2), at: $1, into: &$2) }
    for _ in 0..<1_000 where !bodies(bench).contains(where: { if case .offer = $0 { true } else { false } }) {
      bench.housekeep()
    }
    let transfer = try #require(bench.snapshotFrames.last?.transfer)
    bench.call { $0.step(0, .pad(through: Self.digestAt), at: $1, into: &$2) }
    acknowledge()
    try #require(bench.replicas.groups[0].applied >= Self.digestAt)
    bench.forgetFrames()
    report(bench, from: 3, chain: Digest(of: [1]))
    #expect(bench.replicas.groups[0].sending == nil)
    #expect(bodies(bench) == [.failed])
    // The word may have been lost.
    bench.receive(from: 2, transfer: transfer, .received(offset: 0))
    #expect(bodies(bench) == [.failed, .failed])

    let (receiver, entries) = try follower(through: 10)
    _ = entries
    let snapshot = try receiver.snapshot(of: receiver.entries(through: 30))
    receiver.call { replicas, _, _ in replicas.groups[0].isApplying = true }
    give(receiver, snapshot)
    try #require(receiver.replicas.groups[0].receiving?.phase == .waiting)
    receiver.receive(from: 3, transfer: 7, .failed)
    #expect(receiver.replicas.groups[0].receiving == nil)
  }

  @Test("Who reports late is told what this one knows when a majority has agreed: it may have heard of the other alone")
  func tellsTheLate() throws {
    let (bench, _) = try follower()
    let own = try #require(bench.replicas.groups[0].digests.report(of: ReplicaID(1), at: Self.digestAt))
    func report(from number: UInt64) {
      let report = DigestReport(group: Bench.group, index: Self.digestAt, chainHead: own.chain, setHash: own.set)
      bench.feed(.received(LinkID(number), .digests([report])))
    }
    report(from: 2)
    bench.forgetFrames()
    report(from: 3)
    report(from: 3)
    #expect(bench.frames.count { if case .digests = $0.frame { true } else { false } } == 1)
  }

  @Test("A leader in doubt hands out no state, and brings its log to where everybody reports again")
  func comparesAgain() throws {
    let bench = try Bench()
    bench.elect()
    let raft = { bench.replicas.groups[0].raft }
    func acknowledge() {
      bench.receive(
        from: 3, term: 2,
        .appendReply(AppendReply(round: raft().newestRound, result: .matched(raft().lastIndex), fsyncAge: .zero)))
    }
    func write(through index: LogIndex) { bench.call { $0.step(0, .pad(through: index), at: $1, into: &$2) } }
    acknowledge()
    write(through: Self.digestAt)
    acknowledge()
    try #require(bench.replicas.groups[0].applied == Self.digestAt)
    report(bench, from: 3, chain: Digest(9, 0, 0, 0))
    for _ in 0..<30 {
      bench.wait(.milliseconds(50))
      acknowledge()
    }
    try #require(bench.replicas.groups[0].causes.mismatch?.isLasting ?? false)
    #expect(raft().lastIndex == LogIndex(2 * Limits.digestInterval))
    bench.call { replicas, now, effects in replicas.snapshotNeeded(0, ReplicaID(2), at: now, into: &effects) }
    #expect(bench.replicas.groups[0].sending == nil)

    let own = try #require(
      bench.frames.compactMap { frame -> DigestReport? in
        if case .digests(let reports) = frame.frame { reports.last } else { nil }
      }.last)
    #expect(own.index == LogIndex(2 * Limits.digestInterval))
    for number in UInt64(2)...3 { bench.feed(.received(LinkID(number), .digests([own]))) }
    #expect(bench.replicas.groups[0].causes.mismatch == nil)
  }

  // MARK: Finding damage

  private func put(_ bench: Bench, _ key: UInt8, _ value: UInt8) {
    let command = Command(
      envelope: Envelope(),
      body: .transaction(Transaction(success: [.put(key: Key([key]), value: Value([value]), wantsPrevious: false)])))
    bench.feed(.client(client, .propose(keyspace: "england", command: command.bytes)))
    acknowledge(bench)
  }

  private func acknowledge(_ bench: Bench) {
    for number in UInt64(2)...3 {
      bench.receive(
        from: number, term: 2,
        .appendReply(
          AppendReply(round: Round(1), result: .matched(bench.replicas.groups[0].raft.lastIndex), fsyncAge: .zero)))
    }
  }

  /// Leads with two rows.
  private func leader() throws -> Bench {
    let bench = try Bench()
    bench.readsAtOnce = true
    bench.elect()
    acknowledge(bench)
    put(bench, 1, 1)
    put(bench, 2, 2)
    try #require(bench.replicas.groups[0].applied == LogIndex(4))
    return bench
  }

  private func rot(_ bench: Bench) throws {
    #expect(!bench.store.rot(Key([9]), in: GroupRecord.foundingFile(bench.genesis.groups[0])))
    #expect(bench.store.rot(Key([2]), in: GroupRecord.foundingFile(bench.genesis.groups[0])))
  }

  @Test("The background reading finds a row that rotted, and the leader hands over")
  func scrubbed() throws {
    let bench = try leader()
    bench.replicas.scrubs(every: .milliseconds(100))
    bench.wait(.milliseconds(150))
    #expect(bench.replicas.groups[0].scrub.passes == 1)
    #expect(bench.replicas.groups[0].causes.quarantine == nil)
    try rot(bench)
    for _ in 0..<80 { bench.wait(.milliseconds(100)); acknowledge(bench) }
    #expect(bench.replicas.groups[0].outOfService.contains("corrupt"))
    #expect(bench.messages.contains { if case .timeoutNow = $0.body { true } else { false } })
  }

  @Test("A client's read of a rotten row is refused, never answered, and the replica leaves service")
  func readOfRot() throws {
    let bench = try leader()
    try rot(bench)
    read(bench)
    #expect(failures(bench).map(\.code) == [.notServing])
    #expect(bench.replicas.groups[0].causes.quarantine != nil)
    #expect(!bench.replies.contains { if case .read = $0.body { true } else { false } })
  }

  @Test("An administrator's verification that finds damage is answered, and takes the replica out of service")
  func verificationOfRot() throws {
    let bench = try leader()
    try rot(bench)
    bench.feed(
      .client(
        client, .digest(keyspace: "england", DigestQuery(revision: .zero, range: .all, limit: 0, perRow: false))))
    #expect(bench.replies.contains { if case .digest(let digest) = $0.body { !digest.damaged.isEmpty } else { false } })
    #expect(bench.replicas.groups[0].causes.quarantine != nil)
  }

  @Test("A replica whose state is damaged and whose log is whole votes for who holds as much, and does not stand itself")
  func votesWithoutState() throws {
    func isGranted(
      isRestarted: Bool = false, _ damage: (inout Replicas, Moment, inout [ReplicaEffect]) -> Void
    ) throws -> Bool? {
      let (bench, _) = try follower(through: 10)
      bench.call(damage)
      if isRestarted { try bench.restart() }
      bench.wait(.seconds(2))
      #expect(!bench.hasCampaigned)
      bench.forgetFrames()
      let last = bench.replicas.groups[0].raft.lastIndex
      bench.receive(from: 2, term: 9, .vote(VoteRequest(last: EntryID(index: last, term: Term(3)), isTransfer: false)))
      return bench.messages.compactMap { if case .voteReply(let reply) = $0.body { reply.granted } else { nil } }.last
    }
    #expect(try isGranted { $0.foundDamage(0, "a test", at: $1, into: &$2) } == true)
    #expect(try isGranted(isRestarted: true) { $0.foundDamage(0, "a test", at: $1, into: &$2) } == true)
    #expect(try isGranted { $0.leaveService(0, "a test of what may be the log's fault", at: $1, into: &$2) } == false)
  }

  @Test("Applying what reads a rotten row stops there, and the replica leaves service")
  func applyingOverRot() throws {
    let (bench, entries) = try follower(through: 10)
    _ = entries
    bench.feed(.stateDone(.failed(Bench.group, .storage(.corrupt(what: "a row")))))
    #expect(bench.replicas.groups[0].outOfService.contains("a row"))
    #expect(bench.replicas.cureFloor(0) == LogIndex(1))
  }

  @Test("Entries of its own log that are damaged are made good by a snapshot that holds them, and by no older one")
  func logDamaged() throws {
    let (bench, entries) = try follower(through: 40)
    let load = LogLoad(peer: ReplicaID(2), from: LogIndex(10), through: LogIndex(30), bytesMax: 1_000)
    bench.feed(.logDamaged(Bench.group, load))
    #expect(bench.replicas.groups[0].causes.quarantine != nil)
    heartbeat(bench)
    bench.forgetFrames()
    bench.wait(.milliseconds(150))
    #expect(bodies(bench) == [.wanted(atLeast: LogIndex(30))])
    bench.receive(from: 3, transfer: 6, .offer(try bench.snapshot(of: Array(entries[..<20])).description))
    #expect(bodies(bench).last == .failed)
    give(bench, try bench.snapshot(of: Array(entries[..<30])))
    #expect(bench.replicas.groups[0].causes.quarantine == nil)
    #expect(bench.replicas.groups[0].raft.firstIndex == LogIndex(32))
    #expect(bench.replicas.groups[0].raft.lastIndex == LogIndex(40))
  }

  /// Its acknowledgements count all the while: what it gave up might be nowhere else.
  @Test("The log of a replica that waits for a newer program stays for it, and its vote counts")
  func logOfTheOutdated() throws {
    let (bench, _) = try follower(through: 40)
    bench.replicas.configuration.retainedEntries = 100
    bench.feed(.stateDone(.failed(Bench.group, .unknownCommand(LogIndex(41)))))
    let entries = bench.entries(through: 1_000)
    bench.receive(from: 3, term: 3, bench.append(Array(entries[39...]), commit: 1_000))
    bench.wait(.milliseconds(150))
    #expect(bench.replicas.groups[0].raft.firstIndex <= LogIndex(41))
    #expect(bench.replicas.groups[0].applied == LogIndex(40))
    #expect(bench.replicas.groups[0].causes.quarantine?.isLogWhole == true)
    try bench.restart()
    #expect(bench.replicas.groups[0].causes.quarantine == nil)
    bench.receive(from: 3, term: 3, bench.append(Array(entries[998...]), commit: 1_000))
    #expect(bench.replicas.groups[0].applied == LogIndex(1_000))
  }

  @Test("While a snapshot may come that must meet it, the log of a sick replica stays, unless the disk runs low")
  func logOfTheSick() throws {
    let (bench, _) = try follower(through: 40)
    bench.replicas.configuration.retainedEntries = 100
    bench.replicas.configuration.lowSpaceBytes = 1_000
    bench.call { replicas, now, effects in replicas.foundDamage(0, "a test", at: now, into: &effects) }
    let entries = bench.entries(through: 1_000)
    bench.receive(from: 3, term: 3, bench.append(Array(entries[39...]), commit: 1_000))
    bench.wait(.milliseconds(150))
    #expect(bench.replicas.groups[0].raft.firstIndex == LogIndex(2))
    bench.feed(.disk(DiskReport(fsyncAge: .zero, isFull: false, free: 999)))
    bench.wait(.milliseconds(150))
    #expect(bench.replicas.groups[0].raft.firstIndex == LogIndex(901))
  }

  @Test("A state that was condemned before another took its place does not take that one along")
  func condemnedTooLate() throws {
    let (bench, entries) = try follower(through: 40)
    let old = bench.replicas.groups[0].stateFile
    bench.call { replicas, now, effects in replicas.foundDamage(0, "a test", at: now, into: &effects) }
    heartbeat(bench)
    give(bench, try bench.snapshot(of: Array(entries[..<30])))
    try #require(bench.replicas.groups[0].stateFile != old)
    #expect(try bench.worker.run(.condemn(Bench.group, file: old, reason: "a test")) == nil)
    #expect(bench.worker.isSound(Bench.group))
    try bench.restart()
    #expect(bench.replicas.groups[0].causes.quarantine == nil)
  }

  // MARK: The leader's side

  @Test(
    "A leader gives its state away once another has agreed with it in its term, or nobody has said anything for two seconds",
    arguments: [true, false])
  func vouchedFor(agrees: Bool) throws {
    let bench = try Bench()
    bench.elect(isTrusted: false)
    let raft = { bench.replicas.groups[0].raft }
    func acknowledge() {
      bench.receive(
        from: 3, term: 2,
        .appendReply(AppendReply(round: raft().newestRound, result: .matched(raft().lastIndex), fsyncAge: .zero)))
    }
    func ask() { bench.call { $0.snapshotNeeded(0, ReplicaID(2), at: $1, into: &$2) } }
    acknowledge()
    ask()
    #expect(bench.replicas.groups[0].sending == nil)
    // It has brought its log to where all compare.
    #expect(raft().lastIndex == Self.digestAt)
    acknowledge()
    try #require(bench.replicas.groups[0].applied == Self.digestAt)
    ask()
    #expect(bench.replicas.groups[0].sending == nil)
    let own = try #require(bench.replicas.groups[0].digests.report(of: ReplicaID(1), at: Self.digestAt))
    if agrees {
      let report = DigestReport(group: Bench.group, index: Self.digestAt, chainHead: own.chain, setHash: own.set)
      bench.feed(.received(LinkID(3), .digests([report])))
    } else {
      for _ in 0..<21 {
        bench.wait(.milliseconds(100))
        acknowledge()
      }
    }
    ask()
    #expect(bench.replicas.groups[0].sending != nil)
  }

  /// Leads with everything applied to where all compare; the others differ from it and from each other, and only one of them
  /// has said so.
  private func contradictedLeader() throws -> Bench {
    let bench = try leader()
    bench.call { $0.step(0, .pad(through: Self.digestAt), at: $1, into: &$2) }
    acknowledge(bench)
    try #require(bench.replicas.groups[0].applied == Self.digestAt)
    report(bench, from: 2, chain: Digest(8, 0, 0, 0))
    return bench
  }

  @Test("Followers whose state is only lost count for nothing: the leader serves on and gives it to all of them")
  func majorityWithoutState() throws {
    let bench = try leader()
    for number in UInt64(2)...3 { bench.receive(from: number, transfer: 0, .wanted(atLeast: LogIndex(1))) }
    #expect(bench.replicas.groups[0].sending?.peers.map(\.replica) == [ReplicaID(2), ReplicaID(3)])
    read(bench)
    #expect(failures(bench).isEmpty)
    #expect(bench.replicas.notServing(at: bench.now).isEmpty)
  }

  @Test("A leader rebuilds one follower that differed from it, and neither serves nor rebuilds when the other did as well")
  func majoritySick() throws {
    let bench = try contradictedLeader()
    bench.receive(from: 2, transfer: 0, .wanted(atLeast: LogIndex(1)))
    #expect(bench.replicas.groups[0].sending?.peers.map(\.replica) == [ReplicaID(2)])
    // It is being served; to ask again changes nothing.
    let transfer = bench.replicas.groups[0].sending?.peers[0].transfer
    bench.receive(from: 2, transfer: 0, .wanted(atLeast: LogIndex(1)))
    #expect(bench.replicas.groups[0].sending?.peers.first?.transfer == transfer)
    read(bench)
    #expect(failures(bench).isEmpty)

    report(bench, from: 3, chain: Digest(9, 0, 0, 0))
    bench.receive(from: 3, transfer: 0, .wanted(atLeast: LogIndex(1)))
    #expect(!(bench.replicas.groups[0].sending?.peers.contains { $0.replica == ReplicaID(3) } ?? false))
    read(bench)
    #expect(failures(bench).map(\.code) == [.notServing])
    #expect(bench.replicas.notServing(at: bench.now).contains("majority"))
    // The end of a rebuild that was begun in time is the end of the stop.
    bench.receive(from: 2, transfer: try #require(transfer), .installed(Self.digestAt))
    read(bench)
    #expect(failures(bench).count == 1)
    bench.receive(from: 3, transfer: 0, .wanted(atLeast: LogIndex(1)))
    #expect(bench.replicas.groups[0].sending != nil)
  }

  @Test("A sick follower whose last word was lost counts as well again once it says that it may lead")
  func wellAgain() throws {
    let bench = try contradictedLeader()
    func mayLead(_ round: Round) {
      bench.receive(
        from: 2, term: 2, .heartbeatReply(HeartbeatReply(round: round, fsyncAge: .zero, isSuspended: false)))
    }
    let before = bench.replicas.groups[0].raft.newestRound
    bench.receive(from: 2, transfer: 0, .wanted(atLeast: LogIndex(1)))
    report(bench, from: 3, chain: Digest(9, 0, 0, 0))
    bench.receive(from: 3, transfer: 0, .wanted(atLeast: LogIndex(1)))
    read(bench)
    #expect(failures(bench).count == 1)
    // Said before it fell sick.
    mayLead(before)
    read(bench)
    #expect(failures(bench).count == 2)
    bench.wait(.milliseconds(60))
    try #require(bench.replicas.groups[0].raft.newestRound > before)
    mayLead(bench.replicas.groups[0].raft.newestRound)
    read(bench)
    #expect(failures(bench).count == 2)
  }

  @Test("A replica that is out of service gives its state to nobody")
  func nothingIsHandedOut() throws {
    let bench = try leader()
    bench.receive(from: 2, transfer: 0, .wanted(atLeast: LogIndex(1)))
    bench.call { replicas, now, effects in replicas.foundDamage(0, "a test", at: now, into: &effects) }
    #expect(bench.replicas.groups[0].sending == nil)
    bench.call { replicas, now, effects in replicas.snapshotNeeded(0, ReplicaID(3), at: now, into: &effects) }
    #expect(bench.replicas.groups[0].sending == nil)
  }

  @Test("A leader does not serve a request for a newer state than it has")
  func tooNew() throws {
    let bench = try leader()
    bench.receive(from: 2, transfer: 0, .wanted(atLeast: LogIndex(5)))
    #expect(bench.replicas.groups[0].sending == nil)
  }

  @Test("Rebuilds come ten seconds apart, twenty, forty, at most an hour; a calm day begins anew")
  func pace() {
    var pace = RebuildPace()
    var now = Moment(nanoseconds: 0)
    #expect(pace.mayAsk(at: now))
    pace.asked(at: now)
    #expect(!pace.mayAsk(at: now + .milliseconds(999)))
    #expect(pace.mayAsk(at: now + .seconds(1)))
    var pauses: [Int64] = []
    for _ in 0..<12 {
      pace.done(at: now)
      var pause = Interval.zero
      while !pace.mayAsk(at: now + pause) { pause = pause + .seconds(1) }
      pauses.append(pause.nanoseconds / 1_000_000_000)
      now = now + pause
    }
    #expect(pauses == [10, 20, 40, 80, 160, 320, 640, 1_280, 2_560, 3_600, 3_600, 3_600])
    now = now + .seconds(25 * 3_600)
    pace.done(at: now)
    #expect(pace.mayAsk(at: now + .seconds(10)))
    #expect(pace.count == 13)
  }
}
