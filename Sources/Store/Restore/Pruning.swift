import QuartetArchive
package import QuartetBase
import QuartetSystem

/// Decides which series of a repository may go. It never removes a part of one.
package struct Pruning {
  package static let proofAgeMax = Interval.seconds(7 * 86_400)

  private let repository: Repository
  private let cutoff: WallTime
  package private(set) var series: [Series] = []
  /// The keyspaces that no trial has restored lately. Nothing of them goes.
  package private(set) var unproven: [String] = []

  /// - Parameter keep: every moment of so long ago stays restorable.
  package init(_ repository: Repository, keep: Interval, at now: WallTime) throws {
    self.repository = repository
    cutoff = WallTime(milliseconds: now.milliseconds - keep.milliseconds)
    var proofs: [BackupMark.Entry] = []
    try repository.files.visitNewestFirst(in: "\(repository.directory)/proofs", suffix: ".mark") { file in
      guard let proof = try? BackupMark(file) else { return true }
      guard now.milliseconds - proof.written.milliseconds <= Self.proofAgeMax.milliseconds else { return false }
      proofs += proof.entries
      return true
    }
    let running = repository.marks.filter { $0.written.milliseconds >= cutoff.milliseconds }.flatMap(\.entries)
    for keyspace in repository.keyspaces {
      let all = repository.series[keyspace] ?? []
      guard let proof = proofs.first(where: { $0.keyspace == keyspace }),
        let proven = all.first(where: { $0.name == proof.series }), proven.gaps.isEmpty, proven.reach >= proof.revision
      else {
        unproven.append(keyspace)
        continue
      }
      // A restore that is under way may be reading the generation before the proven one.
      let before = all.filter { $0.hasCaughtUp && $0.began < proven.began }.max { $0.began < $1.began }
      series += all.filter { one in
        one !== proven && one !== before && one.began < proven.began && one.end <= proof.revision
          && one.files.allSatisfy { $0.label.written.milliseconds < cutoff.milliseconds }
          && !one.faults.contains { $0.error.code == .damaged }
          && !running.contains { $0.keyspace == keyspace && $0.series == one.name }
      }
    }
  }

  package func run() throws {
    let files = repository.files
    for one in series {
      // From the end, so that an interruption leaves no gap.
      try files.visitNewestFirst(in: one.directory, suffix: ".rows") { file in
        try LocalFiles.remove(file.path)
        return true
      }
      try LocalFiles.remove(one.directory)
    }
    let firstDay = UTCText.parts(milliseconds: cutoff.milliseconds).day.description
    for writer in try files.names(in: "\(repository.directory)/marks") {
      let directory = "\(repository.directory)/marks/\(writer)"
      // The newest mark stays, unless it would make a series look lost that was removed here.
      let isRetired = series.contains { $0.name.writer == writer && $0.mark != nil }
      for day in try files.names(in: directory).dropLast(isRetired ? 0 : 1) where isRetired || day < firstDay {
        try LocalFiles.remove("\(directory)/\(day)")
      }
    }
  }
}

extension Series {
  fileprivate var began: Int64 { files.first?.label.began.milliseconds ?? 0 }
}
