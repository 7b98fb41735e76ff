import QuartetBackup
import QuartetBase
import QuartetClient
import QuartetModel
import QuartetNetwork
import QuartetRig
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetEncounters
@testable import QuartetRetention

@Suite("Files are damaged between runs, erasures and restores")
struct ArchiveDamageSeedTests {
  @Test("The next run repairs or reports the damage, and a healthy archive raises nothing")
  func seeds() async throws {
    var seen: Set<DamagedArchive.Incident> = []
    let kinds = 2 * DamagedArchive.Damage.allCases.count
    // The fixed seeds end once each kind of damage has hit one copy and both.
    for seed in ChosenSeeds.or(1...100) where ChosenSeeds.exist || seen.count < kinds {
      var world = try await DamagedArchive(seed: seed)
      for _ in 1...8 { seen.insert(try await world.step()) }
    }
    guard !ChosenSeeds.exist else { return }
    #expect(seen.count == kinds)
  }
}

private struct DamagedArchive {
  enum Damage: CaseIterable { case remove, truncate, flip, swap, outdate }

  struct Incident: Hashable {
    let damage: Damage
    let copies: Int
  }

  private var archive: TestArchive
  private var random: SplitMix64
  private let seed: UInt64
  private var patients: [ResourceID] = []
  /// Every file that has ever been intact, by its path.
  private var originals: [String: [UInt8]] = [:]

  init(seed: UInt64) async throws {
    self.seed = seed
    archive = try TestArchive()
    random = SplitMix64(seed: seed)
    try await archive.run()
  }

  private var contents: [String: [UInt8]] {
    archive.files.paths.reduce(into: [:]) { $0[$1] = archive.files.contents($1) }
  }

  /// Archives or erases, perhaps restores the cluster to before that, damages a file, and then puts everything right.
  mutating func step() async throws -> Incident {
    archive.days += 1
    let isRestored = Int.random(in: 0..<3, using: &random) == 0
    let erased = Bool.random(using: &random) ? patients.popLast() : nil
    let call = erased == nil ? try await addCalls() : nil
    let backup = archive.backup(of: erased == nil ? [.england] : Nation.allCases)
    let problems = if let erased { try await archive.erase(erased).problems } else { try await archive.run().problems }
    #expect(problems == [], "seed \(seed)")
    let file = if let call { try await archive.copies(of: call)[0].name } else { String?.none }
    if isRestored { archive.restore(backup) }

    let incident = try await damageAndRun(isErasureUndone: isRestored && erased != nil)
    if isRestored, let erased { try await archive.erase(erased) }
    if isRestored, let file {
      #expect(try await archive.run().comparison.blocksArchiving, "seed \(seed)")
      _ = try await archive.cluster.recall(file: file, from: archive.storage())
    }
    let report = try await archive.run()
    #expect(report.problems + report.comparison.repairs == [], "seed \(seed)")
    #expect(try await archive.problems(in: "/a") + archive.problems(in: "/b") == [], "seed \(seed)")
    originals.merge(contents) { $1 }
    return incident
  }

  /// Adds two patients' calls, and returns the one that spans nations.
  private mutating func addCalls() async throws -> ResourceID {
    let new = [try await archive.ward.register(), try await archive.ward.register()]
    patients += new.shuffled(using: &random)
    _ = try await archive.ward.endedCall(of: new[0])
    return try await archive.ward.fullCall(of: new[1], serial: "\(archive.days)")
  }

  private mutating func damageAndRun(isErasureUndone: Bool) async throws -> Incident {
    let healthy = contents
    var files: [[ArchiveFile]] = []
    try await archive.storage().forEachName(including: []) { files.append($1) }
    files.shuffle(using: &random)
    let rewritten = files.first { $0[0].generation > 1 }
    let damage = Damage.allCases.filter { $0 != .outdate || rewritten != nil }.shuffled(using: &random)[0]
    let copies = damage == .outdate ? try #require(rewritten) : files[0]
    // A cluster that was restored to before an erasure cannot know of the later generation if both copies are gone.
    let victims = copies.shuffled(using: &random).prefix(!isErasureUndone && Bool.random(using: &random) ? 2 : 1)
    for victim in victims { try apply(damage, to: victim, swappingWith: files[1]) }

    let damaged = contents
    let comment: Comment = "seed \(seed): \(damage) of \(victims.map(\.path))"
    func isReported(in problems: [String]) -> Bool {
      problems.contains { $0.contains("'\(copies[0].name)'") || $0.contains("/\(copies[0].name).") }
    }
    // After a restore to before an erasure, a directory with the earlier generation agrees with the cluster. Only the
    // run, which sees both directories, can tell that it is outdated.
    for victim in victims where damage != .outdate || !isErasureUndone {
      #expect(isReported(in: try await archive.problems(in: victim.directory)), comment)
    }
    let problems: [String]
    do { problems = try await archive.run(compacting: false).problems } catch let error as ArchiveError {
      // A directory without any intact file counts as unmounted.
      #expect(error.code == .notThere && damage == .swap && files.count == 2, comment)
      try putBack(healthy)
      return Incident(damage: damage, copies: victims.count)
    }
    #expect(isReported(in: problems) == (victims.count == 2 || damage == .outdate), comment)
    // One damaged copy is repaired. Nothing else is written or deleted.
    #expect(contents == (victims.count == 2 ? damaged : damaged.merging(healthy) { $1 }), comment)
    try putBack(healthy)
    return Incident(damage: damage, copies: victims.count)
  }

  private func putBack(_ healthy: [String: [UInt8]]) throws {
    for path in Set(archive.files.paths + healthy.keys) { try archive.overwrite(path, with: healthy[path]) }
  }

  private mutating func apply(_ damage: Damage, to file: ArchiveFile, swappingWith others: [ArchiveFile]) throws {
    let bytes = try #require(archive.files.contents(file.path))
    let offset = Int(random.next() % UInt64(bytes.count))
    switch damage {
    case .remove: try archive.files.delete(file.path)
    case .truncate: try archive.overwrite(file.path, with: Array(bytes[..<offset]))
    case .flip: _ = archive.files.flipBit(8 * offset, of: file.path)
    case .swap:
      let other = try #require(others.first { $0.directory == file.directory }).path
      try archive.overwrite(file.path, with: archive.files.contents(other))
      try archive.overwrite(other, with: bytes)
    case .outdate:
      let earlier = ArchiveFile(directory: file.directory, name: file.name, generation: 1).path
      try archive.files.delete(file.path)
      try archive.overwrite(earlier, with: originals[earlier])
    }
  }
}
