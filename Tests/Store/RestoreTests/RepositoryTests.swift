import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetReplica
import QuartetRestore
import QuartetRig
import QuartetStorage
import QuartetTestSupport
import Testing

@Suite("A repository has no gap, and tells of damage")
struct RepositoryTests {
  private func threeFiles(_ bench: Bench, _ nodes: Bench.Node...) throws {
    for step in 0..<3 {
      bench.time += 1_000
      for node in nodes { try node.apply(Command(envelope: Envelope(), body: .put("k\(step)", "all"))) }
      for node in nodes { node.backUp() }
    }
  }

  @Test(
    "The writer is killed, or loses power, at every write",
    arguments: [nil, .dropsUnsynced, .tears] as [MemoryFiles.PowerLoss?])
  func interrupted(loss: MemoryFiles.PowerLoss?) throws {
    for cut in 0... {
      let bench = try Bench()
      bench.disk = MemoryFiles(seed: UInt64(cut))
      try bench.disk.createDirectory(Bench.repository)
      let node = try Bench.Node("wales-1", bench)
      if loss == nil {
        bench.disk.failCall(cut + 1, with: .io(code: 5, what: "a call"))
      } else {
        bench.disk.cutPower(at: cut + 1)
      }
      var hasFailed = false
      for step in 0..<3 {
        try bench.write(.put("k\(step)"), on: node)
        node.backUp()
        guard !node.problem.isEmpty else { continue }
        if let loss { bench.disk.restorePower(loss) }
        (node.writer, hasFailed) = (nil, true)
      }
      bench.disk.clearFaults()
      let before = bench.rowFiles.map { ($0, bench.disk.contents($0)) }
      node.backUp()
      #expect(before.allSatisfy { bench.disk.contents($0) == $1 }, "a file was written again")
      let series = try #require(try bench.open().series["wales"])
      #expect(series.count == 1 && series[0].gaps.isEmpty && series[0].reach == node.revision, "cut \(cut)")
      if cut % 10 == 0 { #expect(try bench.restore().state.header.setHash == node.store.header.setHash) }
      #expect(try bench.verify().faults.allSatisfy { $0.code == .damaged && loss == .tears })
      // Keep trying later failure points even if this one caused no error, because a reader may have mistaken it for a
      // corrupt file.
      guard hasFailed || cut < 60 else { return }
    }
  }

  @Test("While the storage is away or full, nothing is made and compaction waits")
  func away() throws {
    let bench = try Bench()
    let node = try Bench.Node("wales-1", bench)
    try threeFiles(bench, node)
    bench.disk.fillUp(atWrite: 1)
    try bench.write(.delete("k"), on: node)
    try bench.write(.compact(node.revision), on: node)
    node.backUp()
    #expect(node.problem.contains("no space left") && node.progress.copied == Revision(4))
    try node.sweep(through: node.progress.copied)
    bench.disk.makeRoom()
    node.backUp()
    #expect(node.problem.isEmpty && bench.notes.count == 1 && node.progress.revision == node.revision)
    #expect(try bench.verify().faults.isEmpty && bench.restore().state.header.liveKeys == 1)
    (bench.disk, node.writer) = (MemoryFiles(), nil)
    node.backUp()
    #expect(node.problem.contains("is missing") && bench.disk.paths.isEmpty)
  }

  @Test("A repository that goes away in the middle of a step is not made again")
  func awayMeanwhile() throws {
    let disk = MemoryFiles()
    #expect(throws: ArchiveError.self) {
      try LabelledFile("/repository/a/b.rows", disk).write(in: "/repository") { _ in }
    }
    #expect(try !disk.exists("/repository"))
  }

  @Test("A new series begins if compaction has taken rows that were not backed up")
  func overtaken() throws {
    let bench = try Bench()
    let node = try Bench.Node("wales-1", bench)
    try threeFiles(bench, node)
    try bench.write(.delete("k"), on: node)
    try bench.write(.compact(node.revision), on: node)
    try node.sweep()
    node.backUp()
    #expect(bench.notes.contains { $0.contains("compaction has deleted rows") })
    #expect(try bench.verify().faults.isEmpty && bench.restore().state.header.setHash == node.store.header.setHash)
  }

  @Test(
    "A new full copy is not forgotten when its first file fails",
    arguments: [.wanted, .needed] as [BackupPace.FullBackupReason])
  func failedRenewal(_ renewal: BackupPace.FullBackupReason) throws {
    let bench = try Bench()
    let node = try Bench.Node("wales-1", bench)
    try threeFiles(bench, node)
    let certificate = bench.directory.path + "/backup.pem"
    try PosixFiles().rename(certificate, to: certificate + ".away")
    node.backUp(renewal)
    #expect(!node.problem.isEmpty && node.progress.isCopying)
    try PosixFiles().rename(certificate + ".away", to: certificate)
    node.backUp()
    #expect(try bench.open().series["wales"]?.map(\.reach) == [node.revision, node.revision])
  }

