import QuartetBase
import QuartetRaft
import QuartetRig
import QuartetWire
import Testing

@testable import QuartetReplica

/// Replica 1 follows replica 3, which has reported a different state digest. Replica 2 is unreachable.
@Suite("A dispute between replicas")
struct DisputeTests {
  private static let index = LogIndex(Limits.digestInterval)
  private static let other = Digest(9, 0, 0, 0)
  private let bench: Bench
  private var group: HostedGroup { bench.replicas.groups[0] }

  init() throws {
    bench = try Bench()
    let entries = bench.entries(through: Self.index.rawValue)
    for start in stride(from: 0, to: entries.count, by: Limits.appendEntriesMax) {
      let some = Array(entries[start...].prefix(Limits.appendEntriesMax))
      bench.receive(from: 3, term: 3, bench.append(some, commit: Self.index.rawValue))
    }
    bench.call { $2.append(.state(.checkpoint(Bench.group))) }
    tell(DigestReport(group: Bench.group, index: Self.index, chainHead: Self.other, setHash: .zero), from: 3)
  }

  private func tell(_ report: DigestReport, from peer: UInt64) {
    bench.feed(.received(LinkID(peer), .digests([report])))
  }

  private var reports: [DigestReport] {
    bench.frames.flatMap { if case .digests(let reports) = $0.frame { reports } else { [DigestReport]() } }
  }

  private func follow(forTenths count: UInt64) {
    for round in 1...count {
      bench.receive(from: 3, term: 3, .heartbeat(Heartbeat(commit: .genesis, round: Round(round), quorumAge: .zero)))
      bench.wait(.milliseconds(100))
    }
  }

  @Test("After a restart the replica serves nobody and gives its state to nobody", arguments: [false, true])
  func restart(isRecordTorn: Bool) throws {
    if isRecordTorn { try bench.store.record(Dispute(index: .zero, opponents: []), of: group.stateFile) }
    try bench.restart()
    #expect(bench.replicas.whyNotServing(0)?.contains("differ") == true)
    bench.call { $0.snapshotNeeded(0, ReplicaID(2), at: $1, into: &$2) }
    #expect(group.sending == nil)
  }

  @Test("A majority ends it for good, and so does an administrator", arguments: [false, true])
  func ends(byAdministrator: Bool) throws {
    #expect(bench.store.disputedFiles == [group.stateFile])
    if byAdministrator {
      try bench.store.record(nil, of: group.stateFile)
    } else {
      tell(try #require(reports.last), from: 2)
    }
    try bench.restart()
    #expect(bench.replicas.whyNotServing(0) == nil)
  }

  @Test("A follower asks its leader to compare again")
  func asks() throws {
    try bench.restart()
    follow(forTenths: 15)
    #expect(reports == [.request(Bench.group)])
  }

  @Test("A leader that is asked twice extends its log to one comparison")
  func isAsked() throws {
    let leader = try Bench()
    leader.elect()
    for peer in UInt64(2)...3 { leader.feed(.received(LinkID(peer), .digests([.request(Bench.group)]))) }
    #expect(leader.replicas.groups[0].raft.lastIndex == Self.index)
  }

  @Test("The log is kept for the voter that can decide")
  func keepsLog() throws {
    let own = try #require(reports.last)
    let first = group.raft.firstIndex
    bench.replicas.configuration.retainedEntries = 100
    follow(forTenths: 3)
    #expect(group.raft.firstIndex == first)
    tell(own, from: 2)
    follow(forTenths: 3)
    #expect(group.raft.firstIndex > first)
  }

  @Test("It outlasts later reports, agreement at an earlier index, and a removal that may be undone")
  func outlasts() {
    let voters = (1...3).map { ReplicaID($0) }
    var ledger = group.digests
    for step in UInt64(1)...20 { ledger.record(Self.index + step, from: voters[0], chain: .zero, set: .zero) }
    #expect(ledger.verdict(for: voters[0], voters: voters) == .undecided)

    ledger = DigestLedger(dispute: ledger.dispute)
    for voter in voters { ledger.record(Self.index - 1, from: voter, chain: .zero, set: .zero) }
    #expect(ledger.verdict(for: voters[0], voters: voters) == .undecided)
    #expect(ledger.verdict(for: voters[0], voters: voters.dropLast(), areVotersFinal: false) == .undecided)
    #expect(ledger.verdict(for: voters[0], voters: voters.dropLast()) == .agreed)
  }
}
