import QuartetBackup
package import QuartetBase
import QuartetStorage
import QuartetSystem

/// Finds the backups of each cluster under a path that the operator gave.
extension BackupRepository {
  private static let searchDepth: Int = 3
  /// Limits the folders searched at each depth, in case the path is a large tree such as a home directory.
  private static let searchedFoldersMax: Int = 500

  /// Reads the backups of every cluster under `path`, which may also be a single cluster's directory. The result is
  /// sorted by the time of the last write, oldest first.
  package static func all(in path: String, files: any Files = PosixFiles()) throws -> [BackupRepository] {
    let path = try LocalFiles.absolute(path)
    let names: [String]
    do throws(StorageError) {
      names = try files.list(path)
    } catch {
      if error.isMissing, let refusal = ArchiveError.objectStorage(path) { throw refusal }
      let advice: String = error.isMissing ? ". Give the directory from a node's [backup] settings" : ""
      throw ArchiveError(.notThere, "'\(path)' cannot be read: \(error.systemText)\(advice)")
    }

    var found = names.compactMap { name in
      Identifier(name).map { BackupRepository($0, in: "\(path)/\(name)", files) }
    }
    var nested: [String] = []
    if found.isEmpty, let cluster = cluster(ofDirectory: path, files) {
      found = [BackupRepository(cluster, in: path, files)]
    } else {
      nested = repositories(below: path, files)
    }

    // Drop empty clusters but keep unreadable ones. Otherwise an older cluster could appear to be the only one.
    found.removeAll { $0.series.isEmpty && $0.unreadable.isEmpty }
    guard !found.isEmpty else {
      throw ArchiveError(.notThere, "'\(path)' holds no backups\(hint(for: path, nested: nested))")
    }
    for index in found.indices { found[index].nested = nested }
    return found.sorted { $0.written.milliseconds < $1.written.milliseconds }
  }

  /// Returns the id of the cluster whose backups are in `path`. It comes from the directory's name or, since a copy may
  /// be renamed, from a file's label.
  private static func cluster(ofDirectory path: String, _ files: any Files) -> Identifier? {
    if let named = Identifier(String(path.split(separator: "/").last ?? "")) { return named }

    var walk = RepositoryScanner(files)
    for directory in seriesDirectories(in: path, files) {
      let labelled = walk.labelledFiles(below: directory, suffix: BackupSeries.fileSuffix)
      if let file = labelled.lazy.compactMap({ try? RowFile($0) }).first { return file.label.cluster }
    }
    return nil
  }

  private static func seriesDirectories(in path: String, _ files: any Files) -> [String] {
    RestoreJob.keyspaces.flatMap { keyspace in
      let names = (try? files.list("\(path)/\(keyspace)")) ?? []
      return names.filter { SeriesName($0) != nil }.map { "\(path)/\(keyspace)/\($0)" }
    }
  }

  /// Returns the paths of other backup repositories that are nested below `path`.
  private static func repositories(below path: String, _ files: any Files) -> [String] {
    var found: Set<String> = []
    var level = [path]
    for _ in 0...searchDepth {
      var next: [String] = []
      for folder in level.prefix(searchedFoldersMax) {
        for name in (try? files.list(folder)) ?? [] where !SystemFileFilter.includes(name) {
          let child = "\(folder)/\(name)"
          if seriesDirectories(in: child, files).isEmpty {
            next.append(child)
          } else {
            found.insert(Identifier(name) == nil ? child : folder)
          }
        }
      }
      level = next
    }
    return found.subtracting([path]).sorted()
  }

  private static func hint(for path: String, nested: [String]) -> String {
    var candidates = nested
    let parts = path.split(separator: "/").dropLast()
    if let cluster = parts.lastIndex(where: { Identifier(String($0)) != nil }) {
      candidates.append("/" + parts[..<cluster].joined(separator: "/"))
    }
    guard !candidates.isEmpty else { return ": give the directory from a node's [backup] settings, or a copy of it" }
    return ". Did you mean " + candidates.map { "'\($0)'" }.joined(separator: " or ") + "?"
  }
}
