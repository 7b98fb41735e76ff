import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetWire
import Testing

@testable import QuartetReplica

@Suite("A node that knows the state of its disk")
struct MissingFilesTests {
  private func report(_ missing: [String], to bench: Bench) {
    var report = DiskReport(fsyncAge: .zero, isFull: false)
    report.missingFiles = missing
    bench.feed(.disk(report))
    bench.forgetFrames()
  }

  @Test("Without its files it neither acknowledges, votes nor campaigns, and with them it does again")
  func follower() throws {
    let bench = try Bench()
    let entries = bench.entries(through: 3)
    report(["raft.db"], to: bench)
    bench.receive(from: 3, term: 2, bench.append(entries, commit: 3))
    bench.wait(.seconds(5))
    #expect(!bench.messages.contains { $0.body.isPromise } && !bench.hasCampaigned)
    #expect(bench.replicas.statusFacts.lacksFiles && bench.replicas.reasonNotToServe(at: bench.now).contains("raft.db"))

    bench.readsAtOnce = true
    let stale = ReadRequest(
      consistency: .stale(maxAge: .seconds(60), notBefore: .zero), query: .rows(["k"], revision: .zero))
    bench.feed(.client(ClientToken(connection: 1, number: 1), .read(keyspace: "england", stale)))
    bench.wait(.seconds(2))
    #expect(bench.replies.contains { if case .read = $0.body { true } else { false } })

    report([], to: bench)
    bench.receive(from: 3, term: 2, bench.append(entries, commit: 3))
    #expect(bench.messages.contains { $0.body.isPromise } && !bench.replicas.statusFacts.lacksFiles)
    #expect(
      bench.notes.filter { if case .missingFiles = $0 { true } else { false } } == [
        .missingFiles(["raft.db"]), .missingFiles([]),
      ])
  }

  @Test("A leader without its files steps down")
  func leader() throws {
    let bench = try Bench()
    bench.elect()
    try #require(bench.replicas.groups[0].raft.role == .leader)
    report(["raft.db"], to: bench)
    #expect(bench.replicas.groups[0].raft.role != .leader)
  }

  @Test("A follower that answers, but takes no entries, is reported until it does")
  func stalledFollower() throws {
    let bench = try Bench()
    bench.elect()
    func answer(stalled: Bool) {
      let raft = bench.replicas.groups[0].raft
      for number in UInt64(2)...3 {
        let match = stalled && number == 3 ? LogIndex.genesis : raft.lastIndex
        bench.receive(
          from: number, term: 2,
          .appendReply(AppendReply(round: raft.newestRound, result: .matched(match), fsyncAge: .zero)))
      }
      bench.wait(.milliseconds(100))
    }
    for _ in 0..<90 { answer(stalled: true) }
    #expect(bench.replicas.statusFacts.stalledNodes == [])
    for _ in 0..<20 { answer(stalled: true) }
    #expect(bench.replicas.statusFacts.stalledNodes == ["wales-1"])
    answer(stalled: false)
    #expect(bench.replicas.statusFacts.stalledNodes == [])
  }
}
