import QuartetBase
import QuartetClientCore
import QuartetModel
import Testing
import QuartetWire

/// The client's machine against made-up nodes with a real state machine, in virtual time.
struct ClientMachineTests {
  /// Connected, with a session and the leader known.
  private func warm(seed: UInt64 = 1, _ configure: (inout ClientConfiguration) -> Void = { _ in }) -> FakeCluster {
    let cluster = FakeCluster(seed: seed, configure: configure)
    cluster.put(9_000)
    cluster.run(for: .seconds(1))
    return cluster
  }

  /// The old leader names the one that it hands over to, which campaigns in the next term.
  private func handingOver(seed: UInt64) -> FakeCluster {
    let cluster = warm(seed: seed)
    cluster.servers[0].leader = 1
    cluster.servers[1].leader = nil
    cluster.servers[1].term = 2
    return cluster
  }

  @Test("From one follower's address a write finds the leader")
  func findsLeader() {
    let cluster = FakeCluster(seed: 1)
    cluster.put(1)
    cluster.run(for: .seconds(1))
    #expect(cluster.reply(1)?.header.node == "node-0")
    #expect(cluster.executions(1) == 1)
  }

  @Test("A write in flight when leadership is lost to another node is executed once and answered")
  func leaderChange() {
    for seed in UInt64(0)..<40 {
      let cluster = FakeCluster(seed: seed)
      cluster.put(9_000)
      cluster.run(for: .seconds(1))
      cluster.put(1)
      cluster.run(for: .milliseconds(Int64(seed % 12)))
      cluster.elect(1)
      cluster.run(for: .seconds(2))
      guard cluster.reply(1) != nil, cluster.executions(1) == 1 else {
        Issue.record("seed \(seed): \(String(describing: cluster.results[CallID(1)])), \(cluster.executions(1)) times")
        return
      }
    }
  }

  @Test("A write whose answer was lost with the connection is answered from the session, and executed once")
  func lostAnswer() {
    let cluster = warm()
    cluster.put(1)
    while cluster.executions(1) == 0 { cluster.run(for: .milliseconds(1)) }
    #expect(cluster.results[CallID(1)] == nil)
    for link in cluster.links(of: 0) { cluster.breakLink(link) }
    cluster.run(for: .seconds(2))
    #expect(cluster.reply(1) != nil)
    #expect(cluster.executions(1) == 1)
    #expect(cluster.proposals >= 4)
  }

  @Test("A write without a session is not sent again after its connection broke: its outcome is unknown")
  func onceUnknown() {
    let cluster = warm()
    cluster.put(1, .once)
    while cluster.executions(1) == 0 { cluster.run(for: .milliseconds(1)) }
    for link in cluster.links(of: 0) { cluster.breakLink(link) }
    cluster.run(for: .seconds(2))
    #expect(cluster.failure(1)?.code == .connectionLost)
    #expect(cluster.failure(1)?.outcome == .unknown)
    #expect(cluster.executions(1) == 1)
  }

  @Test("A write without a session still finds the leader, for a refusal says that nothing was done")
  func onceFindsLeader() {
    let cluster = warm()
    cluster.elect(2)
    cluster.put(1, .once)
    cluster.run(for: .seconds(1))
    #expect(cluster.reply(1)?.header.node == "node-2")
  }

  @Test("A candidate that denies that it leads is believed once it has won; a hand-over costs no more than a few polls")
  func handOver() {
    for seed in UInt64(0)..<20 {
      let cluster = handingOver(seed: seed)
      cluster.put(1)
      cluster.run(for: .milliseconds(40))
      #expect(cluster.results[CallID(1)] == nil)
      let elected = cluster.now
      cluster.elect(1)
      cluster.run(for: .seconds(2))
      guard let result = cluster.results[CallID(1)], result.at - elected < .milliseconds(150) else {
        Issue.record("seed \(seed): \(String(describing: cluster.results[CallID(1)])), elected at \(elected)")
        return
      }
    }
  }

  /// Callers that had been refused waited for up to 50 ms of their own, whoever led meanwhile.
  @Test("After a quick hand-over all that were refused are with the new leader as soon as the first poll tells of it")
  func quickHandOver() {
    for seed in UInt64(0)..<20 {
      let cluster = handingOver(seed: seed)
      for id in UInt64(1)...30 { cluster.put(id) }
      cluster.run(for: .milliseconds(15))
      let elected = cluster.now
      cluster.elect(1)
      cluster.run(for: .seconds(2))
      let times = (UInt64(1)...30).map { id in cluster.results[CallID(id)].map { $0.at - elected } ?? .seconds(9) }
      #expect(times.max()! < .milliseconds(95), "seed \(seed): \(times.min()!) to \(times.max()!)")
    }
  }

