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

  /// Names each isolated supplier's node whose backups or data directory are left out.
  func warningsOfIsolated(in cluster: Identifier, _ survivors: [SurvivingNode]) -> [String] {
    let writers: [String] = Self.keyspaces.flatMap { allSeries(of: $0, in: cluster) }.map(\.name.node)
    let present = isolatedNodes.filter { store, node in
      writers.contains(node) || survivors.contains { $0.storeID == store }
    }
    return Set(present.values).filter { !leftOut.contains($0) }.sorted().map {
      "the files of \($0) are left out, because its supplier is isolated. If you trust them, add --with \($0)"
    }
  }
}
