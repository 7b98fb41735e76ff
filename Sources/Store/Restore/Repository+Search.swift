import QuartetArchive
package import QuartetBase
import QuartetStorage
import QuartetSystem

/// Finds the clusters under the path that somebody has named.
extension Repository {
  private static let searchDepth: Int = 3
  /// Somebody may name a home directory by mistake.
  private static let searchedFoldersMax: Int = 500

  /// Reads every cluster under `path`, or the one cluster whose directory it is. The one that was
  /// written last comes last.
  package static func all(in path: String, files: any Files = PosixFiles()) throws -> [Repository] {
    let path = try LocalFiles.absolute(path)
    let names: [String]
    do throws(StorageError) {
      names = try files.list(path)
    } catch {
      throw ArchiveError(.notThere, "'\(path)' cannot be read: \(error.systemText)")
    }

    var found = names.compactMap { name in
      Identifier(name).map { Repository($0, in: "\(path)/\(name)", files) }
    }
    var nested: [String] = []
    if found.isEmpty, let cluster = Identifier(String(path.split(separator: "/").last ?? "")) {
      found = [Repository(cluster, in: path, files)]
    } else {
      nested = repositories(below: path, files)
    }

    // A cluster that cannot be read must not let an older one pass for the only one.
    found.removeAll { $0.series.isEmpty && $0.unreadable.isEmpty }
    guard !found.isEmpty else {
      throw ArchiveError(.notThere, "'\(path)' holds no backups\(hint(for: path, nested: nested))")
    }
    for index in found.indices { found[index].nested = nested }
    return found.sorted { $0.written.milliseconds < $1.written.milliseconds }
  }

  /// Returns the folders below `path` that hold the directory of a cluster.
  private static func repositories(below path: String, _ files: any Files) -> [String] {
    var found: [String] = []
    var level = [path]
    for _ in 0...searchDepth {
      var next: [String] = []
      for folder in level.prefix(searchedFoldersMax) {
        let names = ((try? files.list(folder)) ?? []).filter { !VolumeClutter.includes($0) }
        let holdsCluster = names.contains { isClusterDirectory("\(folder)/\($0)", named: $0, files) }
        if holdsCluster, folder != path { found.append(folder) }
        next += names.filter { Identifier($0) == nil }.map { "\(folder)/\($0)" }
      }
      level = next
    }
    return found
  }

  private static func isClusterDirectory(_ path: String, named name: String, _ files: any Files) -> Bool {
    guard Identifier(name) != nil, let names = try? files.list(path) else { return false }
    return names.contains(where: Restoring.keyspaces.contains)
  }

  private static func hint(for path: String, nested: [String]) -> String {
    var candidates = nested
    let parts = path.split(separator: "/").dropLast()
    if let cluster = parts.lastIndex(where: { Identifier(String($0)) != nil }) {
      candidates.append("/" + parts[..<cluster].joined(separator: "/"))
    }
    guard !candidates.isEmpty else { return ": name the directory that a [backup] table names, or a copy of it" }
    return ". Did you mean " + candidates.map { "'\($0)'" }.joined(separator: " or ") + "?"
  }
}