  @Test("Answers that come twice end a call once")
  func duplicates() {
    let cluster = FakeCluster(seed: 3)
    cluster.duplication = 1
    for id in UInt64(1)...50 { cluster.put(id) }
    cluster.run(for: .seconds(1))
    #expect(cluster.finishes == 50)
    #expect((UInt64(1)...50).allSatisfy { cluster.executions($0) == 1 })
  }

  @Test("When a session has expired before a write's first try, the write goes on in another session")
  func expiredSessionFirstTry() {
    let cluster = warm()
    cluster.logTimeSkew = .seconds(7_200)
    cluster.put(1)
    cluster.run(for: .seconds(1))
    #expect(cluster.reply(1) != nil)
    #expect(cluster.executions(1) == 1)
  }

  @Test("When a session has expired before a retry, the outcome is unknown, and later writes get another session")
  func expiredSessionRetry() {
    let cluster = warm()
    cluster.put(1)
    while cluster.executions(1) == 0 { cluster.run(for: .milliseconds(1)) }
    for link in cluster.links(of: 0) { cluster.breakLink(link) }
    cluster.logTimeSkew = .seconds(7_200)
    cluster.run(for: .seconds(2))
    #expect(cluster.failure(1)?.code == .unknownSession)
    #expect(cluster.failure(1)?.outcome == .unknown)
    #expect(cluster.executions(1) == 1)
    cluster.put(2)
    cluster.run(for: .seconds(1))
    #expect(cluster.reply(2) != nil)
  }

  @Test("A session that was idle for most of its life is replaced before it is used")
  func idleSession() {
    let cluster = warm { $0.sessionTimeToLive = .seconds(60) }
    let before = cluster.proposals
    cluster.run(for: .seconds(50))
    cluster.put(1)
    cluster.run(for: .seconds(1))
    #expect(cluster.reply(1) != nil)
    #expect(cluster.proposals == before + 2)
  }

  @Test(
    "A default time-out shorter than any answer, or none at all, leaves no sessions behind",
    arguments: [.zero, .milliseconds(5)] as [Interval])
  func shortDefault(timeout: Interval) {
    let cluster = FakeCluster(seed: 1) { $0.timeout = timeout }
    cluster.put(1, timeout: .seconds(5))
    cluster.put(2)
    cluster.run(for: .seconds(2))
    #expect(cluster.reply(1) != nil)
    #expect(cluster.failure(2)?.code == .deadlineExceeded)
    #expect(cluster.state.sessions.count == 1)
  }

  @Test("A session whose opening was applied and never answered is found again, not opened a second time")
  func unansweredOpening() {
    let cluster = FakeCluster(seed: 1)
    cluster.put(1, timeout: .seconds(60))
    while cluster.state.sessions.isEmpty { cluster.run(for: .milliseconds(1)) }
    for server in 0..<3 { cluster.hang(server) }
    for link in cluster.links(of: 0) { cluster.breakLink(link) }
    cluster.run(for: .seconds(15))
    for server in 0..<3 { cluster.heal(server) }
    cluster.run(for: .seconds(5))
    #expect(cluster.reply(1) != nil)
    #expect(cluster.executions(1) == 1)
    #expect(cluster.state.sessions.count == 1)
  }

  @Test("At the deadline a write that was never sent is not applied, one that was sent is unknown")
  func deadlines() {
    let cluster = warm()
    for server in 0..<3 { cluster.hang(server) }
    cluster.put(1, timeout: .milliseconds(700))
    cluster.run(for: .milliseconds(699))
    #expect(cluster.results[CallID(1)] == nil)
    cluster.run(for: .milliseconds(1))
    #expect(cluster.failure(1)?.code == .deadlineExceeded)
    #expect(cluster.failure(1)?.outcome == .unknown)

    let lonely = FakeCluster(seed: 1)
    lonely.stop(1)
    lonely.put(1, timeout: .milliseconds(700))
    lonely.run(for: .milliseconds(700))
    #expect(lonely.failure(1)?.code == .deadlineExceeded)
    #expect(lonely.failure(1)?.outcome == .notApplied)
    #expect(lonely.failure(1)?.message.contains("refused") == true)
  }

