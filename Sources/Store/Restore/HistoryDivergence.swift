import QuartetBackup
import QuartetBase

/// The sources of a restore hold divergent histories of one keyspace. Only an administrator can decide which is right.
struct HistoryDivergence: Error {
  /// The sources that hold one of the histories.
  struct HistoryBranch {
    /// The backup series, named as `--without` expects them.
    let series: [String]
    let hasSurvivors: Bool
    let end: Revision
    /// The time of this history's last change, or zero if its rows have no timestamps.
    let lastChange: WallTime
    let era: UInt32

    var names: String { (series + (hasSurvivors ? ["the survivors"] : [])).joined(separator: ", ") }

    fileprivate var line: String {
      let time = lastChange == .zero ? "" : ", last changed at \(UTCText.time(lastChange))"
      return "  through revision \(end)\(time): \(names)"
    }
  }

  let keyspace: String
  /// The histories differ at this revision or before it.
  let revision: Revision
  /// The sources that agree with the one chosen for the restore. It is empty if the chosen source's rows contradict its
  /// own digests.
  let chosen: HistoryBranch
  let other: HistoryBranch

  /// Returns the history that was probably abandoned: the one that has missed a membership change (it has the lower
  /// `era`), or else the one whose last change is older. Returns nil if the times are equal, unknown, or in the future,
  /// which indicates a wrong clock.
  private func earlier(at now: WallTime) -> HistoryBranch? {
    if chosen.era != other.era, !chosen.names.isEmpty { return chosen.era < other.era ? chosen : other }
    let chosenTime = chosen.lastChange.milliseconds
    let otherTime = other.lastChange.milliseconds
    guard chosenTime != otherTime, chosenTime > 0, otherTime > 0, max(chosenTime, otherTime) <= now.milliseconds else {
      return nil
    }
    return chosenTime < otherTime ? chosen : other
  }

  private var lines: [String] {
    guard !chosen.names.isEmpty else {
      return ["the rows of \(other.names) do not match the digest that was recorded for revision \(revision)."]
    }
    return [
      "the sources have two histories of \(keyspace), which diverge at or before revision \(revision):", chosen.line,
      other.line,
    ]
  }

  /// Builds the error that lists the divergent histories of all keyspaces, and says how to proceed.
  static func refusal(of all: [HistoryDivergence], at now: WallTime) -> ArchiveError {
    var lines = all.flatMap(\.lines)
    var advice = "Leave out the series of the wrong history with --without, or restore an earlier point."
    if all.contains(where: { $0.chosen.hasSurvivors || $0.other.hasSurvivors }) {
      advice += " If the surviving nodes hold the wrong history, omit their data directories."
    }
    lines.append(advice)

    let stopped = all.compactMap { $0.earlier(at: now) }.filter { !$0.hasSurvivors }
    if stopped.count == all.count {
      let names = stopped.flatMap(\.series).joined(separator: ",")
      let kept = all.contains { $0.chosen.era != $0.other.era } ? "has the last membership change" : "changed last"
      lines.append("To keep the history that \(kept), add: --without \(names)")
    }
    lines.append("See 'Sources that disagree' in BACKUP.md")
    return ArchiveError(.contradiction, lines.joined(separator: "\n"))
  }

  /// The warning that replaces the error if the recovery point is before the known divergence.
  var warning: String {
    "the history of \(keyspace) in \(other.names) diverges from the chosen source at or before revision \(revision). "
      + "Requests found only in the divergent history are not listed as undone, and may run again if retried"
  }
}
