import Glibc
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
      Identifier(name).map { BackupRepository($0, in: "\(path)/\(name)", .listed, files) }
    }
    var nested: [String] = []
    if found.isEmpty, let cluster = cluster(ofDirectory: path, files) {
      found = [BackupRepository(cluster, in: path, .named, files)]
    } else {
      nested = repositories(below: path, files)
    }

    // Drop empty clusters but keep unreadable ones. Otherwise an older cluster could appear to be the only one.
    found.removeAll(where: \.isEmpty)
    guard !found.isEmpty else {
      throw ArchiveError(.notThere, "'\(path)' holds no backups\(hint(for: path, nested: nested))")
    }
    for index in found.indices { found[index].nested = nested }
    return found.sorted { $0.written.milliseconds < $1.written.milliseconds }
  }

  /// Reads the backups under `paths`, and those of every other cluster in a repository of which a path names one.
  package static func inSight(of paths: [String], files: any Files = PosixFiles()) throws -> [BackupRepository] {
    var found: [BackupRepository] = try paths.flatMap { try all(in: $0, files: files) }
    for repository in found {
      found += repository.neighbours(except: Set(found.map { resolved($0.directory) }))
    }
    return found
  }

  /// Reads the backups of the other clusters in the same repository, if the operator has named only this one's
  /// directory. A renamed copy lies in no repository.
  package func neighbours(except known: Set<String> = []) -> [BackupRepository] {
    let path: String = Self.resolved(directory)
    guard origin == .named, Identifier(String(path.split(separator: "/").last ?? "")) != nil else { return [] }

    let parent: String = LocalFiles.directory(of: path)
    let found: [BackupRepository] = ((try? files.list(parent)) ?? []).sorted().compactMap { name in
      guard let other = Identifier(name), other != cluster, !known.contains("\(parent)/\(name)") else { return nil }
      return BackupRepository(other, in: "\(parent)/\(name)", .beside, files)
    }
    return found.filter { !$0.isEmpty }
  }

  /// A warning if this cluster's directory was named, and the repository around it cannot be listed.
  var warningOfHiddenNeighbours: String? {
    let parent: String = LocalFiles.directory(of: Self.resolved(directory))
    guard origin == .named, (try? files.list(parent)) == nil else { return nil }
    return "'\(parent)' cannot be listed, so any later cluster in it was not seen"
  }

  /// Follows symbolic links, because a link to a cluster's directory may lie outside its repository.
  private static func resolved(_ path: String) -> String {
    guard let text = realpath(path, nil) else { return path }
    defer { free(text) }
    return String(cString: text)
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