  @Test("A client that stood still past its deadlines gives the answers that came meanwhile")
  func pausedClient() {
    let cluster = warm()
    for id in UInt64(1)...3 { cluster.put(id) }
    cluster.get(4, of: 9_000)
    cluster.pauseClient(for: .seconds(30))
    cluster.run(for: .milliseconds(1))
    #expect((UInt64(1)...4).allSatisfy { cluster.reply($0) != nil })
  }

  @Test("A node that has moved is found again, whether or not a call needs it")
  func movedNode() {
    let cluster = warm()
    cluster.move(2, to: "elsewhere")
    cluster.elect(2)
    cluster.put(1)
    cluster.run(for: .seconds(3))
    #expect(cluster.reply(1)?.header.node == "node-2")

    cluster.move(0, to: "address-9")
    cluster.run(for: .seconds(20))
    #expect(!cluster.links(of: 0).isEmpty)
    // Back where it was, while another has taken its place.
    cluster.move(2, to: "address-9a")
    cluster.move(0, to: "elsewhere")
    cluster.run(for: .seconds(40))
    #expect((0..<3).allSatisfy { cluster.links(of: $0).count == 1 })
  }

  @Test("A node whose listed address is out of reach is still found where the client was told to look")
  func listedOutOfReach() {
    let cluster = warm()
    cluster.servers[1].listed = "behind-a-wall"
    cluster.stop(1)
    cluster.run(for: .seconds(20))
    cluster.heal(1)
    cluster.run(for: .seconds(5))
    #expect(cluster.links(of: 1).count == 1)
  }

  @Test("A cancelled call ends at once with what is known")
  func cancellation() {
    let cluster = warm()
    cluster.put(1)
    cluster.cancel(1)
    #expect(cluster.failure(1)?.code == .cancelled)
    #expect(cluster.failure(1)?.outcome == .unknown)
    let lonely = FakeCluster(seed: 1)
    lonely.put(1)
    lonely.cancel(1)
    #expect(lonely.failure(1)?.outcome == .notApplied)
  }

  @Test("Writes to a leader that hangs are answered by the next one within a second of its going silent")
  func hungLeader() {
    let cluster = warm()
    cluster.hang(0)
    cluster.put(1)
    cluster.after(.milliseconds(500)) { $0.elect(1) }
    cluster.run(for: .seconds(1))
    #expect(cluster.reply(1)?.header.node == "node-1")
    #expect(cluster.executions(1) == 1)
  }

  @Test("When a rival of a higher term is stopped, the client goes back to the cluster's leader")
  func rivalStopped() {
    let cluster = FakeCluster(seed: 1)
    for server in cluster.servers.indices { cluster.servers[server].term = 50 }
    cluster.put(1)
    cluster.run(for: .seconds(1))
    cluster.hang(0)
    cluster.elect(1)
    cluster.put(2, timeout: .seconds(8))
    cluster.run(for: .seconds(9))
    #expect(cluster.servers[1].term < 50 && cluster.reply(2)?.header.node == "node-1")
  }

  @Test("It takes no write, read or changes from an earlier era, even at the same node", arguments: [0, 1])
  func earlierEra(rival: Int) {
    let cluster = FakeCluster(seed: 1)
    for server in cluster.servers.indices { cluster.servers[server].term = Term(era: 2).rawValue }
    cluster.put(1)
    cluster.run(for: .seconds(1))
    if rival != 0 { cluster.hang(0) }
    cluster.elect(rival)
    for server in cluster.servers.indices { cluster.servers[server].term = 50 }
    cluster.put(2, timeout: .seconds(8))
    cluster.get(3, of: 1)
    cluster.call(4, .ask(.changes(keyspace: "england", ChangeQuery(after: .zero), .linearizable), of: .leader("england")))
    cluster.run(for: .seconds(20))
    #expect(cluster.reply(1) != nil && [2, 3, 4].allSatisfy { cluster.failure($0) != nil })
  }

  @Test("Nothing is sent to a silent leader that the other nodes have lost too, and the error says why")
  func cutOffFromLeader() {
    let cluster = warm()
    cluster.hang(0)
    for server in cluster.servers.indices.dropFirst() { cluster.servers[server].leader = nil }
    cluster.put(1)
    cluster.after(.milliseconds(800)) { $0.put(2, timeout: .milliseconds(300)) }
    cluster.run(for: .seconds(2))
    #expect(cluster.failure(2)?.outcome == .notApplied)
    #expect(cluster.failure(2)?.message.contains("knows no leader") == true)
  }

