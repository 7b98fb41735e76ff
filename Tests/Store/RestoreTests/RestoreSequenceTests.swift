import QuartetAdministration
import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetRestore
import QuartetRights
import QuartetStorage
import QuartetTestSupport
import Testing

@Suite("A sequence of restores loses no request, no revocation and no revision")
struct RestoreSequenceTests {
  /// In seed 164, only a compaction's record shows that the recovery point is not compacted.
  private static let seeds: [UInt64] = ChosenSeeds.or([1, 2, 3, 4, 5, 6, 7, 8, 164])

  @Test("Up to four restores, of any earlier cluster, to any point, with some clusters left out")
  func sequences() throws {
    var undoneInLaterClusters = 0
    for seed in Self.seeds {
      let run = try Run(seed: seed)
      for _ in 0..<(seed.isMultiple(of: 3) ? 1 + run.pick(4) : 4) { try run.restore() }
      undoneInLaterClusters += run.undoneInLaterClusters
    }
    guard !ChosenSeeds.exist else { return }
    #expect(undoneInLaterClusters >= Self.seeds.count - 1, "the seeds must reach later clusters")
  }

  /// What one cluster did, as far as its backups hold it.
  private struct Deeds {
    var requests: [Identifier] = []
    var revoked: [Digest] = []
    var withdrawn: [ControlKey] = []
    var isolated: [String] = []
    /// The revisions of `wales` that can be a recovery point, with their times.
    var moments: [(revision: Revision, time: Int64)] = []
    /// The clusters that an operator left out, of which this one knows nothing.
    var forgotten: Set<Identifier> = []
    /// The earliest time to which `system` can be restored.
    var compactedAt: Int64 = 0
    /// How many of `moments` come from earlier clusters.
    var inheritedMoments = 0
  }

  private final class Run {
    let seed: UInt64
    let bench: Bench
    var random: SplitMix64
    var clusters: [BenchCluster] = []
    var deeds: [Identifier: Deeds] = [:]
    var count: UInt64 = 0
    var undoneInLaterClusters = 0

    init(seed: UInt64) throws {
      (self.seed, bench, random) = (seed, try Bench(), SplitMix64(seed: seed))
      try live(try BenchCluster(0, bench), Deeds())
    }

    func pick(_ count: Int) -> Int { Int(random.next() % UInt64(count)) }

    func live(_ cluster: BenchCluster, _ inherited: Deeds) throws {
      var done = inherited
      done.inheritedMoments = done.moments.count
      for step in 0..<(3 + pick(12)) {
        count += 1
        let metadata = try cluster.metadata()
        switch step == 0 ? 9 : pick(10) {
        case 0:
          done.revoked.append(Digest(count, 0, 0, 0))
          try cluster.revoke(Digest(count, 0, 0, 0))
        case 1:
          try cluster.change(.grant("s\(count)/", roles: ["records"]))
          let holder = try #require(Principal("h/token/t\(count)"))
          let token = AccessRules.Token(principal: holder, roles: ["records"], expires: .zero)
          try cluster.change(.token(Digest(count, 1, 0, 0), token))
        case 2, 3:
          let grants = metadata.grants.keys.filter { $0 != BenchCluster.administrator }.map(ControlKey.grant)
          let held = (grants + metadata.tokens.keys.map(ControlKey.token)).sorted { $0.key < $1.key }
          guard !held.isEmpty else { continue }
          done.withdrawn.append(held[pick(held.count)])
          try cluster.change(.deletion(done.withdrawn[done.withdrawn.count - 1]))
        case 4:
          done.isolated.append("i\(count)")
          try cluster.change(.supplier(SupplierRow(name: "i\(count)", by: "", at: .zero, reason: "", former: [])))
        default:
          done.requests.append(try cluster.request(count))
          done.moments.append((cluster.wales.revision, bench.time))
        }
        if pick(5) == 0 { cluster.backUp() }
      }
      cluster.backUp()
      if pick(5) == 0 {
        try cluster.compactAndPrune()
        done.compactedAt = bench.time
      }
      // No backup holds this write, but its revision must not be used again.
      try bench.write(.put("lost"), on: cluster.wales)
      clusters.append(cluster)
      deeds[cluster.id] = done
    }