  @Test("A restore to the end works while a new full copy is under way")
  func duringRenewal() throws {
    let bench = try Bench()
    let node = try Bench.Node("wales-1", bench)
    for step in 0..<60 {
      let puts = (0..<100).map { Operation.put(key: Key("\(step)/\($0)"), value: "v", wantsPrevious: false) }
      try bench.write(.transaction(Transaction(success: puts)), on: node)
    }
    node.backUp()
    try bench.write(.put("later"), on: node)
    node.backUp(.wanted, steps: 1, isDue: false)
    #expect(node.progress.isCopying && node.progress.revision == Revision(61))
    #expect(try bench.restore().report.revision == Revision(61) && bench.verify().faults.isEmpty)
    #expect(try bench.restore().report.seen == Revision(62))
  }

  enum Damage: CaseIterable { case flipped, missing, cut }

  @Test("Damage to any file is named, and a second writer stands in for it", arguments: Damage.allCases, [1, 2])
  func damage(_ damage: Damage, writers: Int) throws {
    let bench = try Bench()
    let (first, second) = (try Bench.Node("wales-1", bench), try Bench.Node("wales-2", bench))
    if writers == 1 { try threeFiles(bench, first) } else { try threeFiles(bench, first, second) }
    let whole = bench.disk
    for path in bench.rowFiles {
      let size = try #require(whole.contents(path)).count
      for place in damage == .missing ? [0] : [0, size / 3, size - 200, size - 18, size - 1] {
        bench.disk = whole.cloneDurable()
        switch damage {
        case .flipped: #expect(bench.disk.flipBit(place * 8, of: path))
        case .missing: try bench.disk.delete(path)
        case .cut: try bench.disk.open(path, .readWrite).truncate(to: Int64(place))
        }
        let faults = try bench.verify().faults
        #expect(
          faults.contains { damage == .missing ? $0.code == .gap : $0.description.contains(path) }, "\(path): \(faults)"
        )
        if writers == 2 {
          #expect(try bench.restore().state.header.setHash == first.store.header.setHash)
        } else {
          #expect(bench.refusal() != nil, "\(path) at \(place)")
        }
      }
    }
  }

  @Test("A point before a gap is restored, and the gap is named")
  func beforeGap() throws {
    let bench = try Bench()
    let node = try Bench.Node("wales-1", bench)
    try threeFiles(bench, node)
    try bench.disk.delete(bench.rowFiles[1])
    #expect(bench.refusal()?.description.contains("--at wales:2") == true)
    #expect(bench.refusal(.time(WallTime(milliseconds: bench.time)))?.code == .gap)
    let report = try bench.restore(.revision(Revision(2))).report
    #expect(report.undoneRevisions == 1 && report.warnings.contains { $0.contains("revisions 3 to 3") })
  }

  @Test("A wrong key is named")
  func wrongKey() throws {
    let (bench, other) = (try Bench(), try PrivateKey())
    try threeFiles(bench, try Bench.Node("wales-1", bench))
    #expect(try bench.verify(keys: [other]).faults.map(\.code) == [.wrongKey])
    #expect(try bench.verify(keys: [other, bench.key]).faults.isEmpty)
    #expect(bench.refusal { $0.keys = [other] }?.code == .wrongKey)
  }

  @Test("Writers whose states differ are found without a key, and restore does not choose between them")
  func wrongReplica() throws {
    let bench = try Bench()
    let (right, wrong) = (try Bench.Node("wales-1", bench), try Bench.Node("wales-2", bench))
    try threeFiles(bench, right, wrong)
    #expect(try bench.restore().report.confirmed == ["wales-1": right.revision, "wales-2": right.revision])
    try bench.write(.put("k", value: "right"), on: right)
    try bench.write(.put("k", value: "wrong"), on: wrong)
    for node in [right, wrong] { node.backUp() }
    #expect(try bench.verify().faults.map(\.code) == [.contradiction] && bench.refusal()?.code == .contradiction)
    #expect(try bench.restore { $0.writer = "wales-1" }.state.header.setHash == right.store.header.setHash)
  }

  @Test("Pruning needs a recent proof, and keeps the proven series, the one before, and the time that is asked for")
  func pruning() throws {
    let bench = try Bench()
    let node = try Bench.Node("wales-1", bench)
    let day: Int64 = 86_400_000
    for _ in 0..<4 {
      try threeFiles(bench, node)
      bench.time += 31 * day
      node.backUp()
    }
    func plan(keeping days: Int64, later: Int64 = 0) throws -> BackupPruner {
      try BackupPruner(
        try bench.open(), keep: .milliseconds(days * day), at: WallTime(milliseconds: bench.time + later * day))
    }
    #expect(try plan(keeping: 0).unproven == ["wales"] && plan(keeping: 0).series.isEmpty)
    try bench.open().recordProof(of: [try bench.restore().report], at: WallTime(milliseconds: bench.time))
    #expect(try plan(keeping: 0).series.map(\.name.number) == [1, 2, 3])
    #expect(try plan(keeping: 70).series.map(\.name.number) == [1, 2])
    #expect(try plan(keeping: 0, later: 8).unproven == ["wales"])
    for path in bench.rowFiles where path.contains(".0003/") {
      #expect(bench.disk.flipBit((try #require(bench.disk.contents(path)).count - 30) * 8, of: path))
    }
    #expect(try plan(keeping: 70).series.map(\.name.number) == [1, 2] && bench.open().keyspaces == ["wales"])
    try bench.disk.delete(try #require(bench.rowFiles.last))
    #expect(try plan(keeping: 0).series.isEmpty)
  }
}
