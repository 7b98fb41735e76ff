import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetReplica
import QuartetStorage

/// The files of one backup series, as a source of rows for a restore. Where the series lacks a file, or ends, the chain
/// continues with files of another series, called a stand-in.
struct BackupFileChain: RestoreSource {
  struct ChainedFile {
    let file: RowFile
    /// The series that the file belongs to: the chain's own, or one that fills a gap in it.
    let series: BackupSeries

    /// Reads the file's rows. A corrupt file is dropped from its series, so that the next choice of a source avoids it.
    func batch(_ keys: [PrivateKey]) throws(ArchiveError) -> RowBatch {
      do {
        return try file.batch(keys)
      } catch {
        series.discardIfDamaged(file)
        throw error
      }
    }
  }

  let series: BackupSeries
  /// The contiguous files through `outline.reach`, followed by the series' own files after the first gap.
  let links: [ChainedFile]
  /// The number of links before the first gap.
  private let gaplessCount: Int
  private let keys: [PrivateKey]
  private(set) var outline: RestoreSourceSummary

  var rowCount: Int { links.reduce(0) { $0 + Int($1.file.label.rowCount) } }

  /// Whether the given private keys can decrypt every file before the first gap.
  var hasKeys: Bool {
    let hashes = Set(keys.map(\.keyHash))
    return links[..<gaplessCount].allSatisfy { !hashes.isDisjoint(with: $0.file.label.recipients) }
  }

  init(_ series: BackupSeries, standIns: [BackupSeries], keys: [PrivateKey]) {
    self.series = series
    self.keys = keys

    let gapless = Self.gaplessLinks(of: series, standIns: standIns)
    let reach = gapless.last?.file.label.through ?? .zero
    let behindGap = series.files.filter { $0.label.through > reach }
    links = gapless + behindGap.map { ChainedFile(file: $0, series: series) }
    gaplessCount = gapless.count

    outline = RestoreSourceSummary(name: series.name.node)
    outline.floor = gapless.first?.file.label.swept.revision ?? .zero
    outline.reach = reach
    outline.end = links.map(\.file.label.through).max() ?? .zero
    outline.header = links.last?.file.label.header
    let lastTimed = links.last { $0.file.label.stamped != nil }?.file.label
    outline.time = lastTimed?.stamped ?? .zero
    outline.timedRevision = lastTimed?.anchor.id.revision ?? .zero

    // A backup holds only committed entries, so the last revision known to be committed (`certain`) is the last
    // restorable one.
    outline.certain = reach
    let covered = ([series] + standIns).filter { $0.reach <= reach }
    outline.asOf = covered.compactMap(\.asOf).latest
    let marked = covered.compactMap(\.mark?.entry).filter { $0.revision <= reach }
    outline.claimedAsOf = marked.map(\.asOf).latest ?? .zero
  }

  /// Collects contiguous files from the first revision until no series has the next one. At each step it prefers a file
  /// of `series` over one of `standIns`.
  private static func gaplessLinks(of series: BackupSeries, standIns: [BackupSeries]) -> [ChainedFile] {
    let candidates = [series] + standIns
    var links: [ChainedFile] = []
    var position = Revision.zero
    // The compaction position (`swept`) that all files so far share, or nil if they differ.
    var commonCompaction: RowID?

    func nextLink(where fits: (RowFileMetadata) -> Bool) -> ChainedFile? {
      for candidate in candidates {
        if let file = candidate.file(after: position), fits(file.label) {
          return ChainedFile(file: file, series: candidate)
        }
      }
      return nil
    }

    // Returns the next file that is safe to append. Compaction removes both a deleted key's rows and the record of its
    // deletion. If a compacted file followed a less compacted one, the chain could contain the key's put but not its
    // deletion, and the key would reappear. So the next file must either be untouched by compaction, or be compacted
    // exactly as far as all files before it.
    func nextLink() -> ChainedFile? {
      if links.isEmpty { return nextLink { _ in true } }
      let last = RowID(lastOf: position)
      if let commonCompaction, commonCompaction > last, let link = nextLink(where: { $0.swept == commonCompaction }) {
        return link
      }
      return nextLink { $0.swept <= last }
    }

    while let link = nextLink() {
      let label = link.file.label
      commonCompaction = links.isEmpty || label.swept == commonCompaction ? label.swept : nil
      links.append(link)
      position = label.through
    }
    return links
  }

