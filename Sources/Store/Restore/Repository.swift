package import QuartetArchive
package import QuartetBase
import QuartetModel
import QuartetStorage
import QuartetSystem

/// The backups of one cluster in a repository, as the labels of their files tell.
package struct Repository {
  package let cluster: Identifier
  package let directory: String
  let files: any Files
  /// By keyspace, and ascending by name.
  package private(set) var series: [String: [Series]] = [:]
  /// The newest mark of each writer.
  private(set) var marks: [BackupMark] = []

  /// Reads every cluster under `path`, or the one cluster whose directory it is.
  package static func all(in path: String, files: any Files = PosixFiles()) throws -> [Repository] {
    let path = try LocalFiles.absolute(path)
    do {
      let own = path.split(separator: "/").last.flatMap { Identifier(String($0)) }
      var found = try files.list(path).compactMap { name in Identifier(name).map { ($0, "\(path)/\(name)") } }
      if found.isEmpty, let own { found = [(own, path)] }
      let all = try found.map { try Repository($0, in: $1, files) }.filter { !$0.series.isEmpty }
      guard !all.isEmpty else { throw ArchiveError(.notThere, "'\(path)' holds no backups") }
      return all.sorted { $0.written.milliseconds < $1.written.milliseconds }
    } catch let error as StorageError {
      throw ArchiveError(.notThere, "'\(path)' cannot be read: \(error.systemText)")
    }
  }

  private init(_ cluster: Identifier, in directory: String, _ files: any Files) throws {
    self.cluster = cluster
    self.directory = directory
    self.files = files
    // A writer may be at work. Marks are read first, so that they name no file that comes after the listing.
    for writer in try files.names(in: "\(directory)/marks") {
      try files.visitNewestFirst(in: "\(directory)/marks/\(writer)", suffix: ".mark") { file in
        guard let mark = try? BackupMark(file) else { return true }
        marks.append(mark)
        return false
      }
    }
    let entries = marks.flatMap(\.entries)
    for keyspace in Set(try files.list(directory) + entries.map(\.keyspace)).subtracting(["marks", "proofs"])
    where NodeID(keyspace) != nil {
      let marked = entries.filter { $0.keyspace == keyspace }
      let listed = try files.names(in: "\(directory)/\(keyspace)").compactMap { SeriesName($0) }
      for name in Set(listed + marked.filter { $0.revision > .zero }.map(\.series)).sorted() {
        let found = try Series(name, of: keyspace, in: self, mark: marked.first { $0.series == name })
        series[keyspace, default: []].append(found)
      }
    }
  }

  /// When anything was written last.
  package var written: WallTime {
    let times = marks.map(\.written) + series.values.joined().compactMap { $0.files.last?.label.written }
    return WallTime(milliseconds: times.map(\.milliseconds).max() ?? 0)
  }

  /// The nations first, as in other commands.
  package var keyspaces: [String] {
    Restoring.keyspaces.filter { series[$0] != nil } + series.keys.filter { !Restoring.keyspaces.contains($0) }.sorted()
  }
}

/// One full copy of a keyspace by one writer, and the files that go on from it.
package final class Series {
  package let name: SeriesName
  package let keyspace: String
  package let directory: String
  /// What its writer's newest mark says of it.
  package let mark: BackupMark.Entry?
  /// Ascending by their first revision.
  package private(set) var files: [RowFile] = []
  /// The files that cannot be used.
  package private(set) var faults: [(path: String, error: ArchiveError)] = []
  private var checked: Set<String> = []
  /// No file says that it goes further, not even by its name.
  package private(set) var end = Revision.zero
  /// The full copy was complete once.
  package private(set) var hasCaughtUp = false

  fileprivate init(_ name: SeriesName, of keyspace: String, in repository: Repository, mark: BackupMark.Entry?) throws {
    self.name = name
    self.keyspace = keyspace
    self.mark = mark
    directory = "\(repository.directory)/\(keyspace)/\(name)"
    try repository.files.visitNewestFirst(in: directory, suffix: ".rows") { file in
      do throws(ArchiveError) {
        let found = try RowFile(file)
        guard found.label.cluster == repository.cluster, found.label.keyspace == keyspace else {
          throw ArchiveError(.damaged, "'\(file.path)' belongs to another cluster or keyspace")
        }
        files.append(found)
      } catch {
        faults.append((file.path, error))
        // A damaged file was whole once. An unfinished one may never have been.
        if error.code == .damaged { end = max(end, Self.lastRevision(inName: file.path)) }
      }
      return true
    }
    files.sort { ($0.label.after, $0.label.through) < ($1.label.after, $1.label.through) }
    end = max(end, mark?.revision ?? .zero, files.map(\.label.through).max() ?? .zero)
    hasCaughtUp = files.contains(where: \.label.hasCaughtUp) || mark?.asOf ?? .zero != .zero
  }

  static func lastRevision(inName path: String) -> Revision {
    let number = path.dropLast(".rows".count).split(separator: "-").last.flatMap { UInt64($0) }
    return Revision(min(number ?? 0, 1 << 47))
  }

  /// Reads a file whole, once. If it is damaged, it counts as missing from then on.
  func isIntact(_ file: RowFile) -> Bool {
    guard checked.insert(file.path).inserted else { return true }
    do throws(ArchiveError) { try file.file.body() } catch {
      faults.append((file.path, error))
      files.removeAll { $0.path == file.path }
      return false
    }
    return true
  }

  /// The last file that has the revision after `position`.
  func file(after position: Revision) -> RowFile? {
    var (low, high) = (0, files.count)
    while low < high {
      let middle = (low + high) / 2
      if files[middle].label.after <= position { low = middle + 1 } else { high = middle }
    }
    // Only attempts that were repeated overlap.
    return files[..<low].suffix(16).last { $0.label.through > position }
  }

  /// Compaction had thinned the rows through this revision, so no earlier state can be restored.
  package var floor: Revision { files.first?.label.swept.revision ?? .zero }

  /// The revisions that no file has.
  package var gaps: [ClosedRange<Revision>] {
    var (position, gaps): (Revision, [ClosedRange<Revision>]) = (.zero, [])
    for (after, through) in files.map({ ($0.label.after, $0.label.through) }) + [(end, end)] {
      if after > position { gaps.append(Revision(position.rawValue + 1)...after) }
      position = max(position, through)
    }
    return gaps
  }

  /// It has every revision through this one.
  package var reach: Revision { gaps.first.map { Revision($0.lowerBound.rawValue - 1) } ?? end }

  /// The earliest time that it can surely be restored to. It is nil if any time will do.
  package var earliest: WallTime? {
    guard let first = files.first?.label, floor > .zero || (first.rowCount > 0 && first.header.featureLevel < 2) else {
      return nil
    }
    let floor = floor
    return files.lazy.compactMap { $0.label.time(reaching: floor) }.first
  }

  /// It holds everything that was committed before this time.
  package var asOf: WallTime? {
    let reach = reach
    let known = files.last { $0.label.through <= reach && $0.label.stamped != nil }?.label.stamped
    guard let mark, mark.revision <= reach, mark.asOf.milliseconds > known?.milliseconds ?? 0 else { return known }
    return mark.asOf
  }
}

extension [Series] {
  /// Each writer's newest complete series. An older one may hold a history that its node has given up.
  var current: [Series] {
    filter { one in
      one.hasCaughtUp && !contains { $0.hasCaughtUp && $0.name.writer == one.name.writer && $0.name > one.name }
    }
  }
}
