import Glibc
import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetRestore
import QuartetRig
import QuartetStorage
import QuartetSystem
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetNetwork

@Suite("A restore gives the state of its point")
struct RestoreTests {
  @Test("Every revision of a random history is restored with its requests", arguments: [1, 2, 3] as [UInt64])
  func randomHistory(seed: UInt64) throws {
    let bench = try Bench()
    let node = try Bench.Node("wales-1", bench)
    var random = SplitMix64(seed: seed)
    var requests: [(id: Identifier, revision: Revision)] = []
    for step in 0..<120 {
      let (key, id) = (
        "k\(random.next() % 20)", random.next() % 3 == 0 ? Identifier(high: 1, low: random.next()) : .zero
      )
      switch random.next() % 10 {
      case 0, 1: try bench.write(.delete(key), as: id, on: node)
      case 2: try bench.write(.compact(node.revision), as: id, on: node)
      default: try bench.write(.put(key, key + "/x", value: step % 9 == 0 ? "" : "\(step)"), as: id, on: node)
      }
      if !id.isZero { requests.append((id, node.revision)) }
      try node.sweep(through: node.progress.copied)
      if random.next() % 6 == 0 { node.backUp() }
      if random.next() % 30 == 0 { node.writer = nil }
    }
    node.backUp()
    #expect(try bench.open().series["wales"]?.count == 1 && bench.verify().faults.isEmpty)
    for point in [2, 17, 60, 99, node.revision.rawValue].map({ Revision($0) }) {
      let (report, state) = try bench.restore(.revision(point))
      #expect(state.header.setHash == node.hashes[point] && report.revision == point)
      #expect(state.header.revision.rawValue > 1 << 32 && state.header.logTime == node.store.header.logTime)
      #expect(state.header.remembered == requests.count)
      for (id, revision) in requests {
        let old = try #require(try node.store.remembered(id))
        #expect(try state.remembered(id) == (revision <= point ? old : old.undone))
      }
    }
  }

  @Test("A restore deletes the keys that had a lease at its point")
  func leased() throws {
    let bench = try Bench()
    let node = try Bench.Node("wales-1", bench)
    try bench.write(.transaction(Transaction(.grant(timeToLive: .seconds(600)))), on: node)
    var locking = Transaction(success: ["kept", "lock"].map { .put(key: $0, value: "x", wantsPrevious: false) })
    locking.leases = ["kept": LeaseID(node.revision.rawValue), "lock": LeaseID(node.revision.rawValue)]
    try bench.write(.transaction(locking), on: node)
    try bench.write(.put("kept"), on: node)
    node.backUp()
    let state = try bench.restore().state
    #expect(try node.store.head("lock")?.lease != nil && state.head("lock") == nil && state.head("kept") != nil)
  }

  @Test("Revisions that a restore has skipped are refused as compacted, and earlier ones can be read")
  func skipped() throws {
    let bench = try Bench()
    let node = try Bench.Node("wales-1", bench)
    for value in ["a", "b", "c"] { try bench.write(.put("k", value: value), on: node) }
    node.backUp()
    let state = try bench.restore(.revision(Revision(3))).state
    let reader = try state.makeReader()
    func read(_ revision: UInt64) throws(ReadError) -> [UInt8]? {
      guard case .range(let found) = try reader.answer(.rows(["k"], revision: Revision(revision))).value else {
        return nil
      }
      return found.items.first?.value?.bytes
    }
    #expect(try read(2) == Array("a".utf8) && read(3) == Array("b".utf8) && read(1 << 32) == Array("b".utf8))
    #expect(throws: ReadError.compacted(Revision(1 << 32))) { try read(4) }
    #expect(throws: ReadError.compacted(Revision(1 << 32))) { try reader.changes(ChangeQuery(after: Revision(4))) }
    let past = Transaction(success: [.range(RangeQuery(range: .all, revision: Revision(4)))])
    let context = EvaluationContext(revision: Revision(1 << 33), logTime: .zero, header: state.header)
    let answer = try evaluate(Command(envelope: Envelope(), body: .transaction(past)), in: context, view: state).result
    #expect(answer == .refused(.compacted(Revision(1 << 32))))
    #expect(try StateHeader(bytes: state.header.bytes) == state.header)
  }

