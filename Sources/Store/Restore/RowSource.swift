import QuartetArchive
import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetReplica
import QuartetStorage

/// Something that one keyspace can be restored from.
protocol RowSource {
  var outline: SourceOutline { get }
  /// The last revision at or before `time`. It returns nil if the times on record do not tell.
  func revision(at time: WallTime) throws -> Revision?
  /// Hands over all that it has after `position`, in order, and the state's header when it was read.
  func read(after position: Revision, _ take: (RowBatch, StateHeader) throws -> Void) throws
}

struct SourceOutline {
  /// The node that wrote it, or the survivors.
  var name: String
  /// It can restore the revisions from `floor` through `reach`. Behind a gap it has rows through `end`.
  var floor = Revision.zero
  var reach = Revision.zero
  var end = Revision.zero
  /// The newest header that it knows.
  var header: StateHeader?
  /// The time of its last row, if that is known.
  var time = WallTime.zero
  /// It holds all writes that were acknowledged through this revision, and all from before this time.
  var certain = Revision.zero
  var asOf: WallTime?
  var digests: [StateDigest] = []
}

/// The files of one series. Where one is missing, another writer's stand in.
struct FileChain: RowSource {
  let series: Series
  private(set) var links: [(file: RowFile, series: Series)] = []
  /// So many links follow each other from the beginning.
  private var wholeCount = 0
  private let keys: [PrivateKey]
  private(set) var outline: SourceOutline

  init(_ series: Series, others: [Series], keys: [PrivateKey]) {
    self.series = series
    self.keys = keys
    outline = SourceOutline(name: series.name.node)
    var (position, isMixed) = (Revision.zero, false)
    func link(_ source: Series) -> (file: RowFile, series: Series)? {
      guard let file = source.file(after: position) else { return nil }
      // The rows of two writers fit together only where compaction had not thinned them.
      return (source === series && !isMixed) || file.label.swept <= RowID(lastOf: position) ? (file, source) : nil
    }
    while let next = link(series) ?? others.lazy.compactMap(link).first {
      links.append(next)
      (position, isMixed) = (next.file.label.through, isMixed || next.series.name != series.name)
    }
    (wholeCount, outline.reach, outline.certain) = (links.count, position, position)
    outline.floor = links.first?.file.label.swept.revision ?? .zero
    outline.asOf = ([series] + others).filter { $0.reach <= position }.compactMap(\.asOf).max {
      $0.milliseconds < $1.milliseconds
    }
    links += series.files.filter { $0.label.through > position }.map { ($0, series) }
    outline.end = links.map(\.file.label.through).max() ?? .zero
    outline.header = links.last?.file.label.header
    outline.time = links.reversed().lazy.compactMap(\.file.label.stamped).first ?? .zero
    outline.digests = series.files.flatMap(\.label.digests)
  }

  func revision(at time: WallTime) throws -> Revision? {
    let whole = links[..<wholeCount].map(\.file)
    let limit = whole.firstIndex { $0.label.stamped?.milliseconds ?? .min > time.milliseconds } ?? whole.count
    let before = whole[..<limit].lastIndex { $0.label.time.milliseconds <= time.milliseconds }
    // Compaction removes deletions, so a time below the floor would seem to lie after them.
    let floor = outline.floor
    let isAboveFloor =
      floor == .zero || whole.contains { $0.label.time(reaching: floor)?.milliseconds ?? .max <= time.milliseconds }
    if limit < whole.count {
      let rows = try whole[limit].batch(keys).rows
      let later = rows.firstIndex { $0.stamp?.time.milliseconds ?? .min > time.milliseconds } ?? 0
      let follows = later > 0 ? rows[later - 1].stamp != nil : (before ?? -1) == limit - 1
      if follows, later < rows.count, isAboveFloor || (later > 0 && rows[later - 1].revision >= floor) {
        return Revision(rows[later].revision.rawValue - 1)
      }
    }
    // Below feature level 2 only the files have times, so the point is up to one interval early.
    return before.flatMap { whole[$0].label.hasCaughtUp && isAboveFloor ? whole[$0].label.through : nil }
  }

  func read(after position: Revision, _ take: (RowBatch, StateHeader) throws -> Void) throws {
    var position = position
    for (file, _) in links where file.label.through > position {
      try take(try file.batch(keys).part(after: position, through: file.label.through), file.label.header)
      position = file.label.through
    }
  }
}
