package import QuartetBase
import QuartetNetwork
package import QuartetReplica
package import QuartetStorage

/// Writes one node's backups, a step at a time. One thread calls it, and a step may hang with the storage.
package final class BackupWriter {
  package struct Setting {
    package var repository: String
    package var cluster: Identifier
    package var writer: String
    /// The PEM files for a keyspace. They are read for every file, so they can be renewed.
    package var certificates: (String) -> [String]
    package var baseInterval = Interval.seconds(30 * 86_400)
    /// A file ends when its rows take so much memory.
    package var fileBytes = 6 << 20
    package var clock: () -> (now: Moment, wall: WallTime) = { (Clock.now(), Clock.wall()) }
    /// Takes what the node's log is to say.
    package var note: (String) -> Void = { _ in }

    package init(repository: String, cluster: Identifier, writer: String, certificates: @escaping (String) -> [String])
    {
      self.repository = repository
      self.cluster = cluster
      self.writer = writer
      self.certificates = certificates
    }
  }

  private struct Keyspace {
    /// The newest last. An older one goes on until the newest has caught up. It is nil until the repository was read.
    var series: [SeriesWriter]?
    var lastNumber = 0
    /// The series through this number are of a state that was wrong.
    var lastWrongNumber = 0
    var renewal: BackupPace.Renewal?
    var progress = BackupPace.Progress()
  }

  private static let idleMarkInterval = Interval.seconds(60)

  private let setting: Setting
  private let files: any Files
  private var keyspaces: [String: Keyspace] = [:]
  private var marked: (at: Moment, revisions: [Revision])?

  package init(_ setting: Setting, files: any Files) {
    self.setting = setting
    self.files = files
  }

  private var directory: String { "\(setting.repository)/\(setting.cluster.hex)" }

  /// Writes at most one file of each series, and a mark. A keyspace that fails does not stop the others.
  package func step(
    _ tasks: [BackupPace.Task], state: (GroupID) -> (any RowExporter)?
  ) -> (progress: [GroupID: BackupPace.Progress], problem: String) {
    var (progress, failure): ([GroupID: BackupPace.Progress], (any Error)?) = ([:], nil)
    for task in tasks {
      var keyspace = keyspaces[task.source.keyspace] ?? Keyspace()
      if keyspace.renewal != .needed { keyspace.renewal = task.renewal ?? keyspace.renewal }
      do {
        if let state = state(task.source.group) { try step(&keyspace, task, from: state) }
      } catch {
        // What is in the repository when it is back decides how to go on.
        (keyspace.series, failure) = (nil, failure ?? error)
      }
      if keyspace.renewal != nil { keyspace.progress.isCopying = true }
      keyspaces[task.source.keyspace] = keyspace
      progress[task.source.group] = keyspace.progress
    }
    do { if tasks.contains(where: \.isDue) { try mark() } } catch { failure = failure ?? error }
    guard let failure else { return (progress, "") }
    return (progress, (failure as? StorageError).map { "'\(setting.repository)': \($0.systemText)" } ?? "\(failure)")
  }

  private func step(_ keyspace: inout Keyspace, _ task: BackupPace.Task, from state: any RowExporter) throws {
    try files.require(repository: setting.repository)
    let (place, now) = ("\(directory)/\(task.source.keyspace)", setting.clock())
    var series = try keyspace.series ?? resume(in: place, &keyspace.lastNumber)
    if keyspace.renewal == .needed { (keyspace.lastWrongNumber, keyspace.renewal) = (keyspace.lastNumber, .wanted) }
    series.removeAll { $0.name.number <= keyspace.lastWrongNumber }
    let age = series.last?.last.map { now.wall.milliseconds - $0.label.began.milliseconds } ?? 0
    if series.last.map({ $0.hasCaughtUp && (keyspace.renewal != nil || age >= setting.baseInterval.milliseconds) })
      ?? true
    {
      keyspace.lastNumber += 1
      let name = SeriesName(writer: setting.writer, number: keyspace.lastNumber)
      series = series.suffix(1) + [try SeriesWriter(name, in: place, files, at: now.now)]
      setting.note("begins a full copy of '\(task.source.keyspace)' as the backup series \(name)")
    }
    var renewal: BackupPace.Renewal?
    for slot in series.indices.reversed() where task.isDue || series[slot].hasBacklog {
      do {
        try series[slot].step(task, from: state, setting)
      } catch let reason as SeriesWriter.Break {
        setting.note("the backup series \(series[slot].name) of '\(task.source.keyspace)' ends: \(reason.rawValue)")
        // The next one begins when a step is due, so that a compaction under way cannot start one after the other.
        if slot == series.count - 1 { renewal = .wanted }
        series.remove(at: slot)
      }
    }
    // Only now, because a step that fails must not forget what was asked for.
    keyspace.renewal = renewal
    if series.last?.hasCaughtUp == true { series = series.suffix(1) }
    let complete = series.last(where: \.hasCaughtUp)
    keyspace.series = series
    keyspace.progress.revision = complete?.position ?? .zero
    keyspace.progress.asOf = complete?.asOf ?? keyspace.progress.asOf
    keyspace.progress.copied = series.map(\.position).min() ?? .zero
    keyspace.progress.isCopying = series.last?.hasCaughtUp != true
    keyspace.progress.hasBacklog = series.contains(where: \.hasBacklog)
  }

  private func resume(in place: String, _ lastNumber: inout Int) throws -> [SeriesWriter] {
    let own = try files.names(in: place).compactMap { SeriesName($0) }.filter { $0.writer == setting.writer }.sorted()
    lastNumber = own.last?.number ?? 0
    let series = try own.suffix(2).map { try SeriesWriter($0, in: place, files, at: setting.clock().now) }
    return series.filter { $0.name == own.last || ($0.hasCaughtUp && series.last?.hasCaughtUp == false) }
  }

  private func mark() throws {
    let now = setting.clock()
    let entries = keyspaces.sorted { $0.key < $1.key }.flatMap { name, keyspace in
      (keyspace.series ?? []).map { series in
        let asOf = series.asOf.map { now.wall.milliseconds - (now.now - $0).milliseconds } ?? 0
        return BackupMark.Entry(
          keyspace: name, series: series.name, revision: series.position, asOf: WallTime(milliseconds: asOf))
      }
    }
    let revisions = entries.map(\.revision)
    guard !entries.isEmpty,
      marked.map({ $0.revisions != revisions || now.now - $0.at >= Self.idleMarkInterval }) ?? true
    else { return }
    try BackupMark(written: now.wall, entries: entries).write(
      in: "\(directory)/marks/\(setting.writer)", of: setting.repository, files)
    marked = (now.now, revisions)
  }
}