  func rows(at revision: Revision) throws -> [StateRow] {
    guard let link = links.first(where: { $0.file.label.through >= revision }) else { return [] }
    return try link.batch(keys).rows.filter { $0.revision == revision }
  }

  /// Returns a revision after which to start reading, such that the last row at or before `point` is included.
  func start(beforeLastRowThrough point: Revision) -> Revision {
    let last = links[..<gaplessCount].last { $0.file.label.rowCount > 0 && $0.file.label.through <= point }
    return last?.file.label.after ?? .zero
  }

  func read(after position: Revision, _ take: (RowBatch, StateHeader) throws -> Void) throws {
    var position = position
    for link in links where link.file.label.through > position {
      let label = link.file.label
      let batch = try link.batch(keys)
      try take(batch.part(after: position, through: label.through), label.header)
      position = label.through
    }
  }

  // MARK: Finding the revision at a time

  /// Returns the revision just before the first row that is later than `time`. If the rows' timestamps do not determine
  /// it, falls back to the end of the last file before `time`.
  func revision(at time: WallTime) throws -> Revision? {
    let files = links[..<gaplessCount].map(\.file)
    // A keyspace that was never written is empty at any time, so its files' timestamps do not matter.
    let hasNoRows = outline.floor == .zero && files.allSatisfy { $0.label.rowCount == 0 }
    if hasNoRows { return outline.reach }

    let firstLater = files.firstIndex { Self.hasRows(after: time, $0) }
    let lastEarlier = files[..<(firstLater ?? files.count)].lastIndex {
      $0.label.time.milliseconds <= time.milliseconds
    }
    let isAboveFloor = try hadReachedFloor(at: time, firstLater: firstLater)

    if let firstLater {
      let followsEarlierFile = firstLater == 0 || lastEarlier == firstLater - 1
      let exact = try exactRevision(
        at: time, in: links[firstLater], followsEarlierFile: followsEarlierFile,
        isAboveFloor: isAboveFloor)
      if let exact { return exact }
    }

    // Below feature level 2 only files have timestamps, so the result can be up to one backup interval too early.
    guard let lastEarlier else { return nil }
    let label = files[lastEarlier].label
    guard label.hasCaughtUp, isAboveFloor else { return nil }
    return label.through
  }

  private static func hasRows(after time: WallTime, _ file: RowFile) -> Bool {
    guard let lastRowTime = file.label.stamped else { return false }
    return lastRowTime.milliseconds > time.milliseconds
  }

  /// Returns true if the files show that the keyspace had reached the oldest restorable revision (the floor) by
  /// `time`. A time before the floor cannot be mapped to a revision: compaction has removed the deletion records there,
  /// so the result could include deletions that were made after `time`.
  private func hadReachedFloor(at time: WallTime, firstLater: Int?) throws -> Bool {
    let floor = outline.floor
    if floor == .zero { return true }

    let isShownByLabel = links[..<gaplessCount].contains { link in
      let reachedAt = link.file.label.time(reaching: floor)?.milliseconds ?? .max
      return reachedAt <= time.milliseconds
    }
    if isShownByLabel { return true }

    // Labels do not mention compactions, so read the files between the floor and the first row after `time`.
    let end = firstLater.map { $0 + 1 } ?? gaplessCount
    return try links[..<end].contains { link in
      try link.file.label.through > floor && link.batch(keys).hasCompaction(above: floor, by: time)
    }
  }

  /// Returns the revision just before the file's first row that is later than `time`. Returns nil unless the preceding
  /// rows are known to be no later than `time`, and the state at `time` has not been compacted away.
  private func exactRevision(
    at time: WallTime, in link: ChainedFile, followsEarlierFile: Bool, isAboveFloor: Bool
  ) throws -> Revision? {
    let rows = try link.batch(keys).rows
    guard !rows.isEmpty else { return nil }
    // The file's label says that some row is later than `time`, so this search should succeed. If the label is wrong,
    // treat all the rows as later.
    let firstLaterRow = rows.firstIndex { $0.isStamped(after: time) } ?? 0

    if firstLaterRow == 0 {
      guard followsEarlierFile, isAboveFloor else { return nil }
    } else {
      let previous = rows[firstLaterRow - 1]
      let followsEarlierRow = previous.stamp != nil
      let hasReachedFloor = isAboveFloor || previous.revision >= outline.floor
      guard followsEarlierRow, hasReachedFloor else { return nil }
    }
    return Revision(rows[firstLaterRow].revision.rawValue - 1)
  }
}
