import QuartetAdministration
import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetRestore
import QuartetRig
import QuartetStorage
import QuartetSystem
import QuartetTestSupport
import Synchronization
import Testing

@Suite("A restore accounts for the other clusters that it can see")
struct LaterClusterTests {
  private let bench: Bench
  private let first: BenchCluster
  /// A cluster that was restored from `first`.
  private let second: BenchCluster
  private let early: Identifier

  init() throws {
    bench = try Bench()
    first = try BenchCluster(1, bench)
    early = try first.request(1)
    first.backUp()
    second = try BenchCluster(2, from: try first.restore(), bench)
    second.backUp()
  }

  private func refusal(_ change: (inout RestoreJob) throws -> Void = { _ in }) -> ArchiveError? {
    #expect(throws: ArchiveError.self) { try first.restore(.end, change) }
  }

  @Test("A former cluster raises no question, even before its successor has changed anything")
  func former() throws {
    let restored = try second.restore()
    #expect(restored.ids(.earlier) == [first.id] && restored.asked.isEmpty && restored.listed.isEmpty)
  }

  @Test("A writer that outlives its cluster's successor does not hide it")
  func lingeringWriter() throws {
    let late = try second.request(2)
    second.backUp()
    bench.time += 600_000
    first.backUp()
    #expect(try first.restore().listed == [late])
    let now = WallTime(milliseconds: bench.time)
    #expect(try first.restore(.time(now)).listed == [late])
  }

  @Test("A repository of several clusters needs the name of one, or of all the others")
  func choice() throws {
    let whole = try BackupRepository.inSight(of: [Bench.repository], files: bench.mount)
    #expect(refusal { $0.repositories = whole }?.description.contains("several clusters") == true)
    let restored = try first.restore(.end) { ($0.repositories, $0.leftOut) = (whole, [second.id.hex]) }
    #expect(restored.outcome.cluster == first.id && restored.ids(.leftOut) == [second.id] && restored.asked.isEmpty)
    #expect(refusal { $0.leftOut = [first.id.hex] }?.code == .refused)
    #expect(refusal { $0.leftOut = [Bench.cluster.hex] }?.code == .notThere)
  }

  @Test("A later cluster that cannot be read is named, and can be left out", arguments: ["key", "folder", "files"])
  func unreadable(cause: String) throws {
    switch cause {
    case "key":
      try LocalFiles.replace(
        bench.directory.path + "/backup.pem", with: EncryptionRecipients.makePair().certificate.pem)
      try second.request(2)
      second.backUp()
    case "folder":
      bench.mount.state.withLock { $0.unreadable = [second.id.hex, second.id.hex + "/marks"] }
    default:
      for path in bench.rowFiles where path.hasPrefix(second.directory) { try bench.disk.delete(path) }
    }
    #expect(refusal()?.description.contains("--without \(second.id)") == true)
    #expect(try first.restore(.end) { $0.leftOut = ["\(second.id)"] }.ids(.leftOut) == [second.id])
  }

  @Test("A later cluster that lacks a file gives the rest, and the report names the gap")
  func gap() throws {
    let before = Set(bench.rowFiles)
    try second.request(2)
    second.backUp()
    let lost = Set(bench.rowFiles).subtracting(before)
    let last = try second.request(4)
    second.backUp()
    for path in lost { try bench.disk.delete(path) }
    let restored = try first.restore()
    #expect(restored.listed == [last] && restored.outcome.omissions.count == 1)
    #expect(restored.outcome.omissions.first?.contains("\(second.id)") == true)
  }

  @Test("A keyspace that starts empty still starts above the later cluster's revisions")
  func emptyKeyspace() throws {
    let restored = try first.restore(.end) { $0.points["wales"] = nil }
    #expect(restored.outcome.reports.allSatisfy { $0.goesOnAfter > second.wales.revision })
  }

  @Test("A request that ran in both clusters keeps its original answer")
  func repeated() throws {
    let stranger = try BenchCluster(3, bench)
    try stranger.request(early.low)
    stranger.backUp()
    let restored = try first.restore()
    #expect(try restored.listed == [early] && BenchCluster(4, from: restored, bench).knowledge(of: early) == .applied)
  }

  @Test("An idempotency key of a younger cluster keeps the time that it had left")
  func logTime() throws {
    for _ in 0..<20 { try bench.write(.put("tick"), on: first.wales) }
    first.backUp()
    let stranger = try BenchCluster(3, bench)
    let request = try stranger.request(3)
    stranger.backUp()
    let store = try BenchCluster(4, from: try first.restore(), bench).wales.store
    #expect(try #require(try store.remembered(request)).keepUntil - store.header.logTime == .seconds(3_600))
  }

  @Test("A request that a later cluster knows only as undone stays refused, and is not listed again")
  func inheritedMarkers() throws {
    let requests = [try second.request(2), try second.request(3)]
    second.backUp()
    try BenchCluster(3, from: try first.restore(), bench).backUp()
    let restored = try first.restore(.end) { $0.leftOut = [second.id.hex] }
    let new = try BenchCluster(4, from: restored, bench)
    #expect(try restored.listed.isEmpty && requests.map(new.knowledge) == [.undone, .undone])
  }

  @Test("The new cluster can back up the keys of later clusters that used the same revisions")
  func overlappingRevisions() throws {
    var requests = [try second.request(3), try second.request(5)]
    second.backUp()
    let third = try BenchCluster(3, from: try first.restore(.end) { $0.leftOut = [second.id.hex] }, bench)
    requests.append(try third.request(7))
    third.backUp()

    let node = try BenchCluster(4, from: try first.restore(), bench).wales
    for request in requests {
      let revision = try #require(try node.store.remembered(request)).revision
      #expect(try node.reader.export(after: Revision(revision.rawValue - 1)).batch.requests.first?.id == request)
    }
  }

  @Test("A grant stays withdrawn although the later cluster has compacted the withdrawal")
  func compactedWithdrawal() throws {
    for name in ["gone/", "kept/"] { try second.change(.grant(name, roles: ["records"])) }
    second.backUp()
    let third = try BenchCluster(3, from: try second.restore(), bench)
    try third.change(.deletion(.grant("gone/")))
    try third.compactAndPrune()
    let grants = try BenchCluster(4, from: try second.restore(), bench).metadata().grants
    #expect(grants.keys.sorted() == [BenchCluster.administrator, "kept/"])
  }

  @Test("What one later cluster refuses, another cannot let back in")
  func siblings() throws {
    let name = try #require(Principal("c/service/x"))
    var revocation = RevokedRow(name: "x", by: "", at: "", reason: "")
    var supplier = SupplierRow(name: "b", by: "", at: .zero, reason: "", former: [Digest(1, 0, 0, 0)])
    try second.change(.revokedName(name, revocation))
    try second.change(.supplier(supplier))
    second.backUp()

    let third = try BenchCluster(3, from: try first.restore(.end) { $0.leftOut = [second.id.hex] }, bench)
    (revocation.accepted, supplier.state, supplier.former) = ([.zero], .readmitted, [Digest(2, 0, 0, 0)])
    try third.change(.revokedName(name, revocation))
    try third.change(.supplier(supplier))
    third.backUp()

    let kept = try BenchCluster(4, from: try first.restore(), bench).metadata()
    #expect(kept.revokedNames[name]?.accepted == [])
    #expect(kept.suppliers["b"]?.state == .isolated && kept.suppliers["b"]?.former.count == 2)
  }
}