  @Test("A timeout names quorum loss only if no node knows a leader", arguments: [false, true])
  func quorumLoss(hasLeader: Bool) {
    let cluster = warm()
    cluster.hang(0)
    for server in cluster.servers.indices.dropFirst() where !hasLeader { cluster.servers[server].leader = nil }
    cluster.put(1, timeout: .milliseconds(2_999))
    cluster.run(for: .seconds(4))
    #expect(cluster.failure(1)?.message.contains(hasLeader ? "no answer within 3 s" : "has no quorum (waited 3 s)") == true)
  }

  @Test("A leader cut off from its peers is left for the next one, though it still answers clients")
  func isolatedLeader() {
    let cluster = warm()
    cluster.servers[0].isCutOff = true
    for id in UInt64(1)...20 { cluster.put(id) }
    cluster.after(.milliseconds(500)) { $0.elect(1) }
    cluster.run(for: .seconds(1))
    #expect((UInt64(1)...20).allSatisfy { cluster.reply($0)?.header.node == "node-1" && cluster.executions($0) == 1 })
  }

  @Test(
    "Writes at a leader that was cut off and stepped down before anybody led are answered by the next one",
    arguments: [nil, 1])
  func deposedInSilence(hint: Int?) {
    let cluster = warm()
    cluster.servers[0].isCutOff = true
    for id in UInt64(1)...20 { cluster.put(id) }
    cluster.run(for: .milliseconds(50))
    // Nobody knows a leader; the old one may name a node that denies it.
    for server in 0..<3 { cluster.servers[server].leader = nil }
    cluster.servers[0].leader = hint
    cluster.put(21)
    cluster.run(for: .milliseconds(200))
    #expect(cluster.finishes == 1)
    cluster.elect(2)
    cluster.run(for: .seconds(1))
    #expect((UInt64(1)...21).allSatisfy { cluster.reply($0)?.header.node == "node-2" && cluster.executions($0) == 1 })
  }

  @Test("A read at a node that hangs is answered by another within a second")
  func hedgedRead() {
    let cluster = warm { $0.nation = "scotland" }
    cluster.get(1, of: 9_000)
    cluster.run(for: .seconds(1))
    #expect(cluster.reply(1)?.header.node == "node-1")
    cluster.hang(1)
    cluster.get(2, of: 9_000)
    cluster.run(for: .seconds(1))
    #expect(cluster.reply(2) != nil)
    #expect(cluster.reply(2)?.header.node != "node-1")
    // Known to be silent, it is not tried first again.
    cluster.get(3, of: 9_000)
    cluster.run(for: .milliseconds(20))
    #expect(cluster.reply(3) != nil)
  }

  @Test("A read whose copy went to a node that hangs as well goes to a third", arguments: 1...6 as ClosedRange<UInt64>)
  func hedgedTwice(seed: UInt64) {
    let cluster = warm(seed: seed) { $0.nation = "scotland" }
    cluster.hang(1)
    cluster.hang(2)
    // Its own nation's node first, then either of the others, as the seed has it.
    cluster.get(2, of: 9_000, .stale(maxAge: .seconds(60), notBefore: .zero))
    cluster.run(for: .milliseconds(1_550))
    #expect(cluster.reply(2)?.header.node == "node-0")
  }

  @Test("A stale answer ages until it is read; one that is too old by then is asked for again, in the end refused")
  func staleAge() {
    let cluster = warm()
    cluster.get(1, of: 9_000, .stale(maxAge: .seconds(60), notBefore: .zero))
    cluster.get(2, of: 9_000, .stale(maxAge: .seconds(1), notBefore: .zero))
    cluster.pauseClient(for: .seconds(5))
    cluster.run(for: .milliseconds(100))
    #expect(cluster.age(1) == .milliseconds(5_009))
    #expect(cluster.age(2).map { $0 >= .milliseconds(12) && $0 <= .milliseconds(24) } == true)
    cluster.get(3, of: 9_000, .stale(maxAge: .milliseconds(10), notBefore: .zero))
    cluster.run(for: .milliseconds(100))
    #expect(cluster.failure(3)?.code == .tooStale)
  }

