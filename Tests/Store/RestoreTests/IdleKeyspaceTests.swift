import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetRestore
import QuartetStorage
import QuartetTestSupport
import Testing

@Suite("The recovery point of an idle keyspace")
struct IdleKeyspaceTests {
  @Test(
    "It follows the cluster's last write, also after full copies of another keyspace",
    arguments: 1...4 as ClosedRange<UInt64>)
  func followsTheCluster(seed: UInt64) throws {
    var random = SplitMix64(seed: seed)
    let bench = try Bench()
    let (idle, busy) = (try Bench.Node("idle", bench), try Bench.Node("busy", bench))
    try bench.write(.put("once"), on: idle)
    // A full copy of this much takes several steps, during which a mark lists two series of the keyspace.
    for number in 0..<20 {
      try bench.write(.put("\(number)", value: String(repeating: "v", count: 300_000)), on: busy)
    }

    var setting = BackupWriter.WriterConfiguration(
      repository: Bench.repository, cluster: Bench.cluster, writer: "wales-1.0"
    ) { [path = bench.directory.path] _ in [path + "/backup.pem"] }
    setting.fileBytes = 1
    setting.clock = { (Moment(nanoseconds: bench.time), WallTime(milliseconds: bench.time)) }
    let writer = BackupWriter(setting, files: bench.mount)

    /// Returns true if a full copy is unfinished.
    func step(renewal: BackupPace.FullBackupReason? = nil) -> Bool {
      // A mark's name holds its time, so two steps cannot share a millisecond.
      bench.time += 1
      var tasks = [(GroupID(1), "system"), (Bench.group, "wales")].map {
        BackupPace.Task(BackupPace.ReplicaSource(group: $0, keyspace: $1))
      }
      for index in tasks.indices {
        tasks[index].isDue = true
        tasks[index].source.asOf = Moment(nanoseconds: bench.time)
      }
      tasks[1].renewal = renewal
      let result = writer.step(tasks) { $0 == Bench.group ? busy.reader : idle.reader }
      #expect(result.problem.isEmpty)
      return result.progress.values.contains(where: \.isCopying)
    }

    while step() {}
    #expect(step(renewal: .wanted), "the full copy took only one step")
    for round in 0..<12 {
      try bench.write(.put("round \(round)"), on: busy)
      let written = bench.time
      _ = step(renewal: random.below(4) == 0 ? .wanted : nil)
      for (keyspace, series) in try bench.open().series {
        #expect(series.compactMap(\.asOf?.milliseconds).max() == written, "\(keyspace), round \(round)")
      }
    }
  }
}
