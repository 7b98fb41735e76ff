import QuartetBackup
package import QuartetBase
import QuartetSystem

/// Decides which backup series can be deleted from a repository, and deletes them.
///
/// A series is deleted only as a whole, and only if it ended before the retention period and a recent trial restore of
/// another series got at least as far. The record of such a trial is called a proof.
package struct BackupPruner {
  private static let secondsPerDay: Int64 = 86_400
  package static let proofAgeMax = Interval.seconds(7 * secondsPerDay)
  /// The allowed clock skew between the machine that recorded a trial restore and the one that prunes.
  private static let clockTolerance = Interval.seconds(60)

  private let repository: BackupRepository
  private let now: WallTime
  /// The start of the retention period. Any later point in time must stay restorable.
  package let cutoff: WallTime
  /// The series to remove.
  package private(set) var series: [BackupSeries] = []
  /// The keyspaces without a recent trial restore. All their series are kept.
  package private(set) var unproven: [String] = []

  /// - Parameter keep: how far back from `now` every moment stays restorable.
  package init(_ repository: BackupRepository, keep: Interval, at now: WallTime) throws {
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

  /// Returns the entries of recent proofs (records of trial restores), the newest first. A proof dated in the future is
  /// skipped, because its clock was wrong and its age is unknown.
  private func recentProofs() throws -> [BackupProgressMarker.Entry] {
    var entries: [BackupProgressMarker.Entry] = []
    try repository.files.visitNewestFirst(in: repository.proofsDirectory, suffix: ".mark") { file in
      guard let proof = try? BackupProgressMarker(file) else { return true }
      let age = now.milliseconds - proof.written.milliseconds
      guard age <= Self.proofAgeMax.milliseconds else { return false }
      if age >= -Self.clockTolerance.milliseconds { entries += proof.entries }
      return true
    }
    return entries
  }

  /// Returns the series that a trial restore verified. Returns nil if it is gone, has lost files since, or has
  /// timestamps which show that the trial is too old.
  private func series(provenBy proof: BackupProgressMarker.Entry, among all: [BackupSeries]) -> BackupSeries? {
    guard let series = all.last(where: { $0.name == proof.series }) else { return nil }
    let isStillWhole = series.gaps.isEmpty && series.reach >= proof.revision

    // Estimate the age of the trial restore without using the date in its record (`proof`), whose clock may be wrong.
    // The trial restored all that was backed up then, so it ran before the next backup file was written. Use the
    // timestamp of that file's last row.
    let later = series.files.filter { $0.label.after >= proof.revision }
    let madeBy = later.lazy.compactMap(\.label.stamped).first ?? now
    let isRecent = now.milliseconds - madeBy.milliseconds <= Self.proofAgeMax.milliseconds
    return isStillWhole && isRecent ? series : nil
  }

  private func removable(
    among all: [BackupSeries], proven: BackupSeries, through provenRevision: Revision
  ) -> [BackupSeries] {
    let covered = all.filter { $0 !== proven && $0.end <= provenRevision }
    // Keep the series before the verified one too, because a running restore may be reading it.
    func order(_ series: BackupSeries) -> (Int, Revision, SeriesName) {
      (series.name.writer == proven.name.writer ? 1 : 0, series.end, series.name)
    }
    let idle = covered.filter { !isInUse($0, among: all) }
    let previous = idle.filter(\.hasCaughtUp).max { order($0) < order($1) }

    let obsolete = idle.filter { $0 !== previous && hasEndedBeforeCutoff($0) && isReadable($0) }
    // Series with the same name share a directory, which is deleted as a whole. So all of them must be obsolete.
    return obsolete.filter { candidate in
      let namesakes = all.filter { $0.name == candidate.name }
      return namesakes.allSatisfy { namesake in obsolete.contains { $0 === namesake } }
    }
  }

  /// Returns true if the series' writer was active within the last day and has no complete later series, so it may
  /// still append to this one.
  private func isInUse(_ series: BackupSeries, among all: [BackupSeries]) -> Bool {
    let siblings = all.filter { $0.name.writer == series.name.writer }
    let times = siblings.flatMap { [$0.mark?.mark.written, $0.files.last?.label.written].compactMap(\.self) }
    guard let lastActive = times.latest else { return false }
    guard now.milliseconds - lastActive.milliseconds < Self.secondsPerDay * 1_000 else { return false }

    let later = siblings.filter { $0.name > series.name }
    return !later.contains(where: \.hasCaughtUp)
  }

  /// Whether all timestamps of the series are before the cutoff. The rows' own timestamps are checked too, because the
  /// writer's clock may be slow.
  private func hasEndedBeforeCutoff(_ series: BackupSeries) -> Bool {
    let fileTimes = series.files.flatMap { [$0.label.written, $0.label.time] }
    let markTimes = [series.mark?.mark.written, series.markedAsOf].compactMap(\.self)
    return (fileTimes + markTimes).allSatisfy(isBeforeCutoff)
  }

  /// False if part of the series cannot be read. Its last revision is then unknown, so it must be kept.
  private func isReadable(_ series: BackupSeries) -> Bool {
    let hasDamagedFile = series.faults.contains { $0.error.code == .damaged }
    return !hasDamagedFile && !repository.unreadable.contains { $0.path.hasPrefix(series.directory) }
  }

  private func isBeforeCutoff(_ time: WallTime) -> Bool { time.milliseconds < cutoff.milliseconds }

  // MARK: Removing

  package func run() throws {
    for obsolete in series { try remove(obsolete) }
    for writer in try repository.files.names(in: repository.marksDirectory) where !SystemFileFilter.includes(writer) {
      try removeOldMarks(of: writer)
    }
  }

  private func remove(_ series: BackupSeries) throws {
    // Delete the newest file first, so that an interruption leaves no gap in the series.
    try repository.files.visitNewestFirst(in: series.directory, suffix: ".rows") { file in
      try LocalFiles.remove(file.path)
      return true
    }
    // Ignore a failure: a folder that the file server created may be impossible to remove, and holds no backups.
    try? LocalFiles.remove(series.directory)
  }

  /// Removes a backup writer's old marks (progress files), which are stored in one folder for each day. It normally
  /// removes the days before the cutoff, but keeps the newest day.
  ///
  /// If the writer's most advanced series of a keyspace was pruned, it removes all days. Otherwise the remaining marks
  /// would refer to the pruned series, and make it look lost.
  private func removeOldMarks(of writer: String) throws {
    let directory = "\(repository.marksDirectory)/\(writer)"
    let days = try repository.files.folders(in: directory)

    let firstKept = "\(directory)/\(UTCText.parts(milliseconds: cutoff.milliseconds).day)"
    let isRetired = series.contains { $0.name.writer == writer && !hasKeptSuccessor($0) }
    let obsoleteDays = isRetired ? days : days.dropLast().filter { $0 < firstKept }

    for day in obsoleteDays { try LocalFiles.remove(day) }
  }

  private func hasKeptSuccessor(_ removed: BackupSeries) -> Bool {
    let kept = (repository.series[removed.keyspace] ?? []).filter { one in !series.contains { $0 === one } }
    return kept.contains { $0.name.writer == removed.name.writer && $0.end >= removed.end }
  }
}
