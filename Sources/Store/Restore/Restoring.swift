import QuartetArchive
package import QuartetBase
package import QuartetModel
package import QuartetNetwork
import QuartetStorage
import QuartetSystem
import QuartetWire

/// Makes the states that a new cluster is founded on, from repositories and from the directories of stopped nodes.
package struct Restoring {
  package enum Point: Hashable {
    case end
    case time(WallTime)
    case revision(Revision)
  }

  /// What became of one keyspace.
  package struct Report {
    package let keyspace: String
    /// It is empty if the keyspace was left out.
    package var source = ""
    var series: SeriesName?
    /// The point, and the time of the last change at or before it.
    package var revision = Revision.zero
    package var time: WallTime?
    /// No acknowledged write through this revision is lost or replaced.
    package var certain = Revision.zero
    /// The last revision that the sources know. They have every write from before `completeUntil`.
    package var known = Revision.zero
    package var completeUntil: WallTime?
    package var goesOnAfter = Revision.zero
    package var rows = 0
    package var keys: UInt64 = 0
    package var undoneRevisions = 0
    /// The last revision at which the rows gave the digest that a writer had noted, by that writer.
    package var confirmed: [String: Revision] = [:]
    package var warnings: [String] = []
  }

  /// `system` comes last, as in other commands.
  package static let keyspaces = Nation.allCases.map(\.description) + ["system"]

  package var repositories: [Repository] = []
  package var nodeDirectories: [String] = []
  package var keys: [PrivateKey] = []
  /// The keyspaces to restore. The others begin empty.
  package var points: [String: Point] = [:]
  /// Only this node's backups are used.
  package var writer: String?
  package var files: any Files = PosixFiles()
  /// Takes the keyspace, the rows that are read, and how many there are if that is known.
  package var progress: (String, Int, Int?) -> Void = { _, _, _ in }
  /// Takes the rows of each revision after the point. It may return a row that keeps their request from running again.
  package var undoRows: (String, [StateRow]) throws -> (key: Key, value: Value)? = { _, _ in nil }
  /// Takes each remembered request that was applied after the point.
  package var undoRequest: (String, Identifier, Revision) throws -> Void = { _, _, _ in }

  package init() {}

  package static func isNodeDirectory(_ path: String) -> Bool { Survivor.isOne(path) }
  package static func fileName(_ keyspace: String) -> String { RestoredStateFile.name(keyspace) }

  /// Gives a blank node the states that a restore has made.
  package static func copyStates(from directory: String, to data: String) throws {
    let files = PosixFiles()
    try files.createDirectory(data)
    try files.copy(from: directory, to: data) { keyspaces.map(fileName).contains($0) }
  }

  /// Writes a state for every keyspace into `directory`, which the caller removes if this throws.
  package func run(in directory: String) throws -> (cluster: Identifier, reports: [Report]) {
    let survivors = try nodeDirectories.enumerated().map {
      try Survivor($1, copy: "\(directory)/nodes/\($0)", files: files)
    }
    let cluster = try cluster(of: survivors)
    let own = repositories.filter { $0.cluster == cluster }
    func series(_ keyspace: String) -> [Series] {
      own.flatMap { $0.series[keyspace] ?? [] }.filter { writer == nil || $0.name.node == writer }
    }
    if let writer, Self.keyspaces.allSatisfy({ series($0).isEmpty }) {
      throw ArchiveError(.notThere, "\(writer) has written no backups there; 'quartet backup list' shows the writers")
    }
    // What labels can tell is refused before hours are spent on the first keyspace.
    for (keyspace, point) in points.sorted(by: { $0.key < $1.key }) where survivors.isEmpty {
      var sources = KeyspaceSources(keyspace, series: series(keyspace), survivors: nil, keys: keys)
      for (file, _) in (try sources.choose(point).source as? FileChain)?.links ?? [] { _ = try file.key(among: keys) }
    }
    var reports = try Self.keyspaces.map { try restore($0, series($0), survivors, in: directory) }
    for (place, report) in reports.enumerated() where points[report.keyspace] != nil {
      guard own.flatMap({ $0.series[report.keyspace] ?? [] }).current.contains(where: { $0.end > report.known }) else {
        continue
      }
      reports[place].warnings.append(
        "another writer has \(report.keyspace) beyond revision \(report.known): its later requests and revocations are not known here"
      )
    }
    return (cluster, reports)
  }

  private func restore(_ keyspace: String, _ series: [Series], _ survivors: [Survivor], in directory: String) throws
    -> Report
  {
    var warnings: [String] = []
    let history = try SurvivingHistory(of: keyspace, among: survivors) { warnings.append($0) }
    var sources = KeyspaceSources(keyspace, series: series, survivors: history, keys: keys)
    let chosen = try points[keyspace].map { try sources.choose($0) }
    var work = try KeyspaceRestore(sources, in: directory, self)
    do {
      if let chosen { try work.restore(from: chosen.source, through: chosen.point) }
    } catch {
      // A backup holds committed entries alone, so it is right where an uncertain end of a log differs from it.
      guard let history, let point = points[keyspace], work.contradicted ?? .zero > history.outline.certain else {
        throw error
      }
      history.keepOnlyCertain()
      sources = KeyspaceSources(keyspace, series: series, survivors: history, keys: keys)
      let again = try sources.choose(point)
      work = try KeyspaceRestore(sources, in: directory, self)
      try work.restore(from: again.source, through: again.point)
      warnings.append(
        "the survivors' logs of \(keyspace) end with entries that were never committed; they are left out")
    }
    try work.finish()
    var report = work.report
    let passed = series.flatMap(\.faults).filter {
      $0.error.code != .unfinished || Series.lastRevision(inName: $0.path) > report.known
    }
    report.warnings += warnings + (chosen == nil ? [] : passed.map { "\($0.error); it was not used" })
    return report
  }

  private func cluster(of survivors: [Survivor]) throws(ArchiveError) -> Identifier {
    if let first = survivors.first {
      if let other = survivors.first(where: { $0.genesis != first.genesis }) {
        throw ArchiveError(.contradiction, "'\(first.path)' and '\(other.path)' belong to different clusters")
      }
      guard repositories.isEmpty || repositories.contains(where: { $0.cluster == first.genesis.cluster }) else {
        throw ArchiveError(.contradiction, "the backups are of another cluster than '\(first.path)'")
      }
      return first.genesis.cluster
    }
    guard let cluster = repositories.first?.cluster, repositories.allSatisfy({ $0.cluster == cluster }) else {
      let choices = repositories.map { "\n\($0.directory)  (last written \(UTCText.time($0.written)))" }
      throw ArchiveError(
        .refused, "there are backups of several clusters; name the directory of one:" + choices.joined())
    }
    return cluster
  }
}