  @Test("Reads prefer the configured nation, and without one the leader")
  func preference() {
    let welsh = warm { $0.nation = "wales" }
    welsh.get(1, of: 9_000)
    welsh.get(2, of: 9_000, .stale(maxAge: .seconds(1), notBefore: .zero))
    welsh.run(for: .seconds(1))
    #expect(welsh.reply(1)?.header.nation == "wales")
    #expect(welsh.reply(2)?.header.nation == "wales")
    let anywhere = warm()
    anywhere.get(1, of: 9_000)
    anywhere.run(for: .seconds(1))
    #expect(anywhere.reply(1)?.header.node == "node-0")
  }

  @Test("A linearizable read at a node without a majority behind it goes to another")
  func readInMinority() {
    let cluster = warm { $0.nation = "scotland" }
    cluster.servers[1].isCutOff = true
    cluster.get(1, of: 9_000)
    cluster.run(for: .seconds(2))
    #expect(cluster.reply(1) != nil)
    #expect(cluster.reply(1)?.header.node != "node-1")
  }

  @Test("No more writes are out than a session's window, the rest waits, and what is beyond the queue is refused")
  func window() {
    let cluster = warm { $0.queueMax = 2_000 }
    cluster.hang(0)
    for id in UInt64(1)...3_100 { cluster.put(id, timeout: .seconds(60)) }
    let refused = (UInt64(1)...3_100).filter { cluster.failure($0)?.code == .overloaded }
    #expect(refused == Array(3_025...3_100))
    #expect(cluster.failure(3_100)?.outcome == .notApplied)
    cluster.run(for: .milliseconds(300))
    #expect(
      cluster.servers[0].held.count { if case .toServer(_, let r) = $0, case .propose = r.body { true } else { false } }
        == 1_024)
    cluster.heal(0)
    cluster.run(for: .seconds(5))
    let others = (UInt64(1)...3_024).filter { cluster.reply($0) == nil || cluster.executions($0) != 1 }
    #expect(others.isEmpty, "\(others.count), the first: \(others.first.flatMap(cluster.failure) as Any)")
  }

  /// Twice as much as the cluster can do, and callers who wait a second: each write that is sent must have time to be
  /// answered, or all of them are executed for nobody.
  @Test("Writes that could not be answered in time any more are refused, and not sent")
  func hopeless() {
    let cluster = warm()
    cluster.roundTrip = (.milliseconds(400), .milliseconds(401))
    for id in UInt64(1)...5_000 { cluster.put(id, timeout: .seconds(1)) }
    cluster.run(for: .seconds(3))
    let outcomes = (UInt64(1)...5_000).map { cluster.failure($0)?.outcome }
    let answered = outcomes.filter { $0 == nil }.count
    #expect((1_024..<5_000).contains(answered))
    #expect(outcomes.filter { $0 == .unknown }.isEmpty, "executed, and nobody was told")
    #expect(cluster.failure(5_000)?.code == .overloaded)
    #expect((UInt64(1)...5_000).filter { cluster.executions($0) > 0 }.count == answered)
  }

  @Test("A leader that is overloaded is tried a few times, and then the refusal is the caller's")
  func overload() {
    let cluster = warm()
    cluster.overload = 1
    cluster.put(1)
    cluster.run(for: .seconds(3))
    #expect(cluster.failure(1)?.code == .overloaded)
    #expect(cluster.failure(1)?.outcome == .notApplied)
  }

  @Test("A write that the new leader was too busy for goes there again, though a copy waits at one that was removed")
  func busySuccessor() {
    let cluster = warm()
    // It answers clients, and hears nothing more of the log.
    cluster.servers[0].isCutOff = true
    cluster.put(1)
    cluster.run(for: .milliseconds(100))
    cluster.overload = 1
    cluster.elect(1)
    while cluster.overloads == 0, cluster.results[CallID(1)] == nil { cluster.run(for: .milliseconds(1)) }
    cluster.overload = 0
    cluster.run(for: .seconds(1))
    #expect(cluster.overloads == 1)
    #expect(cluster.reply(1)?.header.node == "node-1")
    #expect(cluster.executions(1) == 1)
  }

  @Test("A read for which a node has no time goes to another")
  func busyReader() {
    let cluster = warm { $0.nation = "scotland" }
    cluster.busyReader = 1
    for id in UInt64(1)...5 {
      cluster.get(id, of: 9_000)
      cluster.run(for: .milliseconds(300))
      #expect(cluster.reply(id).map { $0.header.node != "node-1" } ?? false)
    }
  }

  @Test("Closing ends every call and gives the session back")
  func closing() {
    let cluster = warm()
    cluster.put(1)
    cluster.close()
    #expect(cluster.failure(1)?.code == .cancelled)
    cluster.put(2)
    #expect(cluster.failure(2)?.outcome == .notApplied)
    #expect(cluster.machine.deadline == .never)
  }

  @Test("A node of another cluster is sent neither reads nor writes")
  func stranger() {
    let cluster = FakeCluster(seed: 1) { $0.nation = "wales" }
    cluster.stranger = 2
    cluster.put(9_000)
    cluster.run(for: .seconds(1))
    for id in UInt64(1)...20 { cluster.get(id, of: 9_000, .stale(maxAge: .seconds(1), notBefore: .zero)) }
    cluster.elect(2)
    cluster.put(21, timeout: .seconds(1))
    cluster.run(for: .seconds(2))
    #expect((UInt64(1)...20).allSatisfy { cluster.reply($0).map { $0.header.node != "node-2" } ?? false })
    #expect(cluster.executions(21) == 0)
  }

  /// It was wiped, greeted its old clients, and was then founded anew.
  @Test("What a node says that has joined another cluster since it greeted is not believed")
  func turnedStranger() {
    let cluster = FakeCluster(seed: 1) { $0.nation = "wales" }
    cluster.unfounded = 2
    cluster.put(9_000)
    cluster.run(for: .seconds(1))
    cluster.unfounded = nil
    cluster.stranger = 2
    cluster.elect(2)
    for id in UInt64(1)...20 { cluster.get(id, of: 9_000) }
    cluster.run(for: .seconds(2))
    cluster.elect(1)
    cluster.run(for: .seconds(5))
    #expect((UInt64(1)...20).allSatisfy { cluster.reply($0).map { $0.header.node != "node-2" } ?? true })
    #expect((UInt64(1)...20).contains { cluster.reply($0) != nil })
  }

  @Test("A write to a keyspace that does not exist is refused as soon as a map has been seen, and says which there are")
  func unknownKeyspace() {
    let cluster = warm()
    func write(_ id: UInt64, _ resending: Write.Resending) {
      let put = Operation.put(key: Key("a"), value: Value([1]), wantsPrevious: false)
      let write = Write(.transaction(Transaction(success: [put])), resending: resending)
      cluster.call(id, .write(keyspace: "engalnd", write), timeout: .seconds(5))
    }
    write(1, .inSession)
    write(2, .once)
    cluster.put(3)
    cluster.run(for: .milliseconds(100))
    for id in UInt64(1)...2 {
      #expect(cluster.failure(id)?.code == .unknownKeyspace)
      #expect(cluster.failure(id)?.outcome == .notApplied)
      #expect(cluster.failure(id)?.message == "there is no keyspace 'engalnd'; there are england")
    }
    #expect(cluster.reply(3) != nil)
  }

  @Test("However many names of keyspaces callers think up, so many are remembered")
  func manyKeyspaces() {
    let cluster = warm()
    for id in UInt64(1)...2_000 {
      cluster.call(
        id, .read(keyspace: "k\(id)", ReadRequest(consistency: .linearizable, query: .outcome(.zero)), node: nil))
    }
    #expect(cluster.failure(2_000)?.code == .unknownKeyspace)
    cluster.put(3_000)
    cluster.run(for: .seconds(1))
    #expect(cluster.reply(3_000) != nil)
  }

  @Test("A read pinned to a node waits for the first map to name it")
  func pinnedEarly() {
    let cluster = FakeCluster(seed: 3)
    cluster.call(
      1, .read(keyspace: "england", ReadRequest(consistency: .linearizable, query: .range(RangeQuery(range: .all))), node: "node-2"))
    cluster.run(for: .seconds(1))
    #expect(cluster.reply(1)?.header.node == "node-2")
  }

  @Test("A read pinned to a node that no map names is refused, not kept waiting")
  func unknownNode() {
    let cluster = warm()
    cluster.call(
      1, .read(keyspace: "england", ReadRequest(consistency: .linearizable, query: .outcome(.zero)), node: "nobody"))
    #expect(cluster.failure(1)?.code == .invalidArgument)
  }
}