  @Test("A time is exact at feature level 2, and that of the file before at level 1", arguments: [1, 2] as [UInt16])
  func times(level: UInt16) throws {
    let bench = try Bench()
    let node = try Bench.Node("wales-1", level: level, bench)
    var times: [Revision: Int64] = [:]
    for step in 1...12 {
      try bench.write(.put("k\(step)"), on: node)
      times[node.revision] = bench.time
      if step % 4 == 0 { node.backUp() }
    }
    func point(_ revision: UInt64, _ offset: Int64) throws -> RestoreJob.RequestedRecoveryPoint {
      .time(WallTime(milliseconds: try #require(times[Revision(revision)]) + offset))
    }
    #expect(try bench.restore(try point(7, 0)).report.revision == Revision(level == 2 ? 7 : 5))
    #expect(try bench.restore(try point(7, -1)).report.revision == Revision(level == 2 ? 6 : 5))
    #expect(try bench.restore(try point(13, 500)).report.revision == Revision(13))
    #expect(bench.refusal(try point(3, 0))?.code == (level == 2 ? nil : .notThere))
  }

  @Test("A full copy of a compacted state begins at the compaction, and the older series keeps what was before")
  func thinned() throws {
    let bench = try Bench()
    let node = try Bench.Node("wales-1", bench)
    for step in 0..<60 {
      try bench.write(
        .transaction(
          Transaction(success: (0..<100).map { .put(key: Key("\(step)/\($0)"), value: "v", wantsPrevious: false) })),
        on: node)
    }
    node.backUp()
    try bench.write(.delete("1"), on: node)
    try bench.write(.compact(node.revision), on: node)
    node.backUp()
    try node.sweep()
    node.backUp(.wanted)
    let all = try #require(try bench.open().series["wales"])
    #expect(all.map(\.floor) == [.zero, Revision(62)] && all.map(\.reach) == [node.revision, node.revision])
    #expect(try bench.restore().report.rows == 4_900)
    #expect(try bench.restore(.revision(Revision(30))).state.header.setHash == node.hashes[Revision(30)])
    for path in bench.rowFiles where path.contains(".0001/") { try bench.disk.delete(path) }
    #expect(bench.refusal(.revision(Revision(30)))?.code == .notThere)
  }

  @Test("A time before a compaction is not taken from the thinned copy, and a restored state knows that it is thinned")
  func timeBeforeCompaction() throws {
    let bench = try Bench()
    let node = try Bench.Node("wales-1", bench)
    try bench.write(.put("a", "keep"), on: node)
    let time = RestoreJob.RequestedRecoveryPoint.time(WallTime(milliseconds: bench.time))
    try bench.write(.delete("a"), on: node)
    try bench.write(.compact(node.revision), on: node)
    try bench.write(.put("later"), on: node)
    node.backUp()
    try node.sweep()
    node.backUp(.wanted)
    #expect(try bench.restore(time).report.revision == Revision(2))
    let reader = try bench.restore().state.makeReader() as? any RowExporter
    #expect(try reader?.export(after: .zero).swept.revision == Revision(3))
    for path in bench.rowFiles where path.contains(".0001/") { try bench.disk.delete(path) }
    #expect(bench.refusal(time)?.code == .notThere)
  }

  @Test("Two restores of the same files give the same digest, and another point gives another")
  func digests() throws {
    let bench = try Bench()
    let node = try Bench.Node("wales-1", bench)
    try bench.write(.put("k"), on: node)
    try bench.write(.delete("none"), as: Identifier(high: 1, low: 1), on: node)
    node.backUp()
    let (one, again, earlier) = (try bench.restore(), try bench.restore(), try bench.restore(.revision(Revision(2))))
    #expect(one.state.header == again.state.header && one.state.header.setHash == earlier.state.header.setHash)
    #expect(one.state.header.chainHead != earlier.state.header.chainHead)
  }

  @Test("A repository of format 1 is restored")
  func golden() throws {
    let (bench, folder) = (try Bench(), ProjectFiles.folder() + "/Golden")
    if getenv("REWRITE") != nil, !LocalFiles.exists(folder + "/test.key") {
      let node = try Bench.Node("wales-1", bench)
      try bench.write(.put("a", "b"), as: Identifier(high: 1, low: 1), on: node)
      try bench.write(.delete("a"), on: node)
      try bench.write(.compact(Revision(2)), on: node)
      node.backUp()
      try LocalFiles.replace(folder + "/test.key", with: bench.key.pem)
      for path in bench.disk.paths {
        guard path.hasSuffix(".rows") || path.hasSuffix(".mark"), let bytes = bench.disk.contents(path) else {
          continue
        }
        try LocalFiles.makeDirectory(LocalFiles.directory(of: folder + path))
        try LocalFiles.replace(folder + path, with: bytes)
      }
    }
    let (report, state) = try bench.restore {
      $0.keys = [try PrivateKey(try SmallFileContents(folder + "/test.key"))]
      $0.repositories = try BackupRepository.all(in: folder + Bench.repository)
    }
    #expect(report.rows == 3 && report.confirmed == ["wales-1": Revision(4)] && report.completeUntil != nil)
    #expect(state.header.compacted == Revision(2) && state.header.liveKeys == 1 && state.header.remembered == 1)
  }
}
