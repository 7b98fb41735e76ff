import QuartetBackup
import QuartetBase

/// Warnings about sources that a restore did not use, and about doubtful sources that it did use.
extension RestoreJob {
  func warningsOfUnusedFiles(in series: [BackupSeries], known: Revision) -> [String] {
    series.flatMap(\.faults).compactMap { fault in
      // An unfinished file is harmless unless its name shows revisions beyond the last known one.
      let isHarmless =
        fault.error.code == .unfinished && BackupSeries.lastRevision(inName: fault.path) <= known
      return isHarmless ? nil : "\(fault.error); it was not used"
    }
  }

  /// Warns about each series that `--without` excludes, and each that `--writer` excludes although it has later
  /// revisions.
  func warnOfSeriesLeftOut(_ report: inout KeyspaceOutcome, in cluster: Identifier) {
    guard points[report.keyspace] != nil else { return }
    let all = allSeries(of: report.keyspace, in: cluster)

    for series in all where !isSelected(series) {
      let isNamed = leftOut.contains(where: series.hasTitle)
      guard isNamed || series.end > report.known else { continue }
      report.warnings.append(
        "\(series.title(among: all)) reaches revision \(series.end), but is excluded: "
          + "the restore ignores requests and revocations that are found only in that series")
    }
  }

  /// Warns about each series of a later cluster that is excluded although no other source goes as far.
  func warningsOfSeriesLeftOut(of keyspace: String, in other: OtherCluster, known: Revision) -> [String] {
    let all: [BackupSeries] = allSeries(of: keyspace, in: other.id)
    return all.filter { !isSelected($0) && $0.end > known }.map {
      "\($0.title(among: all)) of the later cluster \(other.id) reaches revision \($0.end), but is excluded: "
        + "the restore ignores requests and revocations that are found only in that series"
    }
  }

  func warningsOfEnd(of source: any RestoreSource, in keyspace: String, before time: WallTime) -> [String] {
    let until = source.outline.asOf ?? .zero
    guard until.milliseconds < time.milliseconds else { return [] }
    return [
      "\(keyspace) is known to be complete only until \(UTCText.time(until)), because its later backups are compacted. "
        + "Changes from then to \(UTCText.time(time)) may be missing"
    ]
  }

  /// Warns if the restore used an isolated supplier's backups or data directories, which an attacker may have forged.
  func warningsOfIsolated(_ reports: [KeyspaceOutcome], _ survivors: [SurvivingNode]) -> [String] {
    let isolated = reports.lazy.compactMap(\.access).first?.isolatedNodes ?? [:]
    var warnings: [String] = []
    for (store, node) in isolated {
      let writer = SeriesName.writer(node, store: store)
      let keyspaces = reports.filter { $0.writersUsed.contains(writer) }.map(\.keyspace)
      if !keyspaces.isEmpty {
        warnings.append(
          "backups of \(node) were used for \(keyspaces.joined(separator: ", ")), and its supplier is isolated. "
            + "They may be forged: --without \(node) leaves them out")
      }
      for survivor in survivors where survivor.storeID == store {
        warnings.append(
          "'\(survivor.path)' belongs to \(node), whose supplier is isolated. It may be forged: leave it out")
      }
    }
    return warnings.sorted()
  }
}
