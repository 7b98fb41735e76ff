package import QuartetBackup
package import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetStorage

/// One full copy of a keyspace by one writer, and the files that go on from it.
package final class Series {
  static let fileSuffix = ".rows"
  /// No checksum covers a file's name, so the revision in it is capped.
  private static let revisionInNameMax: UInt64 = 1 << 47
  /// Files overlap only where a write was repeated, so a search looks back over this many.
  private static let overlappingFilesMax = 16
  /// Rows have times from this feature level on.
  private static let featureLevelWithTimes: UInt16 = 2

  package let name: SeriesName
  package let keyspace: String
  package let directory: String
  /// It tells two series of one name apart, and says nothing of their order.
  let began: Int64
  private(set) var mark: SeriesMarks.Marked?
  /// By its mark, the series has everything from before this time.
  var markedAsOf: WallTime?
  /// The files, ascending by their first revision.
  package private(set) var files: [RowFile] = []
  /// The files that cannot be used.
  package private(set) var faults: [FileFault] = []
  /// The files that are intact, but whose index has another label.
  private(set) var misindexed: [String] = []
  private var checkedPaths: Set<String> = []
  /// The last revision that the series once had, by its labels, its mark and the names of its
  /// damaged files.
  package private(set) var end = Revision.zero
  /// The full copy was complete once.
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

  /// Takes what shows how far the series once went, besides its files.
  func take(_ mark: SeriesMarks.Marked?, _ faults: [FileFault]) {
    self.mark = mark
    self.faults = faults

    // A damaged file was whole once. An unfinished one may never have been.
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

  /// Reads a file whole, unless it was checked before. A damaged file moves to `faults`, and counts
  /// as missing from then on.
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
        faults.append(FileFault(path: file.path, error: error))
      }
    }
  }

  /// It is nil if no index was found to be wrong.
  var indexWarning: String? {
    guard let first = misindexed.first else { return nil }
    let others = misindexed.count > 1 ? " and \(misindexed.count - 1) more" : ""
    return "an index misdescribes '\(first)'\(others), so somebody has replaced or added files: "
      + "remove the '.index' files of that series"
  }

  /// Returns the last file that has the revision after `position`.
  func file(after position: Revision) -> RowFile? {
    // This binary search counts the files that begin early enough.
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

  /// Compaction had thinned the rows through this revision, so no earlier state can be restored.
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

  /// The earliest time that the series can surely be restored to. It is nil if any time will do.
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
    let isMarkReached = (mark?.entry.revision ?? .zero) <= reach
    let times = [lastRowTime(through: reach), isMarkReached ? markedAsOf : nil]
    return times.compactMap(\.self).latest
  }

  /// Returns the cluster's time of the last row in the files through `revision`.
  func lastRowTime(through revision: Revision) -> WallTime? {
    files.last { $0.label.through <= revision && $0.label.stamped != nil }?.label.stamped
  }

  // MARK: Among other series

  /// Two repositories may each hold files of one series.
  func isCopy(of other: Series) -> Bool { name == other.name && began == other.began }

  private var plainTitle: String { "\(keyspace)/\(name)" }
  private var fullTitle: String { "\(plainTitle)@\(began)" }

  /// Returns a name that no other series has.
  func title(among all: [Series]) -> String {
    let hasNamesake = all.contains { $0.name == name && !$0.isCopy(of: self) }
    return hasNamesake ? fullTitle : plainTitle
  }

  func hasTitle(_ title: String) -> Bool { [plainTitle, fullTitle, name.node].contains(title) }
}
