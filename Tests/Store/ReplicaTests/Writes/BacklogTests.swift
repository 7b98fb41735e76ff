import QuartetBase
import QuartetModel
import QuartetRaft
import Testing
import QuartetWire

@testable import QuartetReplica

@Suite("What is applied from disk")
struct BacklogTests {
  private static let last = UInt64(Limits.tailEntriesMax) + 1_000

  /// A follower of replica 3 whose state went back to its beginning, further than memory reaches, and that has just heard
  /// how much is committed.
  private func restarted(loadsAtOnce: Bool) throws -> Bench {
    let bench = try Bench()
    let entries = bench.entries(through: Self.last)
    for start in stride(from: 0, to: entries.count, by: Limits.appendEntriesMax) {
      let some = Array(entries[start..<min(start + Limits.appendEntriesMax, entries.count)])
      bench.receive(from: 3, term: 3, bench.append(some, commit: Self.last))
    }
    try bench.restart()
    try #require(bench.replicas.groups[0].applied == .genesis)
    try #require(bench.replicas.groups[0].raft.entries(from: LogIndex(2), through: LogIndex(2), bytesMax: 1).isEmpty)
    bench.loadsAtOnce = loadsAtOnce
    bench.receive(from: 3, term: 3, bench.append([entries[entries.count - 1]], commit: Self.last))
    return bench
  }

  @Test("A state that is further behind than memory reaches catches up from the log on disk")
  func catchesUp() throws {
    let bench = try restarted(loadsAtOnce: true)
    #expect(bench.replicas.groups[0].applied == LogIndex(Self.last))
  }

  @Test("A replica that gets a later id while it reads its log goes on applying")
  func readmittedWhileLoading() throws {
    let bench = try restarted(loadsAtOnce: false)
    let load = try #require(bench.loads.first)
    let beat = Message(
      from: ReplicaID(3), to: ReplicaID(9), term: Term(3),
      body: .heartbeat(Heartbeat(commit: .genesis, round: Round(2), quorumAge: .zero)))
    bench.feed(.received(LinkID(3), .messages([GroupMessage(group: Bench.group, message: beat)])))
    try #require(bench.replicas.groups[0].replica == ReplicaID(9))
    bench.loadsAtOnce = true
    bench.feed(bench.loaded(load))
    #expect(bench.replicas.groups[0].applied == LogIndex(Self.last))
  }
}
