import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetRestore
import QuartetRig
import QuartetStorage
import QuartetTestSupport
import Testing

@Suite("Whatever happens to the storage, a restore gives the newest whole state or says why not")
struct MishandledStorageTests {
  private static let seeds: [UInt64] = ChosenSeeds.or(1...30)

  @Test("Storage is wiped, replaced, split, merged, copied over itself, thinned and cut, with wrong clocks")
  func mishandled() throws {
    var restored = 0
    for seed in Self.seeds {
      let run = try Run(seed: seed)
      try run.write()
      try run.gather()
      if try run.check() { restored += 1 }
    }
    guard !ChosenSeeds.exist else { return }
    #expect(restored > Self.seeds.count / 2 && restored < Self.seeds.count, "both outcomes must be met: \(restored)")
  }

  private final class Run {
    let seed: UInt64
    let bench: Bench
    var random: SplitMix64
    var nodes: [Bench.Node] = []
    /// The contents of backup storage that was swapped out or copied.
    var shelf: [Snapshot] = []
    var repositories: [String] = []

    init(seed: UInt64) throws {
      self.seed = seed
      bench = try Bench()
      random = SplitMix64(seed: seed)
      for number in 0...pick(2) { nodes.append(try Bench.Node("wales-\(number + 1)", bench)) }
    }

    func pick(_ count: Int) -> Int { Int(random.next() % UInt64(count)) }

    func apply(_ body: CommandBody) throws {
      bench.time += 1_000
      for node in nodes { try node.apply(Command(envelope: Envelope(), body: body)) }
    }

    func write() throws {
      // Sometimes write more rows than fit in one export, so that a full backup has several files.
      if pick(8) == 0 {
        for step in 0..<45 {
          let puts = (0..<100).map { Operation.put(key: Key("k\(step)/\($0)"), value: "v", wantsPrevious: false) }
          try apply(.transaction(Transaction(success: puts)))
        }
      }
      try apply(.put("first"))
      for step in 0..<30 {
        let key = "k\(pick(8))"
        try apply(pick(4) == 0 ? .delete(key + "/") : .put(key, key + "/x", value: "\(step)"))
        try disturb(nodes[pick(nodes.count)])
        for node in nodes where pick(3) == 0 { node.backUp() }
      }
      nodes[0].backUp()
    }

    private func disturb(_ node: Bench.Node) throws {
      switch pick(24) {
      case 0: try bench.replaceStorage()
      case 1, 2: shelf.append(try bench.replaceStorage())
      case 3: shelf.append(bench.snapshot)
      case 4 where !shelf.isEmpty: try bench.copy(shelf[pick(shelf.count)])
      case 5, 6: node.backUp(.wanted, steps: 1 + pick(3))
      case 7, 8:
        try apply(.compact(node.revision))
        try node.sweep(through: pick(3) == 0 ? Revision(.max) : node.progress.copied)
      case 9, 10: node.clockError = [0, 7_200_000, -7_200_000, 400 * 86_400_000][pick(4)]
      case 11: node.restart()
      // A writer that has lost its saved state starts again at series 1, as version 0.3.0 does.
      case 12, 13:
        shelf.append(try bench.replaceStorage())
        for node in nodes { node.writer = nil }
      default: break
      }
    }

    /// Collects all backup files for the restore, in separate or merged repositories, and with some files lost.
    func gather() throws {
      var parts = shelf + [try bench.replaceStorage()]
      if pick(3) == 0 {
        let whole = parts.removeLast()
        let half = Set(whole.keys.sorted().filter { _ in pick(2) == 0 })
        parts += [whole.filter { half.contains($0.key) }, whole.filter { !half.contains($0.key) }]
      }
      parts.shuffle(using: &random)

      let count = 1 + pick(3)
      for part in parts { try bench.copy(part, to: "/copy\(pick(count))") }
      repositories = (0..<count).map { "/copy\($0)" }

      for _ in 0..<[0, 0, 1, 3, 12][pick(5)] {
        let paths = bench.disk.paths
        guard !paths.isEmpty else { return }
        let path = paths[pick(paths.count)]
        if pick(2) == 0 {
          try bench.disk.delete(path)
        } else {
          try bench.disk.open(path, .readWrite).truncate(to: Int64(pick(bench.disk.contents(path)!.count + 1)))
        }
      }
    }

    /// Returns the newest revision that any chain of intact files reaches, regardless of their series.
    private func newestWholeRevision() -> Revision {
      let labels = bench.rowFiles.compactMap { try? RowFile(LabelledFile($0, bench.disk)).label }
      var best = Revision.zero
      for first in labels where first.after == .zero {
        var open = [(position: first.through, isThinnedAlike: true)]
        var visited: Set<[UInt64]> = []
        while let (position, isThinnedAlike) = open.popLast() {
          guard visited.insert([position.rawValue, isThinnedAlike ? 1 : 0]).inserted else { continue }
          if position >= first.swept.revision { best = max(best, position) }
          for next in labels where next.after <= position && next.through > position {
            let isAlike = isThinnedAlike && next.swept == first.swept
            if isAlike || next.swept <= RowID(lastOf: position) { open.append((next.through, isAlike)) }
          }
        }
      }
      return best
    }

    /// Returns the highest revision in any backup file's name or any `.mark` file.
    private func lastMentionedRevision() -> Revision {
      let named = bench.rowFiles.compactMap { UInt64($0.dropLast(".rows".count).split(separator: "-").last!) }
      let marks = bench.disk.paths.filter { $0.hasSuffix(".mark") }.compactMap {
        try? BackupProgressMarker(LabelledFile($0, bench.disk))
      }
      return (named.map { Revision($0) } + marks.flatMap(\.entries).map(\.revision)).max() ?? .zero
    }

    private func restore(_ point: RestoreJob.RequestedRecoveryPoint) throws -> RestoreJob.KeyspaceOutcome {
      let sources = repositories.flatMap { (try? BackupRepository.all(in: $0, files: bench.disk)) ?? [] }
      let (report, state) = try bench.restore(point) { $0.repositories = sources }
      #expect(state.header.setHash == nodes[0].hashes[report.revision], "seed \(seed)")
      #expect(report.completeUntil.map { $0.milliseconds <= bench.time } != false, "seed \(seed)")
      return report
    }

    /// Returns false if the restore was refused.
    func check() throws -> Bool {
      let whole = newestWholeRevision()
      let mentioned = lastMentionedRevision()
      guard mentioned > .zero else { return false }
      do {
        let report = try restore(.end)
        #expect(whole > .zero && report.revision == whole && report.seen >= mentioned, "seed \(seed)")
        return true
      } catch let error as ArchiveError {
        #expect(mentioned > whole || whole == .zero, "seed \(seed) is refused without a cause: \(error)")
        #expect(error.code != .contradiction && error.description.contains("wales"), "seed \(seed): \(error)")
        guard whole > .zero else { return false }
        #expect(error.description.contains("--at wales:\(whole)"), "seed \(seed) has \(whole): \(error)")
        #expect(try restore(.revision(whole)).revision == whole, "seed \(seed)")
        return false
      }
    }
  }
}
