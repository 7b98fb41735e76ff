package import QuartetBackup
package import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetStorage

/// A backup series: one writer's full copy of a keyspace, and the incremental files that follow it.
package final class BackupSeries {
  static let fileSuffix = ".rows"
  /// The cap on a revision that is parsed from a file's name. No checksum covers the name, so it could hold any number.
  private static let revisionInNameMax: UInt64 = 1 << 47
  /// How many files `file(after:)` searches backwards. A few are enough, because files overlap only where a write was
  /// retried.
  private static let overlappingFilesMax = 16
  /// Rows have times from this feature level on.
  private static let featureLevelWithTimes: UInt16 = 2

  package let name: SeriesName
  package let keyspace: String
  package let directory: String
  /// The start time by the writer's clock. It only distinguishes series with the same name, and is not reliable for
  /// ordering.
  let began: Int64
  private(set) var mark: LatestProgressMarkers.MarkerEntry?
  /// According to the writer's mark (progress file), the series holds every write from before this time.
  var markedAsOf: WallTime?
  /// The files, ascending by their first revision.
  package private(set) var files: [RowFile] = []
  /// The files that cannot be used.
  package private(set) var faults: [UnusableFile] = []
  /// The paths of intact files whose label differs from the copy in their index.
  private(set) var misindexed: [String] = []
  private var checkedPaths: Set<String> = []
  /// The last revision that the series ever held, according to its file labels, its mark and the names of its corrupt
  /// files.
  package private(set) var end = Revision.zero
  /// True if the initial full copy was completed, even if files have been lost since.
  package private(set) var hasCaughtUp = false

  init(_ name: SeriesName, of keyspace: String, began: Int64, in directory: String, files: [RowFile]) {
    self.name = name
    self.keyspace = keyspace
    self.began = began
    self.directory = directory
    add(files)
  }

  func add(_ more: [RowFile]) {
    files += more
    files.sort { ($0.label.after, $0.label.through) < ($1.label.after, $1.label.through) }
    end = max(end, files.map(\.label.through).max() ?? .zero)
    if files.contains(where: \.label.hasCaughtUp) { hasCaughtUp = true }
  }

  /// Records the series' latest mark (progress file) and its unusable files. Either can show that the series once held
  /// later revisions than its readable files do, in which case `end` is increased.
  func take(_ mark: LatestProgressMarkers.MarkerEntry?, _ faults: [UnusableFile]) {
    self.mark = mark
    self.faults = faults

    // Extend `end` to the revision in the name of each corrupt file, because such a file was once complete. Skip
    // unfinished files, because their revisions may never have been backed up.
    for fault in faults where fault.error.code == .damaged {
      end = max(end, Self.lastRevision(inName: fault.path))
    }
    guard let entry = mark?.entry else { return }
    end = max(end, entry.revision)
    if entry.asOf != .zero { hasCaughtUp = true }
  }

  // MARK: Files

  /// Reads the last revision from a path that ends like `412345-412388.rows`, or returns zero.
  static func lastRevision(inName path: String) -> Revision {
    let digits = path.dropLast(fileSuffix.count).split(separator: "-").last
    guard let digits, let number = UInt64(digits) else { return .zero }
    return Revision(min(number, revisionInNameMax))
  }

  /// Verifies a file's checksum, at most once. A corrupt file moves to `faults`, and counts as missing from then on.
  func discardIfDamaged(_ file: RowFile) {
    guard !checkedPaths.contains(file.path) else { return }
    checkedPaths.insert(file.path)

    do throws(ArchiveError) {
      try file.body()
    } catch {
      files.removeAll { $0 === file }
      if let own = file.withOwnLabel() {
        misindexed.append(file.path)
        add([own])
      } else {
        faults.append(UnusableFile(path: file.path, error: error))
      }
    }
  }

  /// A warning if an index disagrees with a file's own label, otherwise nil.
  var indexWarning: String? {
    guard let first = misindexed.first else { return nil }
    let others = misindexed.count > 1 ? " and \(misindexed.count - 1) more" : ""
    return "an index file does not match '\(first)'\(others), so somebody has replaced or added files: "
      + "remove the '.index' files of that series"
  }

  /// Returns the last file that has the revision after `position`.
  func file(after position: Revision) -> RowFile? {
    // Binary search for the number of files that start at or before `position`.
    var low = 0
    var high = files.count
    while low < high {
      let middle = (low + high) / 2
      if files[middle].label.after <= position {
        low = middle + 1
      } else {
        high = middle
      }
    }
    return files[..<low].suffix(Self.overlappingFilesMax).last { $0.label.through > position }
  }

  /// The digests that the writer noted in the labels.
  var digests: [StateDigest] { files.flatMap(\.label.digests) }

  // MARK: Revisions

  /// The oldest restorable revision. Compaction had removed earlier history before the series began.
  package var floor: Revision { files.first?.label.swept.revision ?? .zero }

  /// The revisions through `end` that no file has.
  package var gaps: [ClosedRange<Revision>] {
    var gaps: [ClosedRange<Revision>] = []
    var position = Revision.zero
    for file in files {
      let after = file.label.after
      if after > position { gaps.append(Revision(position.rawValue + 1)...after) }
      position = max(position, file.label.through)
    }
    if end > position { gaps.append(Revision(position.rawValue + 1)...end) }
    return gaps
  }

  /// The series has every revision through this one.
  package var reach: Revision {
    guard let firstGap = gaps.first else { return end }
    return Revision(firstGap.lowerBound.rawValue - 1)
  }

  // MARK: Times

  /// The earliest time to which the series can certainly be restored. Nil if there is no known lower limit.
  package var earliest: WallTime? {
    guard let first = files.first?.label else { return nil }

    let floor = floor
    let isCompacted = floor > .zero
    let beginsWithoutTimes =
      first.rowCount > 0 && first.header.featureLevel < Self.featureLevelWithTimes
    guard isCompacted || beginsWithoutTimes else { return nil }

    return files.lazy.compactMap { $0.label.time(reaching: floor) }.first
  }

  /// The series holds everything that was committed before this time. It is the time of the last
  /// row before any gap, or the mark's time if that is later.
  package var asOf: WallTime? {
    let reach = reach
    let isMarkReached = mark.map { $0.entry.revision <= reach } != false
    let times = [lastRowTime(through: reach), isMarkReached ? markedAsOf : nil]
    return times.compactMap(\.self).latest
  }

  /// Returns the cluster's time of the last row in the files through `revision`.
  func lastRowTime(through revision: Revision) -> WallTime? {
    files.last { $0.label.through <= revision && $0.label.stamped != nil }?.label.stamped
  }

  // MARK: Among other series

  /// Whether `other` is the same series, found in another repository.
  func isCopy(of other: BackupSeries) -> Bool { name == other.name && began == other.began }

  private var plainTitle: String { "\(keyspace)/\(name)" }
  private var fullTitle: String { "\(plainTitle)@\(began)" }

  /// Returns the name by which `--without` selects this series. It includes the start time if another series in `all`
  /// has the same name.
  func title(among all: [BackupSeries]) -> String {
    let hasNamesake = all.contains { $0.name == name && !$0.isCopy(of: self) }
    return hasNamesake ? fullTitle : plainTitle
  }

  func hasTitle(_ title: String) -> Bool { [plainTitle, fullTitle, name.node].contains(title) }
}
