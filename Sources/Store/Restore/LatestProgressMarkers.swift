import QuartetBackup
import QuartetBase

/// Finds, for each backup series, the mark (progress file) with its highest revision. All marks are read, because their
/// names come from the writer's clock and may be out of order.
struct LatestProgressMarkers {
  struct MarkerEntry {
    let entry: BackupProgressMarker.Entry
    let mark: BackupProgressMarker
    /// The sum of the revisions that the mark records for its keyspaces.
    fileprivate let progress: UInt64

    /// A sort key for finding a series' latest mark (progress file). It compares the series' revision, then the
    /// progress of all keyspaces, and only then the writer's clock.
    fileprivate var order: (Revision, UInt64, Int64) { (entry.revision, progress, mark.written.milliseconds) }
  }

  static let fileSuffix: String = ".mark"

  private var furthest: [String: [SeriesName: MarkerEntry]] = [:]
  private(set) var lastWritten = WallTime.zero

  init(in directory: String, _ walk: inout RepositoryScanner) {
    for writer in walk.markDirectories(in: directory) {
      walk.visitLabels(below: writer, suffix: Self.fileSuffix) { file in
        guard let mark = try? BackupProgressMarker(file) else { return }
        if mark.written.milliseconds > lastWritten.milliseconds { lastWritten = mark.written }
        let progress: UInt64 = Self.progress(of: mark)
        for entry in mark.entries { note(MarkerEntry(entry: entry, mark: mark, progress: progress)) }
      }
    }
  }

  /// Counts each keyspace once. During a full copy, a mark lists two series of a keyspace, and would otherwise outrank
  /// the later marks.
  private static func progress(of mark: BackupProgressMarker) -> UInt64 {
    Dictionary(mark.entries.map { ($0.keyspace, $0.revision.rawValue) }, uniquingKeysWith: max).values.reduce(0, +)
  }

  private mutating func note(_ marked: MarkerEntry) {
    let entry = marked.entry
    if let known = self[entry.keyspace, entry.series], known.order >= marked.order { return }
    furthest[entry.keyspace, default: [:]][entry.series] = marked
  }

  var keyspaces: [String] { Array(furthest.keys) }

  subscript(keyspace: String, series: SeriesName) -> MarkerEntry? { furthest[keyspace]?[series] }

  func furthestFirst(of keyspace: String) -> [BackupProgressMarker.Entry] {
    let entries = (furthest[keyspace] ?? [:]).values.map(\.entry)
    return entries.sorted { ($0.revision, $0.series) > ($1.revision, $1.series) }
  }
}
