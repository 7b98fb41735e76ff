import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetStorage

/// Detects backup series whose history diverges from the chosen source's. That happens if a node's state was faulty, or
/// if nodes ran from old copies of their disks.
extension RestoreSourceSelector {
  /// Checks that the other sources have the same history as `source`, and returns nil if they do. For each of them, it
  /// takes a last row at or before revision `limit` and looks for that row in `source`, which costs one file read.
  func disagreement(with source: any RestoreSource, through limit: Revision) throws -> HistoryDivergence? {
    var differing: [BackupSeries] = []
    var first = limit

    for other in series {
      let last = other.files.last { $0.label.rowCount > 0 && $0.label.anchor.id.revision <= limit }
      guard let label = last?.label, try !Self.hasRow(label.anchor, of: label.stamped, in: source) else { continue }
      let isJudgedByTime = label.anchor.id.revision <= source.outline.floor
      if isJudgedByTime, try isContinued(other, after: label.anchor) { continue }
      differing.append(other)
      first = min(first, label.anchor.id.revision)
    }

    var survivorsDiffer = false
    if source is BackupFileChain, let last = survivors?.outline.lastCertainRow, last.revision <= limit {
      survivorsDiffer = try !Self.hasRow(RowExport.RowFingerprint(last), of: last.stamp?.time, in: source)
      if survivorsDiffer { first = min(first, last.revision) }
    }

    guard survivorsDiffer || !differing.isEmpty else { return nil }
    return disagreement(of: differing, andSurvivors: survivorsDiffer, with: source, at: first)
  }

  func disagreement(
    of differing: [BackupSeries], andSurvivors survivorsDiffer: Bool, with source: any RestoreSource,
    at revision: Revision
  ) -> HistoryDivergence {
    let agreeing = series.filter { candidate in
      candidate.end >= revision && !differing.contains { $0.isCopy(of: candidate) }
    }
    let isFromSurvivors = !(source is BackupFileChain)
    return HistoryDivergence(
      keyspace: keyspace, revision: revision,
      chosen: side(of: agreeing, withSurvivors: isFromSurvivors && !survivorsDiffer),
      other: side(of: differing, withSurvivors: survivorsDiffer))
  }

  private func side(of members: [BackupSeries], withSurvivors: Bool) -> HistoryDivergence.HistoryBranch {
    let outline = withSurvivors ? survivors?.outline : nil
    let times = members.compactMap { $0.lastRowTime(through: $0.end) } + [outline?.time].compactMap(\.self)
    let headers = members.compactMap(\.files.last?.label.header) + [outline?.header].compactMap(\.self)
    return HistoryDivergence.HistoryBranch(
      series: Set(members.map { $0.title(among: series) }).sorted(),
      hasSurvivors: withSurvivors,
      end: (members.map(\.end) + [outline?.end ?? .zero]).max() ?? .zero,
      lastChange: times.latest ?? .zero,
      era: headers.map { Term($0.appliedTerm).era }.max() ?? 0)
  }

  /// Returns true if a series that goes further than `series` also contains `row`. The two then share one history, so
  /// the caller needs to check only the longer one for divergence.
  private func isContinued(_ series: BackupSeries, after row: RowExport.RowFingerprint) throws -> Bool {
    for case let chain as BackupFileChain in ranked where chain.series.reach > series.end && chain.hasKeys {
      let holdsRevision = chain.outline.floor < row.id.revision
      if holdsRevision, try Self.hasRow(row, of: nil, in: chain) { return true }
    }
    return false
  }

  private static func hasRow(_ row: RowExport.RowFingerprint, of time: WallTime?, in source: any RestoreSource) throws
    -> Bool
  {
    let revision = row.id.revision
    let outline = source.outline
    if revision > outline.floor {
      return try source.rows(at: revision).contains { RowExport.RowFingerprint($0) == row }
    }

    // Compaction may have removed the row from `source`, so its absence proves nothing. Compare timestamps instead: the
    // row is from another history if it has a lower revision than the source's last row, but a later time. Within one
    // history, that happens only if most clocks were wrong.
    guard let time, outline.time != .zero, outline.timedRevision > revision else { return true }
    return time.milliseconds <= outline.time.milliseconds
  }
}