    func restore() throws {
      if pick(8) == 0 {
        // Somebody founds an empty cluster instead, which uses the first cluster's revisions again.
        try live(try BenchCluster(clusters.count, bench), Deeds(forgotten: Set(clusters.map(\.id))))
      }
      let place = pick(clusters.count)
      let source = clusters[place]
      let known = try #require(deeds[source.id])
      let moment = known.moments[pick(known.moments.count)]
      let time = RestoreJob.RequestedRecoveryPoint.time(WallTime(milliseconds: moment.time))
      var point = [.end, .revision(moment.revision), time][pick(3)]
      let leftOut = clusters.filter { $0 !== source && pick(6) == 0 }.map(\.id)
      func options(_ job: inout RestoreJob) {
        job.leftOut = leftOut.map(\.description)
        if point == time, moment.time > known.compactedAt { job.points["system"] = time }
      }

      if point == time, known.moments.prefix(known.inheritedMoments).contains(where: { $0 == moment }) {
        let error = #expect(throws: ArchiveError.self, "seed \(seed)") { try source.restore(point, options) }
        #expect("\(String(describing: error))".contains("did not exist"), "seed \(seed)")
        point = .revision(moment.revision)
      }
      let restored = try source.restore(point, options)
      let plan = try source.restore(point) {
        options(&$0)
        $0.isPlan = true
      }
      let later = Set(restored.ids(.later))
      #expect(plan.listed == restored.listed && Set(restored.asked) == later, "seed \(seed)")
      #expect(restored.outcome.omissions.isEmpty && Set(restored.ids(.leftOut)) == Set(leftOut), "seed \(seed)")
      #expect(later.isSuperset(of: Set(clusters[(place + 1)...].map(\.id)).subtracting(leftOut)), "seed \(seed)")

      let new = try BenchCluster(clusters.count, from: restored, bench)
      var inherited = Deeds(forgotten: known.forgotten.union(leftOut).subtracting(later))
      inherited.moments = known.moments.filter { point == .end || $0.time <= moment.time }
      inherited.compactedAt = known.compactedAt
      for old in clusters where !inherited.forgotten.contains(old.id) {
        try check(new, restored, accountsFor: old, isRead: old === source || later.contains(old.id))
        if later.contains(old.id) { undoneInLaterClusters += 1 }
      }
      for request in restored.listed { #expect(try new.knowledge(of: request) == .undone, "seed \(seed)") }
      #expect(try new.metadata().grants[BenchCluster.administrator] == ["administrator"], "seed \(seed)")
      try live(new, inherited)
    }

    private func check(
      _ new: BenchCluster, _ restored: BenchCluster.Restored, accountsFor old: BenchCluster, isRead: Bool
    ) throws {
      let done = try #require(deeds[old.id])
      let comment: Comment = "seed \(seed), cluster \(old.id.low) after restore to cluster \(new.id.low)"
      for request in done.requests {
        // A cluster that had stopped by the recovery point is not read. An earlier restore has listed its requests.
        let knowledge = try new.knowledge(of: request)
        #expect(knowledge == .applied || (isRead ? restored.listed.contains(request) : knowledge == .undone), comment)
      }

      let metadata = try new.metadata()
      #expect(done.revoked.allSatisfy { metadata.revoked[$0] != nil }, comment)
      #expect(done.isolated.allSatisfy { metadata.suppliers[$0]?.state == .isolated }, comment)
      for key in done.withdrawn { #expect(try new.system.store.row(key.key) == nil, comment) }

      for (next, last) in [(new.wales, old.wales), (new.system, old.system)] {
        let firstOwn = try #require(next.store.header.skipped.last).upperBound
        #expect(firstOwn >= last.revision, comment)
      }
    }
  }
}
