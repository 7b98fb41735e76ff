import QuartetBackup
import QuartetBase

extension RestoreSourceSelector {
  /// The lowest (`floor`) and highest (`reach`) revision that any source can restore.
  private struct RestorableRange {
    let isEmpty: Bool
    let floor: Revision
    let reach: Revision

    init(of sources: [any RestoreSource]) {
      let usable = sources.map(\.outline).filter(\.canRestoreAnything)
      isEmpty = usable.isEmpty
      floor = usable.map(\.floor).min() ?? .zero
      reach = usable.map(\.reach).max() ?? .zero
    }
  }

  /// Explains why no source can restore `point`, and what the operator can do.
  func refusal(of point: RestoreJob.RequestedRecoveryPoint) -> ArchiveError {
    let coverage = RestorableRange(of: ranked)
    let range = "the revisions \(coverage.floor) to \(coverage.reach)"

    if case .revision(let wanted) = point {
      let isBehindGap = wanted > coverage.reach && wanted <= known
      if !isBehindGap {
        return ArchiveError(.notThere, "\(keyspace) can be restored to \(range), not to \(wanted)")
      }
    }

    if case .time(let time) = point, !coverage.isEmpty {
      let reachesKnownEnd = coverage.reach >= known
      if reachesKnownEnd || isBeforeEverySeries(time) {
        return ArchiveError(
          .notThere,
          "the state of \(keyspace) at \(UTCText.time(time)) is not known: "
            + "that history is compacted, or its rows have no timestamps. "
            + "'quartet backup list' shows the earliest time; --at takes \(range)")
      }
    }

    return refusalForGap(after: coverage)
  }

  private func isBeforeEverySeries(_ time: WallTime) -> Bool {
    series.allSatisfy { ($0.earliest ?? .zero).milliseconds > time.milliseconds }
  }

  /// Builds the error that names the corrupt or missing file after the last restorable revision.
  private func refusalForGap(after coverage: RestorableRange) -> ArchiveError {
    let reach = coverage.reach
    let fault = series.flatMap(\.faults).first { BackupSeries.lastRevision(inName: $0.path) > reach }

    let cause: String
    if let fault {
      cause = fault.error.description
    } else if !series.contains(where: \.hasCaughtUp) {
      cause = "its first full copy is not complete"
    } else {
      cause = "the file with revision \(reach.rawValue + 1) is missing"
    }

    let extent = coverage.isEmpty ? "at all" : "beyond revision \(reach) of \(known)"
    let alternative = coverage.isEmpty ? "" : ", or give --at \(keyspace):\(reach)"
    return ArchiveError(
      fault?.error.code ?? .gap,
      "\(keyspace) cannot be restored \(extent): \(cause). "
        + "Add another writer's repository\(alternative)")
  }
}
