import QuartetBase
import QuartetReplica
import QuartetWire
import Testing

@Suite("The pace of backups")
struct BackupPaceTests {
  private let source = BackupPace.ReplicaSource(group: GroupID(2), keyspace: "england")
  private var pace = BackupPace(interval: .seconds(10), at: .zero)
  private func second(_ number: Int64) -> Moment { .zero + .seconds(number) }

  private func progress(asOf: Int64, hasBacklog: Bool = false) -> [GroupID: BackupPace.Progress] {
    var progress = BackupPace.Progress()
    (progress.asOf, progress.hasBacklog, progress.isCopying) = (second(asOf), hasBacklog, false)
    return [source.group: progress]
  }

  @Test("A step that hangs is followed by no other, and the lag grows")
  mutating func hanging() {
    _ = pace.begin([source], at: second(20))
    pace.finish(progress(asOf: 19), problem: "")
    #expect(!pace.hasWork(at: second(29)) && pace.hasWork(at: second(30)))
    _ = pace.begin([source], at: second(30))
    #expect(!pace.hasWork(at: second(500)) && pace.status(of: [source], at: second(500)).lag == .seconds(481))
  }

  @Test("A backlog goes on at once, unless the step has failed or the state is in doubt")
  mutating func backlog() {
    _ = pace.begin([source], at: second(20))
    pace.finish(progress(asOf: 19, hasBacklog: true), problem: "full")
    #expect(!pace.hasWork(at: second(21)))
    pace.finish([:], problem: "")
    #expect(pace.hasWork(at: second(21)))
    var doubted = source
    doubted.isSound = false
    #expect(pace.begin([doubted], at: second(21)).isEmpty)
    pace.finish([:], problem: "")
    #expect(!pace.hasWork(at: second(22)))
  }

  @Test("A state that was rebuilt needs a new series, once")
  mutating func rebuilt() {
    var rebuilt = source
    rebuilt.rebuilds = 1
    let renewals = [source, rebuilt, rebuilt].map { pace.begin([$0], at: second(20)).first?.renewal }
    #expect(renewals == [nil, .needed, nil])
  }
}
