import QuartetBackup
package import QuartetBase
import QuartetStorage

/// The backups of one cluster in a repository, as the labels of their files describe them.
package struct BackupRepository {
  /// The folders of a cluster that are not keyspaces.
  private static let marksFolder = "marks"
  private static let proofsFolder = "proofs"

  /// How the operator's path led to a cluster's directory.
  enum Origin {
    /// The path is the cluster's own directory.
    case named
    /// The path is the repository that holds it.
    case listed
    /// The path is another cluster's directory in the same repository.
    case beside
  }

  package let cluster: Identifier
  let origin: Origin
  package let directory: String
  let files: any Files
  /// The series of each keyspace, ascending by name.
  package private(set) var series: [String: [BackupSeries]] = [:]
  /// The folders that cannot be read. What they hold counts as missing.
  package private(set) var unreadable: [UnusableFile] = []
  private(set) var indexFaults: [ArchiveError] = []
  /// Other repositories that lie inside this one. They are not read.
  package internal(set) var nested: [String] = []
  private var lastMarkWritten = WallTime.zero

  var marksDirectory: String { "\(directory)/\(Self.marksFolder)" }
  var proofsDirectory: String { "\(directory)/\(Self.proofsFolder)" }

  init(_ cluster: Identifier, in directory: String, _ origin: Origin, _ files: any Files) {
    self.origin = origin
    self.cluster = cluster
    self.directory = directory
    self.files = files

    // Read the marks (progress files) before listing the series. Otherwise a running writer could add a mark for a file
    // that the listing missed, and that file would look lost.
    var walk = RepositoryScanner(files)
    let marks = LatestProgressMarkers(in: marksDirectory, &walk)
    lastMarkWritten = marks.lastWritten

    let names = Set(walk.names(in: directory)).union(marks.keyspaces)
    for keyspace in names.subtracting([Self.marksFolder, Self.proofsFolder]).sorted() {
      let isValidName = NodeID(keyspace) != nil
      guard isValidName else { continue }

      let found = readSeries(of: keyspace, marks, &walk)
      if !found.isEmpty { series[keyspace] = found }
    }
    unreadable = walk.unreadable
    indexFaults = walk.indexFaults

    for one in series.values.joined() { one.markedAsOf = provenTime(of: one.mark) }
  }

  /// Reads all backup series of a keyspace. If a mark (progress file) mentions a series whose directory is gone, that
  /// series is included without files, so that the loss is noticed. It is omitted if another series of the same writer
  /// reaches at least the same revision.
  private func readSeries(of keyspace: String, _ marks: LatestProgressMarkers, _ walk: inout RepositoryScanner)
    -> [BackupSeries]
  {
    func read(_ name: SeriesName, _ walk: inout RepositoryScanner) -> [BackupSeries] {
      BackupSeries.all(named: name, of: keyspace, in: self, mark: marks[keyspace, name], &walk)
    }

    var found: [BackupSeries] = []
    for name in walk.names(in: "\(directory)/\(keyspace)").compactMap({ SeriesName($0) }) {
      found += read(name, &walk)
    }
    for entry in marks.furthestFirst(of: keyspace) where entry.revision > .zero {
      let isCovered = found.contains { $0.name.writer == entry.series.writer && $0.end >= entry.revision }
      if !isCovered { found += read(entry.series, &walk) }
    }
    return found.sorted { ($0.name, $0.end) < ($1.name, $1.end) }
  }

  /// Returns a time before which a series holds every write, based on its mark (progress file).
  ///
  /// The mark states such a time (`asOf`), but by the backup writer's clock, which may be fast. Rows carry the
  /// cluster's time instead. So if the mark is dated later than the newest row that it covers, treat the whole
  /// difference as clock error and subtract it from `asOf`.
  private func provenTime(of marked: LatestProgressMarkers.MarkerEntry?) -> WallTime? {
    guard let marked, marked.entry.asOf != .zero else { return nil }

    let rowTimes = marked.mark.entries.flatMap { entry in
      let named = (series[entry.keyspace] ?? []).filter { $0.name == entry.series }
      return named.compactMap { $0.lastRowTime(through: entry.revision) }
    }
    // Below feature level 2 rows have no timestamps, so fall back to the writer's clock.
    guard let lastRowTime = rowTimes.latest else { return marked.entry.asOf }

    let unproven = max(0, marked.mark.written.milliseconds - lastRowTime.milliseconds)
    return WallTime(milliseconds: marked.entry.asOf.milliseconds - unproven)
  }

  /// The time at which a mark or a row file was last written, by the writers' clocks.
  package var written: WallTime {
    let fileTimes = series.values.joined().compactMap { $0.files.last?.label.written }
    return ([lastMarkWritten] + fileTimes).latest ?? .zero
  }

  var isEmpty: Bool { series.isEmpty && unreadable.isEmpty }

  /// The keyspaces that have backups, with the nations first, as in other commands.
  package var keyspaces: [String] {
    let usual = RestoreJob.keyspaces.filter { series[$0] != nil }
    let others = series.keys.filter { !RestoreJob.keyspaces.contains($0) }
    return usual + others.sorted()
  }

  /// Warnings about unreadable folders and nested repositories, whose contents were not read.
  package var unreadWarnings: [String] { unreadable.map(\.error.description) + nestedWarnings }

  var nestedWarnings: [String] {
    nested.map { "'\($0)' holds backups too, and was not read: pass it as a separate repository" }
  }
}
