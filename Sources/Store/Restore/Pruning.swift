import QuartetBackup
package import QuartetBase
import QuartetSystem

/// Decides which series of a repository may be removed. It never removes a part of one.
package struct Pruning {
  private static let secondsPerDay: Int64 = 86_400
  package static let proofAgeMax = Interval.seconds(7 * secondsPerDay)
  /// The machine that has made a proof may be this far ahead of the one that prunes.
  private static let clockTolerance = Interval.seconds(60)

  private let repository: Repository
  private let now: WallTime
  /// Every moment from this time on must stay restorable.
  package let cutoff: WallTime
  /// The series to remove.
  package private(set) var series: [Series] = []
  /// The keyspaces that no trial has restored lately. All their series stay.
  package private(set) var unproven: [String] = []

  /// - Parameter keep: how far back from `now` every moment stays restorable.
  package init(_ repository: Repository, keep: Interval, at now: WallTime) throws {
    self.repository = repository
    self.now = now
    cutoff = WallTime(milliseconds: max(0, now.milliseconds - keep.milliseconds))

    let proofs = try recentProofs()
    for keyspace in repository.keyspaces {
      let all = repository.series[keyspace] ?? []
      let proven = proofs.filter { $0.keyspace == keyspace }.compactMap { proof in
        series(provenBy: proof, among: all).map { (series: $0, revision: proof.revision) }
      }
      guard let best = proven.max(by: { ($0.revision, $0.series.name) < ($1.revision, $1.series.name) }) else {
        unproven.append(keyspace)
        continue
      }
      series += removable(among: all, proven: best.series, through: best.revision)
    }
  }

  // MARK: Planning

  /// Returns the entries of the proofs that are recent enough, the newest first. A proof from the
  /// future was dated by a wrong clock, so its age is not known.
  private func recentProofs() throws -> [BackupMark.Entry] {
    var entries: [BackupMark.Entry] = []
    try repository.files.visitNewestFirst(in: repository.proofsDirectory, suffix: ".mark") { file in
      guard let proof = try? BackupMark(file) else { return true }
      let age = now.milliseconds - proof.written.milliseconds
      guard age <= Self.proofAgeMax.milliseconds else { return false }
      if age >= -Self.clockTolerance.milliseconds { entries += proof.entries }
      return true
    }
    return entries
  }

  /// Returns nil if the series is gone, has lost files since the proof, or shows the proof to be old.
  private func series(provenBy proof: BackupMark.Entry, among all: [Series]) -> Series? {
    guard let series = all.last(where: { $0.name == proof.series }) else { return nil }
    let isStillWhole = series.gaps.isEmpty && series.reach >= proof.revision

    // The proof was made before the next rows were backed up, whatever date it bears.
    let later = series.files.filter { $0.label.after >= proof.revision }
    let madeBy = later.lazy.compactMap(\.label.stamped).first ?? now
    let isRecent = now.milliseconds - madeBy.milliseconds <= Self.proofAgeMax.milliseconds
    return isStillWhole && isRecent ? series : nil
  }

  private func removable(
    among all: [Series], proven: Series, through provenRevision: Revision
  ) -> [Series] {
    let covered = all.filter { $0 !== proven && $0.end <= provenRevision }
    // A restore that is under way may be reading the generation before the proven one.
    func order(_ series: Series) -> (Int, Revision, SeriesName) {
      (series.name.writer == proven.name.writer ? 1 : 0, series.end, series.name)
    }
    let idle = covered.filter { !isInUse($0, among: all) }
    let previous = idle.filter(\.hasCaughtUp).max { order($0) < order($1) }

    let obsolete = idle.filter { $0 !== previous && hasEndedBeforeCutoff($0) && isReadable($0) }
    // Two series of one name share a directory, which goes as a whole.
    return obsolete.filter { candidate in
      let namesakes = all.filter { $0.name == candidate.name }
      return namesakes.allSatisfy { namesake in obsolete.contains { $0 === namesake } }
    }
  }

  /// Returns true if its writer may still be at work, and would go on with this series.
  private func isInUse(_ series: Series, among all: [Series]) -> Bool {
    let siblings = all.filter { $0.name.writer == series.name.writer }
    let times = siblings.flatMap { [$0.mark?.mark.written, $0.files.last?.label.written].compactMap(\.self) }
    guard let lastActive = times.latest else { return false }
    guard now.milliseconds - lastActive.milliseconds < Self.secondsPerDay * 1_000 else { return false }

    let later = siblings.filter { $0.name > series.name }
    return !later.contains(where: \.hasCaughtUp)
  }

  /// A writer's clock may be slow, so the cluster's time of the rows counts too.
  private func hasEndedBeforeCutoff(_ series: Series) -> Bool {
    let fileTimes = series.files.flatMap { [$0.label.written, $0.label.time] }
    let markTimes = [series.mark?.mark.written, series.markedAsOf].compactMap(\.self)
    return (fileTimes + markTimes).allSatisfy(isBeforeCutoff)
  }

  /// Nobody knows how far a series goes if a part of it cannot be read.
  private func isReadable(_ series: Series) -> Bool {
    let hasDamagedFile = series.faults.contains { $0.error.code == .damaged }
    return !hasDamagedFile && !repository.unreadable.contains { $0.path.hasPrefix(series.directory) }
  }

  private func isBeforeCutoff(_ time: WallTime) -> Bool { time.milliseconds < cutoff.milliseconds }

  // MARK: Removing

  package func run() throws {
    for obsolete in series { try remove(obsolete) }
    for writer in try repository.files.names(in: repository.marksDirectory) where !VolumeClutter.includes(writer) {
      try removeOldMarks(of: writer)
    }
  }

  private func remove(_ series: Series) throws {
    // The newest file goes first, so that an interruption leaves no gap.
    try repository.files.visitNewestFirst(in: series.directory, suffix: ".rows") { file in
      try LocalFiles.remove(file.path)
      return true
    }
    // A file server's own folder may stay behind. It holds no backups.
    try? LocalFiles.remove(series.directory)
  }

  /// Removes the days before the cutoff, but keeps the newest day. If the writer's furthest series
  /// of a keyspace was removed here, all days go, because that series would look lost.
  private func removeOldMarks(of writer: String) throws {
    let directory = "\(repository.marksDirectory)/\(writer)"
    let days = try repository.files.folders(in: directory)

    let firstKept = "\(directory)/\(UTCText.parts(milliseconds: cutoff.milliseconds).day)"
    let isRetired = series.contains { $0.name.writer == writer && !hasKeptSuccessor($0) }
    let obsoleteDays = isRetired ? days : days.dropLast().filter { $0 < firstKept }

    for day in obsoleteDays { try LocalFiles.remove(day) }
  }

  private func hasKeptSuccessor(_ removed: Series) -> Bool {
    let kept = (repository.series[removed.keyspace] ?? []).filter { one in !series.contains { $0 === one } }
    return kept.contains { $0.name.writer == removed.name.writer && $0.end >= removed.end }
  }
}
